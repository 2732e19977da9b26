//! Applies `[[discard]]`, which names uploads, submissions or downloads.

use std::collections::BTreeSet;

use super::submissions::Submissions;
use crate::grade::marks::Marks;
use crate::grade::store::uploads::{Download, Uploads};

/// See the module. Uploads are positions.
#[derive(Debug, Default)]
pub(crate) struct Discards {
    /// All uploads that do not count.
    pub(super) uploads: BTreeSet<usize>,
    /// Those among them that only discarded downloads have. They are treated as if they had never been given.
    pub(crate) void: BTreeSet<usize>,
    /// The entries of the remaining downloads that belong to no submission.
    pub(super) strays: BTreeSet<String>,
}

impl Discards {
    pub(super) fn of(
        uploads: &Uploads,
        submissions: &Submissions,
        marks: &Marks,
        errors: &mut Vec<String>,
    ) -> Self {
        let (mut named, mut numbers) = (BTreeSet::new(), BTreeSet::new());
        for name in marks.discard.iter().flat_map(|mark| &mark.uploads).map(|name| name.trim()) {
            let number = name.strip_prefix("download ").and_then(|number| number.parse().ok());
            let number = number.filter(|number| (1..=uploads.downloads.len()).contains(number));
            match (uploads.position(name), submissions.one(name), number) {
                (Some(at), ..) => named.extend([at]),
                (_, Ok(submission), _) => named.extend(&submissions.uploads[submission]),
                (.., Some(number)) => numbers.extend([number]),
                _ => errors.push(format!(
                    "`[[discard]]`: no upload, submission or download is called `{name}`; students.csv lists the uploads"
                )),
            }
        }

        let (mut discarded, mut kept) = (Download::default(), Download::default());
        for (download, number) in uploads.downloads.iter().zip(1..) {
            let all = if numbers.contains(&number) { &mut discarded } else { &mut kept };
            all.uploads.extend(&download.uploads);
            all.strays.extend(download.strays.iter().cloned());
        }

        let void = &discarded.uploads - &kept.uploads;
        Self { uploads: &named | &void, void, strays: kept.strays }
    }
}
