//! The division of a long list into pages.

use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::inline::count;
use crate::web::{Call, Param, ParamKind, Problem};

const LIMIT_DEFAULT: usize = 100;
const LIMIT_MAX: usize = 1000;

/// The parameter that selects a page of a list.
pub const PAGE: Param = Param::new("page", "Page", ParamKind::Integer, "The page of the list, from 1.").default("1");
/// The parameter that sets the length of a page.
pub const LIMIT: Param =
    Param::new("limit", "Limit", ParamKind::Integer, "The number of entries on a page, at most 1,000.").default("100");

/// The place of a page in a list.
#[derive(Serialize, JsonSchema)]
pub struct Paging {
    /// The number of the page, from 1.
    pub page: usize,
    /// The largest number of entries on a page.
    pub limit: usize,
    /// The number of entries on all pages.
    pub total: usize,
}

impl Paging {
    fn of(call: &Call, total: usize) -> Result<Paging, Problem> {
        let page = call.number::<usize>(&PAGE)?.unwrap_or(1);
        let limit = call.number::<usize>(&LIMIT)?.unwrap_or(LIMIT_DEFAULT);
        if page == 0 {
            return Err(Problem::invalid(&PAGE, "The first page has the number 1."));
        }
        if !(1..=LIMIT_MAX).contains(&limit) {
            return Err(Problem::invalid(&LIMIT, "A page has from 1 to 1,000 entries."));
        }
        // A person whose list has shrunk gets its last page. A program reads on until it gets an empty one.
        let page = if call.is_page() { page.min(total.div_ceil(limit).max(1)) } else { page };
        Ok(Paging { page, limit, total })
    }

    /// Returns the number of entries on earlier pages.
    fn skipped(&self) -> usize {
        self.page.saturating_sub(1).saturating_mul(self.limit).min(self.total)
    }
}

/// Returns the entries of the page that [`PAGE`] and [`LIMIT`] select.
pub fn paged<T>(call: &Call, mut all: Vec<T>) -> Result<(Vec<T>, Paging), Problem> {
    let paging = Paging::of(call, all.len())?;
    all.drain(..paging.skipped());
    all.truncate(paging.limit);
    Ok((all, paging))
}

/// Returns the links to the previous and the next page, or nothing if the list has only one page.
pub fn pager(call: &Call, paging: &Paging) -> Html {
    let (skipped, total) = (paging.skipped(), paging.total);
    let end = (skipped + paging.limit).min(total);
    let to = |page: usize| call.url().with(PAGE.name, page);
    html! {
        @if total > paging.limit {
            nav.pager aria-label="Pages of the list" {
                span { (count(skipped as u64 + 1)) "–" (count(end as u64)) " of " (count(total as u64)) }
                @if paging.page > 1 { a.button rel="prev" href=(to(paging.page - 1)) { "Previous" } }
                @if end < total { a.button rel="next" href=(to(paging.page + 1)) { "Next" } }
            }
        }
    }
}
