//! The rule that an error of the product has a type with a name, so that no caller has to tell errors apart by text.

use syn::spanned::Spanned as _;
use syn::visit::{self, Visit};

use crate::{SourceFile, Violation, Workspace};

/// Returns every `Result<_, String>` under `crates/`. Tests don't count.
pub fn string_errors(workspace: &Workspace) -> Vec<Violation> {
    workspace.files.iter().filter(|file| file.path.starts_with("crates/")).flat_map(file_violations).collect()
}

fn file_violations(file: &SourceFile) -> Vec<Violation> {
    let mut lines = StringErrorLines(Vec::new());
    lines.visit_file(&file.items);
    let what = "`String` as an error: use an enum, or a named type if the reason is only shown";
    let violation = |line| Violation { path: file.path.clone(), line, what: what.to_owned() };
    lines.0.into_iter().filter(|line| !file.is_test_line(*line)).map(violation).collect()
}

struct StringErrorLines(Vec<usize>);

impl<'ast> Visit<'ast> for StringErrorLines {
    fn visit_path_segment(&mut self, segment: &'ast syn::PathSegment) {
        if segment.ident == "Result"
            && let syn::PathArguments::AngleBracketed(arguments) = &segment.arguments
            && let Some(syn::GenericArgument::Type(syn::Type::Path(error))) = arguments.args.iter().nth(1)
            && error.path.is_ident("String")
        {
            self.0.push(segment.span().start().line);
        }
        visit::visit_path_segment(self, segment);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_string_is_found_as_the_error_and_not_as_the_value() {
        let text = "fn a() -> Result<Vec<(u8, u8)>, String> {}\nfn b() -> Result<String, E> {}\n\
                    fn c() -> io::Result<String> {}\nstruct D(Option<Result<(), String>>);\n\
                    #[cfg(test)]\nfn e() -> Result<(), String> {}\n";
        let file = SourceFile::parse("crates/x/src/a.rs", text).unwrap();
        assert_eq!(file_violations(&file).iter().map(|violation| violation.line).collect::<Vec<_>>(), [1, 4]);
    }
}
