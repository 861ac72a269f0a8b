//! The rule that comments and documents are no wider than the code. `rustfmt` wraps neither.

use crate::markdown::{prose, without_list_marker};
use crate::{SourceFile, Violation, Workspace};

const COLUMNS_MAX: usize = 120;

/// Returns every line of a comment or a document that is wider than 120 columns and could be wrapped. Table rows, code
/// blocks and lines with a single word, link or code span can't.
pub fn line_widths(workspace: &Workspace) -> Vec<Violation> {
    let in_documents = workspace.documents.iter().flat_map(|document| {
        let lines = prose(document.text.lines()).into_iter();
        lines.filter_map(|(index, line)| violation(&document.path, index, line, line))
    });
    workspace.files.iter().flat_map(comment_violations).chain(in_documents).collect()
}

fn comment_violations(file: &SourceFile) -> Vec<Violation> {
    let lines: Vec<&str> = file.text.lines().collect();
    // Lines of code count as empty ones, which end a paragraph.
    let comments = prose(lines.iter().map(|line| comment_text(line).unwrap_or_default()));
    comments.into_iter().filter_map(|(index, text)| violation(&file.path, index, lines[index], text)).collect()
}

fn comment_text(line: &str) -> Option<&str> {
    let text = line.trim_start().strip_prefix("//")?;
    let text = text.strip_prefix(['/', '!']).unwrap_or(text);
    Some(text.strip_prefix(' ').unwrap_or(text))
}

/// Checks the `line` with this index, of which `text` is the Markdown.
fn violation(path: &str, index: usize, line: &str, text: &str) -> Option<Violation> {
    let (columns, text) = (line.chars().count(), text.trim());
    (columns > COLUMNS_MAX && !text.starts_with('|') && is_breakable(text)).then(|| {
        let what = format!("{columns} columns, at most {COLUMNS_MAX}: wrap the line");
        Violation { path: path.to_owned(), line: index + 1, what }
    })
}

/// Returns whether `text` has a space outside of code spans and the texts of links.
fn is_breakable(text: &str) -> bool {
    let (mut is_in_code, mut is_in_link) = (false, false);
    without_list_marker(text.trim_start_matches("> ")).chars().any(|letter| {
        match letter {
            '`' => is_in_code = !is_in_code,
            '[' | ']' if !is_in_code => is_in_link = letter == '[',
            _ => {}
        }
        letter == ' ' && !is_in_code && !is_in_link
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Document;

    fn lines(workspace: &Workspace) -> Vec<usize> {
        line_widths(workspace).iter().map(|violation| violation.line).collect()
    }

    #[test]
    fn a_comment_of_121_columns_is_found() {
        let [fits, wide] = [114, 115].map(|letters| format!("a {}", "ä".repeat(letters)));
        let text = format!(
            "//! {fits}\n//! {wide}\n//! ```text\n//! {wide}\n//! ```\nfn a() {{\n    // {fits}\n    b(\"{wide}\");\n}}"
        );
        let files = vec![SourceFile::parse("a.rs", &text).unwrap()];
        assert_eq!(lines(&Workspace { files, ..Workspace::default() }), [2, 7]);
    }

    #[test]
    fn only_lines_of_documents_that_can_be_wrapped_are_found() {
        let word = "a".repeat(121);
        let text = format!("b {word}\n| b | {word} |\n- [b c]({word}).\n`b {word}`\n\n    b {word}\n\n1. `b` {word}\n");
        let documents = vec![Document { path: "a.md".to_owned(), text }];
        assert_eq!(lines(&Workspace { documents, ..Workspace::default() }), [1, 8]);
    }
}
