//! A topic as a table: the present value of each key.

use admin::records::hex;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::columns::{COLUMNS, Columns};
use super::json::RecordJson;
use super::params::{self, TOPIC};
use super::rows;
use crate::links;
use crate::records::{TablePage, read_table};
use crate::route::View;
use crate::ui::{self, Page, Section};
use crate::web::{Call, Param, ParamKind, Problem};

/// The number of keys on a page.
const KEYS_PER_PAGE: usize = 100;
const FROM_KEY: Param = Param::new("from_key", "From key", ParamKind::Text, "The first key, or its beginning.");
const CURSOR: Param =
    Param::new("cursor", "Cursor", ParamKind::Multiline, "The cursor of an earlier response, to continue behind it.");

/// The present values of some keys of a topic.
#[derive(Serialize, JsonSchema)]
pub struct KeyTable {
    /// The last record of each key that is not deleted, in the order of the keys' bytes.
    records: Vec<RecordJson>,
    /// The cursor that continues behind these keys; null after the last key.
    cursor: Option<String>,
    /// The warning on keys that lie in several partitions, and whose values may be outdated; null without such keys.
    warning: Option<String>,
    #[serde(skip)]
    rows: Option<Html>,
}

impl View for KeyTable {
    const PATH: &'static str = "/topics/{topic}/table";
    const SUMMARY: &'static str = "Returns the present value of each key, for 100 keys. It reads the whole topic.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, FROM_KEY, COLUMNS, CURSOR];

    async fn load(call: &Call) -> Result<KeyTable, Problem> {
        let from = match call.text(&CURSOR) {
            Some(digits) => hex::decode(digits).map_err(|why| params::invalid(&CURSOR, &why))?,
            None => call.text(&FROM_KEY).unwrap_or_default().into(),
        };
        let columns = Columns::of(call)?;
        let TablePage { records, next, warning } = read_table(call, call.required(&TOPIC), from, KEYS_PER_PAGE).await?;
        let (for_page, for_json) = records.split_at(if call.is_page() { records.len() } else { 0 });
        let rows = html! { (rows::heading(&columns)) div.records-rows { (rows::rows(for_page, &columns)) } };
        Ok(KeyTable {
            records: for_json.iter().map(RecordJson::whole).collect(),
            cursor: next.map(|key| hex::literal(&key)),
            warning: warning.map(|warning| crate::web::sentence(&warning)),
            rows: (!for_page.is_empty()).then_some(rows),
        })
    }

    fn page(&self, call: &Call) -> Page {
        let topic = call.required(&TOPIC);
        let body = html! {
            div.record-search { (ui::filters(call, &[FROM_KEY, COLUMNS], "Show")) }
            @if let Some(warning) = &self.warning { (ui::callout(ui::Tone::Warning, ui::prose(warning), None)) }
            @if let Some(rows) = &self.rows {
                section.records aria-label="Present values" { (rows) }
            } @else {
                (ui::empty("No keys here", html! { p { "Records without a key and deleted keys are left out." } }))
            }
            @if let Some(cursor) = &self.cursor {
                div.buttons { (ui::button("Next keys", call.url().with(CURSOR.name, cursor))) }
            }
        };
        let command = call.schema_command(&["consume"]).arg(topic).flag("--latest", true);
        Page::new(topic, body).parent("Topics", links::topics()).tabs(ui::topic_tabs(topic, "Table")).command(command)
    }
}
