//! A check of JSON against the keywords of JSON Schema that the OpenAPI description uses.

use serde_json::{Value, json};

/// Returns the first place at which `value` doesn't fit `schema`. References point into `document`.
pub fn mismatch(document: &Value, schema: &Value, value: &Value) -> Option<String> {
    let check = |schema: &Value, value: &Value| mismatch(document, schema, value);
    let list = |keyword: &str| schema[keyword].as_array().into_iter().flatten();
    let referred = schema["$ref"].as_str().map(|pointer| document.pointer(&pointer[1..]).expect(pointer));
    if let Some(found) = referred.into_iter().chain(list("allOf")).find_map(|part| check(part, value)) {
        return Some(found);
    }
    let fits_one = |keyword: &str, fits: &dyn Fn(&Value) -> bool| schema[keyword].is_null() || list(keyword).any(fits);
    let fits = *schema != false
        && (has_type(value, &schema["type"]) || fits_one("type", &|name| has_type(value, name)))
        && schema.get("const").is_none_or(|constant| constant == value)
        && fits_one("enum", &|choice| choice == value)
        && ["anyOf", "oneOf"].iter().all(|keyword| fits_one(keyword, &|choice| check(choice, value).is_none()))
        && (!value.is_object() || list("required").all(|name| value.get(name.as_str().unwrap()).is_some()));
    if !fits {
        return Some(format!("{value} does not fit {schema}"));
    }
    let of_item = |index: usize| schema["prefixItems"].get(index).unwrap_or(&schema["items"]);
    let of_field = |name: &str| schema["properties"].get(name).unwrap_or(&schema["additionalProperties"]);
    match value {
        Value::Array(items) => items.iter().enumerate().find_map(|(index, item)| check(of_item(index), item)),
        Value::Object(fields) => {
            fields.iter().find_map(|(name, field)| Some(format!("{name}: {}", check(of_field(name), field)?)))
        }
        _ => None,
    }
}

fn has_type(value: &Value, name: &Value) -> bool {
    match name.as_str() {
        Some("null") => value.is_null(),
        Some("boolean") => value.is_boolean(),
        Some("integer") => value.is_i64() || value.is_u64(),
        Some("number") => value.is_number(),
        Some("string") => value.is_string(),
        Some("array") => value.is_array(),
        Some("object") => value.is_object(),
        _ => false,
    }
}

#[test]
fn the_check_finds_wrong_types_and_missing_fields() {
    let document = json!({"id": {"type": ["integer", "null"]}});
    let schema = json!({"required": ["ids"], "properties": {"ids": {"items": {"anyOf": [{"$ref": "#/id"}]}}}});
    assert_eq!(mismatch(&document, &schema, &json!({"ids": [1, null]})), None);
    for wrong in [json!({"ids": ["1"]}), json!({"ids": [1.5]}), json!({})] {
        assert!(mismatch(&document, &schema, &wrong).is_some(), "{wrong}");
    }
}
