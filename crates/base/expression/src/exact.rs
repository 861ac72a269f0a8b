//! The form of an expression that takes [`Decimal`]s. CEL has no such type, and its operators can't be extended. So
//! functions take the place of all operators and conversions that may meet a decimal.

use std::cmp::Ordering;
use std::sync::LazyLock;

use bigdecimal::{BigDecimal, RoundingMode, ToPrimitive, Zero};
use cel::common::ast::{CallExpr, Expr, LiteralValue, operators};
use cel::common::types::DYN_TYPE;
use cel::common::value::{CowVal, Val};
use cel::{Env, ExecutionError, IdedExpr, ResolveResult, Value};
use regex::Regex;

use crate::arithmetic::{self, children};
use crate::decimal::Decimal;

/// The beginning of the names of the functions, which no expression can spell.
const PREFIX: &str = "@exact";
/// The function that makes a decimal of the digits of a constant.
const CONSTANT: &str = "constant";
/// The number of digits of a quotient that has no end.
const QUOTIENT_DIGITS: u64 = 38;

const BINARY: [&str; 12] = [
    operators::EQUALS,
    operators::NOT_EQUALS,
    operators::LESS,
    operators::LESS_EQUALS,
    operators::GREATER,
    operators::GREATER_EQUALS,
    operators::IN,
    operators::ADD,
    operators::SUBSTRACT,
    operators::MULTIPLY,
    operators::DIVIDE,
    operators::MODULO,
];
const CONVERSIONS: [&str; 4] = ["int", "uint", "double", "string"];

/// Matches a text in quotes, or captures a constant that CEL takes for a double.
static TOKENS: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r#""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|([0-9]*\.[0-9]+(?:[eE][+-]?[0-9]+)?|[0-9]+[eE][+-]?[0-9]+)"#;
    Regex::new(pattern).expect("the pattern is valid")
});

/// Adds the functions that [`rewrite`] calls.
pub(super) fn add_functions(environment: &mut Env) {
    let unary = CONVERSIONS.into_iter().chain([operators::NEGATE, CONSTANT]).map(|name| (name, 1));
    for (name, arity) in unary.chain(BINARY.map(|name| (name, 2))) {
        let function = format!("{PREFIX}{name}");
        let operands: Vec<_> = (0..arity).map(|_| DYN_TYPE).collect();
        let added =
            environment.add_overload_with(&function, &function, operands, move |operands| call(name, &operands));
        added.expect("the library has no function of this name");
    }
}

/// Rewrites the checked tree of the expression `text`.
pub(super) fn rewrite(tree: &mut IdedExpr, text: &str) {
    let constants = TOKENS.captures_iter(text).filter_map(|token| token.get(1));
    rewrite_node(tree, &mut constants.map(|digits| digits.as_str()).collect());
}

/// Rewrites `node`. `constants` has the digits of the doubles that are not yet visited, in the order of the text.
fn rewrite_node(node: &mut IdedExpr, constants: &mut Vec<&str>) {
    let is_whole = arithmetic::is_always_whole(node);
    for child in children(node) {
        rewrite_node(child, constants);
    }

    match &mut node.expr {
        Expr::Literal(LiteralValue::Double(number)) => {
            if let Some(digits) = take_digits(*number.inner(), constants) {
                let digits = IdedExpr { id: node.id, expr: Expr::Literal(LiteralValue::String(digits.into())) };
                node.expr = call_of(CONSTANT, digits);
            }
        }
        Expr::List(list) => {
            for element in &mut list.elements {
                rewrite_node(element, constants);
            }
        }
        // CEL's own conversion gets a value that it knows.
        Expr::Call(call) if CONVERSIONS.contains(&call.func_name.as_str()) => {
            call.args[0].expr = call_of(&call.func_name, call.args[0].clone());
        }
        Expr::Call(call)
            if !is_whole && (BINARY.contains(&&*call.func_name) || call.func_name == operators::NEGATE) =>
        {
            call.func_name.insert_str(0, PREFIX);
        }
        _ => {}
    }
}

/// Removes the digits that have become `number` from `constants`, and returns them with their sign.
fn take_digits(number: f64, constants: &mut Vec<&str>) -> Option<String> {
    let position = constants.iter().position(|digits| digits.parse() == Ok(number.abs()))?;
    let sign = if number.is_sign_negative() { "-" } else { "" };
    Some(format!("{sign}{}", constants.remove(position))).filter(|digits| Decimal::parse(digits).is_some())
}

fn call_of(name: &str, operand: IdedExpr) -> Expr {
    Expr::Call(CallExpr { func_name: format!("{PREFIX}{name}"), target: None, args: vec![operand] })
}

fn call<'b, 'v>(name: &'static str, operands: &[CowVal<'_, '_>]) -> Result<CowVal<'b, 'v>, ExecutionError> {
    let first = Value::try_from(operands[0].as_ref())?;
    let result = match operands.get(1) {
        Some(second) => binary(name, first, Value::try_from(second.as_ref())?)?,
        None => unary(name, first)?,
    };
    let result: Box<dyn Val> = result.try_into()?;
    Ok(CowVal::Owned(result))
}

