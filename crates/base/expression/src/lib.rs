//! Expressions in the Common Expression Language (CEL), for filters of records and rules for topics (ADR 40).
//!
//! Crate `cel` parses and evaluates. `analysis` refuses what could cost more than the size of the input times that of
//! the expression, and finds the fields that an expression reads.

#![forbid(unsafe_code)]

mod analysis;
mod arithmetic;
mod decimal;
mod dialect;
mod exact;
mod field_uses;
mod wanted;

use std::sync::{Arc, LazyLock};
use std::thread;

pub use cel::Value;
use cel::extractors::This;
use cel::{Context, Env, IdedExpr};

use analysis::Analysis;
pub use decimal::Decimal;
pub use dialect::{Dialect, InvalidExpression};
pub use field_uses::{FieldTest, FieldUse};
pub use wanted::Wanted;

/// The length of the longest expression, in bytes.
const BYTES_MAX: usize = 4_000;
/// The deepest nesting of parentheses and calls.
const NESTING_MAX: u16 = 16;
/// The stack of the parser, which descends once for each operator of a chain.
const PARSER_STACK_BYTES: usize = 256 << 20;

static ENVIRONMENT: LazyLock<Arc<Env>> = LazyLock::new(|| {
    let mut environment = Env::stdlib();
    arithmetic::add_functions(&mut environment);
    exact::add_functions(&mut environment);
    Arc::new(environment)
});

/// An expression whose names exist and whose cost is bounded.
pub struct CheckedExpression {
    tree: IdedExpr,
    /// The tree for variables that may have decimals.
    exact_tree: IdedExpr,
    analysis: Arc<Analysis>,
    may_be_true: bool,
}

impl CheckedExpression {
    /// Parses and checks `text`.
    ///
    /// # Errors
    /// The text is no CEL, has an unknown name, or may cost too much.
    pub fn parse(text: &str, dialect: &Dialect) -> Result<CheckedExpression, InvalidExpression> {
        if text.len() > BYTES_MAX {
            return Err(InvalidExpression::new(format!("an expression has at most {BYTES_MAX} bytes")));
        }
        let checked = || {
            let mut tree = syntax_tree(text, dialect.example)?;
            let (analysis, may_be_true) = (Arc::new(Analysis::of(&tree, dialect)?), analysis::may_be_true(&tree));
            let mut exact_tree = tree.clone();
            exact::rewrite(&mut exact_tree, text);
            arithmetic::mix_numbers(&mut tree);
            Ok(CheckedExpression { tree, exact_tree, analysis, may_be_true })
        };
        let parser = thread::Builder::new().name("expression".to_owned()).stack_size(PARSER_STACK_BYTES);
        let parsed = thread::scope(|scope| parser.spawn_scoped(scope, checked).ok()?.join().ok());
        parsed.unwrap_or_else(|| Err(InvalidExpression::new("the parser has failed")))
    }

    /// Returns the syntax tree.
    pub fn tree(&self) -> &IdedExpr {
        &self.tree
    }

    /// Returns the fields that the expression selects from `variable`.
    pub fn fields_of(&self, variable: &str) -> impl Iterator<Item = &str> {
        self.analysis.variables.fields.get(variable).into_iter().flat_map(|one| one.fields.keys()).map(String::as_str)
    }

    /// Returns the places at which the expression reads a field.
    pub fn field_uses(&self) -> Vec<FieldUse> {
        field_uses::of(&self.tree)
    }

    /// Returns `false` if the value is never a Boolean.
    pub fn may_be_true(&self) -> bool {
        self.may_be_true
    }

    /// Returns the value of the expression. `value_of` returns the wanted part of a variable; if it returns `None`, so
    /// does this function. If such a part has a [`Decimal`], constants keep all their digits too, and only a quotient
    /// without an end is rounded.
    pub fn evaluate(&self, value_of: impl Fn(&str, &Wanted) -> Option<Value>) -> Option<cel::ResolveResult> {
        let mut context = Context::with_env(Arc::clone(&ENVIRONMENT));
        let mut tree = &self.tree;
        for (name, wanted) in &self.analysis.variables.fields {
            let value = value_of(name, wanted)?;
            if Decimal::is_anywhere_in(&value) {
                tree = &self.exact_tree;
            }
            context.add_variable_from_value(name, value);
        }

        if !self.analysis.patterns.is_empty() {
            // The function of the library would compile its pattern for each evaluation.
            let analysis = Arc::clone(&self.analysis);
            let matches =
                move |This(text): This<Arc<String>>, pattern: Arc<String>| analysis.patterns[&*pattern].is_match(&text);
            context.add_function("matches", matches).expect("the library is built without regular expressions");
        }
        Some(context.resolve(tree))
    }
}

fn syntax_tree(text: &str, example: &str) -> Result<IdedExpr, InvalidExpression> {
    let parser = ENVIRONMENT.parser().max_recursion_depth(NESTING_MAX).error_recovery_limit(1);
    parser.enable_optional_syntax(false).parse(text).map_err(|errors| {
        let (column, reason) = errors.errors.first().map_or((1, ""), |first| (first.pos.1.max(1), &first.msg));
        let reason = reason.trim_start_matches("Syntax error: ").split(" expecting ").next().unwrap_or_default();
        let reason = if reason.contains("ParseError {") { "too deep a nesting" } else { reason };
        InvalidExpression::new(format!("{reason} at character {column}; CEL is expected, such as {example}"))
    })
}
