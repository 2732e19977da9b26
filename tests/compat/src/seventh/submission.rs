//! Lays a submission over a handout, as the grader does.
//!
//! Copying its files would not do: a submission with a module of its own includes the course's `lib.rs` of its release.

use std::fs;
use std::path::Path;

use format::{Files, GradedTree, Handout};

/// Writes the work in these files of the folder `submission` into the clean handout in the folder `today`.
pub(crate) fn lay_over_handout(paths: &[String]) {
    let root = Path::new("today");
    let handout = Handout::read(root).expect("the folder is a handout");
    let course = read(root, handout.course_files.keys().chain(handout.student_files.keys()));
    let submission = read(Path::new("submission"), paths.iter());

    // Skeletons compile too, so a file that is left out would go unnoticed.
    let tree = GradedTree::new(&handout, &course, &submission);
    assert!(!tree.written.is_empty(), "nothing of the submission is graded");
    assert!(tree.ignored.is_empty(), "these files are not graded: {:?}", tree.ignored);

    for (path, bytes) in &tree.written {
        let file = root.join(path);
        fs::create_dir_all(file.parent().expect("it is in the handout")).expect("the handout is writable");
        fs::write(file, bytes).expect("the handout is writable");
    }
    for path in &tree.removed {
        fs::remove_file(root.join(path)).expect("the handout has this skeleton");
    }
}

fn read<'a>(root: &Path, paths: impl Iterator<Item = &'a String>) -> Files {
    paths.map(|path| (path.clone(), fs::read(root.join(path)).expect("a listed file exists"))).collect()
}
