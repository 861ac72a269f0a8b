//! Finds the fields that an expression reads, and the constants with which it compares them.

use cel::common::ast::{CallExpr, Expr, LiteralValue, operators};
use cel::{IdedExpr, Value};

/// The operators and functions whose two operands must be alike for a useful result.
const COMPARISONS: [&str; 6] = [
    operators::EQUALS,
    operators::NOT_EQUALS,
    operators::LESS,
    operators::LESS_EQUALS,
    operators::GREATER,
    operators::GREATER_EQUALS,
];
/// The functions that search a text.
const SEARCHES: [&str; 4] = ["contains", "startsWith", "endsWith", "matches"];

/// One place at which an expression reads a field.
#[derive(Clone, Debug, PartialEq)]
pub struct FieldUse {
    /// The variable and the fields below it, such as `topic`, `configs` and `retention.ms`.
    pub path: Vec<String>,
    /// The use that the expression makes of the value.
    pub test: FieldTest,
}

/// The test of a field's value.
#[derive(Clone, Debug, PartialEq)]
pub enum FieldTest {
    /// The value is compared with this constant.
    Comparison(Value),
    /// The value is searched as a text, for this constant if it is one.
    Search(Option<Value>),
    /// The value is compared with a list.
    List,
    /// The value is searched as a list or a map, for this text.
    Membership(String),
    /// The value is the result of the whole expression.
    Result,
    /// The value has any other use.
    Other,
}

/// Returns the uses of fields in the expression `tree`.
pub(super) fn of(tree: &IdedExpr) -> Vec<FieldUse> {
    let mut uses = Vec::from_iter(path_of(tree).map(|path| FieldUse { path, test: FieldTest::Result }));
    collect(tree, &mut uses);
    uses
}

/// Adds the uses of fields in `node` to `uses`.
fn collect(node: &IdedExpr, uses: &mut Vec<FieldUse>) {
    if let Some(path) = path_of(node) {
        return uses.push(FieldUse { path, test: FieldTest::Other });
    }

    match &node.expr {
        Expr::Call(call) => {
            uses.extend(tests_in(call));
            for operand in call.target.as_deref().into_iter().chain(&call.args) {
                collect(operand, uses);
            }
        }
        // The macro `has`.
        Expr::Select(select) if let Some(path) = path_of(&select.operand) => {
            uses.push(FieldUse { path, test: FieldTest::Membership(select.field.clone()) });
        }
        Expr::Select(select) => collect(&select.operand, uses),
        Expr::Comprehension(each) => collect(&each.iter_range, uses),
        _ => {}
    }
}

/// Returns the uses in which `call` holds a field against constants.
fn tests_in(call: &CallExpr) -> Vec<FieldUse> {
    let name = call.func_name.as_str();
    if let Some(path) = call.target.as_deref().and_then(path_of)
        && SEARCHES.contains(&name)
    {
        return vec![FieldUse { path, test: FieldTest::Search(call.args.first().and_then(constant_of)) }];
    }

    let [left, right] = &call.args[..] else { return Vec::new() };
    let pairs = match &right.expr {
        Expr::List(list) if name == operators::IN => list.elements.iter().map(|element| (left, element)).collect(),
        _ if COMPARISONS.contains(&name) => vec![(left, right), (right, left)],
        _ => Vec::new(),
    };

    let mut uses = Vec::new();
    for (field, other) in pairs {
        let test = match &other.expr {
            Expr::List(_) => Some(FieldTest::List),
            _ => constant_of(other).map(FieldTest::Comparison),
        };
        uses.extend(path_of(field).zip(test).map(|(path, test)| FieldUse { path, test }));
    }
    if name == operators::IN
        && let Some((path, Value::String(key))) = path_of(right).zip(constant_of(left))
    {
        uses.push(FieldUse { path, test: FieldTest::Membership(key.to_string()) });
    }
    uses
}

/// Returns the path that `node` spells, such as `a.b["c"]`; `None` for any other expression.
fn path_of(node: &IdedExpr) -> Option<Vec<String>> {
    let (parent, field) = match &node.expr {
        Expr::Ident(name) => return Some(vec![name.clone()]),
        Expr::Select(select) if !select.test => (&*select.operand, select.field.clone()),
        Expr::Call(call) if call.func_name == operators::INDEX => match constant_of(call.args.get(1)?)? {
            Value::String(key) => (&call.args[0], key.to_string()),
            _ => return None,
        },
        _ => return None,
    };

    let mut path = path_of(parent)?;
    path.push(field);
    Some(path)
}

fn constant_of(node: &IdedExpr) -> Option<Value> {
    let Expr::Literal(literal) = &node.expr else { return None };
    match literal {
        LiteralValue::Boolean(flag) => Some(Value::Bool(*flag.inner())),
        LiteralValue::Double(number) => Some(Value::Float(*number.inner())),
        LiteralValue::Int(number) => Some(Value::Int(*number.inner())),
        LiteralValue::UInt(number) => Some(Value::UInt(*number.inner())),
        LiteralValue::String(text) => Some(text.inner().into()),
        LiteralValue::Bytes(_) | LiteralValue::Null => None,
    }
}
