//! One Rust file of the workspace, parsed for the rules.

use std::ops::RangeInclusive;

use anyhow::{Context as _, Result, anyhow};
use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};

/// A Rust file of the workspace with its text, syntax tree and tokens.
pub struct SourceFile {
    /// The path relative to the root of the workspace, with `/` between its parts.
    pub path: String,
    /// The text of the Rust file.
    pub text: String,
    /// The syntax tree of the file. It has the arguments of macros as tokens only.
    pub items: syn::File,
    /// All tokens of the file, with those in the arguments of macros.
    pub tokens: TokenStream,
    test_lines: Vec<RangeInclusive<usize>>,
}

impl SourceFile {
    /// Parses `text` as the file at `path`.
    ///
    /// # Errors
    /// The text is not valid Rust.
    pub fn parse(path: &str, text: &str) -> Result<SourceFile> {
        let tokens: TokenStream = text.parse().map_err(|error| anyhow!("{path} is not valid Rust: {error}"))?;
        let items = syn::parse2(tokens.clone()).with_context(|| format!("{path} is not valid Rust"))?;
        let mut tests = TestLines(Vec::new());
        tests.visit_file(&items);
        Ok(SourceFile { path: path.to_owned(), text: text.to_owned(), items, tokens, test_lines: tests.0 })
    }

    /// Returns whether the file contains only tests or benchmarks, as its path shows.
    pub fn is_test(&self) -> bool {
        self.path.split('/').any(|part| matches!(part, "tests" | "tests.rs" | "benches"))
    }

    /// Returns whether the code in a line belongs to tests or benchmarks only. `line` counts from 1.
    pub fn is_test_line(&self, line: usize) -> bool {
        self.is_test() || self.test_lines.iter().any(|lines| lines.contains(&line))
    }
}

/// The ranges of lines in a file that are compiled for tests only, because their item is marked `#[cfg(test)]` or
/// `#[test]`.
struct TestLines(Vec<RangeInclusive<usize>>);

impl TestLines {
    fn note(&mut self, attributes: &[syn::Attribute], item: &impl Spanned) {
        if attributes.iter().any(is_test_attribute) {
            // Only here: to find the span of an item, `syn` turns all of it into tokens again.
            let span = item.span();
            self.0.push(span.start().line..=span.end().line);
        }
    }
}

impl<'ast> Visit<'ast> for TestLines {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        self.note(item_attributes(item), item);
        visit::visit_item(self, item);
    }

    fn visit_impl_item_fn(&mut self, item: &'ast syn::ImplItemFn) {
        self.note(&item.attrs, item);
        visit::visit_impl_item_fn(self, item);
    }
}

/// Returns whether an item is compiled for tests only.
pub(crate) fn is_for_tests(item: &syn::Item) -> bool {
    item_attributes(item).iter().any(is_test_attribute)
}

fn item_attributes(item: &syn::Item) -> &[syn::Attribute] {
    match item {
        syn::Item::Mod(item) => &item.attrs,
        syn::Item::Fn(item) => &item.attrs,
        syn::Item::Impl(item) => &item.attrs,
        syn::Item::Use(item) => &item.attrs,
        _ => &[],
    }
}

fn is_test_attribute(attribute: &syn::Attribute) -> bool {
    match &attribute.meta {
        syn::Meta::Path(path) => path.is_ident("test"),
        syn::Meta::List(list) => {
            list.path.is_ident("test") || list.path.is_ident("cfg") && list.tokens.to_string() == "test"
        }
        syn::Meta::NameValue(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_lines_are_those_of_test_items() {
        let text = "fn a() {}\n#[cfg(test)]\nmod tests {\n}\n#[test(long)]\nfn b() {\n}\nfn c() {}\n";
        let file = SourceFile::parse("crates/x/src/lib.rs", text).unwrap();
        let lines: Vec<usize> = (1..=8).filter(|line| file.is_test_line(*line)).collect();
        assert_eq!(lines, [2, 3, 4, 5, 6, 7]);
        let whole = ["crates/x/src/a/tests.rs", "crates/x/tests/b.rs", "tests/e2e/c.rs", "crates/x/src/d.rs"];
        let whole = whole.map(|path| SourceFile::parse(path, text).unwrap().is_test());
        assert_eq!(whole, [true, true, true, false]);
    }
}
