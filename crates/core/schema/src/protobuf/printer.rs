//! Prints a resolved file as `.proto` text.
//!
//! Registries compare these texts to find a schema again, so a change of the layout gives old schemas new ids.
//!
//! A record names its message by its position among its siblings. All clients count the entry of a map that their
//! schema declares as a message, as each descriptor does. For a `map<>` field, Go's and Python's count an entry and
//! Java's none. So a map that precedes a message keeps its form and its position, and each client reads its own
//! records.

use std::collections::{HashMap, HashSet, VecDeque};

use prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor, ServiceDescriptor,
    Value,
};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{FieldDescriptorProto, FileDescriptorProto};

use super::budget::require;
use super::literals::{assignments, check_size, has_assignments, literal, quoted};
use super::loader::Loaded;
use super::range_options::{self, EXTENSION_RANGE, RangeOptions};
use super::spelling::{Spelling, camel_case, join};
use super::unknown_options;
use crate::error::InvalidSchema;

const FIELD_NUMBER_MAX: i64 = (1 << 29) - 1;
/// The comment that tells a text from one of [`Maps::AsFields`], whose writers may have declared the entries.
const UNCOUNTED: &str = " // Java's message indexes don't count this map.";

/// The form of a printed text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// Short type names, and declarations of one kind in the order of the source. Oneofs follow the other fields.
    Canonical,
    /// Full type names, and all declarations but messages in the order of their numbers or names.
    Normalized,
}

/// The form of maps in a printed text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Maps {
    /// A map that precedes a message is as the source declares it. As a `map<>` field it has [`UNCOUNTED`].
    AsDeclared,
    /// Each map is a `map<>` field at the position of its entry. 0.16.0 has stored this form.
    AsFields,
}

/// Returns the text of `loaded`, or an error if the file has none, or a too large one.
pub fn print(loaded: &Loaded, style: Style, maps: Maps) -> Result<String, InvalidSchema> {
    let file = &loaded.file;
    let mut printer = Printer {
        loaded,
        maps,
        out: String::new(),
        depth: 0,
        is_normalized: style == Style::Normalized,
        is_proto3: loaded.is_proto3(file),
        spelling: Spelling::of(file),
        range_options: range_options::of(file),
    };
    let package = file.package_name();
    printer.line(&format!("syntax = \"proto{}\";", if printer.is_proto3 { 3 } else { 2 }))?;
    if !package.is_empty() {
        printer.line(&format!("package {package};"))?;
    }
    printer.imports(&loaded.header)?;
    printer.gap();
    printer.option_statements(package, &[], &file.options())?;
    let extensions: Vec<Field> = file.extensions().map(Field::of_extension).collect();
    let mut scope = Scope::new(package, file.messages().collect(), &[], &extensions);
    printer.types(&mut scope, extensions, file.enums().collect())?;
    let mut services: Vec<ServiceDescriptor> = file.services().collect();
    if printer.is_normalized {
        services.sort_by(|a, b| a.name().cmp(b.name()));
    }
    services.iter().try_for_each(|service| printer.service(service))?;
    let text = format!("{}\n", printer.out.trim_end());
    check_size(text.len()).map(|()| text)
}

/// A field or an extension.
struct Field {
    descriptor: FieldDescriptorProto,
    path: Vec<i32>,
    kind: Kind,
    options: DynamicMessage,
    default: Option<Value>,
}

impl Field {
    fn of(field: FieldDescriptor) -> Field {
        let descriptor = field.field_descriptor_proto().clone();
        let default = descriptor.default_value.is_some().then(|| field.default_value());
        Field { descriptor, path: field.path().to_vec(), kind: field.kind(), options: field.options(), default }
    }

    fn of_extension(field: ExtensionDescriptor) -> Field {
        let descriptor =
            FieldDescriptorProto { json_name: None, oneof_index: None, ..field.field_descriptor_proto().clone() };
        let default = descriptor.default_value.is_some().then(|| field.default_value());
        Field { descriptor, path: field.path().to_vec(), kind: field.kind(), options: field.options(), default }
    }

