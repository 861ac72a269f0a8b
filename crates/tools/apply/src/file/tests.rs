use super::*;

fn parsed(bytes: impl AsRef<[u8]>) -> Result<Wanted, String> {
    let mut wanted = Wanted::default();
    read(&mut wanted, Path::new("dir/f"), bytes.as_ref()).map(|()| wanted).map_err(|error| error.to_string())
}

#[test]
fn names_stay_text_in_each_encoding() {
    let text = "\u{feff}groups:\r\n- name: no\r\n- name: 007\r\n---\r\ngroups: [{name: 1e3}, {name: größe}]";
    for bytes in [text.as_bytes().to_vec(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        assert_eq!(Vec::from_iter(parsed(bytes).unwrap().groups.into_keys()), ["007", "1e3", "größe", "no"]);
    }
    assert!(parsed(b"groups:\n- name: gr\xf6").unwrap_err().starts_with("dir/f:2: this line is not UTF-8"));
    assert_eq!(parsed(b"# gr\xf6\ngroups: [{name: g}]").unwrap().groups.len(), 1);
}

#[test]
fn values_are_merged_and_spelled_for_brokers() {
    let text = "x-all: &all {a: 6.048e+08, b: 1}\n\
                groups: [{name: g, configs: {<<: *all, b: 9.223372036854776e+18, c: [x, y], d.name: 1e3, e: 1.000}}]";
    let values = Vec::from_iter(parsed(text).unwrap().groups.remove("g").unwrap().1.into_values().flatten());
    assert_eq!(values, ["604800000", "9223372036854775807", "x,y", "1e3", "1.000"]);
}

#[test]
fn errors_name_the_line_and_the_cause() {
    for (text, expected) in [
        ("# nothing", "1: the file is empty"),
        ("topics:\n- name: a\n  partition: 1", "3: unknown key `partition`"),
        ("topics: []\ntopics: []", "2: duplicate key `topics`; the first is in line 1"),
        ("topics:\n- name: a\n- name: a", "3: duplicate entry; the first is at dir/f:2"),
        ("topics:\n- {name: a, partitions: 0}", "2: `partitions` must be a whole number"),
        ("topics:\n- name: a\n  configs:\n    retention.ms:", "4: `retention.ms` has no value"),
        ("topics: [{name: a, configs: {k: 1}, unset: [k]}]", "1: `k` is both set and unset"),
        ("topics: [{name: __consumer_offsets, delete: true}]", "1: `__consumer_offsets` is an internal topic"),
        ("topics: [{name: a, unset: [ottla.unfinished.restore]}]", "1: only backups and restores"),
        ("topics: [{name: NULL}]", "1: the value is missing or null"),
        ("topics: !include more.yaml", "1: tags are not supported"),
        ("topics: &a [*a]", "1: an alias contains itself"),
        ("acls: [{user: a, cluster: false, operations: all}]", "1: an ACL needs exactly one of"),
        ("acls:\n- &a {user: a, topic: t, operations: all}\n- {<<: *a, delete: true}", "3: this entry and dir/f:2"),
        ("quotas: [{user: a, limits: {producer_byte_rate: NaN}}]", "1: expected a number"),
        (&"- ".repeat(100_000), "1: lists and maps are nested"),
    ] {
        let error = parsed(text).unwrap_err();
        assert!(error.starts_with(&format!("dir/f:{expected}")), "{error}");
    }
}

#[test]
fn no_error_shows_a_misplaced_password() {
    for rest in [": s3cret", ": {s3cret}", ": {value: s3cret}", ":s3cret", " s3cret", ": !s3cret ", ": *s3cret"] {
        let error = parsed(format!("users: [{{name: a, password{rest}}}]")).unwrap_err();
        assert!(!error.contains("s3cret"), "{error}");
    }
}

#[test]
fn aliases_cannot_multiply_without_a_bound() {
    let level = |text, n: u32| format!("{text}x-{n}: &a{n} [*a{0}, *a{0}, *a{0}]\n", n - 1);
    assert!(parsed((1..99).fold("x-0: &a0 a\n".to_owned(), level)).unwrap_err().contains("too many values"));
}
