//! [`SearchTally`]: the counts of a search on a page, which its links carry from step to step.

use admin::formatting::plural;
use maud::{Html, html};

use crate::ui;
use crate::web::{Call, Url};

/// The name in a page's address for the counts of the earlier steps, such as `50,3`. It is no parameter of the API.
const COUNTED: &str = "counted";

/// The numbers of records that have matched, and for which the expression has failed.
#[derive(Clone, Copy, Default)]
pub(super) struct SearchTally {
    matched: u64,
    failed: u64,
}

impl SearchTally {
    /// Returns the counts of the steps before `call`.
    pub fn before(call: &Call) -> SearchTally {
        let parse = |(matched, failed): (&str, &str)| {
            Some(SearchTally { matched: matched.parse().ok()?, failed: failed.parse().ok()? })
        };
        call.request().query.first(COUNTED).and_then(|counts| parse(counts.split_once(',')?)).unwrap_or_default()
    }

    pub fn and(self, matched: u64, failed: u64) -> SearchTally {
        SearchTally { matched: self.matched.saturating_add(matched), failed: self.failed.saturating_add(failed) }
    }

    pub fn added_to(self, url: Url) -> Url {
        url.with(COUNTED, format!("{},{}", self.matched, self.failed))
    }

    /// Shows the counts, with the `reason` of a failure in the last step.
    pub fn show(self, reason: Option<&str>) -> Html {
        html! {
            span { (plural(self.matched, "record")) " matched" }
            @if self.failed > 0 {
                span.records-failed {
                    "The expression failed on " (plural(self.failed, "record"))
                    @if let Some(reason) = reason { ": " (ui::prose(reason)) }
                }
            }
        }
    }
}
