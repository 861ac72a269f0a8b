//! Arithmetic in which whole and decimal numbers mix. CEL's operators demand one type, but JSON writes the same field
//! as `20` in one record and as `20.5` in the next.

use cel::common::ast::{Expr, LiteralValue, operators};
use cel::common::types::DYN_TYPE;
use cel::common::value::{CowVal, Val};
use cel::{Env, ExecutionError, IdedExpr, ResolveResult, Value};

/// An operator of CEL, with the function that takes its place.
struct Operator {
    name: &'static str,
    /// The name of the function, which no expression can spell.
    function: &'static str,
    /// The operation on whole numbers; `None` if its result is no whole number.
    whole: fn(i128, i128) -> Option<i128>,
    decimal: fn(f64, f64) -> f64,
    /// CEL's own operation, which joins texts and words the errors.
    own: fn(Value, Value) -> ResolveResult,
}

const OPERATORS: [Operator; 5] = [
    Operator {
        name: operators::ADD,
        function: "@+",
        whole: i128::checked_add,
        decimal: |a, b| a + b,
        own: |a, b| a + b,
    },
    Operator {
        name: operators::SUBSTRACT,
        function: "@-",
        whole: i128::checked_sub,
        decimal: |a, b| a - b,
        own: |a, b| a - b,
    },
    Operator {
        name: operators::MULTIPLY,
        function: "@*",
        whole: i128::checked_mul,
        decimal: |a, b| a * b,
        own: |a, b| a * b,
    },
    Operator {
        name: operators::DIVIDE,
        function: "@/",
        whole: |a, b| (a.checked_rem(b)? == 0).then(|| a / b),
        decimal: |a, b| a / b,
        own: |a, b| a / b,
    },
    Operator {
        name: operators::MODULO,
        function: "@%",
        whole: i128::checked_rem,
        decimal: |a, b| a % b,
        own: |a, b| a % b,
    },
];

/// Adds the functions that [`mix_numbers`] calls.
pub(super) fn add_functions(environment: &mut Env) {
    for operator in &OPERATORS {
        let (name, operands) = (operator.function, vec![DYN_TYPE, DYN_TYPE]);
        let added = environment.add_overload_with(name, name, operands, move |operands| operator.call(&operands));
        added.expect("the library has no function of this name");
    }
}

/// Applies the arithmetic operator `name`.
pub(super) fn apply(name: &str, left: Value, right: Value) -> ResolveResult {
    operator_of(name).expect("the operator is an arithmetic one").apply(left, right)
}

/// Replaces the arithmetic operators in a checked tree. Those stay whose operands are whole numbers in each record, so
/// that `timestamp / 1000` drops its remainder as in CEL.
pub(super) fn mix_numbers(node: &mut IdedExpr) {
    let is_whole = is_always_whole(node);
    children(node).for_each(mix_numbers);
    if !is_whole
        && let Expr::Call(call) = &mut node.expr
        && let Some(operator) = operator_of(&call.func_name)
    {
        operator.function.clone_into(&mut call.func_name);
    }
}

pub(super) fn children(node: &mut IdedExpr) -> impl Iterator<Item = &mut IdedExpr> {
    let (first, others): (Option<&mut IdedExpr>, &mut [IdedExpr]) = match &mut node.expr {
        Expr::Call(call) => (call.target.as_deref_mut(), &mut call.args),
        Expr::Select(select) => (Some(&mut select.operand), &mut []),
        Expr::Comprehension(each) => (Some(&mut each.iter_range), std::slice::from_mut(&mut each.loop_step)),
        _ => (None, &mut []),
    };
    first.into_iter().chain(others)
}

fn operator_of(name: &str) -> Option<&'static Operator> {
    OPERATORS.iter().find(|operator| operator.name == name)
}

pub(super) fn is_always_whole(node: &IdedExpr) -> bool {
    match &node.expr {
        Expr::Literal(literal) => matches!(literal, LiteralValue::Int(_) | LiteralValue::UInt(_)),
        Expr::Ident(name) => matches!(name.as_str(), "offset" | "timestamp"),
        Expr::Call(call) if call.func_name == operators::NEGATE || operator_of(&call.func_name).is_some() => {
            call.args.iter().all(is_always_whole)
        }
        Expr::Call(call) if call.func_name == operators::CONDITIONAL => call.args.iter().skip(1).all(is_always_whole),
        Expr::Call(call) if call.func_name == operators::INDEX => match call.args.first().map(|list| &list.expr) {
            Some(Expr::List(list)) => list.elements.iter().all(is_always_whole),
            _ => false,
        },
        Expr::Call(call) => matches!(call.func_name.as_str(), "int" | "uint" | "size"),
        _ => false,
    }
}

impl Operator {
    fn call<'b, 'v>(&self, operands: &[CowVal<'_, '_>]) -> Result<CowVal<'b, 'v>, ExecutionError> {
        let [left, right] = [0, 1].map(|place| Value::try_from(operands[place].as_ref()));
        let result: Box<dyn Val> = self.apply(left?, right?)?.try_into()?;
        Ok(CowVal::Owned(result))
    }

    fn apply(&self, left: Value, right: Value) -> ResolveResult {
        if let Some((left, right)) = whole(&left).zip(whole(&right))
            && let Some(result) = (self.whole)(left, right)
            && let Ok(result) = result.try_into().map(Value::Int).or_else(|_| result.try_into().map(Value::UInt))
        {
            return Ok(result);
        }
        match decimal(&left).zip(decimal(&right)).map(|(left, right)| (self.decimal)(left, right)) {
            Some(result) if result.is_finite() => Ok(Value::Float(result)),
            Some(_) if decimal(&right) == Some(0.0) => Err(ExecutionError::DivisionByZero(left)),
            _ => (self.own)(left, right),
        }
    }
}

fn whole(value: &Value) -> Option<i128> {
    match *value {
        Value::Int(number) => Some(number.into()),
        Value::UInt(number) => Some(number.into()),
        _ => None,
    }
}

fn decimal(value: &Value) -> Option<f64> {
    if let Value::Float(number) = *value { Some(number) } else { whole(value).map(|number| number as f64) }
}
