use super::*;

/// Returns the first line and the text of each part of `input`, after a check that the size of chunks doesn't matter.
fn split(input: &[u8]) -> Vec<String> {
    let in_chunks = |len: usize| {
        let mut splitter = JsonSplitter::default();
        let mut texts: Vec<JsonText> = input.chunks(len).flat_map(|chunk| splitter.push(chunk).unwrap()).collect();
        texts.extend(splitter.finish());
        texts
    };
    assert_eq!(in_chunks(1), in_chunks(1000));
    in_chunks(3).iter().map(|text| format!("{} {}", text.line, String::from_utf8_lossy(&text.bytes).trim())).collect()
}

#[test]
fn line_ends_and_encodings_change_nothing() {
    let expected = [r#"1 {"a":"}\"😀"}"#, r#"3 {"b":[{}]}"#];
    for end in ["\n", "\r\n", "\r"] {
        for mark in ["", "\u{feff}"] {
            let text = format!(r#"{mark}{{"a":"}}\"😀"}} {end}{end}{mark}{{"b":[{{}}]}}"#);
            assert_eq!(split(text.as_bytes()), expected);
            for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
                assert_eq!(split(&text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>()), expected);
            }
        }
    }
}

#[test]
fn objects_may_be_indented_and_in_an_array() {
    assert_eq!(split(b"[\n {\n\"a\":\n{}},\n {}\n]\n"), ["2 {\n\"a\":\n{}}", "5 {}"]);
    assert!(split(b"[]").is_empty() && split(b"").is_empty() && split(b"\n").is_empty());
}

#[test]
fn an_array_that_is_cut_between_its_elements_is_incomplete() {
    let is_whole = |input: &str| {
        let mut splitter = JsonSplitter::default();
        splitter.push(input.as_bytes()).unwrap();
        splitter.finish();
        splitter.check_end().is_ok()
    };
    assert_eq!(["[{},\n{}", "[{}]\n[\n{},", "["].map(is_whole), [false; 3]);
    assert_eq!(["[{},\n{}]", "{\"a\":\"[\"}", "[INFO] text\n{}"].map(is_whole), [true; 3]);
}

#[test]
fn damage_takes_no_other_line_with_it() {
    let input = b"{\"a\":\"cut\n{}\n{\"a\":1\n{}\nplain {}\n{}}\n{\"a\"";
    let expected = ["1 {\"a\":\"cut", "2 {}", "3 {\"a\":1", "4 {}", "5 plain {}", "6 {}", "6 }", "7 {\"a\""];
    assert_eq!(split(input), expected);
    assert_eq!(split(b"x"), ["1 x"]);
    assert_eq!(split(b"{\0\0\xd8}\0x"), ["1 {\u{fffd}}", "1 \u{fffd}"]);
}

#[test]
fn an_object_without_end_is_refused() {
    let mut splitter = JsonSplitter::default();
    splitter.push(b"\n{").unwrap();
    splitter.text.bytes = vec![0; LEN_MAX + 1];
    assert_eq!(splitter.push(b" "), Err(InvalidInput::new("line 2 is longer than 256 MiB, the limit of this command")));
}

#[test]
fn a_chunk_is_split_as_its_single_bytes_are() {
    let (alphabet, mut random) = (b"{{}}[]\"\"\\\r\n :,a", testkit::Random::new(1));
    for _ in 0..2_000 {
        let input = Vec::from_iter((0..40).map(|_| alphabet[random.next_u64() as usize % alphabet.len()]));
        let [whole, single] = [input.len(), 1].map(|len| {
            let mut splitter = JsonSplitter::default();
            let mut texts = Vec::from_iter(input.chunks(len).flat_map(|chunk| splitter.push(chunk).unwrap()));
            texts.extend(splitter.finish());
            texts
        });
        assert_eq!(whole, single, "{}", input.escape_ascii());
    }
}