    /// Returns the index of the field's oneof, unless that oneof only marks the field as `optional`.
    fn oneof(&self) -> Option<i32> {
        self.descriptor.oneof_index.filter(|_| !self.descriptor.proto3_optional())
    }

    fn is_group(&self) -> bool {
        self.descriptor.r#type() == Type::Group
    }

    /// Returns the message that the field can declare in `scope`, as a group or as a map.
    fn declared_message(&self, scope: &str) -> Option<&MessageDescriptor> {
        let message = self.kind.as_message().filter(|message| message.full_name() == join(scope, message.name()))?;
        let name = self.descriptor.name();
        if self.is_group() {
            return Some(message).filter(|group| group.name().to_ascii_lowercase() == name);
        }
        let entry = message.descriptor_proto();
        let is_plain = |field: FieldDescriptor| {
            !has_assignments(&field.options()) && field.field_descriptor_proto().default_value.is_none()
        };
        let is_map = message.is_map_entry()
            && self.descriptor.label() == Label::Repeated
            && message.name() == camel_case(&format!("_{name}_entry"))
            && message.fields().all(is_plain)
            && entry.nested_type.len() + entry.enum_type.len() + entry.extension.len() == 0;
        is_map.then_some(message)
    }
}

/// A file or a message whose content is being printed.
struct Scope<'a> {
    name: &'a str,
    /// The messages that are not printed yet.
    messages: VecDeque<MessageDescriptor>,
    /// The full names of the messages that are printed as a group or a `map<>` field.
    of_fields: HashSet<String>,
    /// The number of `map<>` fields that are still to be printed before a message.
    uncounted: usize,
}

impl<'a> Scope<'a> {
    fn new(name: &'a str, messages: VecDeque<MessageDescriptor>, fields: &[Field], extensions: &[Field]) -> Scope<'a> {
        let declared = fields.iter().chain(extensions).filter_map(|field| field.declared_message(name));
        Scope {
            name,
            messages,
            uncounted: 0,
            of_fields: declared.map(|message| message.full_name().to_owned()).collect(),
        }
    }

    /// Has each entry that precedes a message printed as a message, unless it is among the `implied_entries` of the
    /// source's `map<>` fields.
    fn keep_declared_entries(&mut self, implied_entries: &HashSet<String>) {
        let last = self.messages.iter().rposition(|message| !self.of_fields.contains(message.full_name()));
        for entry in self.messages.range(..last.unwrap_or(0)) {
            if implied_entries.contains(entry.full_name()) {
                self.uncounted += 1;
            } else {
                self.of_fields.remove(entry.full_name());
            }
        }
    }

    /// Returns the message that is printed as a part of `field`.
    fn message_of<'f>(&self, field: &'f Field) -> Option<&'f MessageDescriptor> {
        field.declared_message(self.name).filter(|message| self.of_fields.contains(message.full_name()))
    }
}

struct Printer<'a> {
    loaded: &'a Loaded,
    maps: Maps,
    out: String,
    depth: usize,
    is_normalized: bool,
    is_proto3: bool,
    spelling: Spelling,
    range_options: RangeOptions,
}

type Printed = Result<(), InvalidSchema>;

