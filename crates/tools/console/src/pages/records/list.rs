//! The list of a topic's records, with its search. `assets/records.js` continues a search, and adds the live view.

use admin::formatting::{count, plural};
use admin::records::expression::hint_for_field;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::columns::{COLUMNS, Columns};
use super::json::RecordJson;
use super::params::{
    self, CONDITIONS, CONTAINS, CURSOR, FIELD, FILTER, FROM, HEADER, IGNORE_CASE, KEY, KEY_HEX, ORDER, PARTITION,
    TOPIC, UNCOMMITTED, UNDECODABLE, UNTIL, carry,
};
use super::rows;
use super::tally::SearchTally;
use crate::links;
use crate::records::{
    self, DeletedOffsets, Findings, PartitionProgress, ReadOrder, RecordQuery, ScanLimits, StopReason, UnreadPartition,
};
use crate::route::View;
use crate::ui::{self, Page, Section, Tone};
use crate::web::{Call, Param, ParamKind, Problem, Url, sentence};

const LIMIT: Param =
    Param::new("limit", "Limit", ParamKind::Integer, "The largest number of records, from 1 to 1000.").default("50");
const LIMIT_MAX: usize = 1000;
const BUDGET_BYTES: Param = Param::new(
    "budget_bytes",
    "Budget",
    ParamKind::Number,
    "The number of uncompressed bytes after which the request ends, at most 1 GiB. It also ends after a second.",
);
const STORE: Param = Param::new(
    "store",
    "Tiered storage too",
    ParamKind::Flag,
    "Lets the search of a page read records that only tiered storage has. The API always reads them.",
);

/// The result of one step of a read or a search.
#[derive(Serialize, JsonSchema)]
pub struct RecordList {
    /// The records that match. Those of one partition are in the order of their offsets.
    records: Vec<RecordJson>,
    /// The direction of the read.
    order: ReadOrder,
    /// The reason why the step has ended.
    stopped_by: StopReason,
    /// True if no offset is left to search in any partition.
    is_complete: bool,
    /// The cursor that continues behind these records. After a complete read of the oldest first, it gets new records.
    cursor: String,
    /// The value of `from` that continues a read of one partition, oldest first; null for other reads.
    next_offset: Option<i64>,
    /// The partitions that were read.
    partitions: Vec<PartitionProgress>,
    /// The partitions that could not be read. The cursor keeps their positions.
    unread: Vec<UnreadPartition>,
    /// The offsets that were wanted next, and are deleted.
    deleted: Vec<DeletedOffsets>,
    /// The number of uncompressed bytes that were searched.
    searched_bytes: u64,
    /// The number of searched records that don't match because the expression has failed, as for a missing field.
    failed_records: u64,
    /// The reason of one such failure; null without any.
    failure: Option<String>,
    /// Advice for a search by `field` that has found nothing, and looks like an expression for `filter`.
    #[serde(skip_serializing_if = "Option::is_none")]
    hint: Option<String>,
    #[serde(skip)]
    shown: ShownRecords,
}

/// The parts of a list that only its page has.
struct ShownRecords {
    heading: Html,
    rows: Html,
    count: usize,
    partition_count: usize,
    end_cursor: String,
    /// The number of offsets in tiered storage that the search reads only if the user agrees.
    stored_offsets: u64,
}

impl View for RecordList {
    const PATH: &'static str = "/topics/{topic}/records";
    const SUMMARY: &'static str = "Reads or searches the records of a topic, in steps that a cursor continues.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[
        TOPIC,
        PARTITION,
        FROM,
        ORDER,
        CONTAINS,
        IGNORE_CASE,
        KEY,
        KEY_HEX,
        HEADER,
        FIELD,
        FILTER,
        UNDECODABLE,
        UNTIL,
        COLUMNS,
        UNCOMMITTED,
        LIMIT,
        BUDGET_BYTES,
        STORE,
        CURSOR,
    ];

    async fn load(call: &Call) -> Result<RecordList, Problem> {
        let (order, is_page) = (params::order(call), call.is_page());
        let (query, limits, columns) = request(call)?;
        let mut list =
            records::read(call, query, limits, move |found| RecordList::new(found, order, is_page, &columns)).await?;
        let in_vain = call.text(&FIELD).filter(|_| list.records.is_empty() && list.shown.count == 0);
        let option = if is_page { "the field Expression" } else { "the parameter `filter`" };
        list.hint = in_vain.and_then(|field| hint_for_field(field, option)).map(|hint| sentence(&hint));
        // A program that reads one partition must not take a failure for the lack of new records.
        if !is_page && list.partitions.is_empty() && list.records.is_empty() && !list.unread.is_empty() {
            return Err(list.unread.swap_remove(0).problem);
        }
        Ok(list)
    }

    fn page(&self, call: &Call) -> Page {
        let body = html! {
            @if let Some(hint) = &self.hint { (ui::callout(Tone::Warning, ui::text(hint), None)) }
            (self.list(call))
        };
        frame(call, body).command(params::command(call, limit(call).unwrap_or(ScanLimits::PAGE.records)))
    }

    fn page_of_mistake(call: &Call) -> Option<Page> {
        Some(frame(call, Html::default()))
    }
}

