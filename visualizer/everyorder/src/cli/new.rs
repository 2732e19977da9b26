//! `everyorder new`: creates a project with a small protocol and a bug.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use host::shell::{Console, ExitCode};

use super::source::{PACKAGE_PREFIX, Source};
use crate::notices::profile;

/// The names that cargo forbids for a program, and those of the project's direct dependencies.
const RESERVED: [&str; 6] = ["build", "deps", "examples", "incremental", "everyorder", "serde"];

/// A protocol with a bug, and what its project needs.
struct Template {
    service: &'static str,
    /// The source, in which the protocol is named as the service.
    protocol: &'static str,
    /// The additions to the manifest.
    features: &'static str,
    dependencies: &'static str,
    profile: &'static str,
    /// The optimization level of `everyorder`, whose adapter for async code runs in every step.
    own_level: u8,
    /// The text of `.cargo/config.toml`.
    config: Option<&'static str>,
}

const LOCK: Template = Template {
    service: "lock",
    protocol: include_str!("../../template/protocol.rs"),
    features: "",
    dependencies: "",
    profile: "",
    own_level: 1,
    config: None,
};

const TICKET: Template = Template {
    service: "ticket",
    protocol: include_str!("../../template/async/protocol.rs"),
    features: ", features = [\"async\", \"isolation\"]",
    dependencies: "tokio = { version = \"1\", features = [\"macros\", \"rt\", \"sync\", \"time\"] }\n",
    profile: "# Add each library that you check.\ntokio.opt-level = 2\n",
    own_level: 2,
    config: Some(include_str!("../../template/async/config.toml")),
};

pub(super) fn definition() -> Command {
    let valued = |name, value| Arg::new(name).long(name).value_name(value);
    let name = Arg::new("name").value_name("NAME").required(true).value_parser(value_parser!(PathBuf));
    let path = valued("path", "DIR").value_parser(value_parser!(PathBuf)).conflicts_with_all(["git", "rev"]);
    let registry = valued("registry", "NAME").conflicts_with_all(["git", "rev", "path"]);
    Command::new("new")
        .about("Create a project with a small protocol and a bug to find")
        .after_help("By default, the project depends on the source from which this command was installed.")
        .arg(name.help("The folder to create, which also names the package"))
        .arg(Arg::new("async").long("async").action(ArgAction::SetTrue).help("Check async code on tokio"))
        .arg(valued("git", "URL").help("Depend on everyorder in this repository"))
        .arg(valued("rev", "COMMIT").requires("git").help("The commit of that repository"))
        .arg(path.help("Depend on everyorder in this checkout or unpacked package"))
        .arg(registry.help("Depend on everyorder in this registry, such as `crates-io`"))
}

pub(super) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    let folder: &PathBuf = matches.get_one("name").expect("it is required");
    let text = |name| matches.get_one::<String>(name).map(String::as_str);
    let source = match (text("git"), matches.get_one::<PathBuf>("path"), text("registry")) {
        (Some(url), _, _) => Ok(Source::git(url, text("rev"))),
        (_, Some(path), _) => Source::path(path),
        (_, _, Some(name)) => Source::registry(name),
        (None, None, None) => Source::of_this_program(),
    };
    let template = if matches.get_flag("async") { &TICKET } else { &LOCK };
    let created = source.and_then(|source| {
        create(folder, name(folder, template)?, &source, template)
            .map_err(|error| format!("cannot create `{}`: {error}", folder.display()))
    });
    if let Err(problem) = created {
        console.error(problem);
        return ExitCode::Usage;
    }
    let written = console.print(&[
        &format!(
            "Created a {} service with a bug in {}.",
            template.service,
            host::os::files::shown(&folder.join("src/protocol.rs"))
        ),
        "Next:",
        &format!("  cd {}", host::shell::quoted(&folder.to_string_lossy())),
        "  everyorder search    # the first build takes a few minutes",
    ]);
    console.written(written, ExitCode::Success)
}

fn name<'a>(folder: &'a Path, template: &Template) -> Result<&'a str, String> {
    let name = folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(is_allowed) {
        return Err(format!(
            "`{}` is not a package name: use a letter, then letters, digits, `-` and `_`",
            folder.display()
        ));
    }
    let is_dependency = template.dependencies.starts_with(&format!("{name} ="));
    if RESERVED.contains(&name) || name.starts_with(PACKAGE_PREFIX) || is_dependency {
        return Err(format!("cargo or a dependency uses the name `{name}`; choose another"));
    }
    Ok(name)
}

fn create(folder: &Path, name: &str, source: &Source, template: &Template) -> io::Result<()> {
    let manifest = format!(
        include_str!("../../template/manifest.in"),
        name = name,
        keys = source.keys,
        features = template.features,
        dependencies = template.dependencies,
        profile = profile(template.own_level) + template.profile,
        patch = source.patch
    );
    let main = concat!(include_str!("../../template/main.rs"), "\n", include_str!("../../template/test.in"));
    let protocol = template.protocol.replace(&format!("\"{}\"", template.service), &format!("\"{name}\""));

    // Fails if the folder exists, so nothing is overwritten.
    fs::create_dir(folder)?;
    fs::create_dir(folder.join("src"))?;
    if let Some(config) = template.config {
        fs::create_dir(folder.join(".cargo"))?;
        fs::write(folder.join(".cargo/config.toml"), config)?;
    }
    let files = [
        ("Cargo.toml", &*manifest),
        (".gitignore", "/target\n.everyorder-written\n"),
        ("src/main.rs", main),
        ("src/protocol.rs", &protocol),
    ];
    files.into_iter().try_for_each(|(path, text)| fs::write(folder.join(path), text))
}
