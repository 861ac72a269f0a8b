//! Shows which schema a key or a value names, and why its bytes were not decoded.

use admin::schemas::Decoded;
use maud::{Html, html};
use schema::SchemaId;

use crate::links;
use crate::ui;
use crate::web::sentence;

/// Returns the mark before a key or value in a closed row: the format, or a warning for bytes that don't fit their
/// schema. Other bytes get no mark, because binary data may only look as if it named a schema.
pub(super) fn mark(decoded: Option<&Decoded>) -> Html {
    html! {
        @match decoded.map(|decoded| (decoded.format, &decoded.json)) {
            Some((Some(format), Ok(_))) => { span.record-format { (ui::format_name(format)) } " " }
            Some((_, Err(why))) if why.is_mismatch() => { span.record-format.warning { "Mismatch" } " " }
            _ => {}
        }
    }
}

/// Returns the line below a key or value that links to its schema, with the reason if it is shown as bytes.
pub(super) fn note(decoded: Option<&Decoded>) -> Html {
    // Small numbers in eight bytes begin like the id 0, which registries don't give.
    let decoded = decoded.filter(|decoded| decoded.format.is_some() || decoded.id != SchemaId::Number(0));
    let Some(Decoded { id, format, message, or_message, json, .. }) = decoded else { return Html::default() };
    let link = html! { a href=(links::schema(*id)) { "schema " (id.to_string()) } };
    let schema = html! { (link) @if let Some(format) = format { " (" (ui::format_name(*format)) ")" } };
    html! {
        @match json {
            Ok(_) => {
                p.note.record-schema {
                    "Decoded " @if let Some(message) = message { "as " (ui::name(message)) " " } "with " (schema) "."
                    @if let Some(other) = or_message {
                        " It may also be " (ui::name(other)) ", because writers count the maps before it differently."
                    }
                }
            }
            Err(why) => {
                p.note.record-schema.warning[why.is_mismatch()] {
                    "Shown as bytes, which name " (schema) ". " (ui::text(&sentence(&why.to_string())))
                }
            }
        }
    }
}
