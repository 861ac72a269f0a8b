//! Finds a field as the JSON of a record spells it. A value of CEL keeps only about 16 digits of a decimal number.

use std::collections::HashMap;

use cel::IdedExpr;
use cel::common::ast::{Expr, LiteralValue, operators};
use client::RecordParts;
use serde_json::value::RawValue;

/// Returns the JSON at the path that `node` spells, such as `value.items[0].price`; `None` for any other expression.
pub(super) fn stored_field<'r>(node: &IdedExpr, record: &RecordParts<'r>) -> Option<&'r RawValue> {
    let document = |decoded: Option<&'r str>, bytes: Option<&'r [u8]>| {
        serde_json::from_slice::<&RawValue>(decoded.map(str::as_bytes).or(bytes)?).ok()
    };
    match &node.expr {
        Expr::Ident(name) if name == "key" => document(record.decoded.key, record.key),
        Expr::Ident(name) if name == "value" => document(record.decoded.value, record.value),
        Expr::Select(select) if !select.test => field(stored_field(&select.operand, record)?, &select.field),
        Expr::Call(call) if call.func_name == operators::INDEX => {
            let [parent, IdedExpr { expr: Expr::Literal(index), .. }] = &call.args[..] else { return None };
            let parent = stored_field(parent, record)?;
            match index {
                LiteralValue::String(name) => field(parent, name.inner()),
                LiteralValue::Int(place) => {
                    let items: Vec<&RawValue> = serde_json::from_str(parent.get()).ok()?;
                    items.get(usize::try_from(*place.inner()).ok()?).copied()
                }
                _ => None,
            }
        }
        _ => None,
    }
}

fn field<'r>(object: &'r RawValue, name: &str) -> Option<&'r RawValue> {
    serde_json::from_str::<HashMap<String, &RawValue>>(object.get()).ok()?.remove(name)
}
