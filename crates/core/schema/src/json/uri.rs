//! The resolution of relative URIs (RFC 3986, section 5). A URI is only a name here: nothing is ever opened.
//!
//! The crate `url` can't do this. It refuses a base that is relative or a URN, and the name of a reference may be any
//! text.

/// Returns the part of `uri` before `#`, and the fragment after it.
pub fn split_fragment(uri: &str) -> (&str, &str) {
    uri.split_once('#').unwrap_or((uri, ""))
}

/// Returns the URI that `reference` names in a document at `base`. Neither has a fragment, and `base` may be relative.
pub fn resolve(base: &str, reference: &str) -> String {
    let (base, reference) = (Uri::of(base), Uri::of(reference));
    let scheme = if reference.scheme.is_empty() { base.scheme } else { reference.scheme };
    let (authority, path) = if !reference.scheme.is_empty() || !reference.authority.is_empty() {
        (reference.authority, reference.path.to_owned())
    } else if reference.path.starts_with('/') {
        (base.authority, reference.path.to_owned())
    } else if reference.path.is_empty() {
        (base.authority, base.path.to_owned())
    } else {
        let root = if base.authority.is_empty() { "" } else { "/" };
        let folder = base.path.rfind('/').map_or(root, |slash| &base.path[..=slash]);
        (base.authority, format!("{folder}{}", reference.path))
    };
    format!("{scheme}{authority}{}{}", without_dot_segments(&path), reference.query)
}

/// The parts of a URI, each with its delimiters.
struct Uri<'a> {
    scheme: &'a str,
    authority: &'a str,
    path: &'a str,
    query: &'a str,
}

impl Uri<'_> {
    fn of(text: &str) -> Uri<'_> {
        let (rest, query) = text.split_at(text.find('?').unwrap_or(text.len()));
        let colon = rest.find([':', '/']).filter(|index| rest[*index..].starts_with(':'));
        let (scheme, rest) = rest.split_at(colon.map_or(0, |index| index + 1));
        let path_start = rest.strip_prefix("//").map_or(0, |host| 2 + host.find('/').unwrap_or(host.len()));
        let (authority, path) = rest.split_at(path_start);
        Uri { scheme, authority, path, query }
    }
}

fn without_dot_segments(path: &str) -> String {
    let mut segments = Vec::new();
    for segment in path.split('/') {
        match (segment, segments.as_slice()) {
            (".", _) | ("..", [""]) => {}
            // A relative path keeps its leading `..`, so that `../a.json` and `a.json` stay two references.
            ("..", [] | [.., ".."]) => segments.push(segment),
            ("..", _) => segments.truncate(segments.len() - 1),
            _ => segments.push(segment),
        }
    }
    segments.join("/")
}
