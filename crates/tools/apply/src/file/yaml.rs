//! Builds a tree with line numbers from the events of the YAML parser.
//!
//! Scalars stay text, so `no`, `007` and `1e3` are names like any other. No error contains a value, which could be a
//! password in the wrong place.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle, StrInput, Tag};

use crate::wanted::{FileError, Location};

const DEPTH_MAX: usize = 16;
/// The largest size of a file's tree with all aliases expanded, in bytes.
const EXPANDED_BYTES_MAX: usize = 256 << 20;
/// The size that a node counts for, beside its text.
const NODE_BYTES: usize = 128;
/// The longest string in Kafka's protocol, in bytes.
pub const TEXT_BYTES_MAX: usize = i16::MAX as usize;

/// A value of a file. Clones share their content.
#[derive(Clone)]
pub struct Node {
    pub location: Location,
    pub content: Content,
}

/// The kinds of values.
#[derive(Clone)]
pub enum Content {
    Null,
    Text(Rc<str>),
    List(Rc<[Node]>),
    /// The values by their keys. Each has the location of its key.
    Map(Rc<BTreeMap<Rc<str>, Node>>),
}

/// Returns the documents of `text` that aren't empty.
pub fn documents(file: &Path, text: &str) -> Result<Vec<Node>, FileError> {
    let (parser, anchors) = (Parser::new_from_str(text), HashMap::new());
    let mut documents = TreeBuilder { parser, file: file.into(), anchors, expanded_bytes: 0 }.children(0)?;
    documents.retain(|document| !matches!(document.content, Content::Null));
    Ok(documents)
}

/// Returns the first word of a key, for an error. After a forgotten colon or space, the rest is the key's value.
pub fn shown_key(key: &str) -> String {
    match key.split_once([':', '=', ' ', '\t', '\u{a0}', '\u{ff1a}']) {
        Some((word, _)) => format!("`{word}...`"),
        None => format!("`{}`", key.escape_debug()),
    }
}

struct TreeBuilder<'t> {
    parser: Parser<'t, StrInput<'t>>,
    file: Rc<Path>,
    /// The content of each anchor, with its expanded size.
    anchors: HashMap<usize, (Content, usize)>,
    expanded_bytes: usize,
}

impl TreeBuilder<'_> {
    /// Returns the nodes up to the end of the open list, map or file.
    fn children(&mut self, depth: usize) -> Result<Vec<Node>, FileError> {
        let mut nodes = Vec::new();
        while let Some(parsed) = self.parser.next() {
            let at = |line| Location { file: Rc::clone(&self.file), line };
            let (event, span) =
                parsed.map_err(|error| at(error.marker().line()).error(format!("invalid YAML: {}", error.info())))?;
            if matches!(event, Event::SequenceEnd | Event::MappingEnd | Event::StreamEnd) {
                break;
            }
            let location = at(span.start.line());
            nodes.extend(self.content(event, &location, depth)?.map(|content| Node { location, content }));
        }
        Ok(nodes)
    }

    /// Returns the value that begins with `event`; `None` for an event between documents.
    fn content(&mut self, event: Event<'_>, at: &Location, depth: usize) -> Result<Option<Content>, FileError> {
        if depth > DEPTH_MAX {
            return Err(at.error(format!("lists and maps are nested more than {DEPTH_MAX} deep")));
        }
        let bytes_before = self.expanded_bytes;
        let (content, bytes, anchor, tag) = match event {
            Event::Scalar(text, ..) if text.len() > TEXT_BYTES_MAX => return Err(too_long(at)),
            Event::Scalar(text, ScalarStyle::Plain, anchor, None)
                if matches!(&*text, "" | "~" | "null" | "Null" | "NULL") =>
            {
                (Content::Null, 0, anchor, None)
            }
            Event::Scalar(text, _, anchor, tag) => (Content::Text((*text).into()), text.len(), anchor, tag),
            Event::SequenceStart(anchor, tag) => (Content::List(self.children(depth + 1)?.into()), 0, anchor, tag),
            Event::MappingStart(anchor, tag) => (map(&self.children(depth + 1)?)?, 0, anchor, tag),
            Event::Alias(anchor) => {
                let (content, bytes) = self.anchors.get(&anchor).ok_or_else(|| at.error("an alias contains itself"))?;
                (content.clone(), *bytes, 0, None)
            }
            _ => return Ok(None),
        };
        if tag.is_some_and(|tag| !is_plain(&tag)) {
            return Err(at.error("tags are not supported; put a value that begins with `!` in quotes"));
        }
        self.expanded_bytes += NODE_BYTES + bytes;
        if self.expanded_bytes > EXPANDED_BYTES_MAX {
            return Err(at.error("the file has too many values, counting those that its aliases repeat"));
        }
        // The parser numbers anchors from 1.
        if anchor != 0 {
            self.anchors.insert(anchor, (content.clone(), self.expanded_bytes - bytes_before));
        }
        Ok(Some(content))
    }
}

/// Returns the error for a text of more than [`TEXT_BYTES_MAX`].
pub fn too_long(at: &Location) -> FileError {
    at.error(format!("a value is longer than {TEXT_BYTES_MAX} bytes"))
}

/// Returns whether a value with `tag` means what it says, unlike one with `!!binary` or `!include`.
fn is_plain(tag: &Tag) -> bool {
    tag.is_yaml_core_schema() && matches!(&*tag.suffix, "str" | "int" | "float" | "bool" | "seq" | "map" | "merge")
}

/// Returns the map of alternating keys and values, with the maps under `<<` merged in.
fn map(children: &[Node]) -> Result<Content, FileError> {
    let mut map = BTreeMap::new();
    for [Node { location, content }, value] in children.as_chunks().0 {
        let Content::Text(key) = content else { return Err(location.error("a key must be text")) };
        let value = Node { location: location.clone(), content: value.content.clone() };
        if let Some(first) = map.insert(Rc::clone(key), value) {
            let (key, line) = (shown_key(key), first.location.line);
            return Err(location.error(format!("duplicate key {key}; the first is in line {line}")));
        }
    }
    for merged in map.remove("<<").iter().flat_map(Node::one_or_many) {
        let Content::Map(defaults) = &merged.content else { return Err(merged.location.error("`<<` needs a map")) };
        for (key, value) in defaults.iter() {
            map.entry(Rc::clone(key)).or_insert_with(|| value.clone());
        }
    }
    Ok(Content::Map(map.into()))
}

impl Node {
    /// Returns the items of a list, or else the node itself.
    pub fn one_or_many(&self) -> &[Node] {
        if let Content::List(items) = &self.content { items } else { std::slice::from_ref(self) }
    }
}
