//! The rule that the first word of a doc comment names a thing or an action. A comment may be short, and may use the
//! terms of STYLE.md without explaining them.

use crate::{SourceFile, Violation, Workspace};

/// Words with which no doc comment may begin, because they refer to other text or begin a clause without a subject.
const VAGUE: &[&str] = &[
    "as", "how", "it", "its", "so", "that", "their", "them", "then", "these", "they", "this", "those", "what", "where",
    "whether", "which", "who", "whose", "why",
];

/// Returns every doc comment that begins with a vague word or with "the same".
pub fn wording(workspace: &Workspace) -> Vec<Violation> {
    workspace.files.iter().flat_map(file_violations).collect()
}

fn file_violations(file: &SourceFile) -> Vec<Violation> {
    let violation = |line: usize, what: String| Violation { path: file.path.clone(), line, what };
    let mut lines = file.text.lines().map(doc_text).enumerate().peekable();
    let mut found = Vec::new();
    while let Some((index, line)) = lines.next() {
        let Some(mut comment) = line.map(str::to_owned) else { continue };
        while let Some((_, Some(next))) = lines.next_if(|(_, line)| line.is_some()) {
            comment = format!("{comment} {next}");
        }
        found.extend(verdict(&comment).map(|what| violation(index + 1, what)));
    }
    found
}

/// Returns the text of a line of a doc comment; `None` for other lines.
fn doc_text(line: &str) -> Option<&str> {
    let line = line.trim_start();
    line.strip_prefix("///").or_else(|| line.strip_prefix("//!")).map(str::trim)
}

fn verdict(comment: &str) -> Option<String> {
    let first = comment.split([' ', ',', '.', ':', ';', '\'']).next().unwrap_or_default().to_lowercase();
    let is_vague = VAGUE.contains(&first.as_str()) || comment.to_lowercase().starts_with("the same");
    is_vague.then(|| format!("a doc comment begins with a noun or a verb, not with `{first}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vague_comments_are_found_and_short_ones_are_not() {
        let text = "//! Files of tests.\n\n/// What is left.\nfn a() {}\n/// Returns what\n/// is left.\nfn b() {}\n/// The same\n/// for c.\n\
                    fn c() {}\n/// It may.\nfn d() {}\n/// The leader.\nfn e() {}\n/// `retention.ms`.\nfn f() {}\n";
        let file = SourceFile::parse("a.rs", text).unwrap();
        let found: Vec<String> = file_violations(&file).iter().map(Violation::to_string).collect();
        assert_eq!(
            found,
            [
                "a.rs:3: a doc comment begins with a noun or a verb, not with `what`",
                "a.rs:8: a doc comment begins with a noun or a verb, not with `the`",
                "a.rs:11: a doc comment begins with a noun or a verb, not with `it`",
            ]
        );
    }
}
