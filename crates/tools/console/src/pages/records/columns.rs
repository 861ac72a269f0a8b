//! The fields that a list of records shows as columns, in place of whole values.

use admin::records::expression::{Expression, ExpressionValue};
use client::RecordParts;
use maud::{Html, html};

use super::params::{TOPIC, invalid};
use super::shown_bytes::line;
use crate::records::FoundRecord;
use crate::ui;
use crate::web::{Call, Param, ParamKind, Problem};

pub(super) const COLUMNS: Param = Param::new(
    "columns",
    "Columns",
    ParamKind::Text,
    "Up to 8 fields or other expressions with commas between them, which the page shows in place of the value.",
)
.example("value.status, value.customer.id");
const COLUMNS_MAX: usize = 8;
const CELL_BYTES: usize = 120;

/// The columns of a list, each with its heading.
#[derive(Default)]
pub(super) struct Columns(Vec<(String, Expression)>);

impl Columns {
    pub fn of(call: &Call) -> Result<Columns, Problem> {
        let texts = Vec::from_iter(split(call.text(&COLUMNS).unwrap_or_default()));
        if texts.len() > COLUMNS_MAX {
            return Err(Problem::invalid(&COLUMNS, format!("A list has at most {COLUMNS_MAX} columns.")));
        }
        let column = |text: &str| {
            let expression = Expression::parse(text, call.required(&TOPIC)).map_err(|why| invalid(&COLUMNS, &why))?;
            let heading = text.strip_prefix("value.").filter(|field| !field.contains("value."));
            Ok((heading.unwrap_or(text).to_owned(), expression))
        };
        texts.into_iter().map(column).collect::<Result<_, _>>().map(Columns)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn headings(&self) -> Html {
        html! { span.record-columns { @for (heading, _) in &self.0 { span { (ui::text(heading)) } } } }
    }

    /// Shows the fields of `found`, and a dash for each that it lacks.
    pub fn cells(&self, found: &FoundRecord) -> Html {
        let record = RecordParts::of(&found.record, found.decoded.parts());
        let shown = |value: ExpressionValue| match value {
            ExpressionValue::Null => line(None, "null", 0),
            ExpressionValue::Text(text) | ExpressionValue::Json(text) => line(Some(text.as_bytes()), "", CELL_BYTES),
        };
        html! {
            span.record-columns {
                @for (heading, expression) in &self.0 {
                    @let cell = ui::optional(expression.value_for(&record), shown);
                    span { span.record-label { (ui::text(heading)) " " } (cell) " " }
                }
            }
        }
    }
}

/// Splits `text` at the commas that stand neither in brackets nor in quotes.
fn split(text: &str) -> impl Iterator<Item = &str> {
    let (mut depth, mut quote, mut is_escaped) = (0, None, false);
    let ends_column = move |one: char| {
        match (one, quote) {
            _ if std::mem::take(&mut is_escaped) => {}
            ('\\', Some(_)) => is_escaped = true,
            ('"' | '\'', None) => quote = Some(one),
            ('(' | '[', None) => depth += 1,
            (')' | ']', None) => depth -= 1,
            _ => _ = quote.take_if(|quote| *quote == one),
        }
        one == ',' && depth == 0 && quote.is_none()
    };
    text.split(ends_column).map(str::trim).filter(|column| !column.is_empty())
}
