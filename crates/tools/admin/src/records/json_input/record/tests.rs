use super::*;
use crate::records::json_input::splitter::JsonText;

fn read(json: impl AsRef<[u8]>) -> Result<JsonRecord, InvalidInput> {
    let bytes = json.as_ref().to_vec();
    let last_line = 10 + bytes.iter().filter(|&&byte| byte == b'\n').count() as u64;
    JsonRecord::from_fields(JsonFields::parse(&JsonText { line: 10, last_line, bytes })?)
}

#[test]
fn null_empty_and_binary_stay_apart() {
    let json = r#"{"topic":"t","partition":2,"offset":9,"timestamp":-1,"delivery_count":1,"key":"","value":null,
        "headers":[{"key":"h","value":null},{"key":"h","value":""},{"key_base64":"/w==","value_hex":"00fe"}]}"#;
    let expected = JsonRecord {
        topic: Some("t".into()),
        partition: Some(PartitionIndex(2)),
        key: Some(Vec::new()),
        value: None,
        headers: vec![(b"h".into(), None), (b"h".into(), Some(Vec::new())), (vec![0xff], Some(vec![0, 0xfe]))],
        timestamp: Some(Timestamp::NONE),
        has_numeric_timestamp: true,
    };
    assert_eq!(read(json), Ok(expected));
}

#[test]
fn people_may_write_values_headers_and_times_plainly() {
    let json = r#"{ "key": 17, "value": { "z": 0.10, "a": [ 123456789012345678901234567890, "x y" ] },
        "headers": { "b": "1", "a": 2, "b": null }, "timestamp": "1970-01-01T00:00:01Z", "partition": null }"#;
    let expected = JsonRecord {
        key: Some(b"17".into()),
        value: Some(br#"{"z":0.10,"a":[123456789012345678901234567890,"x y"]}"#.into()),
        headers: vec![(b"b".into(), Some(b"1".into())), (b"a".into(), Some(b"2".into())), (b"b".into(), None)],
        timestamp: Some(Timestamp(1000)),
        ..JsonRecord::default()
    };
    assert_eq!(read(json), Ok(expected));
}

#[test]
fn each_mistake_is_named() {
    let cases = [
        (r#"{"id":1}"#, "the field `id` is unknown"),
        (r#"{"value":1,"\u001b":1}"#, r"the field `\u{1b}` is unknown"),
        (r#"{"key":"a"}"#, "the field `value` is missing"),
        (r#"{"value":1,"value":2}"#, "the field `value` is repeated"),
        (r#"{"value":1,"value_hex":"00"}"#, "`value` and `value_hex` exclude each other"),
        (r#"{"value_base64":"*"}"#, "`value_base64` must be a string in base64"),
        (r#"{"value":1,"partition":-1}"#, "`partition` must be a whole number from 0 on"),
        (r#"{"value":1,"partition":4294967296}"#, "`partition` must be a whole number"),
        (r#"{"value":1,"timestamp":1.5}"#, "`timestamp` must be milliseconds"),
        (r#"{"value":1,"timestamp":"01/02/2024"}"#, "`timestamp` must be milliseconds"),
        (r#"{"value":1,"headers":[{"key":null,"value":1}]}"#, "`headers` must be like"),
        (r#"{"value":1,"headers":["a","b"]}"#, "`headers` must be like"),
        (r#"{"value":1,"headers":[{"name":"a","value":1}]}"#, "the field `name` is unknown"),
        (r#"{"value":1,}"#, "invalid JSON at byte 12 of the object: trailing comma"),
        (r#"{"value":"a"#, "the object has no end"),
        ("{\n\"value\":x\n}", "invalid JSON in line 11 of the object in lines 10 to 12: expected value"),
        ("hello", "a JSON object is expected"),
    ];
    for (json, expected) in cases {
        let error = read(json).unwrap_err().to_string();
        assert!(error.contains(expected), "{json}: {error}");
    }
    assert!(read(b"{\"value\":\"gr\xfc\xdf\"}").unwrap_err().to_string().contains("not UTF-8"));
    assert!(read(format!("{{\"value\":{}}}", "[".repeat(100_000))).unwrap_err().to_string().contains("recursion"));
}

#[test]
fn a_form_feed_is_no_white_space() {
    assert!(read("{\"value\":\x0c\"a\"}").unwrap_err().to_string().starts_with("invalid JSON at byte 10"));
}
