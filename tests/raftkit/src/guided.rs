//! The guided tests of parts 2 to 8. Each draws the size of the group, the workload, the administrator's commands, and the
//! options of its own and earlier parts.

use clientserver::{KvWorkload, store_linearizable};
use framework::CommandParser;
use raft::predicates::{
    changes_happen_once, handover_stops_commands, matching_entries_stay, new_voters_have_caught_up,
    pre_votes_keep_the_term, reads_make_no_entries, snapshot_is_persisted,
};
use raft::{AdminParser, Design, Options, Reconfigurable, drawn_changes};
use search::Random;
use storekit::{counted, drawn_workloads};
use testkit::{Drawn, Failed, Reached, SearchTest};

use crate::Setup;

/// The sizes of groups, in turn, so that every seed has all of them.
const SIZES: [u16; 8] = [3, 5, 2, 3, 1, 4, 3, 5];

/// The numbers of initial members and of all servers while members change, in turn.
const CHANGING: [(u16, u16); 8] = [(1, 3), (3, 4), (1, 2), (2, 3), (3, 5), (3, 3), (2, 4), (5, 5)];

/// Part 2.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn elections<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.guided(|search, _, number| {
        let servers = SIZES[number % SIZES.len()].max(2);
        let setup = Setup::<D>::servers(servers)?;
        setup.group.election_invariants().into_iter().fold(&mut *search, SearchTest::invariant);
        setup.group.election_step_invariants().into_iter().fold(&mut *search, SearchTest::step_invariant);
        setup.group.cause_invariants(false).into_iter().fold(&mut *search, SearchTest::step_invariant);
        Ok(Drawn::of(counted(servers, "server"), setup.start_open(search)?, setup.group.election_guidance()))
    })
}

/// Parts 3 to 6.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn replication<D: Design + Default, const PART: u8>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.guided(|search, random, number| {
        let plan = Plan::draw(random, PART, SIZES[number % SIZES.len()]);
        let setup = Setup::<D>::with_options(plan.members, &plan.options, plan.workloads.clone())?;
        match (PART, plan.options.snapshot_every) {
            (5, Some(every)) => setup.snapshots(search, every),
            _ => plan.check(&setup, search),
        }
        if PART == 6 {
            search.invariant(reads_make_no_entries::<D::Server>());
        }
        let start = setup.start_open(search)?;
        Ok(plan.finish(&setup, search, start, &[]))
    })
}

/// Part 7.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn transfers<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.guided(|search, random, number| {
        let plan = Plan::draw(random, 7, SIZES[number % SIZES.len()]);
        let transfers = (0..(number + 1) % 3)
            .map(|_| format!("TRANSFER:{}", 1 + random.below(usize::from(plan.members) + number % 2)));
        let mut commands: Vec<Vec<String>> = vec![transfers.collect()];
        commands.retain(|commands| !commands.is_empty());
        let setup = plan.administered::<D>(search, plan.members, &commands)?;
        if !commands.is_empty() {
            search.step_invariant(handover_stops_commands::<D::Server>());
        }
        let start = setup.start_open(search)?;
        Ok(plan.finish(&setup, search, start, &commands))
    })
}

/// Part 8: with what it needs of parts 3 and 4 only, or `COMBINED` with parts 5 to 7.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn changes<D: Reconfigurable + Default, const COMBINED: bool>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    search.guided(|search, random, number| {
        let (members, servers) = CHANGING[number % CHANGING.len()];
        let mut plan = Plan::draw(random, if COMBINED { 8 } else { 4 }, members);
        plan.options.noop = true;
        plan.workloads.truncate(if plan.options.read_index { 2 } else { random.below(3) });
        // A second administrator does not wait for the first one's change, and many of its commands are refused.
        let commands: Vec<Vec<String>> = if COMBINED && random.percent(25) {
            let transfers = [(); 2].map(|()| format!("TRANSFER:{}", 1 + random.below(servers.into())));
            vec![drawn_changes(&mut |limit| random.below(limit), members, servers, false), transfers.into()]
        } else {
            (0..random.pick(&[1, 1, 2]))
                .map(|admin| {
                    drawn_changes(&mut |limit| random.below(limit), members, servers, COMBINED && admin == 0)
                })
                .collect()
        };
        let setup = plan.administered::<D>(search, servers, &commands)?;
        setup.group.membership_invariants().into_iter().fold(&mut *search, SearchTest::invariant);
        let parsed = commands.iter().flatten().map(|text| AdminParser.command(text).map_err(Failed::because));
        search.invariant(changes_happen_once(&setup.group, parsed.collect::<Result<_, _>>()?));
        search.step_invariant(new_voters_have_caught_up(&setup.group));
        // A server that waits to be added need not set a timer.
        let start = setup.initial(search)?;
        Ok(plan.finish(&setup, search, start, &commands))
    })
}

