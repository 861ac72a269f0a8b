//! Checks an expression before its first use: its names must exist, and its cost must be linear in its input.

use std::collections::HashMap;

use cel::IdedExpr;
use cel::common::ast::{CallExpr, ComprehensionExpr, Expr, LiteralValue, operators};
use regex::{Regex, RegexBuilder};

use crate::dialect::{Dialect, InvalidExpression};
use crate::wanted::Wanted;

/// The largest depth of a syntax tree, which the evaluation descends.
const DEPTH_MAX: usize = 24;
/// The largest number of `+`, each of which may copy a whole value.
const ADDITIONS_MAX: u32 = 8;
/// The size of the largest compiled pattern, in bytes. The time of a search grows with it.
const PATTERN_BYTES_MAX: usize = 64 << 10;
/// The largest number of calls of `matches`.
const MATCHES_MAX: u32 = 4;

/// The facts about an expression that its evaluation needs.
#[derive(Default)]
pub(super) struct Analysis {
    /// The variables that the expression reads, as the fields of one map.
    pub variables: Wanted,
    /// The patterns of `matches`.
    pub patterns: HashMap<String, Regex>,
    additions: u32,
    matches: u32,
}

/// The place of a node in its tree.
#[derive(Clone, Copy)]
struct Scope<'t> {
    dialect: &'t Dialect,
    depth: usize,
    /// The innermost `exists` or `all` around the node.
    within: Option<&'t ComprehensionExpr>,
}

impl Analysis {
    pub fn of(tree: &IdedExpr, dialect: &Dialect) -> Result<Analysis, InvalidExpression> {
        let mut analysis = Analysis::default();
        analysis.visit(tree, Vec::new(), Scope { dialect, depth: 0, within: None }).map(|()| analysis)
    }

    /// Checks `node`. `selected` has the fields that are selected from its value, the last one first.
    fn visit<'t>(
        &mut self,
        node: &'t IdedExpr,
        mut selected: Vec<&'t str>,
        scope: Scope<'t>,
    ) -> Result<(), InvalidExpression> {
        demand(scope.depth < DEPTH_MAX, "the expression is nested too deeply")?;
        let scope = Scope { depth: scope.depth + 1, ..scope };
        match &node.expr {
            Expr::Literal(_) => Ok(()),
            Expr::Ident(name) => self.visit_variable(name, &selected, scope),
            Expr::Select(select) => {
                selected.push(&select.field);
                self.visit(&select.operand, selected, scope)
            }
            Expr::Call(call) => {
                self.check_call(call)?;
                call.target
                    .as_deref()
                    .into_iter()
                    .chain(&call.args)
                    .try_for_each(|one| self.visit(one, Vec::new(), scope))
            }
            Expr::List(list) => demand(
                list.elements.iter().all(|one| matches!(one.expr, Expr::Literal(_))),
                "a list may have only constants",
            ),
            Expr::Comprehension(each) => {
                let is_test = matches!(each.accu_init.expr, Expr::Literal(LiteralValue::Boolean(_)));
                demand(is_test, "of the macros for lists, only exists and all are available")?;
                demand(is_field(&each.iter_range), "exists and all take only a field")?;
                self.visit(&each.iter_range, Vec::new(), scope)?;
                self.visit(&each.loop_step, Vec::new(), Scope { within: Some(each), ..scope })
            }
            _ => demand(false, "an expression can't build maps or messages"),
        }
    }

    fn visit_variable(&mut self, name: &str, selected: &[&str], scope: Scope<'_>) -> Result<(), InvalidExpression> {
        if let Some(ComprehensionExpr { iter_var, accu_var, .. }) = scope.within {
            return demand(
                name == iter_var || name == accu_var,
                &format!("this exists or all may use only `{iter_var}`"),
            );
        }
        let Dialect { variables, main_variable: main, .. } = scope.dialect;
        demand(
            variables.contains(&name),
            &format!("`{name}` is unknown: write {main}.{name} for a field, or \"{name}\" for a text"),
        )?;
        self.variables.add(std::iter::once(name).chain(selected.iter().rev().copied()));
        Ok(())
    }

    fn check_call(&mut self, call: &CallExpr) -> Result<(), InvalidExpression> {
        match (call.func_name.as_str(), call.target.is_some(), &call.args[..]) {
            (operators::ADD, ..) => {
                self.additions += 1;
                demand(self.additions <= ADDITIONS_MAX, &format!("an expression has at most {ADDITIONS_MAX} +"))
            }
            ("matches", true, [pattern]) | ("matches", false, [_, pattern]) => self.compile(pattern),
            ("contains" | "startsWith" | "endsWith", true, [_]) | ("size", true, []) => Ok(()),
            ("size" | "int" | "uint" | "double" | "string" | "bytes", false, [_]) => Ok(()),
            (name, ..) => {
                let is_operator = name.contains(|one: char| !one.is_ascii_alphanumeric() && !"_.".contains(one));
                let known =
                    "has(x.y), size(x), int(x), double(x), string(x), x.contains(y), x.startsWith(y), x.endsWith(y)";
                demand(
                    is_operator,
                    &format!("no function `{name}` takes these arguments; there are {known} and x.matches(y)"),
                )
            }
        }
    }

    fn compile(&mut self, pattern: &IdedExpr) -> Result<(), InvalidExpression> {
        let Expr::Literal(LiteralValue::String(pattern)) = &pattern.expr else {
            return demand(false, "matches takes a pattern in quotes");
        };
        self.matches += 1;
        demand(self.matches <= MATCHES_MAX, &format!("an expression has at most {MATCHES_MAX} patterns"))?;
        let compiled = RegexBuilder::new(&with_ascii_classes(pattern.inner())).size_limit(PATTERN_BYTES_MAX).build();
        let compiled = compiled.map_err(|error| match error {
            regex::Error::Syntax(text) => format!("the pattern: {}", text.rsplit("error: ").next().unwrap_or_default()),
            _ => "the pattern is too large; use + or * in place of a long repetition".to_owned(),
        });
        self.patterns.insert(pattern.inner().to_owned(), compiled.map_err(InvalidExpression::new)?);
        Ok(())
    }
}

