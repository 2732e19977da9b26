//! The source location that a person looks at. It follows the selected step.

use std::path::PathBuf;

use trace::code;
use trace::file::{Site, SiteKind};
use trace::model::Model;

use super::action::Panel;
use super::{Done, Session, number};

/// The state of the source pane, which takes the place of the step panel.
#[derive(Debug, Default)]
pub(crate) struct Source {
    /// The workspace from which files are read.
    pub(crate) root: Option<PathBuf>,
    pub(crate) shown: bool,
    /// A step, and the index of the location that was chosen there.
    chosen: Option<(usize, usize)>,
}

impl Source {
    /// The index of the location at which the pane opens: a panic, else the most suspect line, else an effect, else the handler.
    pub(crate) fn first(model: &Model, step: usize) -> usize {
        let of = |kind| model.sites(model.number(step)).iter().position(|site| site.kind == kind);
        [SiteKind::Panic, SiteKind::Suspect, SiteKind::Send, SiteKind::Persist]
            .into_iter()
            .find_map(of)
            .unwrap_or_default()
    }
}

impl Session {
    /// The locations of this step, and the index of the selected one.
    pub(crate) fn sites(&self) -> Result<(&[Site], usize), String> {
        let sites = self.model.sites(self.model.number(self.step()));
        if sites.is_empty() {
            let what = if self.model.has_sites() { "step" } else { "trace" };
            return Err(format!("this {what} has no source locations"));
        }
        let chosen = self.source.chosen.filter(|(step, place)| *step == self.step() && *place < sites.len());
        Ok((sites, chosen.map_or_else(|| Source::first(&self.model, self.step()), |(_, place)| place)))
    }

    /// The file and the line of the selected location.
    pub(crate) fn site_path(&self) -> Result<(PathBuf, usize), String> {
        let (sites, place) = self.sites()?;
        let Site { file, line, .. } = &sites[place];
        let path = self.source.root.as_ref().and_then(|root| code::source_path(root, file));
        Ok((path.ok_or_else(|| format!("`{file}` is not in this workspace"))?, *line))
    }

    /// Shows the source pane; if it has the focus, its next location.
    pub(super) fn show_source(&mut self, argument: &str) -> Result<Done, String> {
        let has_focus = self.source.shown && self.cursor.panel == Panel::Step;
        if let Ok((sites, place)) = self.sites() {
            let wanted = number(argument, (place + usize::from(has_focus)) % sites.len() + 1)?;
            if !(1..=sites.len()).contains(&wanted) {
                return Err(format!("this step has locations 1 to {}, not {wanted}", sites.len()));
            }
            self.source.chosen = Some((self.step(), wanted - 1));
        }
        (self.source.shown, self.cursor.panel) = (true, Panel::Step);
        Ok(Done::default())
    }
}
