//! Runs a search on disk, with interruptions.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use search::{CancelToken, Disk, Settings};
use tempfile::TempDir;

use crate::dice::Dice;

/// Returns a folder in memory, if the machine has one: tests need no disk that is slow.
pub fn folder() -> TempDir {
    let memory = Path::new("/dev/shm");
    if memory.exists() { tempfile::tempdir_in(memory).unwrap() } else { tempfile::tempdir().unwrap() }
}

/// Runs a search with so little memory that all states rest in the file, and cancels and resumes it at most so many times.
pub fn with_interruptions<R>(
    settings: &Settings,
    dice: &mut Dice,
    mut times: usize,
    search: impl Fn(&Settings, &Disk) -> R,
) -> R {
    let folder = folder();
    let interval = if times > 0 { Duration::ZERO } else { Duration::MAX };
    let mut disk = Disk { interval, ..Disk::new(folder.path()) };
    loop {
        let (token, left) = (CancelToken::default(), AtomicU64::new(u64::from(dice.below(4)) + 1));
        let cancel = token.clone();
        let settings = Settings {
            max_memory: settings.max_memory.or(Some(1)),
            cancel: token.clone(),
            progress: (times > 0).then(|| -> search::ProgressCallback {
                Arc::new(move |_| {
                    if left.fetch_sub(1, Ordering::Relaxed) == 1 {
                        cancel.cancel();
                    }
                })
            }),
            ..settings.clone()
        };
        let results = search(&settings, &disk);
        // If the search had just found something, only its trace was not shortened to the end.
        if !token.is_canceled() {
            return results;
        }
        disk.resume = true;
        times -= 1;
    }
}