/// Limits the classes of Perl in `pattern` to ASCII, as RE2 does, whose syntax CEL has.
fn with_ascii_classes(pattern: &str) -> String {
    let (mut limited, mut chars) = (String::new(), pattern.chars());
    while let Some(one) = chars.next() {
        let escaped = if one == '\\' { chars.next() } else { None };
        let not = if escaped.is_some_and(|letter| letter.is_ascii_uppercase()) { "^" } else { "" };
        match escaped {
            Some('d' | 'D') => limited += &format!("[[:{not}digit:]]"),
            Some('s' | 'S') => limited += &format!("[[:{not}space:]]"),
            Some('w' | 'W') => limited += &format!("[[:{not}word:]]"),
            Some(letter @ ('b' | 'B')) => limited += &format!(r"(?-u:\{letter})"),
            _ => limited.extend([one].into_iter().chain(escaped)),
        }
    }
    limited
}

/// Returns `false` if the value of `node` is never a Boolean.
pub(super) fn may_be_true(node: &IdedExpr) -> bool {
    match &node.expr {
        Expr::Literal(literal) => matches!(literal, LiteralValue::Boolean(_)),
        Expr::Ident(_) | Expr::List(_) => false,
        Expr::Call(call) => {
            !call.func_name.contains(['+', '-', '*', '/', '%'])
                && !matches!(&*call.func_name, "size" | "int" | "uint" | "double" | "string" | "bytes")
        }
        _ => true,
    }
}

fn is_field(node: &IdedExpr) -> bool {
    match &node.expr {
        Expr::Select(select) => is_field(&select.operand),
        Expr::Call(call) => call.func_name == operators::INDEX && call.args.first().is_some_and(is_field),
        other => matches!(other, Expr::Ident(_)),
    }
}

fn demand(holds: bool, otherwise: &str) -> Result<(), InvalidExpression> {
    if holds { Ok(()) } else { Err(InvalidExpression::new(otherwise)) }
}
