//! `cargo lab backup`, and the backups that `up --restore` reads: files, or the folders of stopped nodes.

use std::ffi::OsString;
use std::fs;
use std::path::Path;

use deploy::{Backup, Gateway};
use framework::testing::Lab;
use host::shell::{Console, ExitCode};

use super::{Problem, options};

/// The largest backup file: nodes keep their data in memory.
const BACKUP_MAX: u64 = 2 << 30;

const NO_BACKUPS: &str = "this lab has no backups";

const OLDER_COPY: &str = "this folder is an older copy, and the server once had later writes";

pub(super) fn run(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    args: &[OsString],
    console: &mut Console<'_>,
) -> Result<ExitCode, Problem> {
    let options::BackUp { dir, out, allow_damage } = options::backup(lab, args)?;
    let unwritable = |why: &str| Problem::BadFile(format!("cannot write `{}`: {why}", out.display()));
    if out.symlink_metadata().is_ok() {
        return Err(unwritable("it exists already"));
    }
    let backup = of_folder(lab, gateway, &dir, allow_damage)
        .map_err(|why| Problem::BadFile(format!("cannot back up `{}`: {why}", dir.display())))?;
    backup.save(&out).map_err(|error| unwritable(&error.to_string()))?;
    let (up, file) =
        (host::shell::command("up", lab.name()), host::shell::quoted(&out.display().to_string()));
    let next = format!("restore: {up} --dir NEW --restore {file}");
    let written = console.print(&[backup.report, vec![String::new(), next]].concat());
    Ok(console.written(written, ExitCode::Success))
}

/// Reads and checks the backup at a path.
pub(super) fn read(lab: &dyn Lab, gateway: Option<&dyn Gateway>, path: &Path) -> Result<Backup, String> {
    let checker = gateway.ok_or(NO_BACKUPS)?;
    let file = fs::metadata(path).map_err(|error| error.to_string())?;
    let backup = if file.is_dir() {
        of_folder(lab, gateway, path, false)?
    } else if file.is_file() && file.len() <= BACKUP_MAX {
        Backup { bytes: fs::read(path).map_err(|error| error.to_string())?, report: Vec::new() }
    } else {
        return Err("expected a file of at most 2 GiB, or the folder of a stopped server".to_owned());
    };
    checker.check_backup(&backup.bytes).map(|()| backup)
}

fn of_folder(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    folder: &Path,
    allows_damage: bool,
) -> Result<Backup, String> {
    let gateway = gateway.ok_or(NO_BACKUPS)?;
    let salvaged = deploy::salvage(lab, folder).map_err(|error| error.to_string())?;

    if !allows_damage {
        let backup = host::shell::command("backup", lab.name());
        if let Some(damage) = &salvaged.damage {
            return Err(format!("{damage}. `{backup} --allow-damage` keeps what precedes the damage"));
        }
        if salvaged.is_rolled_back {
            return Err(format!("{OLDER_COPY}. `{backup} --allow-damage` accepts their loss"));
        }
    }

    let Backup { bytes, report } = gateway.back_up(salvaged.node.as_ref())?;
    let written = salvaged.written.map(|time| format!(", last written at {time}")).unwrap_or_default();
    let source = format!("source:  the disk of {}{written}", salvaged.address);
    let damage = salvaged.damage.map(|damage| format!("lost:    everything after the damage: {damage}"));
    let is_old = salvaged.is_rolled_back && damage.is_none();
    let old = is_old.then(|| format!("lost:    {OLDER_COPY}"));
    Ok(Backup { bytes, report: [source].into_iter().chain(report).chain(damage).chain(old).collect() })
}
