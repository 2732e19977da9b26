//! A named family of models, from which command-line options choose one.

use framework::testing::{Bound, Guidance, Lab, LabOption, LabOptions, Scenario, System};

use crate::model::Model;

/// A name, and a function that builds a [`Model`] from options. For more control, implement [`Lab`] instead.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Protocol {
    name: &'static str,
    build: fn(&LabOptions) -> Result<Model, String>,
    options: &'static [LabOption],
    bounds: fn() -> Vec<Bound>,
    workload: Option<&'static str>,
    strict: bool,
}

impl Protocol {
    /// Creates a protocol. An error of `build` tells the user which options are invalid. With the feature `isolation`, `build` runs on an isolated
    /// thread.
    ///
    /// # Panics
    ///
    /// Unless the name consists of ASCII letters, digits, `-` and `_`. It becomes part of file names.
    pub const fn new(name: &'static str, build: fn(&LabOptions) -> Result<Model, String>) -> Self {
        let mut rest = name.as_bytes();
        while let [b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_', tail @ ..] = rest {
            rest = tail;
        }
        assert!(
            !name.is_empty() && rest.is_empty(),
            "a protocol's name consists of letters, digits, `-` and `_`"
        );
        Self { name, build, options: &[], bounds: Vec::new, workload: None, strict: false }
    }

    /// Declares further options, which `build` reads with [`LabOptions::own`].
    pub const fn with_options(mut self, options: &'static [LabOption]) -> Self {
        self.options = options;
        self
    }

    /// Declares options that prune a search, such as `--max-term`.
    pub const fn with_bounds(mut self, bounds: fn() -> Vec<Bound>) -> Self {
        self.bounds = bounds;
        self
    }

    /// Sets the default of `--workload`.
    pub const fn with_workload(mut self, commands: &'static str) -> Self {
        self.workload = Some(commands);
        self
    }

    /// Makes every search [strict](crate::Check::strict).
    pub const fn strict(mut self) -> Self {
        self.strict = true;
        self
    }

    fn model(&self, options: &LabOptions) -> Result<Model, String> {
        let workload = options.workload.as_deref().or(self.workload).map(str::to_owned);
        let options = LabOptions { workload, ..options.clone() };
        crate::foreign::build_isolated(|| (self.build)(&options))
    }
}

impl Lab for Protocol {
    fn name(&self) -> &'static str {
        self.name
    }

    fn about(&self) -> &'static str {
        "Check a distributed protocol in every order of events"
    }

    fn options(&self) -> Vec<LabOption> {
        self.options.to_vec()
    }

    fn bounds(&self) -> Vec<Bound> {
        (self.bounds)()
    }

    fn default_workload(&self) -> Option<&'static str> {
        self.workload
    }

    fn is_strict(&self) -> bool {
        self.strict
    }

    fn guidance(&self, options: &LabOptions, _: &System) -> Guidance {
        self.model(options).map(|model| model.guidance).unwrap_or_default()
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        self.model(options).map(|model| model.scenario)
    }
}
