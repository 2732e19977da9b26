//! Files in memory: a folder read or to be written, its content hash, its archive.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, Result, bail};
use host::output;

/// A file's bytes and whether it is a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct File {
    pub(crate) bytes: Vec<u8>,
    pub(crate) executable: bool,
}

/// Files by their path, with `/` between folders, in the order of the paths.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tree(pub(crate) BTreeMap<String, File>);

impl Tree {
    /// Adds a text file.
    pub(crate) fn add_text(&mut self, path: &str, text: impl Into<String>) {
        self.0.insert(path.to_owned(), File { bytes: text.into().into_bytes(), executable: false });
    }

    /// Returns the text of a file, or an error if it is missing.
    pub(crate) fn text(&self, path: &str) -> Result<&str> {
        let file = self.0.get(path).with_context(|| format!("`{path}` is missing"))?;
        std::str::from_utf8(&file.bytes).with_context(|| format!("`{path}` is not UTF-8"))
    }

    /// Reads one file of a folder. A link is an error, as its target would be copied.
    pub(crate) fn read_file(&mut self, root: &Path, path: &str) -> Result<()> {
        let place = root.join(path);
        let data = fs::symlink_metadata(&place).with_context(|| format!("cannot read `{path}`"))?;
        if !data.is_file() {
            bail!("`{path}` is not a plain file; links and other special files cannot be handed out");
        }
        let bytes = fs::read(&place).with_context(|| format!("cannot read `{path}`"))?;
        let executable = data.permissions().mode() & 0o111 != 0;
        self.0.insert(path.to_owned(), File { bytes, executable });
        Ok(())
    }

    /// Reads all files below a folder, but not those `skip` says (by path).
    pub(crate) fn read(root: &Path, skip: &dyn Fn(&str) -> bool) -> Result<Self> {
        let is_skipped = |path: &str| skip(path) || output::is_bookkeeping(Path::new(path));
        let paths = fs::read_dir(root).and_then(|_| format::paths_below(root, &is_skipped));

        let mut tree = Self::default();
        for path in paths.with_context(|| format!("cannot read `{}`", root.display()))? {
            if path.contains(char::REPLACEMENT_CHARACTER) && !root.join(&path).exists() {
                bail!("the name `{path}` in `{}` is not UTF-8", root.display());
            }
            tree.read_file(root, &path)?;
        }
        Ok(tree)
    }

    /// Turns the files that people edit into UTF-8 with LF. Markers in another encoding would go unnoticed.
    pub(crate) fn decoded(mut self) -> Result<Self> {
        let edited = [
            ".rs",
            ".toml",
            ".lock",
            ".md",
            ".html",
            ".yml",
            ".yaml",
            ".sh",
            ".patch",
            ".in",
            ".gitignore",
            ".gitattributes",
            "/VERSION",
            "-skeleton.txt",
        ];
        for (path, file) in
            self.0.iter_mut().filter(|(path, _)| edited.iter().any(|ending| path.ends_with(ending)))
        {
            let text = host::text(&file.bytes).with_context(|| format!("cannot read `{path}`"))?;
            file.bytes = text.as_bytes().to_vec();
        }
        Ok(self)
    }

    /// Writes all files below a folder, which is made.
    pub(crate) fn write(&self, root: &Path) -> Result<()> {
        for path in self.0.keys() {
            self.write_file(root, path)?;
        }
        Ok(())
    }

    /// Writes one file of the tree below a folder.
    pub(crate) fn write_file(&self, root: &Path, path: &str) -> Result<()> {
        let file = self.0.get(path).with_context(|| format!("`{path}` is missing"))?;
        let place = root.join(path);
        if let Some(folder) = place.parent() {
            fs::create_dir_all(folder).with_context(|| format!("cannot make `{}`", folder.display()))?;
            // Whatever the umask: tests run as another user. The root decides who gets in.
            for folder in folder.ancestors().take(path.matches('/').count()) {
                fs::set_permissions(folder, fs::Permissions::from_mode(0o755))?;
            }
        }
        output::replace(&place, &file.bytes)
            .with_context(|| format!("cannot write `{}`", place.display()))?;
        let mode = if file.executable { 0o755 } else { 0o644 };
        fs::set_permissions(&place, fs::Permissions::from_mode(mode))?;
        Ok(())
    }

    /// Makes a folder equal to the tree. Equal files are not touched, so that cargo compiles nothing again. All others are
    /// removed, except for paths that `keep` accepts.
    pub(crate) fn sync(&self, root: &Path, keep: &dyn Fn(&str) -> bool) -> Result<()> {
        fs::create_dir_all(root).with_context(|| format!("cannot make `{}`", root.display()))?;
        let there = remove_links(root, keep).and_then(|()| Self::read(root, keep))?;
        for path in there.0.keys().filter(|path| !self.0.contains_key(*path)) {
            let place = root.join(path);
            fs::remove_file(&place).with_context(|| format!("cannot remove `{}`", place.display()))?;
        }
        for (path, file) in &self.0 {
            if there.0.get(path) != Some(file) {
                self.write_file(root, path)?;
            }
        }
        Ok(())
    }

    /// Returns one hash of all paths, modes and bytes.
    pub(crate) fn hash(&self) -> String {
        let files = self.0.iter();
        format::hash_files(files.map(|(path, file)| (path.as_str(), &*file.bytes, file.executable)))
    }
}

/// Removes everything but plain files and folders.
fn remove_links(folder: &Path, keep: &dyn Fn(&str) -> bool) -> Result<()> {
    for path in format::paths_below(folder, keep)? {
        let place = folder.join(path);
        if !fs::symlink_metadata(&place)?.is_file() {
            fs::remove_file(place)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_written_tree_reads_back() {
        let mut tree = Tree::default();
        tree.add_text("a/b/c.rs", "c");
        tree.add_text("z", "");
        tree.0.insert("run".to_owned(), File { bytes: vec![0, 255], executable: true });
        let dir = tempfile::tempdir().unwrap();
        tree.write(dir.path()).unwrap();
        let read = Tree::read(dir.path(), &|_| false).unwrap();
        assert_eq!(read, tree);
        assert_eq!(read.hash(), tree.hash());
        assert_eq!(Tree::read(dir.path(), &|path| path == "a").unwrap().0.len(), 2);
    }

    #[test]
    fn syncing_touches_only_what_differs() {
        let mut tree = Tree::default();
        tree.add_text("same", "1");
        tree.add_text("changed", "1");
        tree.add_text("gone/a", "1");
        let dir = tempfile::tempdir().unwrap();
        tree.write(dir.path()).unwrap();
        fs::create_dir(dir.path().join("target")).unwrap();
        fs::write(dir.path().join("target/kept"), "").unwrap();
        std::os::unix::fs::symlink("/etc/passwd", dir.path().join("link")).unwrap();
        let time = |path: &str| fs::metadata(dir.path().join(path)).unwrap().modified().unwrap();
        let before = time("same");
        tree.0.remove("gone/a");
        tree.add_text("changed", "2");
        tree.sync(dir.path(), &|path| path == "target").unwrap();
        assert_eq!(time("same"), before);
        assert_eq!(Tree::read(dir.path(), &|path| path == "target").unwrap(), tree);
        assert!(dir.path().join("target/kept").exists());
    }

    #[test]
    fn links_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("/etc/passwd", dir.path().join("link")).unwrap();
        let error = Tree::read(dir.path(), &|_| false).unwrap_err().to_string();
        assert!(error.starts_with("`link` is not a plain file"), "{error}");
    }
}
