//! The choice among interchangeable labs that a later lab is built on: Raft or Paxos for lab 4.

const GRADED_ON: &str = "graded-on = ";

/// A manifest whose library is a file of another lab, and which quotes the same file of further labs as alternatives:
///
/// ```toml
/// [package.metadata.lab]
/// alternatives = ["../../raft/src/replicated.rs", "../../paxos/src/replicated.rs"]
///
/// [lib]
/// path = "../../raft/src/replicated.rs"
/// ```
///
/// Handout 2026.1 quotes its alternative in a comment, which counts too.
#[derive(Clone, Debug)]
pub struct Choice {
    manifest: String,
    /// Each lab with its path; the first is the current one.
    options: Vec<(String, String)>,
}

impl Choice {
    /// The alternative that is not a lab, but a stand-in that comes with the lab which offers it.
    pub const IDEAL: &str = "ideal";

    /// Returns the choice that a file of the course offers, if any.
    pub fn of(path: &str, bytes: &[u8]) -> Option<Self> {
        if !path.starts_with("labs/") || !path.ends_with("/Cargo.toml") {
            return None;
        }
        let manifest = host::decode(bytes).into_owned();
        let (_, current) = library(&manifest)?;
        let (lab, file) = split(current)?;
        let mut options = vec![(lab.to_owned(), current.to_owned())];
        for quoted in manifest.split('"').filter(|quoted| quoted.starts_with("../")) {
            if let Some((lab, other)) = split(quoted)
                && other == file
                && options.iter().all(|(known, _)| known != lab)
            {
                options.push((lab.to_owned(), quoted.to_owned()));
            }
        }
        (options.len() > 1).then_some(Self { manifest, options })
    }

    /// Returns the labs to choose from.
    pub fn labs(&self) -> impl Iterator<Item = &str> {
        self.options.iter().map(|(lab, _)| lab.as_str())
    }

    /// Returns whether the course grades submissions on the [stand-in](Self::IDEAL): `ideal-earns-points = true`.
    pub fn ideal_earns_points(&self) -> bool {
        let setting =
            |line: &str| line.split('#').next().unwrap_or_default().split_whitespace().collect::<String>();
        self.manifest.lines().any(|line| setting(line) == "ideal-earns-points=true")
    }

    /// Returns the lab that the manifest is built on.
    pub fn current(&self) -> &str {
        &self.options[0].0
    }

    /// Returns the manifest for a handout. It is built on the stand-in, so that `cargo check` does not compile a student's lab 3 over the
    /// stores of a lab that they have not begun. A course that grades on the stand-in must see that a student chose it, so there it is not.
    pub fn handed_out(&self) -> String {
        const TABLE: &str = "[package.metadata.lab]\n";
        let has_stand_in = self.labs().skip(1).any(|lab| lab == Self::IDEAL);
        if !has_stand_in || self.ideal_earns_points() || !self.manifest.contains(TABLE) {
            return self.manifest.clone();
        }

        let setting = format!("{TABLE}{GRADED_ON}\"{}\"\n", self.options[0].1);
        self.switched_to(Self::IDEAL).replacen(TABLE, &setting, 1)
    }

    /// Undoes [`handed_out`](Self::handed_out). Graders work with this text, which is a part of the hash of a submission.
    pub fn as_graded(&self) -> String {
        let setting = self.manifest.split_inclusive('\n').find(|line| line.starts_with(GRADED_ON));
        match setting.and_then(|line| Some((line, split(line.split('"').nth(1)?)?))) {
            Some((line, (lab, _))) => self.switched_to(lab).replacen(line, "", 1),
            None => self.manifest.clone(),
        }
    }

    /// Returns the lab that a student's version of the manifest is built on, if it is among the alternatives.
    pub(crate) fn stated_in(&self, manifest: &[u8]) -> Option<&str> {
        let manifest = host::decode(manifest);
        let (stated, _) = split(library(&manifest)?.1)?;
        self.labs().find(|lab| lab.eq_ignore_ascii_case(stated))
    }

    /// Returns the manifest, built on one of the [`labs`](Self::labs). Any other name changes nothing.
    pub fn switched_to(&self, lab: &str) -> String {
        match library(&self.manifest).zip(self.options.iter().find(|(known, _)| known == lab)) {
            Some(((line, current), (_, path))) => self.manifest.replacen(
                &format!("\n{line}"),
                &format!("\n{}", line.replacen(current, path, 1)),
                1,
            ),
            None => self.manifest.clone(),
        }
    }
}

/// Returns the line with the `path` of `[lib]`, and its value.
fn library(manifest: &str) -> Option<(&str, &str)> {
    let begins = |line: &str, start: &str| line.trim_start().starts_with(start);
    let table = manifest.lines().skip_while(|line| !begins(line, "[lib]")).skip(1);
    let line = table.take_while(|line| !begins(line, "[")).find(|line| begins(line, "path"))?;
    Some((line, line.split(['"', '\'']).nth(1)?))
}

/// Splits `../../raft/src/replicated.rs` into the lab and the file.
fn split(path: &str) -> Option<(&str, &str)> {
    let (folder, file) = path.split_once("/src/")?;
    Some((folder.rsplit('/').next()?, file))
}