/// Returns the page with the form of the search, and with `results` below it.
fn frame(call: &Call, results: Html) -> Page {
    let topic = call.required(&TOPIC);
    let buttons = html! {
        (ui::button("Delete key", super::delete_key::form_url(topic)))
        (ui::primary_button("Produce", Url::action("produce").with("topic", topic)))
    };
    let body = html! { div.record-search { (form(call)) } (results) };
    Page::new(topic, body).parent("Topics", links::topics()).tabs(ui::topic_tabs(topic, "Records")).actions(buttons)
}

impl RecordList {
    fn new(found: Findings, order: ReadOrder, is_page: bool, columns: &Columns) -> RecordList {
        let (for_page, for_json) = found.records.split_at(if is_page { found.records.len() } else { 0 });
        RecordList {
            records: for_json.iter().map(RecordJson::whole).collect(),
            order,
            stopped_by: found.stop,
            is_complete: found.stop == StopReason::End && found.unread.is_empty() && found.stored_offsets == 0,
            cursor: found.cursor,
            next_offset: found.next_offset,
            partitions: found.partitions,
            unread: found.unread,
            deleted: found.deleted,
            searched_bytes: found.scanned_bytes,
            failed_records: found.failed_records,
            failure: found.failure,
            hint: None,
            shown: ShownRecords {
                heading: rows::heading(columns),
                rows: rows::rows(for_page, columns),
                count: for_page.len(),
                partition_count: found.partition_count,
                end_cursor: found.end_cursor,
                stored_offsets: found.stored_offsets,
            },
        }
    }

    fn list(&self, call: &Call) -> Html {
        let topic = call.required(&TOPIC);
        let is_at_end =
            self.order == ReadOrder::Newest && [FROM, UNTIL, CURSOR].iter().all(|param| call.text(param).is_none());
        let with_search = |url| carry(call, &[COLUMNS], carry(call, &CONDITIONS, url));
        let live = with_search(links::topic(topic).segment("live")).with(CURSOR.name, &self.shown.end_cursor);
        html! {
            section.records aria-label="Records" data-records data-limit=(call.required(&LIMIT))
                data-live=[is_at_end.then_some(live)] {
                div.records-bar {
                    div.records-progress role="status" { (self.progress(call)) }
                    div.buttons {
                        button type="button" data-stop hidden { "Stop" }
                        // These send the form as it is typed. They follow it, because Enter presses its first button.
                        @for (format, label) in [("jsonl", "Export JSON lines"), ("csv", "Export CSV")] {
                            button form=(ui::FILTERS_ID) formaction=(links::topic(topic).segment("export"))
                                name="format" value=(format) { (label) }
                        }
                        @if is_at_end {
                            button.scripted type="button" data-toggle-live { "Live" }
                        } @else {
                            @let newest = with_search(links::records(topic));
                            a.button.scripted href={ (newest) "#live" } { "Live" }
                        }
                    }
                }
                div.records-notices { (rows::notices(&self.unread, &self.deleted)) }
                (self.shown.heading)
                div.records-rows { (self.shown.rows) }
                div.records-end { (self.end(call)) }
            }
        }
    }

    /// Says how far a search has come, or how large the topic is.
    fn progress(&self, call: &Call) -> Html {
        let (mut total, mut remaining) = (0_u64, 0_u64);
        for one in &self.partitions {
            let len = one.end_offset.abs_diff(one.start_offset);
            (total, remaining) = (total.saturating_add(len), remaining.saturating_add(one.remaining_offsets.min(len)));
        }
        let all = self.shown.partition_count;
        let partitions = match self.partitions.len() {
            read if read == all => plural(all as u64, "partition"),
            read => format!("{read} of {}", plural(all as u64, "partition")),
        };
        html! {
            @if !params::is_search(call) {
                span { (if self.order == ReadOrder::Newest { "Newest first" } else { "Oldest first" }) }
                span.muted { (plural(total, "offset")) " in " (partitions) }
            } @else if remaining == 0 {
                span { "Searched to the end" } span.muted { (plural(total, "offset")) " in " (partitions) }
            } @else {
                progress max=(total) value=(total - remaining) aria-label="Search progress" {}
                span.muted { (count(remaining)) " of " (plural(total, "offset")) " left to search" }
            }
            @if params::is_search(call) { (self.tally(call).show(self.failure.as_deref())) }
        }
    }

    fn tally(&self, call: &Call) -> SearchTally {
        SearchTally::before(call).and(self.shown.count as u64, self.failed_records)
    }

    /// Returns the address of the next step, which counts on.
    fn next_url(&self, call: &Call) -> Url {
        let next = call.url().with(CURSOR.name, &self.cursor);
        if params::is_search(call) { self.tally(call).added_to(next) } else { next }
    }

