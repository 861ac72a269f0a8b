//! The positions of nested messages beside maps. Java counts as `ProtobufSchema.toMessageIndexes` does.

use super::{assert_round_trips, descriptor_of, parse, proto3};
use crate::protobuf::ProtobufSchema;

/// Asserts that the nested messages of `M` begin with `names` for readers of the descriptor, and in our records.
#[track_caller]
fn assert_positions(schema: &ProtobufSchema, names: &[&str]) {
    for (position, name) in names.iter().enumerate().filter(|(_, name)| !name.ends_with("Entry")) {
        let indexes = [4, 0, 2 * position as u8];
        assert_eq!(descriptor_of(schema).message_type[0].nested_type[position].name(), *name);
        assert_eq!(schema.message_name(None, &indexes), Some(&*format!("M.{name}")));
        assert_eq!(schema.encode("{}", Some(name)).unwrap(), indexes);
    }
}

#[test]
fn all_readers_count_the_messages_that_the_writer_has_declared() {
    // Each sequence of four messages, declared entries and `map<>` fields.
    for code in 0..3u32.pow(4) {
        let parts = (1..=4).map(|n| match code / 3u32.pow(n - 1) % 3 {
            0 => format!("message N{n} {{}} "),
            1 => format!("map<int32, M> f{n} = {}; ", 5 - n),
            _ => format!(
                "repeated F{n}Entry f{n} = {};
                message F{n}Entry {{ option map_entry = true; int32 key = 1; M value = 2; }} ",
                5 - n
            ),
        });
        let text = format!("message M {{ {} }}", parts.collect::<String>());
        let (schema, written) = (proto3(&text), counted_by_java(&text));
        assert_round_trips(&schema, &[]);
        for stored in [schema.canonical(), schema.normalized()] {
            assert_eq!(counted_by_java(&stored), written, "{stored}");
            assert_positions(&parse(&stored), &written);
        }
        // A text from Confluent's registry is read as it is.
        assert_positions(&schema, &written);
    }
}

/// Returns the nested messages that `text` declares, up to the last one that is no entry.
fn counted_by_java(text: &str) -> Vec<&str> {
    let mut names: Vec<&str> = text.split("message ").skip(2).map(|rest| rest.split(' ').next().unwrap()).collect();
    while names.pop_if(|name| name.ends_with("Entry")).is_some() {}
    names
}

#[test]
fn the_records_of_a_text_from_an_earlier_release_are_read_as_before() {
    let canonical =
        "syntax = \"proto3\";\n\nmessage M {\n  map<int32, M> all = 1;\n\n  message A {}\n\n  message B {}\n}\n";
    let texts = [canonical, &canonical.replace("M>", ".M>")];
    for text in texts {
        let schema = parse(text);
        assert_positions(&schema, &["AllEntry", "A", "B"]);
        assert_eq!(parse(&schema.serialized()).former_texts(), texts);
    }
}
