//! [`SchemaDifferences`]: the lines in which two schemas differ, with the lines around them.

use admin::formatting::plural;
use admin::schemas::{Change, DiffLine, SchemaText, differences, near_changes, pretty};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::ui::{self, Tone};

/// The number of equal lines that are kept before and after a change.
const CONTEXT_LINES: usize = 8;
/// The number of lines of each schema that are compared.
const COMPARED_LINES_MAX: usize = 200_000;
/// The largest number of lines that are kept.
const LINES_MAX: usize = 2000;
/// The length after which a line is cut, in bytes.
const LINE_BYTES_MAX: usize = 1000;

/// The differences between two schemas, each laid out with one field on a line and followed by its references.
#[derive(Serialize, JsonSchema)]
pub(super) struct SchemaDifferences {
    /// The number of lines that only the new schema has.
    added: u64,
    /// The number of lines that only the old schema has.
    removed: u64,
    /// The changed lines, with up to 8 equal ones before and after each.
    lines: Vec<ComparedLine>,
    /// False if there were more than 2,000 such lines, if one was cut after 1,000 bytes, or if only the first
    /// 200,000 lines of a schema were compared.
    is_complete: bool,
}

/// A line of one schema or of both.
#[derive(Serialize, JsonSchema)]
struct ComparedLine {
    /// The number of the line in the old schema; null for an added line.
    old_number: Option<usize>,
    /// The number of the line in the new schema; null for a removed line.
    new_number: Option<usize>,
    /// The text of the line.
    text: String,
    /// True if equal lines before this one are left out.
    follows_gap: bool,
}

impl SchemaDifferences {
    pub(super) fn between(old: &SchemaText, new: &SchemaText) -> SchemaDifferences {
        let ((old, is_old_whole), (new, is_new_whole)) = (compared_text(old), compared_text(new));
        let found = SchemaDifferences::of(differences(&old, &new));
        SchemaDifferences { is_complete: found.is_complete && is_old_whole && is_new_whole, ..found }
    }

    fn of(all: Vec<DiffLine>) -> SchemaDifferences {
        let count = |change: Change| all.iter().filter(|line| line.change == change).count() as u64;
        let (added, removed) = (count(Change::Added), count(Change::Removed));
        let (mut lines, mut is_complete) = (Vec::new(), true);
        for (line, follows_gap) in near_changes(&all, CONTEXT_LINES) {
            is_complete &= lines.len() < LINES_MAX && line.text.len() <= LINE_BYTES_MAX;
            if lines.len() == LINES_MAX {
                break;
            }
            lines.push(ComparedLine {
                old_number: line.old_number,
                new_number: line.new_number,
                text: line.text[..line.text.floor_char_boundary(LINE_BYTES_MAX)].to_owned(),
                follows_gap,
            });
        }
        SchemaDifferences { added, removed, lines, is_complete }
    }

    /// Shows the lines under a heading such as "Version 1 to version 2". A sign marks each change, beside its colour.
    pub(super) fn show(&self, heading: &str) -> Html {
        if self.lines.is_empty() && self.is_complete {
            return ui::callout(Tone::Neutral, format!("{heading}: the schemas don't differ."), None);
        }
        html! {
            div.diff {
                div.diff-heading {
                    strong { (heading) }
                    span.muted { (plural(self.added, "line")) " added, " (self.removed) " removed" }
                }
                div.diff-lines role="group" aria-label="Differences" tabindex="0" {
                    @for line in &self.lines { (line.show()) }
                }
            }
            @if !self.is_complete { (ui::note("Only a part is shown. `ottla schema diff` prints all differences.")) }
        }
    }
}

impl ComparedLine {
    fn show(&self) -> Html {
        let number = |number: Option<usize>| html! { span.diff-number { @if let Some(number) = number { (number) } } };
        let (class, sign, word) = match (self.old_number, self.new_number) {
            (None, _) => ("diff-line diff-added", "+", Some("Added")),
            (_, None) => ("diff-line diff-removed", "−", Some("Removed")),
            _ => ("diff-line", "", None),
        };
        html! {
            @if self.follows_gap { div.diff-gap { "Equal lines are left out" } }
            div class=(class) {
                (number(self.old_number)) (number(self.new_number))
                span.diff-sign role=[word.map(|_| "img")] aria-label=[word] { (sign) }
                span.diff-text { (ui::text(&self.text)) }
            }
        }
    }
}

/// Returns the text that stands for `schema` in a comparison, and whether it is whole.
fn compared_text(schema: &SchemaText) -> (String, bool) {
    // Two versions may differ only in their references.
    let references = schema.references.iter().map(|reference| format!("\nreference {reference}"));
    let text = references.fold(pretty(schema), |text, line| text + &line);
    match text.match_indices('\n').nth(COMPARED_LINES_MAX - 1).map(|(end, _)| end) {
        Some(end) => (text[..end].to_owned(), false),
        None => (text, true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbered(range: std::ops::Range<usize>) -> String {
        range.map(|number| format!("{number}\n")).collect()
    }

    #[test]
    fn only_lines_near_a_change_are_kept_up_to_a_limit() {
        let old = numbered(1..100);
        let found = SchemaDifferences::of(differences(&old, &old.replace("\n50\n", "\nfifty\n")));
        let texts: Vec<&str> = found.lines.iter().map(|line| line.text.as_str()).collect();
        assert_eq!((texts[0], &texts[8..10], texts.len()), ("42", &["50", "fifty"][..], 18));
        assert_eq!(found.lines.iter().filter(|line| line.follows_gap).count(), 1);
        assert_eq!((found.added, found.removed, found.is_complete), (1, 1, true));

        let many = SchemaDifferences::of(differences("", &numbered(0..LINES_MAX + 1)));
        assert_eq!((many.lines.len(), many.added, many.is_complete), (LINES_MAX, LINES_MAX as u64 + 1, false));
        let long = SchemaDifferences::of(differences("", &format!("a{}", "ü".repeat(LINE_BYTES_MAX))));
        assert_eq!((long.lines[0].text.len(), long.is_complete), (LINE_BYTES_MAX - 1, false));
    }
}
