//! The rules against circles of imports, between the files of a crate and between the modules that stand side by side
//! in a folder. So each file and each folder can be read after the ones that it builds on.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::imports::{Import, imports};
use crate::{Violation, Workspace};

/// The files or modules that each file or module imports, with the first such import.
type ImportGraph<'a> = BTreeMap<&'a str, BTreeMap<&'a str, &'a Import>>;

/// Returns every file that lies on a circle of imports, with the shortest circle through it. Tests don't count.
pub fn circles(workspace: &Workspace) -> Vec<Violation> {
    let imports = imports(workspace);
    let mut arrows = ImportGraph::new();
    for import in &imports {
        arrows.entry(&import.from).or_default().entry(&import.to).or_insert(import);
    }
    let violation = |file: &&str| {
        let circle = shortest_circle(&arrows, file)?;
        let line = arrows[file][circle[1]].line;
        let what = format!("a circle of imports: {}", circle.join(" -> "));
        Some(Violation { path: (*file).to_owned(), line, what })
    };
    arrows.keys().filter_map(violation).collect()
}

/// Returns the circles of imports between modules that stand side by side in a folder, with one import for each arrow.
/// A module counts with everything below it. Tests don't count.
pub fn folder_circles(workspace: &Workspace) -> Vec<Violation> {
    let imports = imports(workspace);
    let mut arrows = ImportGraph::new();
    for import in &imports {
        if let Some((from, to)) = siblings(&import.from, &import.to) {
            arrows.entry(from).or_default().entry(to).or_insert(import);
        }
    }
    let mut reported = BTreeSet::new();
    let circles = arrows.keys().filter_map(|module| shortest_circle(&arrows, module));
    // Each module of a circle finds the same circle, from another start.
    let circles = circles.filter(|circle| reported.insert(circle.iter().copied().collect::<BTreeSet<_>>()));
    circles.map(|circle| folder_violation(&arrows, &circle)).collect()
}

/// Returns the paths of the two modules of one folder that contain the files `from` and `to`; `None` if one file is
/// the root of a module that contains the other.
fn siblings<'a>(from: &'a str, to: &'a str) -> Option<(&'a str, &'a str)> {
    let (from, to) = (module_path(from), module_path(to));
    let mut folder_length = 0;
    for (a, b) in from.split('/').zip(to.split('/')) {
        if a != b {
            return Some((&from[..folder_length + a.len()], &to[..folder_length + b.len()]));
        }
        folder_length += a.len() + 1;
    }
    None
}

fn module_path(file: &str) -> &str {
    let endings = ["/src/lib.rs", "/src/main.rs", "/mod.rs", ".rs"];
    endings.iter().find_map(|ending| file.strip_suffix(ending)).unwrap_or(file)
}

fn folder_violation<'a>(arrows: &ImportGraph<'a>, circle: &[&'a str]) -> Violation {
    let name = |module: &'a str| module.rsplit_once('/').map_or(module, |(_, name)| name);
    let names: Vec<&str> = circle.iter().copied().map(name).collect();
    let mut what = format!("a circle between modules: {}", names.join(" -> "));
    for pair in circle.windows(2) {
        let Import { from, line, to } = arrows[pair[0]][pair[1]];
        what += &format!("\n    {} -> {}: {from}:{line} imports {to}", name(pair[0]), name(pair[1]));
    }
    let first = arrows[circle[0]][circle[1]];
    Violation { path: first.from.clone(), line: first.line, what }
}

