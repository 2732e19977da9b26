//! Searches with several leaders, one after the other: the commands that a new leader finds.

use clientserver::appends_linearizable;
use framework::testing::Predicate;
use framework::testing::predicate::{client_done, clients_done};
use paxos::predicates::{has_command, has_hole};
use paxos::{Design, Inspect};
use paxoskit::{Setup, lead, reach};
use search::Delivery;
use storekit::{C1, C2, C3, S1, S2, S3, S4, S5, appends, only};
use testkit::{Failed, Reached, SearchTest, Starts};

/// The first leader and `server2` have accepted x; in a later ballot, servers 3 to 5 choose y in the same slot. The next leader finds
/// both. (The leaders before do not answer it: they might still propose under their own ballots.)
pub(crate) fn changes<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(5, [appends(&["x"]), appends(&["y"]), appends(&["z"])])?;
    search.monitor(appends_linearizable());
    let start = setup.start(search)?;
    let x = lead::<D>(search, "server1 leads and has x", (&[S1, S2, S3, C1], &[S1, C1]), (S1, C1), &start)?;
    let x = reach(search, "server2 has x", (&[S1, S2], &[S1]), has_command::<D::Server>(S2, C1, 1), &x)?;
    let last = [S3, S4, S5, C2];
    let y = lead::<D>(search, "server5 leads and has y", (&last, &[S5, C2]), (S5, C2), &x)?;
    old_acceptance::<D>(search, &y)?;
    let name = "client2 is answered by servers 3 to 5";
    let y = reach(search, name, (&last, &[S5, C2]), client_done(C2), &y)?;
    let net = only(&[S1, S2, S3, S4, S5], &[]);
    search.stage("messages of the first leader arrive late").delivery(net).bounded(200_000).from(&y)?;
    let net = only(&[S2, S3, S4], &[S2, S4]);
    search.stage("explore whatever servers 2 to 4 find").delivery(net).bounded(200_000).from(&y)?;
    let middle = [S2, S3, S4, C3];
    let z = lead::<D>(search, "server2 leads and has z", (&middle, &[S2, C3]), (S2, C3), &y)?;
    let name = "client3 is answered by servers 2 to 4";
    let z = reach(search, name, (&middle, &[S2, C3]), client_done(C3), &z)?;
    let net = only(&[S1, S2, S3, S4, S5], &[]);
    search.stage("messages of all leaders arrive late").delivery(net).bounded(200_000).from(&z)?;
    let name = "client1 repeats x, which was never chosen";
    reach(search, name, (&[S2, S3, S4, C1], &[S2, C1]), client_done(C1), &z)
}

/// `server1` leads again and proposes y, which only `server5` has. Then it hears that `server2` has accepted its earlier proposal.
fn old_acceptance<D: Design + Default>(search: &mut SearchTest, from: &Reached) -> Result<(), Failed> {
    let stage = search.stage("server1 leads again and has y (optional)").delivery(only(&[S1, S4, S5], &[S1]));
    let leads =
        Predicate::holds("server1 leads", |view| view.node::<D::Server>(S1).is_some_and(Inspect::leads));
    let Some(again) = stage.perhaps(leads.and(&has_command::<D::Server>(S1, C2, 1))).from(from)? else {
        return Ok(());
    };
    let stage =
        search.stage("an answer from its first ballot arrives late").delivery(|delivery: &mut Delivery| {
            only(&[S1, S5], &[])(delivery);
            delivery.link(S2, S1, true);
        });
    stage.bounded(20_000).from(&again).map(drop)
}

/// `server3` gets the second command of the first leader and not the first one, and then leads.
pub(crate) fn holes<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(3, [appends(&["x"]), appends(&["y"])])?;
    search.monitor(appends_linearizable());
    let start = setup.start(search)?;
    let x = lead::<D>(search, "server1 has the first command", (&[S1, S2, C1], &[S1, C1]), (S1, C1), &start)?;
    // A leader that proposes one command at a time leaves no holes.
    let hole = search
        .stage("server3 has the second command alone (optional)")
        .delivery(only(&[S1, S3, C2], &[C2]))
        .perhaps(has_hole::<D::Server>(S3))
        .from(&x)?;
    let from = hole.as_ref().map_or(x.states(), Starts::states);
    let net = only(&[S2, S3, C1, C2], &[S3]);
    search.stage("explore whatever server3 finds").delivery(net).bounded(200_000).from(from)?;
    let rest = [S2, S3, C2];
    let y = reach(
        search,
        "client2 is answered by server2 and server3",
        (&rest, &[S3, C2]),
        client_done(C2),
        from,
    )?;
    reach(search, "both clients are done", (&[S2, S3, C1, C2], &[S3, C1, C2]), clients_done(), &y)
}
