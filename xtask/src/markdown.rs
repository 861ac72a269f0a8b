//! Reads as much of Markdown as the rules need, in documents and in comments.

/// A Markdown file of the repository.
pub struct Document {
    /// The path relative to the root of the workspace, with `/` between its parts.
    pub path: String,
    /// The text of the file.
    pub text: String,
}

/// Returns the lines outside of code blocks, each with its index.
pub(crate) fn prose<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<(usize, &'a str)> {
    let mut found = Vec::new();
    let (mut is_fenced, mut is_in_paragraph) = (false, false);
    // The columns at which the texts of the open list items begin, the innermost last.
    let mut items: Vec<usize> = Vec::new();
    for (index, line) in lines.enumerate() {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        let is_fence = text.starts_with("```");
        is_fenced ^= is_fence;
        if is_fenced || is_fence || text.is_empty() {
            is_in_paragraph = false;
            continue;
        }
        items.retain(|column| *column <= indent);
        // Indentation makes a code block only outside of a paragraph, and counts from the text of the list item.
        if !is_in_paragraph && indent >= items.last().unwrap_or(&0) + 4 {
            continue;
        }
        let item = without_list_marker(text);
        if item.len() < text.len() {
            items.push(line.len() - item.len());
        }
        is_in_paragraph = !text.starts_with('#');
        found.push((index, line));
    }
    found
}

/// Returns `text` without the `- `, `* ` or `12. ` that begins a list item.
pub(crate) fn without_list_marker(text: &str) -> &str {
    let is_number = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit());
    match text.split_once(' ') {
        Some(("-" | "*", item)) => item,
        Some((marker, item)) if marker.strip_suffix('.').is_some_and(is_number) => item,
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_blocks_are_no_prose_but_nested_items_are() {
        let text = "a\n```\ncode\n```\n\n    code\n\n10. b\n\n    c\n    - d\n      e\n\n          code\nf\n    g";
        let lines: Vec<&str> = prose(text.lines()).iter().map(|(_, line)| line.trim()).collect();
        assert_eq!(lines, ["a", "10. b", "c", "- d", "e", "f", "g"]);
    }
}