/// Returns the shortest circle through `start`, which is both its first and its last element; `None` if there is none.
fn shortest_circle<'a>(arrows: &ImportGraph<'a>, start: &'a str) -> Option<Vec<&'a str>> {
    let mut seen = BTreeSet::new();
    let mut queue = VecDeque::from([vec![start]]);
    while let Some(path) = queue.pop_front() {
        for next in path.last().and_then(|last| arrows.get(last)).into_iter().flat_map(BTreeMap::keys) {
            let longer = [path.as_slice(), &[*next]].concat();
            if *next == start {
                return Some(longer);
            }
            if seen.insert(*next) {
                queue.push_back(longer);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SourceFile;

    fn found(sources: &[(&str, &str)]) -> Vec<String> {
        found_by(circles, sources)
    }

    fn found_by(rule: fn(&Workspace) -> Vec<Violation>, sources: &[(&str, &str)]) -> Vec<String> {
        let parse = |(path, text): &(&str, &str)| SourceFile::parse(&format!("crates/x/src/{path}"), text).unwrap();
        let files = sources.iter().map(parse).collect();
        let workspace = Workspace { files, ..Workspace::default() };
        rule(&workspace).iter().map(|violation| violation.to_string().replace("crates/x/src/", "")).collect()
    }

    #[test]
    fn files_that_import_each_other_are_found() {
        let sources = [
            ("lib.rs", "mod a; mod b; mod c;\npub use a::A;"),
            ("a.rs", "mod inner;\nuse crate::b::{self, B};"),
            ("a/inner.rs", "\n\nfn f() { crate::c::g(); }"),
            ("b.rs", "use crate::c;"),
            ("c.rs", "use crate::A;"),
        ];
        assert_eq!(
            found(&sources),
            [
                "a.rs:2: a circle of imports: a.rs -> b.rs -> c.rs -> a.rs",
                "b.rs:1: a circle of imports: b.rs -> c.rs -> a.rs -> b.rs",
                "c.rs:1: a circle of imports: c.rs -> a.rs -> b.rs -> c.rs",
            ]
        );
    }

    #[test]
    fn a_module_and_its_child_may_not_import_each_other() {
        let child = ("a/inner.rs", "use super::A;");
        let circle = [("lib.rs", "mod a;"), ("a.rs", "mod inner;\nfn f() { inner::g() }"), child];
        assert_eq!(found(&circle)[0], "a.rs:2: a circle of imports: a.rs -> a/inner.rs -> a.rs");
        assert_eq!(found(&[circle[0], circle[1], ("a/inner.rs", "pub(in crate::a) fn g() {}")]), [""; 0]);
        // A name that is only handed on is no import, nor is what only tests use.
        let tests = "mod inner;\npub use inner::g;\n#[cfg(test)]\nmod tests { fn f() { super::inner::g() } }";
        assert_eq!(found(&[("lib.rs", "mod a;"), ("a.rs", tests), child]), [""; 0]);
    }

    #[test]
    fn a_circle_between_folders_is_found_once_although_no_files_form_one() {
        let sources = [
            ("lib.rs", "mod a; mod b;\npub use a::low::Low;"),
            ("a.rs", "mod high; mod low;"),
            ("a/high.rs", "\nuse crate::b::B;"),
            ("a/low.rs", ""),
            ("b.rs", "\n\nuse crate::Low;"),
        ];
        assert_eq!(found(&sources), [""; 0]);
        let expected = "a/high.rs:2: a circle between modules: a -> b -> a\n    \
                        a -> b: a/high.rs:2 imports b.rs\n    \
                        b -> a: b.rs:3 imports a/low.rs";
        assert_eq!(found_by(folder_circles, &sources), [expected]);
    }

    #[test]
    fn circles_are_found_in_inner_folders_too() {
        let sources = [
            ("lib.rs", "mod top;"),
            ("top.rs", "mod a; mod ab;"),
            ("top/a.rs", "mod low;\nuse super::ab::B;"),
            ("top/a/low.rs", ""),
            ("top/ab.rs", "use super::a::low::Low;"),
        ];
        let found = found_by(folder_circles, &sources);
        assert_eq!(found.len(), 1);
        assert!(found[0].starts_with("top/a.rs:2: a circle between modules: a -> ab -> a\n"), "{found:?}");
    }

    #[test]
    fn parents_and_tests_close_no_circle_between_folders() {
        let sources = [
            ("lib.rs", "mod a; mod b;\nstruct Root;\nfn f() { a::g() }"),
            ("a.rs", "mod inner;\nuse crate::b::B;"),
            ("a/inner.rs", "use super::A;"),
            ("b.rs", "use crate::Root;\n#[cfg(test)]\nuse crate::a::A;"),
            ("b/tests.rs", "use crate::a::A;"),
        ];
        assert_eq!(found_by(folder_circles, &sources), [""; 0]);
    }
}
