//! The system calls of the sandbox that only Linux has.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use rustix::mount::{MountFlags, MountPropagationFlags, UnmountFlags};
use rustix::thread::{CapabilitySet, CpuSet};

use super::jail::View;

/// Keeps other processes of this user out of the memory and the open files of this one.
pub(crate) fn close_memory() -> Result<()> {
    let closed = rustix::process::DumpableBehavior::NotDumpable;
    rustix::process::set_dumpable_behavior(closed).context("cannot close this process's memory")
}

/// Makes `view` the whole file system.
pub(super) fn enter(view: &View) -> Result<()> {
    let root = &view.root;
    let no_rights = MountFlags::NOSUID | MountFlags::NODEV;
    rustix::mount::mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    rustix::mount::mount("tmpfs", root, "tmpfs", no_rights, c"size=1m,mode=755")?;
    for (folder, mib) in &view.scratch {
        let to = inside(root, folder)?;
        fs::create_dir_all(&to)?;
        let options = std::ffi::CString::new(format!("size={mib}m,mode=1777"))?;
        rustix::mount::mount("tmpfs", &to, "tmpfs", no_rights | MountFlags::NOEXEC, options.as_c_str())?;
    }
    for mount in &view.mounts {
        let to = inside(root, &mount.to)?;
        let kind =
            fs::symlink_metadata(&mount.from).with_context(|| format!("no `{}`", mount.from.display()))?;
        if kind.is_symlink() {
            // Such as /bin, which is /usr/bin today.
            parent(&to)?;
            std::os::unix::fs::symlink(fs::read_link(&mount.from)?, &to)?;
            continue;
        }
        if kind.is_dir() {
            fs::create_dir_all(&to)?;
        } else {
            parent(&to)?;
            fs::write(&to, "")?;
        }
        rustix::mount::mount_bind_recursive(&mount.from, &to)
            .with_context(|| format!("cannot show `{}`", mount.from.display()))?;
        let mut flags = MountFlags::BIND | MountFlags::NOSUID;
        // Devices are files that are shown one by one.
        flags.set(MountFlags::NODEV, !mount.to.starts_with("/dev"));
        flags.set(MountFlags::RDONLY, !mount.write);
        flags.set(MountFlags::NOEXEC, !mount.execute);
        rustix::mount::mount_remount(&to, flags, c"")
            .with_context(|| format!("cannot protect `{}`", mount.from.display()))?;
    }
    let processes = root.join("proc");
    fs::create_dir_all(&processes)?;
    rustix::mount::mount("proc", &processes, "proc", no_rights | MountFlags::NOEXEC, None)?;
    rustix::process::chdir(root)?;
    rustix::process::pivot_root(".", ".")?;
    rustix::mount::unmount(".", UnmountFlags::DETACH)?;
    rustix::process::chdir("/")?;
    rustix::mount::mount_remount("/", MountFlags::RDONLY | no_rights, c"size=1m,mode=755")?;
    Ok(())
}

fn inside(root: &Path, path: &Path) -> Result<PathBuf> {
    let relative = path.strip_prefix("/").with_context(|| format!("`{}` is relative", path.display()))?;
    Ok(root.join(relative))
}

fn parent(path: &Path) -> Result<()> {
    path.parent().map_or(Ok(()), |folder| Ok(fs::create_dir_all(folder)?))
}

pub(super) fn give_up_rights() -> Result<()> {
    for capability in CapabilitySet::all().iter() {
        // An older kernel may not know it.
        if rustix::thread::capability_is_in_bounding_set(capability).unwrap_or(false) {
            rustix::thread::remove_capability_from_bounding_set(capability)?;
        }
    }
    rustix::thread::set_no_new_privs(true)?;
    Ok(())
}

/// Returns the processors that this process may use.
pub(crate) fn processors() -> Vec<usize> {
    let Ok(set) = rustix::thread::sched_getaffinity(None) else { return Vec::new() };
    (0..CpuSet::MAX_CPU).filter(|processor| set.is_set(*processor)).collect()
}

/// Restricts this process to some processors, if any are given.
pub(super) fn pin(processors: &[usize]) -> Result<()> {
    if !processors.is_empty() {
        let mut set = CpuSet::new();
        for processor in processors {
            if *processor >= CpuSet::MAX_CPU {
                bail!("this machine lacks processor {processor}");
            }
            set.set(*processor);
        }
        rustix::thread::sched_setaffinity(None, &set).context("cannot choose processors")?;
    }
    Ok(())
}
