//! The rule that a cell of a table is short enough to be read as one.

use crate::markdown::prose;
use crate::{Document, Violation, Workspace};

const WORDS_MAX: usize = 40;
/// The pages whose cells are help texts, which also have to make sense without a page around them.
const GENERATED: [&str; 2] = ["docs/reference/commands.md", "docs/reference/configs.md"];

/// Returns every row of a table that has a cell of more than 40 words.
pub fn table_cells(workspace: &Workspace) -> Vec<Violation> {
    let written = workspace.documents.iter().filter(|document| !GENERATED.contains(&document.path.as_str()));
    written.flat_map(long_rows).collect()
}

fn long_rows(document: &Document) -> impl Iterator<Item = Violation> {
    prose(document.text.lines()).into_iter().filter_map(|(index, line)| {
        let words = line.trim_start().strip_prefix('|')?.split(" | ").map(count_words).max()?;
        (words > WORDS_MAX).then(|| {
            let what = format!("a cell of {words} words, at most {WORDS_MAX}: make it a paragraph");
            Violation { path: document.path.clone(), line: index + 1, what }
        })
    })
}

fn count_words(cell: &str) -> usize {
    cell.split_whitespace().filter(|word| *word != "|").count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_of_41_words_is_found() {
        let [fits, long] = [40, 41].map(|words| "a ".repeat(words));
        let text = format!("| {fits}| {fits}|\n| b | {long}|\n\n{long}\n");
        let documents = vec![Document { path: "a.md".to_owned(), text }];
        let found = table_cells(&Workspace { documents, ..Workspace::default() });
        assert_eq!(Vec::from_iter(found.iter().map(|violation| violation.line)), [2]);
    }
}
