//! The ids of Protobuf schemas in which a nested message follows a map. Writers that count differently need two ids.

use serde_json::{Value, json};

use super::{Fixture, with};

const WITH_FIELD: &str = "syntax = 'proto3'; message M { map<int32, M> all = 1; message A {} message B {} }";
const WITH_ENTRY: &str = "syntax = 'proto3'; message M { repeated .M.AllEntry all = 1;
    message AllEntry { option map_entry = true; int32 key = 1; .M value = 2; } message A {} message B {} }";
/// The text that earlier releases have stored for both.
const FORMER: &str =
    "syntax = \"proto3\";\n\nmessage M {\n  map<int32, M> all = 1;\n\n  message A {}\n\n  message B {}\n}\n";

fn body(text: &str) -> Value {
    json!({"schemaType": "PROTOBUF", "schema": text})
}

#[test]
fn each_writer_gets_the_id_of_a_text_that_counts_as_it_does() {
    let mut fixture = Fixture::default();
    assert_eq!([WITH_ENTRY, WITH_FIELD].map(|text| fixture.register("s", body(text))), [1, 2]);
    let descriptor = fixture.get("/schemas/ids/1?format=serialized");
    // Java doesn't count the entry if it normalizes, and Python and Go always do.
    for request in ["POST /subjects/s/versions?normalize=true", "POST /subjects/s?normalize=true"] {
        assert_eq!(fixture.ok(request, body(WITH_ENTRY))["id"], 2);
        assert_eq!(fixture.ok(request, descriptor.clone())["id"], 1);
    }
    // Java doesn't know that the registry normalizes.
    fixture.ok("PUT /config/s", json!({"normalize": true}));
    assert_eq!(fixture.register("s", body(WITH_ENTRY)), 1);

    fixture.register("built", body(WITH_FIELD));
    fixture.refused("POST /subjects/built", descriptor.clone(), 40403);
    assert_eq!(fixture.ok("POST /subjects/built?normalize=true", descriptor)["id"], 2);
}

#[test]
fn a_text_of_an_earlier_release_keeps_its_id_until_its_version_is_deleted() {
    let mut fixture = Fixture::default();
    fixture.foreign_version("s", 1, 7, FORMER, json!({"schemaType": "PROTOBUF"}));
    let descriptor = fixture.get("/schemas/ids/7?format=serialized");
    for sent in [body(FORMER), body(WITH_FIELD), body(WITH_ENTRY), descriptor] {
        for end in ["", "?normalize=true", "/versions", "/versions?normalize=true"] {
            assert_eq!(fixture.ok(&format!("POST /subjects/s{end}"), sent.clone())["id"], 7);
        }
    }
    fixture.delete("/subjects/s/versions/1");
    assert_eq!(fixture.register("s", body(WITH_ENTRY)), 8);
}

#[test]
fn only_an_import_stores_the_text_of_an_earlier_release() {
    let mut fixture = Fixture::default();
    fixture.register("new", body(FORMER));
    assert_ne!(fixture.get("/schemas/ids/1")["schema"], FORMER);
    fixture.set_mode("/mode/old", "IMPORT");
    fixture.register("old", with(body(FORMER), json!({"id": 7})));
    assert_eq!(fixture.get("/schemas/ids/7")["schema"], FORMER);
}
