//! The explored branches, which share their common steps.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use trace::file::{
    Clocks, Disabled, Finding, Happening, Mark, MessageId, Note, Pictures, PredicateInfo, PredicateKind, Row,
    Sites, Step, TraceFile, Truth, VerdictKind, WrongStep,
};

/// A step after another one.
#[derive(Clone, Debug)]
struct Node {
    /// The previous step; `None` for the first.
    before: Option<usize>,
    /// Without its losses, which belong to a branch.
    step: Step,
    sites: Sites,
    /// The row of its node in the picture.
    row: Row,
    /// The times of some path through this step.
    clocks: Option<Arc<Clocks>>,
    /// The events that a budget or a lease rules out after it.
    disabled: Vec<Disabled>,
    /// Whether the explaining rules have judged the path that ends here, and its first wrong step.
    is_judged: bool,
    wrong: Option<WrongStep>,
    other_breaches: Vec<WrongStep>,
}

/// A path from the start.
#[derive(Clone, Debug, Default)]
pub(crate) struct Branch {
    /// The unique name.
    pub(crate) name: String,
    /// Its steps.
    path: Vec<usize>,
    /// The messages that are dropped at the start and after each step.
    lost: Vec<Vec<MessageId>>,
    /// The failure of the saved trace, while the branch has exactly its steps and losses. The steps alone may not show it.
    pub(crate) verdict: Option<Finding>,
    /// The step at which the person left it.
    pub(crate) at: usize,
    /// Whether it is the recorded branch, which does not run with today's code.
    pub(crate) recorded: bool,
    /// Whether it has changed since it was made or saved.
    pub(crate) is_unsaved: bool,
    /// The file to which it was saved last.
    pub(crate) saved_as: Option<PathBuf>,
    pub(crate) notes: Vec<Note>,
    pub(crate) marks: Vec<Mark>,
}

impl Branch {
    /// The number of its steps.
    pub(crate) fn len(&self) -> usize {
        self.path.len()
    }

    /// The number of steps that it shares with another branch.
    pub(crate) fn shared(&self, other: &Self) -> usize {
        self.path.iter().zip(&other.path).take_while(|(a, b)| a == b).count()
    }
}

/// All branches. There is at least one, and one of them is current.
#[derive(Clone, Debug)]
pub(crate) struct Tree {
    nodes: Vec<Node>,
    branches: Vec<Branch>,
    current: usize,
    /// The invariant that a finding names if several are false at one step.
    pub(crate) preferred: String,
}

impl Tree {
    /// A tree with one branch.
    pub(crate) fn new(name: &str, steps: Vec<Step>) -> Self {
        let branch = Branch { name: name.to_owned(), lost: vec![Vec::new()], ..Branch::default() };
        let mut tree =
            Self { nodes: Vec::new(), branches: vec![branch], current: 0, preferred: String::new() };
        tree.append(steps);
        tree
    }

    pub(crate) fn branches(&self) -> &[Branch] {
        &self.branches
    }

    /// The number of the current branch.
    pub(crate) fn current(&self) -> usize {
        self.current
    }

    pub(crate) fn branch(&self) -> &Branch {
        &self.branches[self.current]
    }

    pub(crate) fn branch_mut(&mut self) -> &mut Branch {
        &mut self.branches[self.current]
    }

    /// Notes that a file now has the current branch, and so no other.
    pub(crate) fn save_as(&mut self, path: &Path) {
        for branch in self.branches.iter_mut().filter(|branch| branch.saved_as.as_deref() == Some(path)) {
            (branch.saved_as, branch.is_unsaved) = (None, true);
        }
        let branch = self.branch_mut();
        (branch.saved_as, branch.is_unsaved) = (Some(path.to_owned()), false);
    }

    /// The branch with a name.
    pub(crate) fn named(&self, name: &str) -> Option<usize> {
        self.branches.iter().position(|branch| branch.name == name)
    }

    pub(crate) fn switch(&mut self, to: usize) {
        self.current = to.min(self.branches.len() - 1);
    }

    /// The steps of a branch.
    pub(crate) fn steps(&self, branch: usize) -> Vec<Step> {
        let Branch { path, lost, .. } = &self.branches[branch];
        let step = |(node, lost): (&usize, &Vec<MessageId>)| Step {
            lost: lost.clone(),
            ..self.nodes[*node].step.clone()
        };
        path.iter().zip(&lost[1..]).map(step).collect()
    }

