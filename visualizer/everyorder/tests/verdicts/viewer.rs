//! The viewer has no nodes to ask, and still shows the same events as possible as the model.

use std::collections::BTreeSet;
use std::time::Duration;

use everyorder::search::record::{Asked, Recorder, network};
use everyorder::search::{Delivery, Faults, Random, Settings, State};
use everyorder::testing::Event;
use everyorder::trace::model::{Model as Viewed, pending};
use everyorder::{Action, Address, Client, Context, Drift, Links, Model, Node, Workload};
use serde::{Deserialize, Serialize};

const SERVER: Address = Address::server(1);
const CLIENT: Address = Address::client(1);
const STEPS: usize = 60;

/// Answers every event with a message and a timer that it chooses. As a client, it has each response at once.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Busy {
    has_leases: bool,
}

impl Busy {
    fn act(&self, ctx: &mut Context<u8, u8>) {
        let (number, length) = ctx.choose([(0, 0), (1, 5), (2, 9)]);
        ctx.send(if ctx.address() == SERVER { CLIENT } else { SERVER }, number);
        let length = Duration::from_millis(length);
        ctx.cancel_timer(number);
        match number {
            1 if self.has_leases => ctx.set_lease(number, length),
            2 if self.has_leases => ctx.set_wait(number, length),
            _ => ctx.set_timer(number, length),
        }
    }
}

impl Node for Busy {
    type Message = u8;
    type Timer = u8;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<u8, u8>) {
        self.act(ctx);
    }

    fn on_message(&mut self, _: Address, _: u8, ctx: &mut Context<u8, u8>) {
        self.act(ctx);
    }

    fn on_timer(&mut self, _: u8, ctx: &mut Context<u8, u8>) {
        self.act(ctx);
    }
}

impl Client for Busy {
    type Command = ();
    type Response = ();

    fn send_command(&mut self, (): (), _: &mut Context<u8, u8>) {}

    fn response(&self) -> Option<()> {
        Some(())
    }
}

/// Returns the messages and timers that the viewer shows as possible, each as its node, its sender if it has one, and its value.
fn shown(viewed: &Viewed, step: usize) -> BTreeSet<(String, Option<String>, String)> {
    let mut shown = BTreeSet::new();
    for node in 0..2 {
        let text = |value| viewed.full(value, 100);
        let address = viewed.address(node).to_owned();
        for message in pending::messages(viewed, node, step).iter().filter(|it| it.blocked.is_none()) {
            let message = viewed.message(message.id);
            shown.insert((address.clone(), Some(message.from.clone()), text(message.value)));
        }
        for timer in pending::timers(viewed, node, step).iter().filter(|it| it.blocked.is_none()) {
            shown.insert((address.clone(), None, text(timer.timer.value)));
        }
    }
    shown
}

fn described(event: &Event) -> (String, Option<String>, String) {
    let (from, value) = match event {
        Event::Deliver(envelope) => (Some(envelope.from.to_string()), &envelope.message),
        Event::Fire { timer, .. } => (None, &timer.timer),
        _ => panic!("`{event}` is a fault"),
    };
    (event.node().to_string(), from, value.value().to_string())
}

#[test]
fn the_viewer_and_the_model_enable_the_same_events() {
    let mut deliveries = [(); 3].map(|()| Delivery::default());
    deliveries[1].node_timers(CLIENT, false);
    deliveries[2].link(CLIENT, SERVER, false).node_timers(SERVER, false);
    let asked = Asked::of(&Settings::default(), &[]);
    let mut reasons = BTreeSet::new();
    for ((links, has_leases), seed) in Links::ALL.iter().flat_map(|it| [(it, false), (it, true)]).zip(0..) {
        let model = Model::new().node(SERVER, Busy { has_leases }).links(*links);
        let model = model.client(CLIENT, Busy { has_leases }, Workload::commands([(); STEPS]));
        let model = model
            .action(Action::new(7_u8).budget_per_node(3))
            .action(Action::new(8_u8).at([SERVER, CLIENT]).budget(2));
        let model = if has_leases { model.drift(Drift::percent(1)) } else { model };
        for delivery in &deliveries {
            let mut random = Random::new(seed);
            let mut state = State::initial(model.system()).unwrap();
            let mut recorder = Recorder::new(&asked);
            recorder.file.network = network(delivery, state.addresses());
            recorder.start(&state);
            let mut enabled = Vec::new();
            for _ in 0..STEPS {
                let mut events = state.events(delivery);
                enabled.push(events.iter().map(described).collect::<BTreeSet<_>>());
                events.extend(state.fault_events(&Faults::default(), delivery).unwrap());
                let event = &events[random.below(events.len())];
                let next = state.step(event, delivery).unwrap();
                recorder.step(&state, event, &next);
                state = next;
            }
            let viewed = Viewed::new(recorder.finish());
            reasons.extend(viewed.file().disabled().into_iter().map(|it| it.reason.contains("budget")));
            for (step, enabled) in enabled.iter().enumerate() {
                assert_eq!(shown(&viewed, step), *enabled, "after step {step} on {links} links");
            }
        }
    }
    assert_eq!(reasons, [false, true].into(), "both a lease and a shared budget rule out some event");
}
