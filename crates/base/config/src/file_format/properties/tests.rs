//! Tests that `.properties` files are read as `java.util.Properties` reads them, and in several encodings.

use super::*;

/// The text of a `.properties` file with its keys and values; `None` for a text that Java refuses.
type Case = (&'static str, Option<&'static [(&'static str, &'static str)]>);

/// Texts of `.properties` files, with the keys and values that `java.util.Properties` of OpenJDK 17 reads from them.
const JAVA: &[Case] = &[
    ("a=b", Some(&[("a", "b")])),
    ("a = b ", Some(&[("a", "b ")])),
    ("a:b", Some(&[("a", "b")])),
    ("a b", Some(&[("a", "b")])),
    ("a\t=\tb", Some(&[("a", "b")])),
    ("a = = b", Some(&[("a", "= b")])),
    ("a  :=b", Some(&[("a", "=b")])),
    ("a\\ b=c", Some(&[("a b", "c")])),
    ("a\\=b\\:c=d", Some(&[("a=b:c", "d")])),
    ("a", Some(&[("a", "")])),
    ("a=", Some(&[("a", "")])),
    ("a\n\n\nb", Some(&[("a", ""), ("b", "")])),
    ("# x\n! y\na=b", Some(&[("a", "b")])),
    ("a=b # c", Some(&[("a", "b # c")])),
    ("  # x\na=b", Some(&[("a", "b")])),
    ("a=1\rb=2\r", Some(&[("a", "1"), ("b", "2")])),
    ("a=1\r\nb=2\r\n", Some(&[("a", "1"), ("b", "2")])),
    ("# x\rlisteners=SSL://:9093\r", Some(&[("listeners", "SSL://:9093")])),
    ("a=1\n\rb=2", Some(&[("a", "1"), ("b", "2")])),
    ("a=b\\\n   c", Some(&[("a", "bc")])),
    ("a=b\\\r\n\tc", Some(&[("a", "bc")])),
    ("a=b\\\rc", Some(&[("a", "bc")])),
    ("a=b\\\n\nc=d", Some(&[("a", "b"), ("c", "d")])),
    ("a=b\\\n# c", Some(&[("a", "b# c")])),
    ("\\\n# a\nb=c", Some(&[("b", "c")])),
    ("\\\n\n a=b", Some(&[("a", "b")])),
    ("a=b\\", Some(&[("a", "b")])),
    ("a=b\\\\\nc=d", Some(&[("a", "b\\"), ("c", "d")])),
    ("a=b\\\\\\\nc", Some(&[("a", "b\\c")])),
    ("a=b\\\n", Some(&[("a", "b")])),
    ("a=C:\\\\data", Some(&[("a", "C:\\data")])),
    ("a=C:\\data\\new", Some(&[("a", "C:data\new")])),
    ("a=\\t\\n\\r\\f\\b\\z\\\"", Some(&[("a", "\t\n\r\u{c}bz\"")])),
    ("a=\\u0041\\u00fc", Some(&[("a", "Aü")])),
    ("a=\\u20AC", Some(&[("a", "€")])),
    ("a=\\ud83d\\ude00", Some(&[("a", "😀")])),
    ("a=\\u00", None),
    ("a=\\users", None),
    ("a=\\u+041", None),
    ("a=\\u 041", None),
    ("\\u0061=b", Some(&[("a", "b")])),
    ("\\u0023a=b", Some(&[("#a", "b")])),
    ("a\u{b}=b", Some(&[("a\u{b}", "b")])),
    ("a\u{a0}=b", Some(&[("a\u{a0}", "b")])),
    ("a\u{85}b=c\u{2028}d", Some(&[("a\u{85}b", "c\u{2028}d")])),
    ("a\u{c}=\u{c}b", Some(&[("a", "b")])),
    ("a=1\na=2", Some(&[("a", "1"), ("a", "2")])),
    ("a==", Some(&[("a", "=")])),
    ("a=\\", Some(&[("a", "")])),
    ("a\\\n =b", Some(&[("a", "b")])),
    ("a\\\n  b=c", Some(&[("ab", "c")])),
    ("a=1\n   \\\n   b=2", Some(&[("a", "1"), ("b", "2")])),
];

#[test]
fn texts_have_the_keys_and_values_that_java_reads() {
    for (text, java) in JAVA {
        let read = parse("f", text).ok();
        let pairs =
            read.as_ref().map(|pairs| pairs.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect());
        assert_eq!(pairs, java.map(<[_]>::to_vec), "{text:?}");
    }
}

#[test]
fn errors_contain_the_file_and_the_line() {
    for (text, message) in [
        ("a=1\r# x\rdir=C:\\users", r"f:3: \u needs four hexadecimal digits; write a backslash as \\"),
        ("a=1\r\na=\\ud83d", r"f:2: \u encodes half of a character: the other half is missing"),
        ("\n\n=2", "f:3: a line must be key=value"),
    ] {
        assert_eq!(parse("f", text).unwrap_err().to_string(), message);
    }
}

#[test]
fn all_encodings_of_editors_are_read() {
    let text = "dir=zürich\r\nn=3\r\n";
    let utf16 = |mark: &[u8], bytes: fn(u16) -> [u8; 2]| {
        [mark, &text.encode_utf16().flat_map(bytes).collect::<Vec<_>>()].concat()
    };
    let files = [
        text.as_bytes().to_vec(),
        [b"\xef\xbb\xbf", text.as_bytes()].concat(),
        [b"\xef\xbb\xbf! M\xfcller\n", text.as_bytes()].concat(),
        text.chars().map(|c| c as u8).collect(),
        utf16(b"\xff\xfe", u16::to_le_bytes),
        utf16(b"\xfe\xff", u16::to_be_bytes),
    ];
    let pairs = [("dir", "zürich"), ("n", "3")].map(|(key, value)| (key.to_owned(), value.to_owned()));
    for bytes in files {
        assert_eq!(read("f", &bytes).unwrap(), pairs, "{bytes:x?}");
    }
}

#[test]
fn bytes_in_no_encoding_are_refused_with_their_line() {
    for (bytes, message) in [
        (&b"\xef\xbb\xbfa=1\nb=z\xfcrich"[..], "f:2: the byte-order mark says UTF-8"),
        (b"\xff\xfea\0=\0\r\0b\0=", "f:2: the byte-order mark says UTF-16"),
        (b"\xfe\xff\0a\xdc\x00", "f:1: the byte-order mark says UTF-16"),
        (b"a=1\r\nb\0=\x002\0", "f:2: a NUL character"),
        (b"\xff\xfe\0\0a\0\0\0", "f:1: a NUL character: the file is damaged, or it is UTF-32"),
    ] {
        let error = read("f", bytes).unwrap_err().to_string();
        assert!(error.starts_with(message), "{error}");
    }
}