    /// Appends steps to the current branch. A step that already follows there is reused.
    pub(crate) fn append(&mut self, steps: Vec<Step>) {
        for mut step in steps {
            self.branch_mut().verdict = None;
            self.branch_mut().lost.push(std::mem::take(&mut step.lost));
            let before = self.branch().path.last().copied();
            // A step is stored after the one that it follows.
            let known = (before.unwrap_or_default()..self.nodes.len())
                .find(|node| self.nodes[*node].before == before && self.nodes[*node].step == step);
            let node = known.unwrap_or_else(|| {
                self.nodes.push(Node {
                    before,
                    step,
                    sites: Sites::default(),
                    row: Row::default(),
                    clocks: None,
                    disabled: Vec::new(),
                    is_judged: false,
                    wrong: None,
                    other_breaches: Vec::new(),
                });
                self.nodes.len() - 1
            });
            self.branch_mut().path.push(node);
        }
    }

    /// Gives the last steps of the current branch the source locations, the rows and the times of the steps of a file, unless they have some.
    pub(crate) fn locate(&mut self, file: &TraceFile) {
        let (sites, disabled) =
            (file.sites().into_iter().enumerate().skip(file.history.len()), file.disabled());
        let clocks = file.clocks().map(Arc::new);
        let mut rows = file.pictures().unwrap_or_default().steps;
        for (node, (index, sites)) in self.branches[self.current].path.iter().rev().zip(sites.rev()) {
            if self.nodes[*node].disabled.is_empty() {
                self.nodes[*node].disabled = disabled.iter().filter_map(|it| it.at(index + 1)).collect();
            }
            if let Some(row) = rows.pop().filter(|_| self.nodes[*node].row.is_empty()) {
                self.nodes[*node].row = row;
            }
            if self.nodes[*node].sites.is_empty() {
                self.nodes[*node].sites = sites;
            }
            if self.nodes[*node].clocks.is_none() {
                self.nodes[*node].clocks.clone_from(&clocks);
            }
        }
    }

    /// Notes what the rules say about the current branch, whose file this is.
    pub(crate) fn keep_judgement(&mut self, file: &TraceFile) {
        if let Some(&last) = self
            .branch()
            .path
            .last()
            .filter(|_| file.is_judged() && file.verdict.kind != VerdictKind::Explored)
        {
            (self.nodes[last].is_judged, self.nodes[last].wrong) = (true, file.wrong_step());
            self.nodes[last].other_breaches = file.other_breaches();
        }
    }

    /// Gives the current branch the verdict of the saved trace that has the same steps.
    pub(crate) fn keep_verdict(&mut self, saved: &TraceFile) {
        self.keep_judgement(saved);
        let is_failure = saved.verdict.kind.is_failure();
        self.branch_mut().verdict = is_failure.then(|| saved.verdict.clone());
    }

    /// Whether the current branch has the verdict of a saved trace.
    pub(crate) fn has_saved_verdict(&self) -> bool {
        self.branch().verdict.is_some()
    }

    /// Gives the file of the current branch its first wrong step. What the rules say about one path does not hold for another.
    pub(crate) fn judge(&self, file: &mut TraceFile) {
        match self.branch().path.last().map(|last| &self.nodes[*last]) {
            Some(last) if last.is_judged => {
                file.set_wrong_step(last.wrong.as_ref());
                file.set_other_breaches(&last.other_breaches);
            }
            _ if file.is_judged() => file.forget_diagnosis(),
            _ => {}
        }
    }

    /// The source locations of the steps of the current branch.
    pub(crate) fn sites(&self) -> impl Iterator<Item = Sites> {
        self.branch().path.iter().map(|node| self.nodes[*node].sites.clone())
    }

    /// The disabled events after the steps of the current branch.
    pub(crate) fn disabled(&self) -> impl Iterator<Item = Disabled> {
        self.branch().path.iter().flat_map(|node| self.nodes[*node].disabled.clone())
    }

    /// The same pictures with the rows of the current branch.
    pub(crate) fn pictures(&self, mut pictures: Pictures) -> Pictures {
        pictures.steps = self.branch().path.iter().map(|node| self.nodes[*node].row.clone()).collect();
        pictures
    }

    /// The times of the current branch, or of a longer path that begins with it. `None` if it has no steps.
    pub(crate) fn clocks(&self) -> Option<Option<&Clocks>> {
        self.branch().path.last().map(|node| self.nodes[*node].clocks.as_deref())
    }