impl Printer<'_> {
    fn imports(&mut self, header: &FileDescriptorProto) -> Printed {
        let mut imports: Vec<(&String, &str)> = header.dependency.iter().map(|name| (name, "")).collect();
        header.weak_dependency.iter().for_each(|index| imports[*index as usize].1 = "weak ");
        header.public_dependency.iter().for_each(|index| imports[*index as usize].1 = "public ");
        if self.is_normalized {
            imports.sort();
        }
        self.gap();
        imports.iter().try_for_each(|(name, kind)| self.line(&format!("import {kind}{};", quoted(name))))
    }

    /// Prints what follows the fields of a scope: its remaining messages, its extensions and its enums.
    fn types(&mut self, scope: &mut Scope<'_>, mut extensions: Vec<Field>, mut enums: Vec<EnumDescriptor>) -> Printed {
        if self.is_normalized {
            enums.sort_by(|a, b| a.name().cmp(b.name()));
            if !extensions.iter().any(Field::is_group) {
                extensions.sort_by_cached_key(|field| (field.descriptor.extendee.clone(), field.descriptor.number));
            }
        }
        self.messages_up_to_declared(scope)?;
        // A message may have to come between two groups, so a group begins a block.
        for block in extensions.chunk_by(|a, b| a.descriptor.extendee == b.descriptor.extendee && !b.is_group()) {
            self.messages_up_to_declared(scope)?;
            let extended = self.type_name(scope.name, block[0].descriptor.extendee().trim_start_matches('.'));
            self.open(&format!("extend {extended}"))?;
            block.iter().try_for_each(|extension| self.field(scope, extension))?;
            self.close();
        }
        scope.messages.retain(|message| !scope.of_fields.contains(message.full_name()));
        self.messages_up_to_declared(scope)?;
        enums.iter().try_for_each(|enumeration| self.enumeration(enumeration))
    }

    /// Prints the messages that come before the next one that a field declares.
    fn messages_up_to_declared(&mut self, scope: &mut Scope<'_>) -> Printed {
        while let Some(message) = scope.messages.pop_front_if(|message| !scope.of_fields.contains(message.full_name()))
        {
            self.message(&message)?;
        }
        Ok(())
    }

    fn message(&mut self, message: &MessageDescriptor) -> Printed {
        self.open(&format!("message {}", message.name()))?;
        self.body(message)
    }

    /// Prints the content of a message or a group, and its closing brace.
    fn body(&mut self, message: &MessageDescriptor) -> Printed {
        let descriptor = message.descriptor_proto();
        self.option_statements(message.full_name(), message.path(), &message.options())?;
        let reserved = descriptor.reserved_range.iter().map(|range| (range.start().into(), i64::from(range.end()) - 1));
        self.reserved(reserved.collect(), FIELD_NUMBER_MAX, &descriptor.reserved_name)?;
        self.extension_ranges(message)?;
        self.gap();
        let fields = descriptor.field.iter().filter_map(|field| message.get_field(field.number() as u32));
        let fields = self.in_order(fields.map(Field::of).collect());
        let extensions: Vec<Field> = message.child_extensions().map(Field::of_extension).collect();
        let mut scope = Scope::new(message.full_name(), message.child_messages().collect(), &fields, &extensions);
        // A group can't move without its field. Only readers of descriptors know groups, and they count all entries.
        if self.maps == Maps::AsDeclared && !fields.iter().chain(&extensions).any(Field::is_group) {
            scope.keep_declared_entries(&self.loaded.implied_entries);
        }
        let oneofs: Vec<_> = message.oneofs().collect();
        for block in fields.chunk_by(|a, b| a.oneof().is_some() && a.oneof() == b.oneof()) {
            if block.iter().any(|field| scope.message_of(field).is_some()) {
                self.messages_up_to_declared(&mut scope)?;
            }
            let oneof = block[0].oneof().and_then(|index| oneofs.get(index as usize));
            if let Some(oneof) = oneof {
                self.open(&format!("oneof {}", oneof.name()))?;
                self.option_statements(scope.name, oneof.path(), &oneof.options())?;
            }
            block.iter().try_for_each(|field| self.field(&mut scope, field))?;
            if oneof.is_some() {
                self.close();
            }
        }
        self.types(&mut scope, extensions, message.child_enums().collect())?;
        self.close();
        Ok(())
    }

    /// Returns `fields` in the order of the text, in which the fields of a oneof are neighbours.
    fn in_order(&self, mut fields: Vec<Field>) -> Vec<Field> {
        // The order of groups is that of their messages.
        let has_groups = fields.iter().any(Field::is_group);
        if self.is_normalized && !has_groups {
            fields.sort_by_cached_key(|field| field.descriptor.number);
        }
        let mut first_positions = HashMap::new();
        let mut positioned = Vec::with_capacity(fields.len());
        for (position, field) in fields.into_iter().enumerate() {
            let first = field.oneof().map_or(position, |oneof| *first_positions.entry(oneof).or_insert(position));
            positioned.push(((field.oneof().is_some() && !has_groups, first), field));
        }
        positioned.sort_by_cached_key(|(position, _)| *position);
        positioned.into_iter().map(|(_, field)| field).collect()
    }

    fn field(&mut self, scope: &mut Scope<'_>, field: &Field) -> Printed {
        let (name, number) = (field.descriptor.name(), field.descriptor.number());
        let label = match field.descriptor.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if field.oneof().is_some() || self.is_proto3 && !field.descriptor.proto3_optional() => "",
            Label::Optional => "optional ",
        };
        let options = self.field_options(scope.name, field)?;
        let Some(declared) = scope.message_of(field) else {
            require(!field.is_group(), || format!("the group `{name}` must be declared with its message"))?;
            return self.line(&format!("{label}{} {name} = {number}{options};", self.kind(scope.name, &field.kind)));
        };
        scope.messages.pop_front_if(|message| scope.of_fields.contains(message.full_name()));
        if field.is_group() {
            self.open(&format!("{label}group {} = {number}{options}", declared.name()))?;
            return self.body(declared);
        }
        let types: Vec<String> = declared.fields().map(|part| self.kind(scope.name, &part.kind())).collect();
        let comment = if scope.uncounted > 0 { UNCOUNTED } else { "" };
        scope.uncounted = scope.uncounted.saturating_sub(1);
        self.line(&format!("map<{}> {name} = {number}{options};{comment}", types.join(", ")))
    }

    fn field_options(&self, scope: &str, field: &Field) -> Result<String, InvalidSchema> {
        let mut all = Vec::new();
        match (&field.default, &field.kind) {
            // The number of a value can have several names.
            (Some(_), Kind::Enum(_)) => all.push(format!("default = {}", field.descriptor.default_value())),
            (Some(default), kind) => all.push(format!("default = {}", literal(default, kind)?)),
            (None, _) => {}
        }
        let json_name =
            field.descriptor.json_name.as_ref().filter(|name| **name != camel_case(field.descriptor.name()));
        all.extend(json_name.map(|name| format!("json_name = {}", quoted(name))));
        all.extend(self.options(scope, &field.path, &field.options)?);
        Ok(bracketed(&all))
    }

    fn kind(&self, scope: &str, kind: &Kind) -> String {
        match kind {
            Kind::Message(message) => self.type_name(scope, message.full_name()),
            Kind::Enum(enumeration) => self.type_name(scope, enumeration.full_name()),
            scalar => format!("{scalar:?}"),
        }
    }

    fn type_name(&self, scope: &str, full: &str) -> String {
        if self.is_normalized { format!(".{full}") } else { self.spelling.short(scope, full) }
    }

    /// Prints reserved numbers and names. The ends of `ranges` are inclusive.
    fn reserved(&mut self, mut ranges: Vec<(i64, i64)>, max: i64, names: &[String]) -> Printed {
        let mut names: Vec<String> = names.iter().map(|name| quoted(name)).collect();
        if self.is_normalized {
            names.sort();
            names.dedup();
            ranges.sort_unstable();
            ranges = ranges.chunk_by(|a, b| a.1 + 1 == b.0).map(|run| (run[0].0, run[run.len() - 1].1)).collect();
        }
        let ranges =
            ranges.iter().map(|&(first, last)| if first == last { first.to_string() } else { range(first, last, max) });
        let lists = [ranges.collect(), names];
        lists
            .iter()
            .filter(|list| !list.is_empty())
            .try_for_each(|list| self.line(&format!("reserved {};", list.join(", "))))
    }

    fn extension_ranges(&mut self, message: &MessageDescriptor) -> Printed {
        let mut ranges: Vec<_> = message.descriptor_proto().extension_range.iter().enumerate().collect();
        if self.is_normalized {
            ranges.sort_by_cached_key(|(_, numbers)| numbers.start);
        }
        for (index, numbers) in ranges {
            let path = [message.path(), &[EXTENSION_RANGE, index as i32]].concat();
            let options = match self.range_options.get(&path) {
                Some(options) => bracketed(&self.options(message.full_name(), &path, options)?),
                None => String::new(),
            };
            let numbers = range(numbers.start().into(), i64::from(numbers.end()) - 1, FIELD_NUMBER_MAX);
            self.line(&format!("extensions {numbers}{options};"))?;
        }
        Ok(())
    }

    fn enumeration(&mut self, enumeration: &EnumDescriptor) -> Printed {
        let (descriptor, scope) = (enumeration.enum_descriptor_proto(), enumeration.full_name());
        self.open(&format!("enum {}", enumeration.name()))?;
        self.option_statements(scope, enumeration.path(), &enumeration.options())?;
        let reserved = descriptor.reserved_range.iter().map(|range| (range.start().into(), range.end().into()));
        self.reserved(reserved.collect(), i32::MAX.into(), &descriptor.reserved_name)?;
        self.gap();
        let mut values: Vec<_> =
            descriptor.value.iter().filter_map(|value| enumeration.get_value_by_name(value.name())).collect();
        // The first value is the default, and the first name of a number is the one that JSON shows.
        if let (true, [_, others @ ..]) = (self.is_normalized, &mut values[..]) {
            others.sort_by_cached_key(|value| value.number());
        }
        for value in values {
            let options = bracketed(&self.options(scope, value.path(), &value.options())?);
            self.line(&format!("{} = {}{options};", value.name(), value.number()))?;
        }
        self.close();
        Ok(())
    }

    fn service(&mut self, service: &ServiceDescriptor) -> Printed {
        let scope = service.full_name();
        self.open(&format!("service {}", service.name()))?;
        self.option_statements(scope, service.path(), &service.options())?;
        let mut methods: Vec<_> = service.methods().collect();
        if self.is_normalized {
            methods.sort_by(|a, b| a.name().cmp(b.name()));
        }
        for method in methods {
            let [input, output] =
                [(method.is_client_streaming(), method.input()), (method.is_server_streaming(), method.output())].map(
                    |(is_stream, message)| {
                        format!(
                            "{}{}",
                            if is_stream { "stream " } else { "" },
                            self.type_name(scope, message.full_name())
                        )
                    },
                );
            let head = format!("rpc {}({input}) returns ({output})", method.name());
            if self.options(scope, method.path(), &method.options())?.is_empty() {
                self.line(&format!("{head};"))?;
            } else {
                self.open(&head)?;
                self.option_statements(scope, method.path(), &method.options())?;
                self.close();
            }
        }
        self.close();
        Ok(())
    }

    /// Returns the known `options` of the declaration at `path`, followed by its unknown ones.
    fn options(&self, scope: &str, path: &[i32], options: &DynamicMessage) -> Result<Vec<String>, InvalidSchema> {
        let known = assignments(options, &|extension| self.spelling.qualified(scope, extension))?;
        let mut unknown: Vec<_> = self.loaded.unknown_options.get(path).into_iter().flatten().collect();
        if self.is_normalized {
            unknown.sort_by_cached_key(|option| option.name.iter().map(|part| &part.name_part).collect::<Vec<_>>());
        }
        known.into_iter().map(Ok).chain(unknown.into_iter().map(unknown_options::assignment)).collect()
    }

    fn option_statements(&mut self, scope: &str, path: &[i32], options: &DynamicMessage) -> Printed {
        self.options(scope, path, options)?.iter().try_for_each(|option| self.line(&format!("option {option};")))
    }

    fn open(&mut self, head: &str) -> Printed {
        self.gap();
        self.line(&format!("{head} {{"))?;
        self.depth += 1;
        Ok(())
    }

    fn close(&mut self) {
        self.depth -= 1;
        self.out.truncate(self.out.trim_end().len());
        if !self.out.ends_with('{') {
            self.out.push('\n');
            self.out.extend(std::iter::repeat_n("  ", self.depth));
        }
        self.out.push_str("}\n\n");
    }

    /// Ends a paragraph, unless a block or a paragraph has just begun.
    fn gap(&mut self) {
        if !self.out.ends_with("{\n") && !self.out.ends_with("\n\n") {
            self.out.push('\n');
        }
    }

    fn line(&mut self, text: &str) -> Printed {
        self.out.extend(std::iter::repeat_n("  ", self.depth).chain([text, "\n"]));
        check_size(self.out.len())
    }
}

fn range(first: i64, last: i64, max: i64) -> String {
    if last >= max { format!("{first} to max") } else { format!("{first} to {last}") }
}

fn bracketed(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}
