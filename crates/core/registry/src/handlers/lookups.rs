//! The requests for one schema: by id, by GUID, by version, by metadata, and by its content.

use std::borrow::Cow;

use access::Operation;
use schema::Format;

use super::call::Call;
use super::parsing;
use super::policy::Config;
use super::proposal::{Proposal, invalid};
use super::search::{Among, Outcome, search};
use crate::annotations::properties;
use crate::content::Content;
use crate::contexts::{context_of, qualify, split_context};
use crate::guid::Guid;
use crate::json::Object;
use crate::limits::RESPONSE_BYTES_MAX;
use crate::permissions::Resource;
use crate::request::{Selector, Shape};
use crate::response::{Code, Response, schema_not_found};
use crate::state::Entry;

pub(super) fn by_id(call: &Call<'_>, id: i32, shape: Shape) -> Result<Response, Response> {
    let entry = visible_with_id(call, id)?;
    let text = text_of(call, entry.subject, entry.content())?;
    let object = match shape {
        Shape::BareText => return Ok(Response::ok(text)),
        Shape::Object if split_context(entry.subject).1 == split_context(&call.query.subject).1 => {
            let uses = call.subjects.uses_in(entry.subject, id);
            let live = uses.filter(|other| other.is_live() && other.content() == entry.content());
            let shown = live.last().filter(|_| call.may_describe(entry.subject));
            version_object(shown.unwrap_or(entry), &text)
        }
        Shape::Object => with_schema(Object::default(), entry, &text),
    };
    let max_id = call.query.fetch_max_id.then(|| call.subjects.highest_id().to_string());
    Ok(Response::ok(object.optional("maxId", max_id.as_deref()).finish()))
}

pub(super) fn by_guid(call: &Call<'_>, guid: Guid) -> Result<Response, Response> {
    let entry = first_visible(call, &mut with_guid(call, guid), &guid.to_string())?;
    Ok(Response::ok(with_schema(Object::default(), entry, &text_of(call, entry.subject, entry.content())?).finish()))
}

pub(super) fn by_version(call: &Call<'_>, selector: Selector, shape: Shape) -> Result<Response, Response> {
    call.require_visible(call.subject, selector)?;
    let entry = call.version(selector)?;
    match shape {
        Shape::Object => version_response(call, entry),
        Shape::BareText => text_of(call, entry.subject, entry.content()).map(Response::ok),
    }
}

/// Returns the newest version whose metadata has all the properties in the query.
pub(super) fn by_metadata(call: &Call<'_>) -> Result<Response, Response> {
    call.demand(Operation::Describe, call.subject)?;
    call.require_subject()?;
    let (keys, values) = (&call.query.keys, &call.query.values);
    if keys.len() != values.len() {
        return Err(Code::BadRequest.because("Each parameter `key` needs one parameter `value`."));
    }
    let found = call.subjects.versions(call.subject).rfind(|entry| {
        let properties = properties(entry.content().metadata.as_deref());
        call.query.lists(entry.is_live()) && keys.iter().zip(values).all(|(key, value)| properties[key] == *value)
    });
    version_response(call, found.ok_or_else(schema_not_found)?)
}

/// Returns the version of the subject that has the schema in the body.
pub(super) fn by_content(call: &Call<'_>) -> Result<Response, Response> {
    if !call.may_describe(call.subject) {
        // A serializer looks up the schemas that its own refers to. It learns nothing about any other version.
        if call.is_needed(call.subjects.versions(call.subject).collect())
            && let Ok(entry) = with_proposed_content(call)
            && call.is_needed(vec![entry])
        {
            return version_response(call, entry);
        }
        call.demand(Operation::Describe, call.subject)?;
    }
    version_response(call, with_proposed_content(call)?)
}

fn with_proposed_content<'a>(call: &Call<'a>) -> Result<Entry<'a>, Response> {
    call.require_subject()?;
    let mut proposal = Proposal::read(call, &Config::of(call))?;
    let mut found = version_with(call, &proposal)?;
    // Normalizing is how a serializer with a descriptor finds the `.proto` file that a build has registered.
    if found.is_none() && proposal.normalizes && proposal.drop_map_entries(call) {
        found = version_with(call, &proposal)?;
    }
    found.ok_or_else(schema_not_found)
}

fn version_with<'a>(call: &Call<'a>, proposal: &Proposal) -> Result<Option<Entry<'a>>, Response> {
    for among in std::iter::once(Among::Live).chain(call.query.deleted.then_some(Among::Deleted)) {
        if let Outcome::Found(entry) = search(call, proposal, among)? {
            return Ok(Some(entry));
        }
    }
    Ok(None)
}