    /// Creates a branch from the first steps of the current one, and switches to it.
    pub(crate) fn fork(&mut self, at: usize, name: Option<&str>) {
        let from = self.branch();
        let path = from.path[..at.min(from.path.len())].to_vec();
        let lost = from.lost[..=path.len()].to_vec();
        let verdict = from.verdict.clone().filter(|_| path.len() == from.len());
        let notes = from.notes.iter().filter(|note| note.step <= at).cloned().collect();
        let marks = from.marks.iter().filter(|mark| mark.step <= at).cloned().collect();
        let name = name.map_or_else(|| self.free_name(), str::to_owned);
        self.branches.push(Branch { name, path, lost, verdict, at, notes, marks, ..Branch::default() });
        self.current = self.branches.len() - 1;
    }

    /// A free name for a branch of the current one: `main.1`.
    fn free_name(&self) -> String {
        let stem = self.branch().name.split('.').next().unwrap_or_default().to_owned();
        let stem = if self.branch().recorded { "main".to_owned() } else { stem };
        let mut names = (1..).map(|number: u32| format!("{stem}.{number}"));
        names.find(|name| self.named(name).is_none()).unwrap_or(stem)
    }

    /// Removes a branch, which must not be the only one, and the steps that no other branch has.
    pub(crate) fn remove(&mut self, branch: usize) {
        self.branches.remove(branch);
        if self.current > branch || self.current == self.branches.len() {
            self.current = self.current.saturating_sub(1);
        }
        self.sweep();
    }

    /// Removes steps without a branch.
    fn sweep(&mut self) {
        let used: BTreeSet<usize> =
            self.branches.iter().flat_map(|branch| branch.path.iter().copied()).collect();
        let place = |node: &usize| used.range(..node).count();
        let nodes = used.iter().map(|node| {
            let mut kept = self.nodes[*node].clone();
            kept.before = kept.before.as_ref().map(place);
            kept
        });
        let nodes = nodes.collect();
        for branch in &mut self.branches {
            branch.path = branch.path.iter().map(place).collect();
        }
        self.nodes = nodes;
    }

    /// The branch in which an event already follows after some steps of the current branch, which is preferred.
    pub(crate) fn taken(&self, at: usize, event: &Happening) -> Option<usize> {
        let here = &self.branch().path[..at.min(self.branch().path.len())];
        let does = |branch: &Branch| {
            !branch.recorded
                && branch.path.starts_with(here)
                && branch.lost.starts_with(&self.branch().lost[..=here.len()])
                && branch.path.get(at).is_some_and(|node| self.nodes[*node].step.event == *event)
        };
        if does(self.branch()) {
            return Some(self.current);
        }
        self.branches.iter().position(does)
    }

    /// The messages that the current branch drops at the start.
    pub(crate) fn lost_at_start(&self) -> &[MessageId] {
        &self.branch().lost[0]
    }

    /// The number of messages that a branch drops up to a step.
    pub(crate) fn losses(&self, branch: usize, until: usize) -> usize {
        self.branches[branch].lost.iter().take(until + 1).map(Vec::len).sum()
    }

    /// Drops messages at the start of all branches.
    pub(crate) fn lose_at_start(&mut self, messages: &[MessageId]) {
        self.branches.iter_mut().for_each(|branch| branch.lost[0] = messages.to_vec());
    }

    /// Drops a message after a step of the current branch.
    pub(crate) fn lose(&mut self, at: usize, message: MessageId) {
        self.branch_mut().verdict = None;
        let lost = &mut self.branch_mut().lost[at];
        lost.push(message);
        lost.sort_unstable();
        lost.dedup();
    }

    /// Undoes the last drop of a message up to a step of the current branch.
    pub(crate) fn find_again(&mut self, at: usize, message: MessageId) {
        self.branch_mut().verdict = None;
        let last = self.branch_mut().lost[..=at].iter_mut().rfind(|lost| lost.contains(&message));
        last.into_iter().for_each(|lost| lost.retain(|lost| *lost != message));
    }

