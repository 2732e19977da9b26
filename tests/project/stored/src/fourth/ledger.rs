//! A protocol with a picture, explaining rules and drawn systems, whose traces the release has stored.

use everyorder::picture::{Cell, Picture, Row};
use everyorder::predicate::Rule;
use everyorder::testing::{Draw, Scenario};
use everyorder::{Address, Context, Lab, LabOption, Node, Options, Outcome, Predicate, System};
use serde::{Deserialize, Serialize};

pub(crate) const KEEPER: Address = Address::server(1);

/// Appends the numbers that it gets, and acknowledges them. It persists nothing, and unless it is careful, it appends duplicates.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Keeper {
    is_careful: bool,
    pub(crate) entries: Vec<u16>,
}

impl Node for Keeper {
    type Message = u16;
    type Timer = ();

    fn on_message(&mut self, from: Address, number: u16, ctx: &mut Context<u16, ()>) {
        assert!(number < 9, "there are at most eight writers");
        if !(self.is_careful && self.entries.contains(&number)) {
            self.entries.push(number);
        }
        ctx.send(from, number);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Writer {
    number: u16,
    is_done: bool,
}

impl Node for Writer {
    type Message = u16;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u16, ()>) {
        ctx.send(KEEPER, self.number);
    }

    fn on_message(&mut self, _: Address, _: u16, _: &mut Context<u16, ()>) {
        self.is_done = true;
    }
}

pub(crate) fn system(writers: u16, is_careful: bool) -> System {
    let mut system = System::new();
    system.add(KEEPER, Keeper { is_careful, entries: Vec::new() }).expect("the system is empty");
    for number in 1..=writers {
        system.add(Address::client(number), Writer { number, is_done: false }).expect("the addresses differ");
    }
    system.set_picture(picture());
    system
}

fn picture() -> Picture {
    let keeper = |keeper: &Keeper| {
        let cell =
            |(index, entry): (u64, &u16)| Cell::at(index, entry).hue((*entry).into()).ticked(index == 1);
        Row::new().cells("entries", (1..).zip(&keeper.entries).map(cell))
    };
    Picture::of(keeper).and(|writer: &Writer| Row::new().text("done", writer.is_done)).with_legend("writers")
}

pub(crate) fn at_most(entries: u16) -> Predicate {
    Predicate::for_each("few entries", move |_, keeper: &Keeper| {
        (keeper.entries.len() <= entries.into()).into()
    })
}

pub(crate) fn all_done() -> Predicate {
    Predicate::for_each("all are done", |_, writer: &Writer| writer.is_done.into())
}

pub(crate) fn one_done() -> Predicate {
    Predicate::holds("one is done", |view| view.nodes::<Writer>().any(|(_, writer)| writer.is_done))
}

/// This fails only after a restart of the keeper.
pub(crate) fn kept() -> Predicate {
    Predicate::holds("entries are kept", |view| {
        let mut done = view.nodes::<Writer>().filter(|(_, writer)| writer.is_done);
        view.node::<Keeper>(KEEPER)
            .is_none_or(|keeper| done.all(|(_, it)| keeper.entries.contains(&it.number)))
    })
}

pub(crate) fn rules() -> Vec<Rule> {
    let distinct = Predicate::for_each("no entry twice", |_, Keeper { entries, .. }: &Keeper| {
        let is_repeated = (1..entries.len()).any(|index| entries[..index].contains(&entries[index]));
        if is_repeated { Outcome::fails("the keeper appended a duplicate") } else { Outcome::holds() }
    });
    vec![Rule::of_states(distinct).about("entries: entries"), Rule::of_verdict("entries are kept")]
}

/// Returns the number of writers, and whether the keeper is careful.
pub(crate) fn family(draw: &mut Draw<'_>) -> (u16, bool) {
    (draw.size(&[1, 2], &[3]), draw.cover(&[true, false]))
}

/// Its own system is correct unless the keeper restarts. Some of those that it draws are not.
pub(crate) struct Ledger;

impl Lab for Ledger {
    fn name(&self) -> &'static str {
        "ledger"
    }

    fn about(&self) -> &'static str {
        "Writers append their numbers to a list"
    }

    fn options(&self) -> Vec<LabOption> {
        vec![LabOption { name: "careful", help: "Ignore duplicates", default: "true" }]
    }

    fn vary(
        &self,
        _: &Options,
        number: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        let (writers, is_careful) = Draw::nth(&family, number, below);
        vec![
            ("clients", writers.to_string()),
            ("careful", is_careful.to_string()),
            ("crashes", "0".to_owned()),
        ]
    }

    fn rules(&self, _: &Options, _: &System) -> Vec<Rule> {
        rules()
    }

    fn scenario(&self, options: &Options) -> Result<Scenario, String> {
        let writers = options.clients.unwrap_or(2);
        Ok(Scenario {
            system: system(writers, options.own("careful")?),
            invariants: vec![at_most(writers), kept()],
            goals: vec![all_done()],
            ..Scenario::default()
        })
    }
}