/// The drawn parameters of a system.
struct Plan {
    part: u8,
    members: u16,
    options: Options,
    workloads: Vec<KvWorkload>,
    crashes: u16,
}

impl Plan {
    /// The feature of `part` is always on, and those of earlier parts half of the time. A solution that skipped one ignores it.
    fn draw(random: &mut Random, part: u8, members: u16) -> Self {
        let mut has = |feature: u8| part == feature || part > feature && random.percent(50);
        let (crashes, snapshots, read_index, stable) = (has(4), has(5), has(6), has(7));
        let (pre_vote, check_quorum) = random.pick(&[(stable, stable), (stable, false), (false, stable)]);
        let options = Options {
            snapshot_every: snapshots.then(|| random.pick(&[1, 2, 2, 3])),
            noop: read_index || stable || part > 3 && random.percent(25),
            read_index,
            pre_vote,
            check_quorum,
            ..Options::default()
        };
        let (clients, length) =
            (if read_index { random.pick(&[1, 2]) } else { 2 }, if read_index { 4 } else { 3 });
        let workloads = drawn_workloads(random, clients, length, if read_index { 95 } else { 40 });
        Self { part, members, options, workloads, crashes: if crashes { 6 } else { 0 } }
    }

    fn administered<D: Reconfigurable + Default>(
        &self,
        search: &mut SearchTest,
        servers: u16,
        commands: &[Vec<String>],
    ) -> Result<Setup<D>, Failed> {
        let commands: Vec<Vec<&str>> =
            commands.iter().map(|list| list.iter().map(String::as_str).collect()).collect();
        let admins: Vec<&[&str]> = commands.iter().map(Vec::as_slice).collect();
        let setup = Setup::changing(self.members, servers, &self.options, self.workloads.clone(), &admins)?;
        self.check(&setup, search);
        Ok(setup)
    }

    fn check<D: Design + Default>(&self, setup: &Setup<D>, search: &mut SearchTest) {
        setup.everything(search);
        if self.crashes > 0 {
            setup.durable(search);
            search.invariant(snapshot_is_persisted(&setup.group));
        }
    }

    fn finish<D: Design>(
        &self,
        setup: &Setup<D>,
        search: &mut SearchTest,
        start: search::State,
        commands: &[Vec<String>],
    ) -> Drawn {
        search.step_invariant(matching_entries_stay::<D::Server>());
        if self.options.pre_vote {
            search.step_invariant(pre_votes_keep_the_term::<D::Server>());
        }
        if !self.workloads.is_empty() {
            search.monitor(store_linearizable());
        }
        let Options { snapshot_every, noop, read_index, pre_vote, check_quorum, .. } = self.options;
        let flags = [
            ("noop", noop),
            ("read_index", read_index),
            ("pre_vote", pre_vote),
            ("check_quorum", check_quorum),
        ];
        let mut words = vec![counted(self.members, "server"), counted(self.workloads.len(), "client")];
        words.extend(snapshot_every.map(|every| format!("snapshot_every {every}")));
        words.extend(flags.iter().filter(|(_, is_on)| *is_on).map(|(name, _)| (*name).to_owned()));
        words.extend(commands.iter().map(|commands| commands.join(";")));
        setup
            .group
            .cause_invariants(!commands.is_empty())
            .into_iter()
            .fold(&mut *search, SearchTest::step_invariant);
        // Later parts do not depend on part 7, so only its own test demands what check-quorum promises.
        let is_stable = self.part == 7 && check_quorum;
        let guidance = if is_stable { setup.group.stable_guidance() } else { setup.group.guidance() };
        // With few crashes, a single server can be exhausted.
        let crashes = if setup.group.addresses().count() == 1 { self.crashes.min(2) } else { self.crashes };
        Drawn::of(words.join(", "), start, guidance).crashes(crashes)
    }
}