    /// The finding of a branch.
    pub(crate) fn finding(&self, branch: usize, file: &TraceFile) -> Finding {
        if let Some(verdict) = self.branches[branch].verdict.clone() {
            return verdict;
        }
        let (predicates, start): (&[PredicateInfo], &[Truth]) = (&file.predicates, &file.start.truth);
        let steps: Vec<&Step> =
            self.branches[branch].path.iter().map(|node| &self.nodes[*node].step).collect();
        if let Some(step) = steps.last()
            && let Some(fault) = &step.fault
        {
            let kind = if fault.kind.is_of_handler() { fault.kind } else { VerdictKind::Nondeterministic };
            let handler = match (step.event.message(), step.event.timer(), &step.event) {
                (Some(id), ..) => format!("on_message({})", file.messages[id as usize].kind),
                (None, Some(timer), _) => format!("on_timer({})", timer.kind),
                (None, None, Happening::Restart { .. }) => "recover".to_owned(),
                _ => "crash".to_owned(),
            };
            let name = format!("{handler} of {}", file.node_of(&step.event));
            return Finding { kind, name, reason: fault.problem.clone(), ..Finding::default() };
        }
        let truths = || std::iter::once(start).chain(steps.iter().map(|step| step.truth.as_slice()));
        let is =
            |truth: &[Truth], i: usize, holds| truth.get(i).is_some_and(|t: &Truth| t.holds == Some(holds));
        let mut ordered = Vec::from_iter(predicates.iter().enumerate());
        ordered.sort_by_key(|(_, asked)| asked.name != self.preferred);
        for truth in truths() {
            for &(i, asked) in &ordered {
                let must = matches!(asked.kind, PredicateKind::Invariant | PredicateKind::StepInvariant);
                if must && is(truth, i, false) {
                    let Truth { reason, blame, .. } = truth[i].clone();
                    return Finding {
                        kind: VerdictKind::Violated,
                        name: asked.name.clone(),
                        reason,
                        blame,
                        round: 0,
                    };
                }
            }
        }
        let last = truths().last().unwrap_or_default();
        let goal = predicates
            .iter()
            .enumerate()
            .find(|(i, asked)| asked.kind == PredicateKind::Goal && is(last, *i, true));
        match goal {
            Some((_, goal)) => {
                Finding { kind: VerdictKind::GoalFound, name: goal.name.clone(), ..Finding::default() }
            }
            None => Finding {
                kind: VerdictKind::Explored,
                name: "no handler fails".to_owned(),
                ..Finding::default()
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(node: &str) -> Step {
        let event = Happening::Restart { node: node.to_owned() };
        Step::of(event)
    }

    fn names(tree: &Tree, branch: usize) -> String {
        let events = tree.steps(branch).into_iter().map(|step| match step.event {
            Happening::Restart { node } => node,
            _ => String::new(),
        });
        events.collect()
    }

    #[test]
    fn branches_share_their_beginning_and_outlive_each_other() {
        let mut tree = Tree::new("main", vec![step("a"), step("b"), step("c")]);
        tree.fork(1, None);
        tree.append(vec![step("d")]);
        tree.fork(2, Some("other"));
        tree.append(vec![step("e")]);
        let all: Vec<String> = (0..3).map(|branch| names(&tree, branch)).collect();
        assert_eq!(all, ["abc", "ad", "ade"]);
        let shared = |a: usize, b: usize| tree.branches()[a].shared(&tree.branches()[b]);
        assert_eq!((shared(0, 1), shared(1, 2), shared(0, 2)), (1, 2, 1));
        assert_eq!(
            tree.branches().iter().map(|b| b.name.as_str()).collect::<Vec<_>>(),
            ["main", "main.1", "other"]
        );
        assert_eq!(tree.taken(1, &step("b").event), Some(0));
        assert_eq!((tree.taken(2, &step("e").event), tree.taken(1, &step("x").event)), (Some(2), None));
        tree.remove(0);
        assert_eq!(
            (names(&tree, 0), names(&tree, 1), tree.current()),
            ("ad".to_owned(), "ade".to_owned(), 1)
        );
        assert_eq!((tree.nodes.len(), tree.branches()[0].shared(&tree.branches()[1])), (3, 2));
    }

    #[test]
    fn dropped_messages_belong_to_their_branch() {
        let mut tree = Tree::new("main", vec![step("a"), step("b"), step("c")]);
        let lost = |tree: &Tree, branch| -> Vec<Vec<MessageId>> {
            tree.steps(branch).into_iter().map(|step| step.lost).collect()
        };
        [(1, 7), (3, 8), (3, 7), (0, 9)].into_iter().for_each(|(at, message)| tree.lose(at, message));
        tree.fork(2, None);
        assert_eq!((lost(&tree, 1), tree.lost_at_start()), (vec![vec![7], vec![]], &[9][..]));
        assert_eq!(tree.taken(2, &step("c").event), Some(0));
        tree.find_again(2, 7);
        tree.find_again(0, 9);
        tree.lose(2, 5);
        assert_eq!((lost(&tree, 1), tree.lost_at_start()), (vec![vec![], vec![5]], &[][..]));
        assert_eq!(tree.taken(2, &step("c").event), None);
        tree.switch(0);
        assert_eq!((lost(&tree, 0), tree.lost_at_start()), (vec![vec![7], vec![], vec![7, 8]], &[9][..]));
    }
}
