//! The options that a lab draws for one of the systems of [`Strategy::Auto`](super::Strategy::Auto).

use std::fmt::{self, Display};
use std::str::FromStr;

use framework::testing::{Bound, Lab, LabOptions, guard};

use engine::strategy::walk::random::Random;

/// An option that a lab has drawn.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DrawnOption {
    /// Its name, without the dashes.
    pub name: &'static str,
    /// Its value.
    pub value: String,
}

impl DrawnOption {
    /// Parses the value.
    ///
    /// # Errors
    ///
    /// When it is invalid; the message names the option.
    pub fn parse<T: FromStr<Err: Display>>(&self) -> Result<T, String> {
        self.value.parse().map_err(|error| self.invalid(&error))
    }

    /// Parses the option as one of a lab's bounds.
    ///
    /// # Errors
    ///
    /// When the lab has no such bound, or the value is not a number.
    pub fn bound(&self, bounds: &[Bound]) -> Result<(Bound, u64), String> {
        let bound = bounds.iter().find(|bound| bound.name == self.name);
        Ok((*bound.ok_or_else(|| self.invalid(&"no such option can be generated here"))?, self.parse()?))
    }

    /// Returns the message for an option that cannot be used.
    pub fn invalid(&self, reason: &dyn Display) -> String {
        format!("the generated option `--{} {}` is invalid: {reason}", self.name, self.value)
    }
}

/// A system that [`Lab::vary`] has drawn.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Variation {
    /// The given options, with the drawn ones and a seed of its own.
    pub options: LabOptions,
    /// The drawn options that took effect in [`options`](Self::options).
    pub of_system: Vec<DrawnOption>,
    /// The other drawn options, such as `crashes`. The caller applies them to its query.
    pub of_search: Vec<DrawnOption>,
}

impl Variation {
    /// Draws the system with this number. Options for which `is_given` holds keep their values.
    ///
    /// # Errors
    ///
    /// When the lab panics, or draws an invalid value.
    pub fn draw(
        lab: &dyn Lab,
        given: &LabOptions,
        is_given: &dyn Fn(&str) -> bool,
        system: usize,
    ) -> Result<Self, String> {
        let mut random = Random::new(given.seed.rotate_left(32) ^ system as u64);
        let drawn = guard::catch(|| lab.vary(given, system, &mut |limit| random.below(limit)))
            .map_err(|panic| format!("`{}` panicked while drawing a system: {}", lab.name(), panic.text))?;
        let mut options = LabOptions { seed: Self::seed(given.seed, system), ..given.clone() };
        let mut of_system: Vec<DrawnOption> = Vec::new();
        let mut of_search = Vec::new();
        for (name, value) in drawn {
            let is_repeated = of_system.iter().chain(&of_search).any(|earlier| earlier.name == name);
            // `crash` is drawn once for each node that it spares.
            if is_given(name) || is_repeated && name != "crash" {
                continue;
            }
            let option = DrawnOption { name, value };
            match (name, options.own.get_mut(name)) {
                (_, Some(own)) => own.clone_from(&option.value),
                ("servers", _) => options.servers = Some(option.parse()?),
                ("clients", _) => options.clients = Some(option.parse()?),
                ("workload", _) => options.workload = Some(option.value.clone()),
                ("seed", _) => options.seed = option.parse()?,
                _ => {
                    of_search.push(option);
                    continue;
                }
            }
            of_system.push(option);
        }
        Ok(Self { options, of_system, of_search })
    }

    /// Returns the seed of a system's first search, given that of the query.
    pub fn seed(seed: u64, system: usize) -> u64 {
        seed.wrapping_add((system as u64) << 8)
    }

    /// Returns whether nothing was drawn, so that this is the query's own system.
    pub fn is_empty(&self) -> bool {
        self.of_system.is_empty() && self.of_search.is_empty()
    }
}

impl Display for Variation {
    /// Writes the drawn options: `servers: 2, crashes: 1`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let drawn = self.of_system.iter().chain(&self.of_search);
        let drawn: Vec<String> = drawn.map(|option| format!("{}: {}", option.name, option.value)).collect();
        f.write_str(&drawn.join(", "))
    }
}
