//! [`ShownSchema`]: the text of a schema with its references.

use admin::escape::{KeptControlChars, escaped};
use admin::formatting::size;
use admin::schemas::{Reference, SchemaText, pretty};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::ui::{self, Column};

/// The number of bytes of a schema that a page shows.
const SHOWN_BYTES: usize = 256 << 10;

/// A schema as the registry stores it.
#[derive(Serialize, JsonSchema)]
pub(super) struct ShownSchema {
    /// The format: `AVRO`, `PROTOBUF` or `JSON`.
    format: &'static str,
    /// The text of the schema.
    text: String,
    /// The schemas that this one refers to directly.
    references: Vec<Reference>,
    /// The schema, and its references if it has some, as cards of a page.
    #[serde(skip)]
    pub(super) cards: Html,
    #[serde(skip)]
    pub(super) format_name: &'static str,
}

impl ShownSchema {
    /// Returns `schema` for JSON, and if `is_page` for a page too.
    pub(super) fn new(schema: SchemaText, is_page: bool) -> ShownSchema {
        let cards = if is_page { cards(&schema) } else { Html::default() };
        ShownSchema {
            format: schema.format.name(),
            text: schema.text,
            references: schema.references,
            cards,
            format_name: ui::format_name(schema.format),
        }
    }
}

fn cards(schema: &SchemaText) -> Html {
    let columns = [Column::text("Name"), Column::text("Subject"), Column::number("Version")];
    let rows = schema.references.iter().map(|one| {
        let link = ui::link(&one.subject, links::subject_version(&one.subject, one.version));
        vec![ui::name(&one.name), link, ui::offset(one.version.into())]
    });
    html! {
        (ui::card("Schema", listing(schema)))
        @if !schema.references.is_empty() {
            (ui::card("References", ui::table("References", &columns, rows.collect())))
        }
    }
}

/// Returns the text of `schema` in lines; `None` for a large one, which indentation can make 30 times as large.
pub(super) fn laid_out(schema: &SchemaText) -> Option<String> {
    (schema.text.len() <= SHOWN_BYTES).then(|| pretty(schema))
}

/// Shows the text of `schema` up to a limit, with a button that copies a whole one.
pub(super) fn listing(schema: &SchemaText) -> Html {
    let laid_out = laid_out(schema);
    let text = laid_out.as_deref().unwrap_or(&schema.text);
    let shown = &text[..text.floor_char_boundary(SHOWN_BYTES)];
    let safe = escaped(shown.as_bytes(), KeptControlChars::Layout);
    html! {
        div.command.schema-text {
            pre tabindex="0" { code { (safe) } }
            @if safe == text { (ui::copy_button()) }
        }
        @if shown.len() < text.len() {
            p.note { "The first " (size(shown.len() as u64)) " of " (size(text.len() as u64)) " are shown." }
        }
    }
}
