//! The rule against banned code: skipped tests, tests that sleep, notes of unfinished work, and `unwrap` in libraries.

use proc_macro2::{Delimiter, TokenTree};

use crate::tokens::{is_mark, is_word, line, windows};
use crate::{SourceFile, Violation, Workspace};

/// Returns every line with banned code: a skipped test, a test that sleeps, a note of unfinished work, or `unwrap` in a
/// library.
pub fn banned(workspace: &Workspace) -> Vec<Violation> {
    workspace.files.iter().flat_map(file_violations).collect()
}

fn file_violations(file: &SourceFile) -> Vec<Violation> {
    let violation = |line: usize, what: &str| Violation { path: file.path.clone(), line, what: what.to_owned() };
    let mut found = Vec::new();
    windows(&file.tokens, &mut |tokens| {
        if let Some((scope, what)) = verdict(tokens)
            && !(scope == BanScope::InTests && file.path.starts_with(HARNESS))
            && scope.includes(file.is_test_line(line(&tokens[0])))
        {
            found.push(violation(line(&tokens[0]), what));
        }
    });
    for (index, text) in file.text.lines().enumerate() {
        if UNFINISHED.iter().any(|word| text.contains(word)) {
            found.push(violation(index + 1, "a note of unfinished work: finish it or file an issue"));
        }
    }
    found
}

/// Functions that wait for a fixed time.
const WAITS: [&str; 2] = ["sleep", "park_timeout"];
/// The folder of the test harness, which waits for all other tests.
const HARNESS: &str = "tests/testkit/";

/// Words that mark unfinished work. They are split so that this file does not contain them.
const UNFINISHED: [&str; 2] = [concat!("TO", "DO"), concat!("FIX", "ME")];

/// The places in which a piece of code is banned: everywhere, only in tests, or only outside of tests.
#[derive(Clone, Copy, PartialEq, Eq)]
enum BanScope {
    Anywhere,
    InTests,
    OutsideTests,
}

impl BanScope {
    fn includes(self, is_test: bool) -> bool {
        self == BanScope::Anywhere || (self == BanScope::InTests) == is_test
    }
}

/// Checks whether code begins with a banned piece, such as a call of `sleep` in a test. Returns where it is banned and
/// the reason; `None` if it is allowed.
fn verdict(tokens: &[TokenTree]) -> Option<(BanScope, &'static str)> {
    match tokens {
        [mark, TokenTree::Group(attribute), ..] if is_mark(mark, '#') && is_ignore(attribute) => {
            Some((BanScope::Anywhere, "a test is run or removed, not ignored"))
        }
        [sleep, call, ..] if WAITS.iter().any(|wait| is_word(sleep, wait)) && lets_time_pass(call) => {
            Some((BanScope::InTests, "a test waits for what it needs, not for a time"))
        }
        [dot, unwrap, call] if is_mark(dot, '.') && is_word(unwrap, "unwrap") && is_call(call) => {
            let what = "`unwrap` in library code: return an error, or `expect` with the reason why there is none";
            Some((BanScope::OutsideTests, what))
        }
        _ => None,
    }
}

fn is_ignore(attribute: &proc_macro2::Group) -> bool {
    let in_brackets = attribute.delimiter() == Delimiter::Bracket;
    in_brackets && attribute.stream().into_iter().next().is_some_and(|first| is_word(&first, "ignore"))
}

/// Returns whether `call` is the arguments of a real wait. With no time, `shuttle` only chooses the next thread.
fn lets_time_pass(call: &TokenTree) -> bool {
    is_call(call) && call.to_string().replace(' ', "") != "(Duration::ZERO)"
}

fn is_call(token: &TokenTree) -> bool {
    matches!(token, TokenTree::Group(group) if group.delimiter() == Delimiter::Parenthesis)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(path: &str, text: &str) -> Vec<String> {
        let file = SourceFile::parse(path, text).unwrap();
        file_violations(&file).iter().map(Violation::to_string).collect()
    }

    #[test]
    fn unwraps_are_found_outside_tests_also_in_macros() {
        let text = "fn a() {\n    b().unwrap();\n    c!(b().unwrap());\n    // .unwrap()\n    \".unwrap()\".unwrap_or(1)\n}\n\
                    #[cfg(test)]\nmod tests { fn d() { b().unwrap() } }\n";
        let what = "`unwrap` in library code: return an error, or `expect` with the reason why there is none";
        assert_eq!(found("a.rs", text), [format!("a.rs:2: {what}"), format!("a.rs:3: {what}")]);
        assert_eq!(found("a/tests.rs", text), [""; 0]);
    }

    #[test]
    fn ignored_and_sleeping_tests_are_found() {
        let text =
            "#[test]\n#[ignore = \"slow\"]\nfn a() {\n    thread::sleep(b);\n}\nfn c() { tokio::time::sleep(d); }\n";
        assert_eq!(
            found("a.rs", text),
            ["a.rs:2: a test is run or removed, not ignored", "a.rs:4: a test waits for what it needs, not for a time"]
        );
    }

    #[test]
    fn only_the_harness_parks_for_a_time() {
        let text = "fn a() { thread::park_timeout(b) }";
        assert_eq!(found("tests/e2e/a.rs", text), ["tests/e2e/a.rs:1: a test waits for what it needs, not for a time"]);
        assert_eq!(found("tests/testkit/src/a.rs", text), [""; 0]);
        assert_eq!(found("tests/e2e/a.rs", "fn a() { thread::sleep(Duration::ZERO) }"), [""; 0]);
    }

    #[test]
    fn notes_of_unfinished_work_are_found() {
        for word in UNFINISHED {
            let text = format!("fn a() {{}}\n// {word}: b\n");
            assert_eq!(found("a.rs", &text), ["a.rs:2: a note of unfinished work: finish it or file an issue"]);
        }
    }
}
