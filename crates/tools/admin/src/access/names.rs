//! Finds the names with which a new rule would never apply: those that nothing can have, and plain typing errors.
//!
//! Brokers store such a rule as Apache Kafka does, and list it like any other. So the places where people type a name
//! call these checks. Whatever removes, restores or copies a rule doesn't.

use record::topic_name::{TopicNameError, check_topic_name};

use crate::escape::on_one_line;
use crate::invalid_input::InvalidInput;
use crate::schemas::Registry;

/// The signs that people put between the names of a list.
const SEPARATORS: [char; 3] = [',', ';', '\n'];
const QUOTES: [char; 6] = ['"', '\'', '“', '”', '‘', '’'];
/// The way to give a rule a legal name that looks like a mistake.
const WAY_OUT: &str = "If the name is right, give the command --verbatim, or the entry of a file `verbatim: true`";
const SUBJECT_WAY_OUT: &str =
    "For a schema's subject, give the command --verbatim, or the entry of a file `verbatim: true`";

/// The kind of thing that a name in a rule stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameKind {
    Topic,
    Group,
    TransactionalId,
    DelegationToken,
    /// A user, without `User:` before the name.
    User,
    ClientId,
    /// A subject of the schema registry.
    Subject,
}

/// The names that a rule applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// One whole name.
    One,
    /// One whole name, or all for `*`.
    OneOrAll,
    /// One whole name, or all for `*`, in a rule that could have a prefix instead.
    Literal,
    /// All names with the same beginning.
    Prefix,
}

impl NameKind {
    fn noun(self) -> &'static str {
        match self {
            NameKind::Topic => "topic",
            NameKind::Group => "group",
            NameKind::TransactionalId => "transactional id",
            NameKind::DelegationToken => "delegation token",
            NameKind::User => "user",
            NameKind::ClientId => "client id",
            NameKind::Subject => "subject",
        }
    }
}

/// Returns the user that `text` names, with or without the `User:` with which ACLs and the audit log show it.
pub fn user_name(text: &str) -> &str {
    text.strip_prefix("User:").unwrap_or(text)
}

/// Checks the name in a new rule.
///
/// # Errors
/// Nothing of this kind can have the name, or it is plainly mistyped. The text says what was probably meant.
pub fn check(kind: NameKind, name: &str, reach: Reach) -> Result<(), InvalidInput> {
    if name == "*" && matches!(reach, Reach::OneOrAll | Reach::Literal) {
        return Ok(());
    }
    let (noun, shown) = (kind.noun(), on_one_line(name));
    let text = match (kind, typing_error(kind, name, reach)) {
        (NameKind::Topic, typed) => match (typed, check_topic_name(name)) {
            (_, Ok(())) => return Ok(()),
            (_, Err(TopicNameError::Dots)) if reach == Reach::Prefix => return Ok(()),
            (Some(reason), _) => format!("no topic can match `{shown}`: {reason}"),
            // The ACLs of topics also protect the registry's subjects, such as `common/money.proto`.
            (None, Err(error)) => format!("no topic can match `{shown}`: {error}. {SUBJECT_WAY_OUT}"),
        },
        (_, None) => return Ok(()),
        (NameKind::Subject, Some(reason)) => format!("the {noun} `{shown}` looks mistyped: {reason}"),
        (_, Some(reason)) => format!("the {noun} `{shown}` looks mistyped: {reason}. {WAY_OUT}"),
    };
    Err(InvalidInput::new(text))
}

/// Returns the refusal of `text`, a `noun` that is legal but would hardly ever apply, in place of `meant`.
pub(super) fn mistyped(noun: &str, text: &str, meant: &str) -> InvalidInput {
    let (text, meant) = (on_one_line(text), on_one_line(meant));
    InvalidInput::new(format!("the {noun} `{text}` looks mistyped: you probably mean `{meant}`. {WAY_OUT}"))
}

