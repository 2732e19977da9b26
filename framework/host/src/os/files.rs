//! Paths, permissions, and reading and writing at an offset. On Windows, a file has the permissions of its folder.

use std::env::consts::EXE_SUFFIX;
use std::fs::{DirBuilder, File, Metadata, OpenOptions};
use std::io;
#[cfg(unix)]
pub use std::os::unix::fs::FileExt;
#[cfg(unix)]
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{MAIN_SEPARATOR, Path, PathBuf};

/// Returns a path with `/` between its parts, which every system accepts and no shell interprets.
pub fn shown(path: &Path) -> String {
    path.display().to_string().replace(MAIN_SEPARATOR, "/")
}

/// Like [`Path::canonicalize`], but without the prefix `\\?\` of Windows, which many programs reject.
pub fn canonical(path: &Path) -> io::Result<PathBuf> {
    cfg_select! {
        unix => path.canonicalize(),
        windows => dunce::canonicalize(path),
    }
}

/// Renames a file over another. Windows refuses while a program such as a virus scanner has one of them open, so this waits briefly.
pub fn replace(new: &Path, old: &Path) -> io::Result<()> {
    const ACCESS_DENIED: i32 = 5;
    const SHARING_VIOLATION: i32 = 32;
    let is_open = |error: &io::Error| {
        cfg!(windows) && matches!(error.raw_os_error(), Some(ACCESS_DENIED | SHARING_VIOLATION))
    };

    for pause in [0, 10, 50, 200, 800] {
        std::thread::sleep(std::time::Duration::from_millis(pause));
        match std::fs::rename(new, old) {
            Err(error) if is_open(&error) => {}
            result => return result,
        }
    }

    let problem = format!("`{}` is read-only, or open in another program", shown(old));
    Err(io::Error::new(io::ErrorKind::PermissionDenied, problem))
}

/// Returns the file name of a program.
pub fn program_file(name: &str) -> String {
    format!("{name}{EXE_SUFFIX}")
}

/// Returns the name of the program in a file.
pub fn program_name(path: &Path) -> String {
    let file = path.file_name().unwrap_or_default().to_string_lossy();
    file.strip_suffix(EXE_SUFFIX).unwrap_or(&file).to_owned()
}

/// Returns the options of a file that only its owner can read.
pub fn private_options() -> OpenOptions {
    cfg_select! {
        unix => File::options().mode(0o600).clone(),
        windows => File::options(),
    }
}

/// Returns the builder of a folder that only its owner can read.
pub fn private_folder() -> DirBuilder {
    cfg_select! {
        unix => {
            let mut builder = DirBuilder::new();
            builder.mode(0o700);
            builder
        }
        windows => DirBuilder::new(),
    }
}

/// Creates a temporary folder that only its owner can read.
pub fn private_temporary_folder() -> io::Result<tempfile::TempDir> {
    cfg_select! {
        unix => tempfile::Builder::new().permissions(std::fs::Permissions::from_mode(0o700)).tempdir(),
        windows => tempfile::tempdir(),
    }
}

/// Sets the permission bits of Unix.
#[cfg_attr(windows, expect(unused_variables))]
pub fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    #[cfg(unix)]
    std::fs::set_permissions(path, PermissionsExt::from_mode(mode))?;
    Ok(())
}

/// Returns whether a file has a permission bit for execution.
#[cfg_attr(windows, expect(unused_variables))]
pub fn is_executable(file: &Metadata) -> bool {
    cfg_select! {
        unix => file.permissions().mode() & 0o111 != 0,
        windows => false,
    }
}

/// Makes a symbolic link to a file. On Windows that needs a privilege.
pub fn symlink(file: &Path, link: &Path) -> io::Result<()> {
    cfg_select! {
        unix => std::os::unix::fs::symlink(file, link),
        windows => std::os::windows::fs::symlink_file(file, link),
    }
}

/// Raises the limit on open files as far as allowed. Returns it, if there is one.
pub fn raise_open_limit() -> Option<u64> {
    cfg_select! {
        unix => {
            use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

            let maximum = getrlimit(Resource::Nofile).maximum;
            let _keeps_its_limit = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
            getrlimit(Resource::Nofile).current
        }
        windows => None,
    }
}

/// The trait of Unix with this name. Unlike there, its methods move the file's cursor.
#[cfg(windows)]
pub trait FileExt: std::os::windows::fs::FileExt {
    /// Reads some bytes.
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize> {
        self.seek_read(bytes, offset)
    }

    /// Fills a buffer.
    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            match self.seek_read(&mut bytes[done..], offset + done as u64)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                more => done += more,
            }
        }
        Ok(())
    }

    /// Writes all bytes.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            match self.seek_write(&bytes[done..], offset + done as u64)? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                more => done += more,
            }
        }
        Ok(())
    }
}

#[cfg(windows)]
impl FileExt for File {}
