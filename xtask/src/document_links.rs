//! The rule that the files, folders and headings to which documents refer exist.

use std::collections::BTreeSet;

use crate::markdown::prose;
use crate::{Document, Violation, Workspace};

/// Returns every relative link without its file or heading, and every path in backticks that doesn't exist. A path is
/// a word that begins with a top folder of the repository, or that ends with `.rs` and may then lack its beginning.
pub fn links(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for document in &workspace.documents {
        for (index, line) in prose(document.text.lines()) {
            let targets = line.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
            let links = targets.filter_map(|target| check_link(workspace, document, target));
            let spans = line.split('`').skip(1).step_by(2).filter_map(|span| check_path(workspace, span));
            let violation = |what| Violation { path: document.path.clone(), line: index + 1, what };
            found.extend(links.chain(spans).map(violation));
        }
    }
    found
}

fn check_link(workspace: &Workspace, from: &Document, target: &str) -> Option<String> {
    if target.contains([':', ' ']) {
        return None;
    }
    let (relative, anchor) = target.split_once('#').unwrap_or((target, ""));
    let path = if relative.is_empty() { Some(from.path.clone()) } else { resolve(&from.path, relative) };
    let Some(path) = path.filter(|path| exists(workspace, path)) else {
        return Some(format!("the link to {target} leads to no file"));
    };
    let document = workspace.documents.iter().find(|document| document.path == path)?;
    (!anchor.is_empty() && !anchors(document).contains(anchor)).then(|| format!("{path} has no heading #{anchor}"))
}

/// Returns the path to which `relative` leads from the file `from`; `None` if that is outside of the repository.
fn resolve(from: &str, relative: &str) -> Option<String> {
    let mut parts: Vec<&str> = from.split('/').collect();
    parts.pop();
    for part in relative.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()?),
            part => parts.push(part),
        }
    }
    Some(parts.join("/"))
}

/// Returns the anchors of the headings, as GitHub makes them.
fn anchors(document: &Document) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for (_, line) in prose(document.text.lines()).into_iter().filter(|(_, line)| line.starts_with('#')) {
        let heading = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        let anchor = heading.replace(|letter: char| !letter.is_alphanumeric() && !matches!(letter, '-' | '_'), "");
        let (mut unique, mut repetitions) = (anchor.clone(), 0);
        while !anchors.insert(unique) {
            repetitions += 1;
            unique = format!("{anchor}-{repetitions}");
        }
    }
    anchors
}

fn check_path(workspace: &Workspace, span: &str) -> Option<String> {
    // A test or a line number may follow the path.
    let path = span.split(':').next()?;
    // Other letters make it a pattern, a placeholder or a command.
    if !path.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-".contains(letter)) {
        return None;
    }
    let is_whole = path.split_once('/').is_some_and(|(top, _)| is_folder(workspace, top));
    let is_source = path.ends_with(".rs") && !path.starts_with('.');
    let ending = format!("/{path}");
    let is_there = || {
        exists(workspace, path.trim_end_matches('/'))
            || is_source && workspace.paths.iter().any(|file| file.ends_with(&ending))
    };
    ((is_whole || is_source) && !is_there()).then(|| format!("the repository has no `{path}`"))
}

fn exists(workspace: &Workspace, path: &str) -> bool {
    path.is_empty() || workspace.paths.contains(path) || is_folder(workspace, path)
}

fn is_folder(workspace: &Workspace, path: &str) -> bool {
    let folder = format!("{path}/");
    workspace.paths.range(folder.clone()..).next().is_some_and(|file| file.starts_with(&folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<String> {
        let readme = "# The `ssl.*` keys\n## Twice\n## Twice\n```\n# comment\n```\n";
        let documents = [("README.md", readme), ("docs/a.md", text)];
        let workspace = Workspace {
            paths: ["README.md", "docs/a.md", "crates/x/src/log.rs"].map(str::to_owned).into(),
            documents: documents.map(|(path, text)| Document { path: path.to_owned(), text: text.to_owned() }).into(),
            ..Workspace::default()
        };
        links(&workspace).into_iter().map(|violation| violation.what).collect()
    }

    #[test]
    fn links_to_missing_files_and_headings_are_found() {
        let good = "# Own\n[a](#own) [a](../README.md#the-ssl-keys) [a](../README.md#twice-1) [a](../crates/x/) \
                    [a](https://example.org/b)";
        assert_eq!(found(good), [""; 0]);
        assert_eq!(
            found("[a](README.md) [a](../../README.md) [a](../README.md#comment)"),
            [
                "the link to README.md leads to no file",
                "the link to ../../README.md leads to no file",
                "README.md has no heading #comment",
            ]
        );
    }

    #[test]
    fn missing_paths_in_backticks_are_found() {
        assert_eq!(found("`crates/x/` `crates/x/src/log.rs::test` `src/log.rs` `crates/*/b` `/etc/b` `b/c`"), [""; 0]);
        assert_eq!(
            found("`crates/y` and `og.rs`"),
            ["the repository has no `crates/y`", "the repository has no `og.rs`"]
        );
    }
}
