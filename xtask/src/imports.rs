//! Finds the imports between the files of a crate, for the rule against circles of imports.

use std::collections::BTreeMap;

use proc_macro2::{TokenStream, TokenTree};
use syn::visit::{self, Visit};

use crate::source_file::is_for_tests;
use crate::tokens::is_mark;
use crate::{SourceFile, Workspace};

/// An import within a crate: the file `from` names an item that the file `to` defines.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Import {
    pub(crate) from: String,
    /// The number of the line in the file `from` where the name stands, from 1.
    pub(crate) line: usize,
    pub(crate) to: String,
}

/// Returns the imports within each crate, without those of tests. A name that a module exports with `pub use` counts as
/// an import of the file that defines the name.
pub(crate) fn imports(workspace: &Workspace) -> Vec<Import> {
    let mut crates: BTreeMap<&str, Vec<(ModulePath, &SourceFile)>> = BTreeMap::new();
    for file in workspace.files.iter().filter(|file| !file.is_test()) {
        if let Some((name, inside)) = file.path.split_once("/src/") {
            crates.entry(name).or_default().push((module_of(inside), file));
        }
    }
    let mut found: Vec<Import> = crates.into_values().flat_map(|files| CrateModules::new(files).imports()).collect();
    found.sort();
    found.dedup_by(|a, b| (&a.from, &a.to) == (&b.from, &b.to));
    found
}

/// The path of a module from the root of its crate, as a list of names; empty for the root.
type ModulePath = Vec<String>;

fn module_of(path: &str) -> ModulePath {
    let path = path.trim_end_matches(".rs").trim_end_matches("/mod");
    match path {
        "lib" | "main" => ModulePath::new(),
        path => path.split('/').map(str::to_owned).collect(),
    }
}

struct CrateModules<'a> {
    files: BTreeMap<ModulePath, &'a SourceFile>,
    paths: BTreeMap<ModulePath, NamedPaths>,
}

impl<'a> CrateModules<'a> {
    fn new(files: Vec<(ModulePath, &'a SourceFile)>) -> CrateModules<'a> {
        let files: BTreeMap<ModulePath, &SourceFile> = files.into_iter().collect();
        let read = |(module, file): (&ModulePath, &&SourceFile)| {
            let mut paths = NamedPaths::default();
            paths.visit_file(&file.items);
            (module.clone(), paths)
        };
        let paths = files.iter().map(read).collect();
        CrateModules { files, paths }
    }

    fn imports(&self) -> Vec<Import> {
        let mut found = Vec::new();
        for (module, paths) in &self.paths {
            for (line, path) in &paths.used {
                let Some(target) = self.resolve(module, path, 0).filter(|target| target != module) else { continue };
                let (from, to) = (self.files[module].path.clone(), self.files[&target].path.clone());
                found.push(Import { from, line: *line, to });
            }
        }
        found
    }

    /// Returns the module whose file defines the item that the code in `module` names by `path`; `None` for an item of
    /// another crate. `depth` counts the exports with `pub use` that the search has followed.
    fn resolve(&self, module: &ModulePath, path: &[String], depth: usize) -> Option<ModulePath> {
        let (first, rest) = path.split_first()?;
        let (mut at, rest) = match first.as_str() {
            "crate" => (ModulePath::new(), rest),
            "self" => (module.clone(), rest),
            "super" => (module[..module.len().checked_sub(1)?].to_vec(), rest),
            child if self.files.contains_key(&joined(module, child)) => (module.clone(), path),
            _ => return None,
        };
        for (index, name) in rest.iter().enumerate() {
            let child = joined(&at, name);
            if name == "super" {
                at.pop();
            } else if self.files.contains_key(&child) {
                at = child;
            } else {
                let rest = &rest[index + 1..];
                return self.handed_on(&at, name, rest, depth).or(Some(at));
            }
        }
        Some(at)
    }

    /// Returns the module whose file defines `name`, if `module` only exports `name` with `pub use`; `None` if it
    /// doesn't. `rest` is the part of the path after `name`. The search follows at most 8 such exports.
    fn handed_on(&self, module: &ModulePath, name: &str, rest: &[String], depth: usize) -> Option<ModulePath> {
        let origin = self.paths[module].handed_on.get(name).filter(|_| depth < 8)?;
        self.resolve(module, &[origin.as_slice(), rest].concat(), depth + 1)
    }
}

fn joined(module: &ModulePath, name: &str) -> ModulePath {
    module.iter().cloned().chain([name.to_owned()]).collect()
}

/// The paths of items that the code of a file names outside its tests, and those that the file exports with `pub use`.
#[derive(Default)]
struct NamedPaths {
    used: Vec<(usize, Vec<String>)>,
    /// The paths that the file exports with `pub use`, by the names under which it exports them.
    handed_on: BTreeMap<String, Vec<String>>,
}

impl<'ast> Visit<'ast> for NamedPaths {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        if !is_for_tests(item) {
            visit::visit_item(self, item);
        }
    }

    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        let line = item.use_token.span.start().line;
        let is_private = matches!(item.vis, syn::Visibility::Inherited);
        leaves(&item.tree, &mut Vec::new(), &mut |name, path| match is_private {
            true => self.used.push((line, path)),
            false => drop(self.handed_on.insert(name, path)),
        });
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        if path.segments.len() > 1 {
            let names = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
            self.used.push((path.segments[0].ident.span().start().line, names));
        }
        visit::visit_path(self, path);
    }

