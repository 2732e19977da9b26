//! The table `[[replace]]`: one upload counts in place of another, as when a student mails a corrected file.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::names::Names;
use super::typed::Typed;
use super::{Applied, Fault, Marks};
use crate::grade::review::reason::NEW_UPLOAD;
use crate::grade::store::grades::{Graded, Version};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Replace {
    submission: Typed,
    with: Typed,
    /// The hash of the upload to replace. Without it, later uploads are replaced too.
    upload: Option<String>,
}

impl Marks {
    /// Gives each replaced submission the results of its replacement, which leaves the class. The submission keeps its name, its
    /// authors and its time, so all other marks still apply, and its platform takes the feedback.
    pub(crate) fn replace(&self, class: &mut Vec<Graded>, applied: &mut Applied) {
        let is_named = |name: &str| self.replace.iter().any(|mark| *mark.with == *name);
        let spare = class.extract_if(.., |one| one.origin.is_replacement || is_named(&one.name));
        let spare = BTreeMap::from_iter(spare.map(|one| (one.name.clone(), one)));

        let names = Names::of(class, None);
        for Replace { submission, with, upload } in &self.replace {
            let Some(at) = applied.one("replace", &names, submission) else { continue };
            let Some(mut new) = spare.get(&**with).cloned() else {
                applied.fail(Fault::Unfit, format!("replace: unknown submission `{}`", &**with));
                continue;
            };

            let old = &mut class[at];
            if let Some(upload) =
                upload.as_ref().filter(|upload| **upload != format!("{:.8}", old.uploaded()))
            {
                old.doubts.push(format!("{NEW_UPLOAD} that had {} test points", new.tested()));
                let mut originals = Vec::new();
                // The replacement still stands for its upload, which is now earlier work.
                for version in old
                    .versions
                    .iter_mut()
                    .filter(|one| format!("{:.8}", one.id) == *upload && !one.is_set_aside)
                {
                    // Its times may be those of the replacement.
                    let original = Version { times: Vec::new(), is_set_aside: true, ..version.clone() };
                    originals.extend(original.suites.is_some().then_some(original));
                    version.suites = Some(new.suites.clone());
                    version.folder = Some(new.name.clone());
                    version.is_lost = false;
                }
                old.versions.extend(originals);
                continue;
            }

            let mut set_aside = old.set_aside.clone();
            set_aside.extend(old.refused.is_none().then(|| Version {
                suites: Some(old.suites.clone()),
                is_set_aside: true,
                ..Version::of(old.hash.clone(), &old.origin)
            }));

            new.counted = Some(new.name.clone());
            new.replaced_hash = Some(old.uploaded().clone());
            new.notes.push("the course staff graded a replacement instead of the original upload".to_owned());
            let Graded { name, origin, versions, knows_versions, .. } = old.clone();
            *old = Graded { name, origin, versions, knows_versions, set_aside, ..new };
        }
    }
}