/// Checks the name of a subject that gets a setting. A subject with a version may have any name.
///
/// # Errors
/// The name is plainly mistyped, and the registry has no such subject.
pub async fn check_subject(registry: &Registry, subject: &str) -> Result<(), InvalidInput> {
    match check(NameKind::Subject, subject, Reach::One) {
        Err(error) if registry.versions(subject, true).await.is_err_and(|error| error.is_not_found()) => Err(error),
        _ => Ok(()),
    }
}

/// Checks a list of topics that the balancer leaves alone: names, or prefixes with `*` after them, between commas.
///
/// # Errors
/// No topic can match an entry.
pub fn check_excluded_topics(list: &str) -> Result<(), InvalidInput> {
    let mut entries = list.split(',').map(str::trim).filter(|entry| !matches!(*entry, "" | "*"));
    entries.try_for_each(|entry| match entry.strip_suffix('*') {
        Some(prefix) => check(NameKind::Topic, prefix, Reach::Prefix),
        None => check(NameKind::Topic, entry, Reach::One),
    })
}

/// Checks a regular expression for whole names, as a link has them.
///
/// # Errors
/// The text is a list, or has the wildcard of a shell. Any other syntax of regular expressions lets it pass.
pub fn check_regex(pattern: &str) -> Result<(), InvalidInput> {
    // A leading `*` is no regular expression, which the broker reports.
    if pattern.starts_with('*') || pattern.contains(['\\', '(', '[', '{']) {
        return Ok(());
    }
    let names: Vec<&str> = pattern.split(SEPARATORS).map(trimmed).filter(|name| !name.is_empty()).collect();
    match names.join("|").replace(".*", "*").replace('*', ".*") {
        meant if meant == pattern => Ok(()),
        meant => Err(InvalidInput::new(format!(
            "`{}` looks mistyped: as a regular expression you probably mean `{}`",
            on_one_line(pattern),
            on_one_line(&meant)
        ))),
    }
}

/// Returns the mistake in `name` with what was probably meant; `None` if the name looks intended.
fn typing_error(kind: NameKind, name: &str, reach: Reach) -> Option<String> {
    if kind == NameKind::User && name.is_empty() {
        return Some("it is empty, as the subject of a certificate rarely is; a variable may not be set".to_owned());
    }
    let bare = trimmed(name);
    // The subject of a certificate has commas, and can have a wildcard: CN=*.example.com,O=Example.
    let has_attributes = kind != NameKind::Topic && name.contains('=');
    if !has_attributes && bare.contains(SEPARATORS) {
        let names = bare.trim_matches(['[', ']']).split(SEPARATORS).map(trimmed).filter(|name| !name.is_empty());
        let names: Vec<String> = names.map(|name| format!("`{}`", on_one_line(name))).collect();
        return Some(format!("it counts as one name, not as a list; name each by itself: {}", names.join(", ")));
    }
    if bare != name {
        return Some(format!("it begins or ends with white space; you probably mean `{}`", on_one_line(bare)));
    }
    if let Some(inner) = name.strip_prefix(QUOTES).and_then(|rest| rest.strip_suffix(QUOTES)) {
        return Some(format!("the quotes count as a part of it; you probably mean `{}`", on_one_line(inner)));
    }
    if name.ends_with('*') || name.contains('*') && !has_attributes {
        return Some(wildcard_error(name, reach));
    }
    match name.split_once(':').filter(|_| kind == NameKind::User)? {
        (start, user) if start.eq_ignore_ascii_case("user") => {
            Some(format!("`{start}:` counts as a part of the name; you probably mean `{}`", on_one_line(trimmed(user))))
        }
        ("Group", _) => Some("it counts as the name of one user; name each member by itself".to_owned()),
        _ => None,
    }
}

