//! `ottla schema import`, for a source that hides the topic of its registry.

use std::fs;

use harness::{Broker, unused_address};

use super::{Profiles, assert_refused, on};

#[test]
fn an_import_keeps_ids_references_and_deletions_and_refuses_a_conflict() {
    let (profiles, address) = (Profiles::new(), unused_address());
    let (source, target) = (profiles.broker(&["--console", &address]), profiles.broker(&[]));
    let import = format!("schema import --schema-registry http://{address}");
    let register = |at: &Broker, subject: &str, text: &str| {
        fs::write(profiles.path("schema.avsc"), text).unwrap();
        on(at, &format!("schema register {subject} {}", profiles.path("schema.avsc").display()));
    };
    register(&source, "part", r#"{"type":"fixed","name":"Part","size":1}"#);
    register(&source, "list --reference Part=part:1", r#"{"type":"array","items":"Part"}"#);
    register(&source, "number", r#""int""#);
    register(&source, "number", r#""long""#);
    on(&source, "schema delete number --version 1");
    on(&source, "schema compatibility number --set FULL");
    assert_refused(&target, "schema import", "--schema-registry URL");
    assert_refused(&target, &import, "--set IMPORT");
    on(&target, "schema mode --set IMPORT");
    assert_eq!(
        [" --dry-run", "", ""].map(|option| on(&target, &(import.clone() + option))[0]["new_versions"].clone()),
        [4, 4, 0]
    );
    for line in ["schema versions number", "schema show list", "schema show --id 3", "schema compatibility number"] {
        assert_eq!(on(&target, line), on(&source, line));
    }

    on(&target, "schema mode --unset");
    register(&target, "own", r#""string""#);
    on(&target, "schema mode --set IMPORT --force");
    register(&source, "rival", r#""bytes""#);
    register(&source, "earlier", r#""float""#);
    assert_refused(&target, &import, "nothing was imported");
    assert_eq!(on(&target, "schema list").len(), 4);
}