    // `pub(in crate::a)` names a module without using it.
    fn visit_visibility(&mut self, _: &'ast syn::Visibility) {}

    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        self.visit_path(&call.path);
        self.read_tokens(&call.tokens);
    }
}

impl NamedPaths {
    /// Records the paths of items in `tokens`, the arguments of a macro. The parser does not analyse them, so this
    /// function recognizes paths by their colons.
    fn read_tokens(&mut self, tokens: &TokenStream) {
        let (mut path, mut colons, mut line) = (Vec::new(), 0, 0);
        for token in tokens.clone() {
            match &token {
                TokenTree::Ident(ident) => {
                    if colons != 2 {
                        self.finish(line, &mut path);
                        line = ident.span().start().line;
                    }
                    path.push(ident.to_string());
                    colons = 0;
                }
                token if is_mark(token, ':') => colons += 1,
                TokenTree::Group(group) => self.read_tokens(&group.stream()),
                _ => colons = 0,
            }
        }
        self.finish(line, &mut path);
    }

    fn finish(&mut self, line: usize, path: &mut Vec<String>) {
        let path = std::mem::take(path);
        if path.len() > 1 {
            self.used.push((line, path));
        }
    }
}

/// Calls `see` for each name that a `use` declaration brings into a file, with the name and the full path of the item;
/// `*` stands for all names of a module.
fn leaves(tree: &syn::UseTree, path: &mut Vec<String>, see: &mut impl FnMut(String, Vec<String>)) {
    let with = |name: &syn::Ident| [path.as_slice(), &[name.to_string()]].concat();
    match tree {
        syn::UseTree::Path(tree) => {
            path.push(tree.ident.to_string());
            leaves(&tree.tree, path, see);
            path.pop();
        }
        syn::UseTree::Name(tree) if tree.ident == "self" => {
            see(path.last().cloned().unwrap_or_default(), path.clone());
        }
        syn::UseTree::Name(tree) => see(tree.ident.to_string(), with(&tree.ident)),
        syn::UseTree::Rename(tree) => see(tree.rename.to_string(), with(&tree.ident)),
        syn::UseTree::Glob(_) => see("*".to_owned(), path.clone()),
        syn::UseTree::Group(group) => group.items.iter().for_each(|tree| leaves(tree, path, see)),
    }
}