fn unary(name: &str, operand: Value) -> ResolveResult {
    let Some(decimal) = Decimal::in_value(&operand) else {
        return match (name, operand) {
            (CONSTANT, Value::String(digits)) => Ok(Decimal::parse(&digits).expect("the digits were checked").into()),
            (operators::NEGATE, operand) => arithmetic::apply(operators::SUBSTRACT, Value::Int(0), operand),
            (_, operand) => Ok(operand),
        };
    };

    Ok(match name {
        operators::NEGATE => Decimal(-&decimal.0).into(),
        // Without the zeros at its end, like a double.
        "string" => Decimal(decimal.0.normalized()).to_string().into(),
        "double" => Value::Float(decimal.to_f64()),
        _ => {
            let whole = decimal.0.with_scale_round(0, RoundingMode::Down);
            let whole = whole.to_i64().map(Value::Int).or(whole.to_u64().map(Value::UInt));
            whole.unwrap_or_else(|| Value::Float(decimal.to_f64()))
        }
    })
}

fn binary(name: &'static str, left: Value, right: Value) -> ResolveResult {
    let holds: fn(Ordering) -> bool = match name {
        operators::EQUALS => return Ok(Value::Bool(are_equal(&left, &right))),
        operators::NOT_EQUALS => return Ok(Value::Bool(!are_equal(&left, &right))),
        operators::IN => return is_in(left, right).map(Value::Bool),
        operators::LESS => Ordering::is_lt,
        operators::LESS_EQUALS => Ordering::is_le,
        operators::GREATER => Ordering::is_gt,
        operators::GREATER_EQUALS => Ordering::is_ge,
        _ => return calculate(name, left, right),
    };

    let order = match (decimals(&left, &right), &left, &right) {
        (Some((left, right)), ..) => Some(left.cmp(&right)),
        (None, Value::Bytes(left), Value::Bytes(right)) => Some(left.cmp(right)),
        (None, ..) => left.partial_cmp(&right),
    };
    order
        .map(|order| Value::Bool(holds(order)))
        .ok_or_else(|| ExecutionError::ValuesNotComparable(for_message(left), for_message(right)))
}

/// Returns both operands as decimals, if one is a decimal and the other is a number.
fn decimals(left: &Value, right: &Value) -> Option<(BigDecimal, BigDecimal)> {
    Decimal::in_value(left).or(Decimal::in_value(right))?;
    Some((Decimal::of_number(left)?.0, Decimal::of_number(right)?.0))
}

fn are_equal(left: &Value, right: &Value) -> bool {
    if let (Value::List(left), Value::List(right)) = (left, right) {
        return left.len() == right.len() && left.iter().zip(right.iter()).all(|(left, right)| are_equal(left, right));
    }
    if let (Value::Map(left), Value::Map(right)) = (left, right) {
        let has_equal = |(name, field)| right.map.get(name).is_some_and(|other| are_equal(field, other));
        return left.map.len() == right.map.len() && left.map.iter().all(has_equal);
    }
    decimals(left, right).map_or_else(|| left == right, |(left, right)| left == right)
}

/// Returns `operand` as an error shows it. The library would print the inner parts of a decimal.
fn for_message(operand: Value) -> Value {
    Decimal::in_value(&operand).map(Decimal::to_f64).map_or(operand, Value::Float)
}

fn is_in(wanted: Value, container: Value) -> Result<bool, ExecutionError> {
    match (&wanted, &container) {
        (_, Value::List(elements)) => Ok(elements.iter().any(|element| are_equal(&wanted, element))),
        (Value::String(key), Value::Map(fields)) => Ok(fields.map.contains_key(&cel::objects::Key::from(key.clone()))),
        // All keys of JSON are texts.
        (_, Value::Map(_)) => Ok(false),
        _ => Err(ExecutionError::UnsupportedBinaryOperator("in", wanted, container)),
    }
}

fn calculate(operator: &'static str, left: Value, right: Value) -> ResolveResult {
    let is_quotient = operator == operators::DIVIDE;
    let operands = match decimals(&left, &right) {
        Some(operands) => operands,
        None if matches!(left, Value::Float(_)) || matches!(right, Value::Float(_)) => {
            return arithmetic::apply(operator, left, right);
        }
        // Such as `cents / 100`, which may then meet a decimal.
        None => match arithmetic::apply(operator, left.clone(), right.clone())? {
            Value::Float(_) if let Some((left, right)) = Decimal::of_number(&left).zip(Decimal::of_number(&right)) => {
                (left.0, right.0)
            }
            result => return Ok(result),
        },
    };
    if (is_quotient || operator == operators::MODULO) && operands.1.is_zero() {
        return Err(ExecutionError::DivisionByZero(for_message(left)));
    }

    let (first, second) = operands;
    let mut result = match operator {
        operators::ADD => first + second,
        operators::SUBSTRACT => first - second,
        operators::MULTIPLY => first * second,
        operators::DIVIDE => first / second,
        _ => first % second,
    };
    if is_quotient && result.digits() > 2 * QUOTIENT_DIGITS {
        result = result.with_prec(QUOTIENT_DIGITS);
    }
    Decimal::bounded(result)
        .map(Value::from)
        .ok_or_else(|| ExecutionError::Overflow(operator, for_message(left), for_message(right)))
}