/// Returns a version with `id` by which the user may see the schema.
///
/// The parameter `subject` selects the context. A subject that names none is also looked for in the other contexts,
/// because a deserializer knows only the topic. A use in that subject is tried first, since the client is likely to
/// have a permission for it.
pub(super) fn visible_with_id<'a>(call: &Call<'a>, id: i32) -> Result<Entry<'a>, Response> {
    let subject = &call.query.subject;
    let in_subject = call.subjects.contexts().filter(|_| !subject.is_empty());
    let preferred =
        in_subject.filter_map(|context| call.subjects.uses_in(&qualify(context, subject), id).next()).next();
    let context = context_of(preferred.map_or(subject.as_str(), |entry| entry.subject));
    first_visible(call, &mut preferred.into_iter().chain(call.subjects.uses(context, id)), &id.to_string())
}

/// Returns the versions whose schema has `guid`, those of the default context first. Those that have it only
/// as an alias come last.
pub(super) fn with_guid<'a>(call: &Call<'a>, guid: Guid) -> impl Iterator<Item = Entry<'a>> + use<'a> {
    let subjects = call.subjects;
    let in_context =
        move |context| subjects.ids_with_digest(context, guid).flat_map(move |id| subjects.uses(context, id));
    let all = move || subjects.contexts().flat_map(in_context);
    let by_alias =
        all().filter(move |entry| entry.version.schema.guid != guid && entry.version.schema.alias == Some(guid));
    all().filter(move |entry| entry.version.schema.guid == guid).chain(by_alias)
}

/// Returns one of `versions`, which all have the schema `name`, that the user may see.
pub(super) fn first_visible<'a>(
    call: &Call<'a>,
    versions: &mut dyn Iterator<Item = Entry<'a>>,
    name: &str,
) -> Result<Entry<'a>, Response> {
    let mut hidden = Vec::new();
    for entry in versions {
        if call.may_describe(entry.subject) {
            return Ok(entry);
        }
        hidden.push(entry);
    }
    if let Some(entry) = hidden.iter().find(|entry| call.is_needed(vec![**entry])) {
        return Ok(*entry);
    }
    match hidden.first() {
        Some(entry) if call.permissions.demand(Operation::Describe, Resource::of(entry.subject)) => Ok(*entry),
        // Only a user who may see all topics learns that a schema doesn't exist.
        None if call.permissions.allows(Operation::Describe, Resource::Topic("*")) => {
            Err(Code::SchemaNotFound.because(&format!("Schema {name} not found")))
        }
        _ => Err(Code::Denied.because("The schema does not exist, or the user may describe none of its subjects.")),
    }
}

fn version_response(call: &Call<'_>, entry: Entry<'_>) -> Result<Response, Response> {
    Ok(Response::ok(version_json(entry, &text_of(call, entry.subject, entry.content())?)))
}

/// Returns the JSON of a version, with `text` as its schema.
pub(super) fn version_json(entry: Entry<'_>, text: &str) -> String {
    version_object(entry, text).finish()
}

fn version_object(entry: Entry<'_>, text: &str) -> Object {
    let object = with_schema(version_name(entry), entry, text);
    object.raw("ts", &entry.version.timestamp_ms.to_string()).raw("deleted", &entry.version.is_deleted.to_string())
}

pub(super) fn version_name(entry: Entry<'_>) -> Object {
    Object::default().text("subject", entry.subject).number("version", entry.version.number)
}

fn with_schema(object: Object, entry: Entry<'_>, text: &str) -> Object {
    let object = object.number("id", entry.id()).text("guid", &entry.version.schema.guid.to_string());
    entry.content().write(text, object.text("schemaType", &entry.content().schema_type))
}

/// Returns the text of a schema in the form that the parameter `format` asks for.
pub(super) fn text_of<'a>(call: &Call<'_>, subject: &str, content: &'a Content) -> Result<Cow<'a, str>, Response> {
    let parse = || parsing::parse(call.subjects, subject, content, &mut 0).map_err(invalid);
    match content.format() {
        Some(Format::Protobuf) if call.query.wants_descriptor() => {
            Ok(parse()?.serialized().map_or(Cow::Borrowed(&content.text), Cow::Owned))
        }
        Some(Format::Avro) if call.query.wants_resolved() && !content.references.is_empty() => {
            let text = parse()?.resolved().filter(|text| text.len() <= RESPONSE_BYTES_MAX / 2);
            let message = "With its references written out, the schema is too large or nested too deeply.";
            text.map(Cow::Owned).ok_or_else(|| Code::SchemaTooLarge.because(message))
        }
        _ => Ok(Cow::Borrowed(&content.text)),
    }
}
