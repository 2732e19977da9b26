//! Parses a command line, and answers a wrong guess with the right spelling. It never runs the command that it suggests.
//!
//! Clap compares only spellings, so it answers `--parallel` with `--spare`.

mod synonyms;
#[cfg(test)]
mod tests;

use std::ffi::OsString;

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgMatches, Command, Error};

use self::synonyms::SYNONYMS;

/// Words that do not say which option is meant.
const FILLERS: [&str; 12] =
    ["max", "num", "n", "number", "of", "count", "limit", "with", "allow", "enable", "no", "check"];

/// Parses arguments.
///
/// # Errors
///
/// As clap, with a suggestion if there is one.
pub fn parse(command: &mut Command, args: &[OsString]) -> Result<ArgMatches, Error> {
    let mut error = match command.try_get_matches_from_mut(args) {
        Ok(matches) => return Ok(matches),
        Err(error) => error,
    };

    let words = args.iter().filter(|word| *word != "help");
    let inner = words.fold(&*command, |command, word| command.find_subcommand(word).unwrap_or(command));
    let choices = choices(&error, inner);
    if let Some(tip) = tip(&error, inner).or_else(|| tip_for_other_command(&error, command)).or(choices) {
        // The usage repeats clap's own suggestion.
        for kind in [
            ContextKind::SuggestedArg,
            ContextKind::SuggestedValue,
            ContextKind::SuggestedSubcommand,
            ContextKind::Usage,
        ] {
            error.remove(kind);
        }
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    Err(error)
}

fn tip(error: &Error, command: &Command) -> Option<String> {
    let context = |kind| error.get(kind).map(ToString::to_string);
    let options = options(command);

    match error.kind() {
        ErrorKind::InvalidSubcommand => {
            let names = Vec::from_iter(
                command.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name),
            );
            let guess = context(ContextKind::InvalidSubcommand)?;
            let similar = meant(&guess, &names).and_then(|name| command.find_subcommand(name));
            let similar = similar.map(|it| with_help(it.get_name(), it.get_about()));
            let all = || (!names.is_empty()).then(|| format!("the commands are {}", names.join(", ")));
            similar.or_else(|| tip_for_option(&guess, &options)).or_else(all)
        }
        ErrorKind::UnknownArgument => tip_for_option(&context(ContextKind::InvalidArg)?, &options),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
            let shown = context(ContextKind::InvalidArg)?;
            let option = options.iter().find(|option| option.to_string() == shown)?;
            let name = option.get_long()?;
            let guess = context(ContextKind::InvalidValue)?;
            if let Some(value) = meant(&guess, &values(option)) {
                return Some(format!("did you mean '--{name} {value}'?"));
            }

            // `--crash 1` is meant for `--crashes`.
            let is_plural = |other: &str| {
                !guess.contains(['=', ':']) && matches!(other.strip_prefix(name), Some("s" | "es"))
            };
            options.iter().find(|other| other.get_long().is_some_and(is_plural)).map(|other| described(other))
        }
        _ => None,
    }
}

/// Suggests another command that has an unknown option: `show --html` is `export --to html`.
fn tip_for_other_command(error: &Error, program: &mut Command) -> Option<String> {
    let guess = error.get(ContextKind::InvalidArg)?.to_string();
    if error.kind() != ErrorKind::UnknownArgument || !guess.starts_with("--") {
        return None;
    }

    program.build();
    program.get_subcommands().filter(|other| !other.is_hide_set()).find_map(|other| {
        let tip = tip_for_option(&guess, &options(other))?;
        Some(tip.replacen('\'', &format!("'{} ", other.get_name()), 1))
    })
}

/// Lists the common options, for an argument that resembles none.
fn choices(error: &Error, command: &Command) -> Option<String> {
    let common = options(command).into_iter().filter(|option| !option.is_hide_short_help_set());
    let names = Vec::from_iter(common.filter_map(Arg::get_long)).join(", --");
    let is_useful = error.kind() == ErrorKind::UnknownArgument && !names.is_empty();
    is_useful.then(|| format!("the main options are --{names}"))
}

