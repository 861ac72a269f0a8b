//! Tests that the arguments of `ottla produce` are parsed, and that lines are split into keys and values as the
//! arguments demand.

use clap::Parser;

use super::*;

#[derive(Parser)]
struct ProducedInputLine {
    #[command(flatten)]
    args: ProduceArgs,
}

fn args(arguments: &[&str]) -> ProduceArgs {
    ProducedInputLine::try_parse_from([&["produce", "topic"], arguments].concat()).unwrap().args
}

#[test]
fn lines_have_keys_with_the_option_only() {
    assert_eq!(args(&[]).split(b"a:b"), Some((None, Some(&b"a:b"[..]))));
    assert_eq!(args(&["-K"]).split(b"a:b:c"), Some((Some(&b"a"[..]), Some(&b"b:c"[..]))));
    assert_eq!(args(&["--key-separator", "=>"]).split(b"a=>b"), Some((Some(&b"a"[..]), Some(&b"b"[..]))));
    assert_eq!(args(&["-K"]).split(b":"), Some((Some(&b""[..]), Some(&b""[..]))));
    assert_eq!(args(&["-K"]).split(b"none"), None);
}

#[test]
fn the_json_of_an_encoded_key_may_have_the_separator() {
    let args = args(&["-K", "--key-subject", "k"]);
    for (key, value) in [(r#"{"a":"}:"}"#, r#"{"b":1}"#), (r#""a:b""#, "c"), ("order-1", "a:b"), ("17", "[]")] {
        assert_eq!(
            args.split(format!("{key}:{value}").as_bytes()),
            Some((Some(key.as_bytes()), Some(value.as_bytes())))
        );
    }
}

#[test]
fn the_null_marker_stands_for_a_whole_key_or_value() {
    let args = args(&["-K", "--null-marker", "NULL"]);
    assert_eq!(args.split(b"a:NULL"), Some((Some(&b"a"[..]), None)));
    assert_eq!(args.split(b"NULL:b"), Some((None, Some(&b"b"[..]))));
    assert_eq!(args.split(b"a:NULLS"), Some((Some(&b"a"[..]), Some(&b"NULLS"[..]))));
}

#[test]
fn compressions_and_acks_have_their_names() {
    for codec in Compression::ALL {
        assert_eq!(args(&["-z", codec.name()]).compression, codec);
    }
    for (text, acks) in [("all", Acks::All), ("1", Acks::Leader), ("0", Acks::None)] {
        assert_eq!(args(&["--acks", text]).acks, acks);
    }
    assert!(codec("brotli").is_err() && acks("2").is_err());
}

#[test]
fn options_for_batches_are_read() {
    let made = args(&["--linger", "20", "--batch-bytes", "1000", "--idempotent", "false"]);
    assert_eq!((made.linger, made.batch_bytes, made.idempotent), (std::time::Duration::from_millis(20), 1_000, false));
    assert!(matches!(args(&[]).partitioner, Partitioner::Adaptive(_)) && args(&[]).idempotent);
    assert!(matches!(args(&["--partitioner", "round-robin"]).partitioner, Partitioner::RoundRobin));
    assert!(partitioner("random").is_err());
}
