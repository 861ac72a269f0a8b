//! Generates valid schemas, changes of them, and data, all from a seed.

use host::Rng;

use super::super::binary::{write_bytes, write_long};
use super::super::logical::Logical;
use super::super::types::{Kind, Type, TypeId, Types};

const NAMES: [&str; 5] = ["A", "B", "C", "D", "Größe"];
const NAMESPACES: [&str; 4] = ["", "a", "a", "b.c"];
const FIELD_NAMES: [&str; 7] = ["f", "g", "h", "i", "j", "string", "A"];
const SYMBOLS: [&str; 5] = ["V", "W", "X", "Y", "NaN"];
/// The primitive types, with the properties that follow their keyword. Neighbours are often promotions.
const PRIMITIVES: [(&str, &str); 19] = [
    ("null", ""),
    ("boolean", ""),
    ("int", r#","logicalType":"date""#),
    ("int", r#","logicalType":"time-millis""#),
    ("int", ""),
    ("long", ""),
    ("float", ""),
    ("double", ""),
    ("long", r#","logicalType":"timestamp-millis","connect.name":"Timestamp""#),
    ("long", r#","logicalType":"local-timestamp-nanos""#),
    ("long", r#","logicalType":"time-micros""#),
    ("string", r#","logicalType":"date","z":[1.50,{"b":null,"a":1e10}]"#),
    ("string", r#","logicalType":"uuid""#),
    ("string", ""),
    ("bytes", ""),
    ("string", r#","avro.java.string":"String""#),
    ("bytes", r#","scale":2,"precision":30,"logicalType":"decimal""#),
    ("bytes", r#","logicalType":"decimal","precision":2,"scale":5"#),
    ("bytes", r#","logicalType":"big-decimal""#),
];
const FIXED: [(usize, &str); 5] = [
    (0, ""),
    (2, ""),
    (2, r#","logicalType":"decimal","precision":4,"scale":1"#),
    (12, r#","logicalType":"duration""#),
    (16, r#","logicalType":"uuid""#),
];

/// A schema whose named types are numbered, so that each change keeps the uses of a type valid.
#[derive(Clone)]
pub struct Model {
    root: Use,
    definitions: Vec<Definition>,
}

#[derive(Clone)]
enum Use {
    Primitive(usize),
    Named(usize),
    Array(Box<Use>),
    Map(Box<Use>),
    Union(Vec<Use>),
}

#[derive(Clone)]
struct Definition {
    namespace: &'static str,
    name: &'static str,
    aliases: Vec<String>,
    body: Body,
}

#[derive(Clone)]
enum Body {
    Record(Vec<Field>),
    Enum { symbols: Vec<&'static str>, has_default: bool },
    Fixed(usize),
}

#[derive(Clone)]
struct Field {
    name: &'static str,
    alias: Option<&'static str>,
    has_default: bool,
    type_use: Use,
}

impl Definition {
    fn full_name(&self) -> String {
        if self.namespace.is_empty() { self.name.to_owned() } else { format!("{}.{}", self.namespace, self.name) }
    }
}

/// The source of all choices.
pub struct Generator(Rng);

impl Generator {
    pub fn new(seed: u64) -> Generator {
        Generator(Rng::seeded(seed))
    }

    pub fn below(&self, bound: usize) -> usize {
        self.0.below(bound as u64) as usize
    }

    fn one_in(&self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn pick<T: Copy>(&self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    pub fn model(&self) -> Model {
        let count = 1 + self.below(4);
        let root = match self.below(8) {
            0 => self.type_use(count, 2),
            1 => Use::Union((0..count).map(Use::Named).collect()),
            _ => Use::Named(0),
        };
        let mut model = Model { root, definitions: Vec::new() };
        for index in 0..count {
            let (namespace, name) = self.free_name(&model);
            let body = self.body(count, index == 0);
            model.definitions.push(Definition { namespace, name, aliases: Vec::new(), body });
        }
        model
    }

    fn free_name(&self, model: &Model) -> (&'static str, &'static str) {
        loop {
            let (namespace, name) = (self.pick(&NAMESPACES), self.pick(&NAMES));
            // A name in a namespace would hide the same name without a namespace.
            let clashes = |other: &Definition| {
                other.name == name
                    && (other.namespace == namespace || other.namespace.is_empty() || namespace.is_empty())
            };
            if !model.definitions.iter().any(clashes) {
                return (namespace, name);
            }
        }
    }

    fn body(&self, count: usize, is_record: bool) -> Body {
        match self.below(if is_record { 1 } else { 5 }) {
            0..3 => {
                let names = FIELD_NAMES.iter().filter(|_| self.one_in(3));
                Body::Record(names.map(|name| self.field(name, count)).collect())
            }
            3 => self.enumeration(),
            _ => Body::Fixed(self.below(FIXED.len())),
        }
    }

    fn enumeration(&self) -> Body {
        let symbols = SYMBOLS.into_iter().filter(|&symbol| symbol == "X" || self.one_in(2)).collect();
        Body::Enum { symbols, has_default: self.one_in(3) }
    }

    fn field(&self, name: &'static str, count: usize) -> Field {
        Field { name, alias: None, has_default: self.one_in(2), type_use: self.type_use(count, 2) }
    }

    fn type_use(&self, count: usize, depth: usize) -> Use {
        match self.below(if depth == 0 { 6 } else { 11 }) {
            0..3 => Use::Primitive(self.below(PRIMITIVES.len())),
            3..6 => Use::Named(self.below(count)),
            6 => Use::Array(Box::new(self.type_use(count, depth - 1))),
            7 => Use::Map(Box::new(self.type_use(count, depth - 1))),
            8 => Use::Union(vec![Use::Primitive(0), self.type_use(count, depth - 1)]),
            _ => Use::Union((0..=self.below(4)).map(|_| self.type_use(count, depth - 1)).collect()),
        }
    }

    /// Returns `model` with up to three changes.
    pub fn changed(&self, model: &Model) -> Model {
        let mut model = model.clone();
        let count = model.definitions.len();
        for _ in 0..=self.below(3) {
            let index = if self.one_in(3) { 0 } else { self.below(count) };
            match self.below(12) {
                0 => self.change_use(&mut model.root, count),
                1 | 2 => self.rename(&mut model, index),
                _ => self.change_body(&mut model.definitions[index].body, count),
            }
        }
        model
    }

    fn rename(&self, model: &mut Model, index: usize) {
        let new = self.free_name(model);
        let other = model.definitions[self.below(model.definitions.len())].full_name();
        let definition = &mut model.definitions[index];
        match self.below(5) {
            0 | 1 => definition.aliases.push(definition.full_name()),
            2 => definition.aliases.push(definition.name.to_owned()),
            3 => definition.aliases.push(other),
            _ => {}
        }
        (definition.namespace, definition.name) = new;
    }

    fn change_body(&self, body: &mut Body, count: usize) {
        match body {
            _ if self.one_in(30) => *body = self.body(count, false),
            Body::Record(fields) => self.change_fields(fields, count),
            Body::Enum { .. } => *body = self.enumeration(),
            Body::Fixed(variant) => *variant = self.below(FIXED.len()),
        }
    }

    fn change_fields(&self, fields: &mut Vec<Field>, count: usize) {
        let free = Some(self.pick(&FIELD_NAMES)).filter(|&name| fields.iter().all(|field| field.name != name));
        if fields.is_empty() || self.one_in(5) {
            return fields.extend(free.map(|name| self.field(name, count)));
        }
        let index = self.below(fields.len());
        let field = &mut fields[index];
        match (self.below(8), free) {
            (0, _) => drop(fields.remove(index)),
            (1, _) => field.has_default = !field.has_default,
            (2, _) => fields.swap(0, index),
            (3 | 4, Some(name)) => (field.alias, field.name) = ((!self.one_in(4)).then_some(field.name), name),
            _ => self.change_use(&mut field.type_use, count),
        }
    }

    fn change_use(&self, type_use: &mut Use, count: usize) {
        match (self.below(6), &mut *type_use) {
            (0..3, Use::Primitive(index)) => *index = (*index + 1) % PRIMITIVES.len(),
            (0..4, Use::Array(inner) | Use::Map(inner)) => self.change_use(inner, count),
            (0, Use::Union(branches)) => drop(branches.pop()),
            (1, Use::Union(branches)) => branches.insert(0, self.type_use(count, 1)),
            (2, Use::Union(branches)) => branches.reverse(),
            (3, Use::Union(branches)) if !branches.is_empty() => self.change_use(&mut branches[0], count),
            (4, Use::Union(branches)) if !branches.is_empty() => *type_use = branches.swap_remove(0),
            (5, _) => *type_use = self.type_use(count, 1),
            _ => *type_use = Use::Union(vec![self.type_use(count, 0), type_use.clone()]),
        }
    }

    /// Returns the text of `model`, and sometimes that of a reference with some of its types.
    pub fn texts(&self, model: &Model) -> Vec<String> {
        let mut writer = TextWriter { generator: self, model, is_defined: vec![false; model.definitions.len()] };
        let reference = self.one_in(6).then(|| writer.text(&Use::Named(model.definitions.len() - 1), ""));
        [writer.text(&model.root, "")].into_iter().chain(reference).collect()
    }

    /// Returns a payload of `types`. Returns `None` if the choices lead too deep, or into an empty union. Also
    /// returns `None` for no bytes, for which Java prints no JSON, and for the schema `bytes`, which has no length.
    pub fn payload(&self, types: &Types) -> Option<Vec<u8>> {
        let mut out = Vec::new();
        self.value(types, types.root, 8, &mut out)?;
        (!out.is_empty() && !matches!(types[types.root].kind, Kind::Bytes)).then_some(out)
    }

    fn value(&self, types: &Types, id: TypeId, depth: usize, out: &mut Vec<u8>) -> Option<()> {
        let depth = depth.checked_sub(1)?;
        match &types[id].kind {
            Kind::Record(record) => {
                record.fields.iter().try_for_each(|field| self.value(types, field.type_id, depth, out))?;
            }
            Kind::Union(union) => {
                let index = self.below(union.branches.len().max(1));
                write_long(index as i64, out);
                self.value(types, union.branches.get(index)?.id, depth, out)?;
            }
            kind @ (Kind::Array(element) | Kind::Map(element)) => {
                let (count, first_key) = (self.below(3), self.below(4));
                out.extend((count > 0).then_some(count as u8 * 2));
                for key in &["map", "A", "null", "é\"", "string"][first_key..][..count] {
                    if matches!(kind, Kind::Map(_)) {
                        write_bytes(key.as_bytes(), out);
                    }
                    self.value(types, *element, depth, out)?;
                }
                out.push(0);
            }
            _ => self.scalar(&types[id], out),
        }
        Some(())
    }

    fn scalar(&self, wanted: &Type, out: &mut Vec<u8>) {
        let bits = self.0.next_u64() as i64;
        // There is no -0.0, because Java's JSON encoder drops its sign.
        let real = self.pick(&[f64::NAN, f64::NEG_INFINITY, 0.0, 3.0, 1e30, bits as f64 / 7e12]);
        let mut bytes = vec![0; wanted.kind.fixed_size().unwrap_or_else(|| 1 + self.below(10))];
        self.0.fill(&mut bytes);
        if matches!(wanted.logical, Some(Logical::Decimal { .. } | Logical::BigDecimal)) {
            // The number fits each precision, has no byte too many, and doesn't begin like a number in ASCII.
            bytes[0] = self.pick(&[0x01, 0x20, 0xe0, 0xfe]);
        }
        match &wanted.kind {
            Kind::Boolean => out.push(u8::from(bits < 0)),
            Kind::Int => write_long(bits >> (32 + self.below(32)), out),
            Kind::Long => write_long(bits >> self.below(64), out),
            Kind::Float => out.extend(if real.is_nan() { f32::NAN } else { real as f32 }.to_le_bytes()),
            Kind::Double => out.extend(real.to_le_bytes()),
            Kind::String if wanted.is_uuid_text() => write_bytes(b"00112233-4455-6677-8899-aabbccDDEEFF", out),
            Kind::String => write_bytes(self.pick(&["", "X", "NaN", "1970-01-01", "\u{1f}\n\"\\é😀"]).as_bytes(), out),
            Kind::Bytes if wanted.logical == Some(Logical::BigDecimal) => {
                let mut inner = Vec::new();
                write_bytes(&bytes, &mut inner);
                write_long(self.pick(&[0, 3, 40, -2, 5000]), &mut inner);
                write_bytes(&inner, out);
            }
            Kind::Bytes => write_bytes(&bytes, out),
            Kind::Fixed(_) => out.extend(bytes),
            Kind::Enum(enumeration) => write_long(self.below(enumeration.symbols.len()) as i64, out),
            _ => {}
        }
    }
}

/// Writes a model in one of its many spellings.
struct TextWriter<'a> {
    generator: &'a Generator,
    model: &'a Model,
    is_defined: Vec<bool>,
}

impl TextWriter<'_> {
    fn text(&mut self, type_use: &Use, namespace: &str) -> String {
        match type_use {
            Use::Primitive(index) => match PRIMITIVES[*index] {
                (keyword, "") if !self.generator.one_in(8) => format!("\"{keyword}\""),
                (keyword, properties) => format!(r#"{{"type":"{keyword}"{properties}}}"#),
            },
            Use::Array(items) => format!(r#"{{"items":{},"type":"array"}}"#, self.text(items, namespace)),
            Use::Map(values) => format!(r#"{{"p":1,"type":"map","values":{}}}"#, self.text(values, namespace)),
            Use::Union(branches) => {
                let mut texts = Vec::new();
                self.branches(branches, namespace, &mut Vec::new(), &mut texts);
                format!("[{}]", texts.join(", "))
            }
            Use::Named(index) => self.named(*index, namespace),
        }
    }

    /// Writes the branches of nested unions side by side, and leaves out those whose name is among `names`.
    fn branches(&mut self, branches: &[Use], namespace: &str, names: &mut Vec<String>, texts: &mut Vec<String>) {
        for branch in branches {
            let name = match branch {
                Use::Union(inner) => {
                    self.branches(inner, namespace, names, texts);
                    continue;
                }
                Use::Primitive(index) => PRIMITIVES[*index].0.to_owned(),
                Use::Array(_) => "array".to_owned(),
                Use::Map(_) => "map".to_owned(),
                Use::Named(index) => self.model.definitions[*index].full_name(),
            };
            if !names.contains(&name) {
                names.push(name);
                texts.push(self.text(branch, namespace));
            }
        }
    }

    fn named(&mut self, index: usize, outer_namespace: &str) -> String {
        let definition = &self.model.definitions[index];
        let Definition { namespace, name, aliases, body } = definition;
        let is_short = *namespace == outer_namespace && self.generator.one_in(2);
        if std::mem::replace(&mut self.is_defined[index], true) {
            return format!("\"{}\"", if is_short { (*name).to_owned() } else { definition.full_name() });
        }
        let name = if is_short {
            format!(r#""name":"{name}""#)
        } else if namespace.is_empty() || self.generator.one_in(2) {
            format!(r#""namespace":"{namespace}","name":"{name}""#)
        } else {
            format!(r#""name":"{namespace}.{name}","namespace":"ignored""#)
        };
        let aliases = if aliases.is_empty() { String::new() } else { format!(r#""aliases":{aliases:?},"#) };
        let more = self.generator.pick(&["", "", "", r#","y":"z","doc":"a \"b\"\u001f/","x":true"#]);
        format!("{{{aliases}{name},{}{more}}}", self.body(body, namespace))
    }

    fn body(&mut self, body: &Body, namespace: &str) -> String {
        match body {
            Body::Record(fields) => {
                let fields: Vec<String> = fields.iter().map(|field| self.field(field, namespace)).collect();
                format!(r#""type":"record","fields":[{}]"#, fields.join(","))
            }
            Body::Enum { symbols, has_default } => {
                format!(r#"{}"type":"enum","symbols":{symbols:?}"#, if *has_default { r#""default":"X","# } else { "" })
            }
            Body::Fixed(variant) => format!(r#""type":"fixed","size":{}{}"#, FIXED[*variant].0, FIXED[*variant].1),
        }
    }

    fn field(&mut self, field: &Field, namespace: &str) -> String {
        let alias = field.alias.map_or(String::new(), |alias| format!(r#""aliases":["{alias}"],"#));
        // Most of these defaults don't fit their field, which changes no verdict.
        let default = self.generator.pick(&["null", "0", "2.50", "[]", r#"{"g":1,"f":true}"#]);
        let default = if field.has_default { format!(r#""default":{default},"#) } else { String::new() };
        let more = self.generator.pick(&["", "", "", r#","order":"ascending""#, r#","q":0,"order":"IGNORE","doc":"""#]);
        format!(r#"{{{alias}{default}"name":"{}","type":{}{more}}}"#, field.name, self.text(&field.type_use, namespace))
    }
}