fn options(command: &Command) -> Vec<&Arg> {
    command.get_arguments().filter(|arg| arg.get_long().is_some() && !arg.is_hide_set()).collect()
}

/// Suggests an option, or an option with a value: `--bfs` is `--strategy bfs`.
fn tip_for_option(guess: &str, options: &[&Arg]) -> Option<String> {
    let is_file = !guess.starts_with('-') && guess.contains('.');
    let guess = if is_file { "output" } else { guess };

    let with_value = |is_exact: bool| {
        options.iter().find_map(|option| {
            let values = values(option);
            let value = meant(guess, &values).filter(|value| !is_exact || key(value) == key(guess))?;
            Some(format!("did you mean '--{} {value}'?", option.get_long()?))
        })
    };
    let by_name = || {
        let names = Vec::from_iter(options.iter().filter_map(|option| option.get_long()));
        let name = meant(guess, &names)?;

        // `--faults` stands for several.
        let is_meant = |long: &str| {
            long == name || telling_words(guess).any(|word| synonyms_of(&word).any(|other| other == long))
        };
        let meant = options.iter().filter(|option| option.get_long().is_some_and(is_meant));
        Some(Vec::from_iter(meant.map(|option| described(option))).join("\n   or: "))
    };
    with_value(true).or_else(by_name).or_else(|| with_value(false))
}

fn described(option: &Arg) -> String {
    with_help(&option.to_string(), option.get_help())
}

/// Words a suggestion. The help lets the user see whether it does what was meant.
fn with_help(spelling: &str, help: Option<&StyledStr>) -> String {
    format!("did you mean '{spelling}'?\n       {}", help.map(ToString::to_string).unwrap_or_default())
}

fn values(option: &Arg) -> Vec<String> {
    let values = option.get_possible_values();
    values.iter().flat_map(|value| value.get_name_and_aliases()).map(str::to_owned).collect()
}

/// Returns the name that a guess most likely stands for.
fn meant<'a>(guess: &str, names: &'a [impl AsRef<str>]) -> Option<&'a str> {
    let names = Vec::from_iter(names.iter().map(AsRef::as_ref));
    let whole = key(guess);
    let guess = guess.to_lowercase();
    let words = Vec::from_iter(telling_words(&guess));

    let find = |is_meant: &dyn Fn(&str) -> bool| names.iter().copied().find(|name| is_meant(name));
    let by_synonym = |word: &String| synonyms_of(word).find_map(|meant| find(&|name| name == meant));
    let by_word = |word: &String| {
        by_synonym(word)
            .or_else(|| find(&|name| key(name) == *word))
            .or_else(|| find(&|name| telling_words(name).any(|own| own == *word)))
    };

    find(&|name| key(name) == whole)
        .or_else(|| by_synonym(&whole))
        .or_else(|| misspelt(&whole, &names))
        .or_else(|| words.iter().find_map(by_word))
        .or_else(|| find(&|name| whole.len() >= 3 && key(name).starts_with(&whole)))
}

/// Returns the names for which a [`key`] may stand.
fn synonyms_of(word: &str) -> impl Iterator<Item = &'static str> {
    let rows = SYNONYMS.iter().filter(move |(_, synonyms)| synonyms.split(' ').any(|it| key(it) == word));
    rows.map(|(name, _)| *name)
}

/// Returns the nearest name, if about one letter in four is wrong at most.
fn misspelt<'a>(guess: &str, names: &[&'a str]) -> Option<&'a str> {
    let distance = |name: &&str| strsim::osa_distance(guess, &key(name));
    let most = (guess.trim_start_matches("max").len() + 1) / 4;
    names.iter().copied().min_by_key(distance).filter(|name| distance(name) <= most.min(2))
}

fn telling_words(name: &str) -> impl Iterator<Item = String> {
    name.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 1 && !FILLERS.contains(word)).map(key)
}

/// Returns a word without case, punctuation and plural.
fn key(word: &str) -> String {
    let mut key = word.to_lowercase();
    key.retain(char::is_alphanumeric);
    if let Some(stem) = key.strip_suffix("ies") {
        return format!("{stem}y");
    }
    if key.len() > 3 && key.ends_with('s') {
        key.pop();
    }
    key
}