    /// Returns the part below the rows: the way to further records, or the reason why there are none.
    fn end(&self, call: &Call) -> Html {
        let first = carry(
            call,
            &[FROM, UNTIL, ORDER, COLUMNS, STORE],
            carry(call, &CONDITIONS, links::records(call.required(&TOPIC))),
        );
        let next = self.next_url(call);
        let label = match (self.stopped_by, self.order) {
            (StopReason::Budget, _) => Some("Continue the search"),
            (StopReason::Limit, ReadOrder::Newest) => Some("Older records"),
            (StopReason::Limit, ReadOrder::Oldest) => Some("Newer records"),
            (StopReason::End, _) => (!self.unread.is_empty()).then_some("Try the missing partitions again"),
        };
        html! {
            @if self.shown.count == 0 && self.is_complete { div.records-empty { (self.emptiness(call)) } }
            @if self.stopped_by == StopReason::End && self.shown.stored_offsets > 0 { (self.store_question(call)) }
            @if label.is_some() || call.text(&CURSOR).is_some() {
                div.buttons {
                    @if let Some(label) = label {
                        a.button href=(next) data-continue[self.stopped_by == StopReason::Budget] { (label) }
                    }
                    @if call.text(&CURSOR).is_some() { a.button href=(first) data-first { "Back to the first page" } }
                }
            }
        }
    }

    /// Asks whether the search is to continue in tiered storage. The script never follows this link by itself.
    fn store_question(&self, call: &Call) -> Html {
        let agreed = self.next_url(call).with(STORE.name, "true");
        let question = html! {
            p {
                "Only the store has " (plural(self.shown.stored_offsets, "offset")) " of this search. "
                "Downloading them takes time, and may cost money. From and Until narrow the search."
            }
            (ui::button("Search the store", agreed))
        };
        ui::empty("Continue in tiered storage?", question)
    }

    fn emptiness(&self, call: &Call) -> Html {
        let topic = call.required(&TOPIC);
        let has_offsets = self.partitions.iter().any(|one| one.end_offset > one.start_offset);
        let all = ui::button("Show all records", links::records(topic));
        if !has_offsets && call.text(&PARTITION).or(call.text(&UNTIL)).is_none() {
            let first = call.command(&["produce"]).arg(topic).stdin("hello\n");
            let produce = ui::primary_button("Produce a record", Url::action("produce").with("topic", topic));
            let open = "Records of an open transaction appear when it commits.";
            ui::empty(
                "No records yet",
                html! { p { "Produce one here or in a terminal." br; (open) } (ui::command(&first)) (produce) },
            )
        } else if params::is_search(call) {
            let rule = match call.text(&FILTER) {
                Some(_) => "A record that lacks a field of the expression, or has it with another type, doesn't match.",
                None => "A key, a header and a JSON field must match as a whole.",
            };
            ui::empty(
                if call.text(&CURSOR).is_some() { "No further record matches" } else { "No record matches" },
                html! { p { (rule) } (all) },
            )
        } else {
            ui::empty("No records here", html! { p { "There is no record from this place on." } (all) })
        }
    }
}

fn request(call: &Call) -> Result<(RecordQuery, ScanLimits, Columns), Problem> {
    let budget = call.text(&BUDGET_BYTES).map(admin::datetime::parse_size).transpose();
    let budget = budget.map_err(|why| Problem::invalid(&BUDGET_BYTES, format!("Budget: {why}.")))?;
    let bytes = budget.map_or(u64::MAX, i64::unsigned_abs).min(ScanLimits::PAGE.bytes);
    let is_local_only = call.is_page() && params::is_search(call) && !call.flag(&STORE);
    let query = RecordQuery { is_local_only, ..params::query(call)? };
    Ok((query, ScanLimits { records: limit(call)?, bytes, ..ScanLimits::PAGE }, Columns::of(call)?))
}

fn limit(call: &Call) -> Result<usize, Problem> {
    let limit = Some(call.number(&LIMIT)?.unwrap_or(ScanLimits::PAGE.records));
    let refused = || Problem::invalid(&LIMIT, format!("The limit is a number from 1 to {LIMIT_MAX}."));
    limit.filter(|limit| (1..=LIMIT_MAX).contains(limit)).ok_or_else(refused)
}

fn form(call: &Call) -> Html {
    const ORDERS: ParamKind =
        ParamKind::Choice(&[("", "Automatic"), ("newest", "Newest first"), ("oldest", "Oldest first")]);
    // Only a link from a record with a binary key sets the key in hex.
    let key = if call.text(&KEY_HEX).is_some() { KEY_HEX } else { KEY };
    let (partition, order) = (PARTITION.example("all"), Param { kind: ORDERS, ..ORDER });
    // The form keeps a limit that the URL has, and has a field for it only if it is wrong.
    let is_wrong = call.mistake().is_some_and(|mistake| mistake.parameter == Some(LIMIT.name));
    let limit = if is_wrong { LIMIT } else { Param { kind: ParamKind::Fixed, default: None, ..LIMIT } };
    ui::filters(
        call,
        &[
            CONTAINS,
            key,
            HEADER,
            FIELD,
            FILTER,
            COLUMNS,
            partition,
            order,
            FROM,
            UNTIL,
            UNDECODABLE,
            IGNORE_CASE,
            UNCOMMITTED,
            limit,
        ],
        "Search",
    )
}
