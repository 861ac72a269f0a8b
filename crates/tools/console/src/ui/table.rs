//! Tables, which scroll within themselves on a narrow screen.

use maud::{Html, html};

use crate::web::Url;

/// The heading and the alignment of a table's column.
pub struct Column {
    label: &'static str,
    content: Content,
    sorting: Option<(Url, Option<Order>)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    Text,
    Number,
    Buttons,
}

/// The direction in which a column is sorted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Order {
    /// The smallest value comes first.
    Ascending,
    /// The largest value comes first.
    Descending,
}

impl Column {
    /// Returns a column that is aligned to the left.
    pub fn text(label: &'static str) -> Column {
        Column { label, content: Content::Text, sorting: None }
    }

    /// Returns a column that is aligned to the right.
    pub fn number(label: &'static str) -> Column {
        Column { label, content: Content::Number, sorting: None }
    }

    /// Returns a column for the buttons of each row. Only screen readers get its heading.
    pub fn buttons() -> Column {
        Column { label: "Actions", content: Content::Buttons, sorting: None }
    }

    /// Makes the heading a link to `url`, which sorts by the column. `current` is set if the rows are sorted by it now.
    pub fn sorted_by(self, url: Url, current: Option<Order>) -> Column {
        Column { sorting: Some((url, current)), ..self }
    }

    fn class(&self) -> Option<&'static str> {
        match self.content {
            Content::Text => None,
            Content::Number => Some("number"),
            Content::Buttons => Some("row-buttons"),
        }
    }

    fn heading(&self) -> Html {
        let order = self.sorting.as_ref().and_then(|(_, order)| *order).map(|order| match order {
            Order::Ascending => "ascending",
            Order::Descending => "descending",
        });
        html! {
            th scope="col" class=[self.class()] aria-sort=[order] {
                @if let Some((url, _)) = &self.sorting {
                    a href=(url) { (self.label) }
                } @else if self.content == Content::Buttons {
                    span.unseen { (self.label) }
                } @else {
                    (self.label)
                }
            }
        }
    }
}

/// Returns a table. Each row has a cell for each column. Only screen readers get the `caption`.
pub fn table(caption: &str, columns: &[Column], rows: Vec<Vec<Html>>) -> Html {
    debug_assert!(rows.iter().all(|row| row.len() == columns.len()), "each row of {caption} fills all columns");
    html! {
        div.table role="group" aria-label=(caption) tabindex="0" {
            table aria-label=(caption) {
                thead { tr { @for column in columns { (column.heading()) } } }
                tbody {
                    @for row in &rows {
                        tr { @for (column, cell) in columns.iter().zip(row) { td class=[column.class()] { (cell) } } }
                    }
                    @if rows.is_empty() { tr { td.muted colspan=(columns.len()) { "None" } } }
                }
            }
        }
    }
}
