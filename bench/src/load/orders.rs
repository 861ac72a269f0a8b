//! The schema of an order in each format, and its values.

use serde_json::{Value, json};

/// The schema of an order in Protobuf.
pub const PROTOBUF: &str = r#"syntax = "proto3";
    message Order {
      int32 id = 1; double price = 2; bool paid = 3; string note = 4; repeated string items = 5; Customer customer = 6;
    }
    message Customer { int32 id = 1; string name = 2; string country = 3; }"#;

/// Returns the schema of an order in Avro, of about 500 bytes. Each `number` gives another schema.
pub fn avro(number: usize) -> String {
    let record = |name: &str, fields: &[(&str, Value)]| {
        let fields: Vec<Value> = fields.iter().map(|(name, kind)| json!({"name": name, "type": kind})).collect();
        json!({"type": "record", "name": name, "namespace": "com.example.shop", "fields": fields})
    };
    let customer = record("Customer", &[("id", json!("int")), ("name", json!("string")), ("country", json!("string"))]);
    let fields = [
        ("id", json!("int")),
        ("price", json!("double")),
        ("paid", json!("boolean")),
        ("note", json!("string")),
        ("items", json!({"type": "array", "items": "string"})),
        ("customer", customer),
    ];
    record(&format!("Order{number}"), &fields).to_string()
}

/// Returns the schema of an order in JSON Schema.
pub fn json() -> String {
    let [integer, string] = ["integer", "string"].map(|name| json!({"type": name}));
    let properties = json!({
        "id": integer, "price": {"type": "number"}, "paid": {"type": "boolean"}, "note": string,
        "items": {"type": "array", "items": string},
        "customer": {"type": "object", "properties": {"id": integer, "name": string, "country": string}},
    });
    json!({"type": "object", "properties": properties, "required": ["id", "customer"]}).to_string()
}

/// Returns the order with this number as a line of JSON, of about 190 bytes.
pub fn order(number: usize) -> String {
    let (price, customer) = (number % 500, number % 9_973 + 1);
    format!(
        "{{\"id\":{number},\"price\":{price}.25,\"paid\":true,\"note\":\"Please leave the parcel at the back door.\",\
         \"items\":[\"tea\",\"cups\",\"sugar\"],\
         \"customer\":{{\"id\":{customer},\"name\":\"Customer {customer}\",\"country\":\"fr\"}}}}\n"
    )
}
