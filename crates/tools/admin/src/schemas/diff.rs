//! The differences between two texts, line by line.

use similar::DiffTag;
use similar::algorithms::{Capture, Replace, myers};

/// One line of a comparison of two texts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiffLine {
    /// The texts that have the line.
    pub change: Change,
    /// The number of the line in the old text, from 1; `None` for an added line.
    pub old_number: Option<usize>,
    /// The number of the line in the new text, from 1; `None` for a removed line.
    pub new_number: Option<usize>,
    /// The line without its line end.
    pub text: String,
}

/// The fate of a line between an old and a new text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// Both texts have the line.
    Same,
    /// Only the new text has the line.
    Added,
    /// Only the old text has the line.
    Removed,
}

/// Returns all lines of both texts in their order. Removed lines come before the lines that replace them.
pub fn differences(old: &str, new: &str) -> Vec<DiffLine> {
    let (old, new): (Vec<&str>, Vec<&str>) = (old.lines().collect(), new.lines().collect());
    let mut steps = Replace::new(Capture::new());
    // This variant of the algorithm bounds its search, so large texts need no deadline.
    let Ok(()) = myers::diff(&mut steps, &old[..], 0..old.len(), &new[..], 0..new.len());
    let line = |change, old_index: Option<usize>, new_index: Option<usize>, text: &str| DiffLine {
        change,
        old_number: old_index.map(|index| index + 1),
        new_number: new_index.map(|index| index + 1),
        text: text.to_owned(),
    };
    let mut lines = Vec::new();
    for step in steps.into_inner().into_ops() {
        let (tag, in_old, in_new) = step.as_tag_tuple();
        if tag == DiffTag::Equal {
            lines.extend(in_old.zip(in_new).map(|(at, to)| line(Change::Same, Some(at), Some(to), old[at])));
        } else {
            lines.extend(in_old.map(|at| line(Change::Removed, Some(at), None, old[at])));
            lines.extend(in_new.map(|to| line(Change::Added, None, Some(to), new[to])));
        }
    }
    lines
}

/// Returns the changed lines with up to `context` equal lines before and after each. The flag of a line is `true` if
/// the line before it is left out.
pub fn near_changes(lines: &[DiffLine], context: usize) -> impl Iterator<Item = (&DiffLine, bool)> {
    let is_near = move |index: usize| {
        let around = &lines[index.saturating_sub(context)..lines.len().min(index + context + 1)];
        around.iter().any(|line| line.change != Change::Same)
    };
    let near = (0..lines.len()).filter(move |index| is_near(*index));
    near.map(move |index| (&lines[index], index > 0 && !is_near(index - 1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_has_its_numbers() {
        let lines = differences("a\nb\nc", "a\r\nx\r\ny\r\nc\r\n");
        let lines: Vec<_> = lines.iter().map(|one| (one.change, one.old_number, one.new_number, &*one.text)).collect();
        let expected = [
            (Change::Same, Some(1), Some(1), "a"),
            (Change::Removed, Some(2), None, "b"),
            (Change::Added, None, Some(2), "x"),
            (Change::Added, None, Some(3), "y"),
            (Change::Same, Some(3), Some(4), "c"),
        ];
        assert_eq!(lines, expected);
    }
}
