//! The rule that every file begins with a comment on its purpose, and that nobody turns off rustc's lint
//! `missing_docs`, which demands a comment on every public item.

use crate::tokens::{is_word, line, windows};
use crate::{SourceFile, Violation, Workspace};

/// Returns every file that doesn't begin with `//!`, and every exception from `missing_docs`. A file `foo/tests.rs`
/// needs no comment, because its name states its purpose.
pub fn docs(workspace: &Workspace) -> Vec<Violation> {
    workspace.files.iter().flat_map(file_violations).collect()
}

fn file_violations(file: &SourceFile) -> Vec<Violation> {
    let violation = |line: usize, what: &str| Violation { path: file.path.clone(), line, what: what.to_owned() };
    let mut found = Vec::new();
    if !file.text.starts_with("//!") && !file.path.ends_with("/tests.rs") {
        found.push(violation(1, "begins without `//!`: say what the file is for"));
    }
    windows(&file.tokens, &mut |tokens| {
        if is_word(&tokens[0], "missing_docs") {
            found.push(violation(line(&tokens[0]), "`missing_docs` has no exceptions"));
        }
    });
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<String> {
        found_in("a.rs", text)
    }

    fn found_in(path: &str, text: &str) -> Vec<String> {
        let file = SourceFile::parse(path, text).unwrap();
        file_violations(&file).iter().map(Violation::to_string).collect()
    }

    #[test]
    fn a_file_without_docs_and_an_exception_are_found() {
        assert_eq!(found("//! Docs.\nfn a() {}\n"), [""; 0]);
        assert_eq!(found("// No docs.\nfn a() {}\n"), ["a.rs:1: begins without `//!`: say what the file is for"]);
        assert_eq!(found_in("a/tests.rs", "fn a() {}\n"), [""; 0]);
        let exception = "//! Docs.\n#![cfg_attr(all(), allow(missing_docs))]\n";
        assert_eq!(found(exception), ["a.rs:2: `missing_docs` has no exceptions"]);
    }
}