fn wildcard_error(name: &str, reach: Reach) -> String {
    // `.*` is the wildcard of regular expressions, but a dot after a word more often belongs to the prefix.
    let start = name.trim_end_matches('*');
    let start = start.strip_suffix('.').filter(|rest| rest.is_empty() || rest.ends_with(['-', '_'])).unwrap_or(start);
    let advice = match reach {
        Reach::Literal | Reach::Prefix if start.is_empty() => "for all names, give `*` alone, and not as a prefix",
        Reach::Literal | Reach::Prefix if !start.contains('*') => {
            &format!("you probably mean `{}` as a prefix (--prefix, or `prefix: true`)", on_one_line(start))
        }
        Reach::Literal | Reach::Prefix => "give whole names, or their beginning as a prefix",
        Reach::OneOrAll => "give a whole name, or `*` alone for all",
        Reach::One => "give a whole name",
    };
    format!("`*` is no wildcard here; {advice}")
}

/// Returns `text` without the characters at its ends that typing, pasting and editors leave, and that nobody sees.
pub(super) fn trimmed(text: &str) -> &str {
    text.trim_matches(|one: char| one.is_ascii_whitespace() || matches!(one, '\u{a0}' | '\u{200b}' | '\u{feff}'))
}

#[cfg(test)]
mod tests {
    use super::NameKind::*;
    use super::Reach::*;
    use super::*;

    #[test]
    fn a_refusal_says_what_was_probably_meant() {
        for (kind, name, reach, advice) in [
            (Topic, "hr-*", Literal, "`hr-` as a prefix"),
            (Topic, "hr-.*", Literal, "`hr-` as a prefix"),
            (Topic, "hr.*", Prefix, "`hr.` as a prefix"),
            (Topic, "*", Prefix, "`*` alone"),
            (Topic, ".*", Literal, "`*` alone"),
            (Topic, "*-prod", Literal, "whole names"),
            (Topic, "payroll, salaries", Literal, "`payroll`, `salaries`"),
            (Topic, "[a,b=c]", Literal, "`a`, `b=c`"),
            (Topic, "größe", Prefix, "other than ASCII"),
            (Topic, "..", Literal, "not allowed"),
            (Group, "readers\u{a0}", Literal, "mean `readers`"),
            (Group, "*", One, "a whole name"),
            (ClientId, "etl-*", OneOrAll, "`*` alone"),
            (User, "alice ", One, "mean `alice`"),
            (User, "", OneOrAll, "it is empty"),
            (User, "'alice'", One, "mean `alice`"),
            (User, "“alice”", One, "mean `alice`"),
            (Topic, "common/money.proto", Literal, "For a schema's subject"),
            (User, "User:alice", One, "mean `alice`"),
            (User, "a;User:b", OneOrAll, "not as a list"),
            (User, "CN=app-*", OneOrAll, "no wildcard"),
            (User, "Group:ops", OneOrAll, "each member"),
        ] {
            let error = check(kind, name, reach).expect_err(name).to_string();
            assert!(error.contains(advice) && error.contains(WAY_OUT) == (kind != Topic), "{error}");
        }
    }

    #[test]
    fn odd_names_that_clients_have_pass() {
        for (kind, name, reach) in [
            (Topic, "*", Literal),
            (Topic, ".", Prefix),
            (Group, "billing team/eu:1 (größe)", Literal),
            (User, "CN=Alice Smith,OU=R\\, D,O=Example", OneOrAll),
            (User, "CN=*.example.com, O=Example", OneOrAll),
            (User, "system:serviceaccount:shop:web", One),
        ] {
            assert_eq!(check(kind, name, reach), Ok(()));
        }
    }

    #[test]
    fn lists_and_regular_expressions_are_checked_by_their_own_syntax() {
        assert_eq!(check_excluded_topics("a, scratch-*,*,"), Ok(()));
        assert!(check_excluded_topics("a,*-tmp").is_err() && check_excluded_topics("a b").is_err());
        for pattern in ["", ".*", "hr-.*|orders", "a{1,2}", "[a-z]*", "(ab)*", r"a\d*"] {
            assert_eq!(check_regex(pattern), Ok(()));
        }
        for (pattern, meant) in [("hr-*", "`hr-.*`"), ("a, b.*", "`a|b.*`"), ("a ", "`a`")] {
            assert!(check_regex(pattern).unwrap_err().to_string().ends_with(meant), "{pattern}");
        }
    }
}
