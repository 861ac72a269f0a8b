//! The rule that files and functions are short enough to be read at one sitting.

use syn::visit::{self, Visit};

use crate::{SourceFile, Violation, Workspace};

const FILE_LINES_MAX: usize = 800;
const FUNCTION_LINES_MAX: usize = 70;

/// Returns every file and function that is too long. The length of a function is the number of lines from its `fn` to
/// its last brace.
pub fn sizes(workspace: &Workspace) -> Vec<Violation> {
    workspace.files.iter().flat_map(file_violations).collect()
}

fn file_violations(file: &SourceFile) -> Vec<Violation> {
    let mut functions = LongFunctionFinder { path: &file.path, long: Vec::new() };
    functions.visit_file(&file.items);
    let lines = file.text.lines().count();
    if lines > FILE_LINES_MAX {
        let what = format!("{lines} lines, a file has at most {FILE_LINES_MAX}");
        functions.long.push(Violation { path: file.path.clone(), line: 1, what });
    }
    functions.long
}

struct LongFunctionFinder<'a> {
    path: &'a str,
    long: Vec<Violation>,
}

impl LongFunctionFinder<'_> {
    fn check(&mut self, signature: &syn::Signature, block: &syn::Block) {
        let line = signature.fn_token.span.start().line;
        let lines = block.brace_token.span.close().end().line - line + 1;
        if lines > FUNCTION_LINES_MAX {
            let what = format!("`{}` has {lines} lines, a function has at most {FUNCTION_LINES_MAX}", signature.ident);
            self.long.push(Violation { path: self.path.to_owned(), line, what });
        }
    }
}

impl<'ast> Visit<'ast> for LongFunctionFinder<'_> {
    fn visit_item_fn(&mut self, item: &'ast syn::ItemFn) {
        self.check(&item.sig, &item.block);
        visit::visit_item_fn(self, item);
    }

    fn visit_impl_item_fn(&mut self, item: &'ast syn::ImplItemFn) {
        self.check(&item.sig, &item.block);
        visit::visit_impl_item_fn(self, item);
    }

    fn visit_trait_item_fn(&mut self, item: &'ast syn::TraitItemFn) {
        if let Some(block) = &item.default {
            self.check(&item.sig, block);
        }
        visit::visit_trait_item_fn(self, item);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the source text of a file for the tests of this rule. Its only function has `lines` lines, and stands
    /// after two lines of comments.
    fn function(lines: usize) -> String {
        format!("//! Docs.\n/// Docs.\nfn long() {{\n{}}}\n", "    call();\n".repeat(lines - 2))
    }

    fn found(text: &str) -> Vec<String> {
        let file = SourceFile::parse("crates/x/src/a.rs", text).unwrap();
        file_violations(&file).iter().map(Violation::to_string).collect()
    }

    #[test]
    fn a_function_of_71_lines_is_found() {
        assert_eq!(found(&function(70)), [""; 0]);
        assert_eq!(found(&function(71)), ["crates/x/src/a.rs:3: `long` has 71 lines, a function has at most 70"]);
        let method = format!("impl A {{ trait_less! {{}} {} }}", function(71).replace("//! Docs.\n", ""));
        assert_eq!(found(&method).len(), 1);
    }

    #[test]
    fn a_file_of_801_lines_is_found() {
        assert_eq!(found(&"//! Docs.\n".repeat(800)), [""; 0]);
        assert_eq!(found(&"//! Docs.\n".repeat(801)), ["crates/x/src/a.rs:1: 801 lines, a file has at most 800"]);
    }
}
