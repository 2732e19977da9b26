//! The place where a program leaves a solution's constructors for a course's code, which is compiled without that solution.

use std::any::TypeId;
use std::sync::OnceLock;

/// Holds the constructors `N` of one design for the whole process.
#[derive(Debug)]
pub struct Installation<N>(OnceLock<(TypeId, N)>);

impl<N> Installation<N> {
    /// No design is installed yet.
    pub const fn empty() -> Self {
        Self(OnceLock::new())
    }

    /// Installs the constructors of the design with this type. Doing so again changes nothing.
    ///
    /// # Panics
    ///
    /// When another design is installed.
    pub fn set(&self, design: TypeId, nodes: N) {
        let (installed, _) = self.0.get_or_init(|| (design, nodes));
        assert!(*installed == design, "a process installs only one design");
    }

    /// Returns the constructors.
    ///
    /// # Panics
    ///
    /// When no design is installed.
    pub fn get(&self) -> &N {
        &self.0.get().expect("a program installs the solution before it runs a suite").1
    }
}
