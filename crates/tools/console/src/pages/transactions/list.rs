//! The page that answers which transactions hold consumers back.

use std::time::Duration;

use admin::formatting::plural;
use client::SurveyGap;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::open::{self, TransactionPartition, TransactionRow, TransactionStatus};
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, Page, Paging, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, Problem, Url};

/// The age from which a transaction counts as long. It is the default of a producer's `transaction.timeout.ms`.
const LONG_MS: i64 = 60_000;
const PARTITIONS_SHOWN: usize = 4;

/// The transactions that are not complete.
#[derive(Serialize, JsonSchema)]
pub struct TransactionList {
    /// The transactions on this page, the oldest first. A hanging transaction has an entry for each partition.
    transactions: Vec<TransactionRow>,
    /// The place of the page among all transactions.
    paging: Paging,
    /// The number of hanging transactions.
    hanging: usize,
    /// The number of transactions with a transactional id that began more than a minute ago.
    long_running: usize,
    /// The number of partitions in which consumers of committed records wait.
    held_partitions: usize,
    /// The offsets between the last stable offset and the high watermark, in all partitions together.
    held_records: i64,
    /// The nodes that did not answer. Their transactions and partitions are missing.
    gaps: Vec<Problem>,
}

impl View for TransactionList {
    const PATH: &'static str = "/transactions";
    const SUMMARY: &'static str =
        "The open and hanging transactions with the records that they hold back, the oldest first.";
    const SECTION: Section = Section::Transactions;
    const PARAMS: &'static [Param] = &[ui::PAGE, ui::LIMIT];

    async fn load(call: &Call) -> Result<TransactionList, Problem> {
        let mut survey = call.client().survey(PART_DEADLINE);
        let held = survey.held_partitions().await?;
        let (all, now_ms) = (open::find(call, &mut survey, &held).await?, call.now().0);
        let hanging = all.iter().filter(|row| row.status == TransactionStatus::Hanging).count();
        let long_running = all.iter().filter(|row| is_long(row, now_ms)).count();
        let (transactions, paging) = ui::paged(call, all)?;
        let explain = |gap: SurveyGap| {
            Problem::new(503, format!("Transactions may be missing, because {gap}."))
                .advice("The overview shows what is wrong with the node.")
        };
        Ok(TransactionList {
            transactions,
            paging,
            hanging,
            long_running,
            held_partitions: held.len(),
            held_records: held.iter().map(|held| held.end - held.stable).fold(0, i64::saturating_add),
            gaps: survey.into_gaps().into_iter().map(explain).collect(),
        })
    }

    fn page(&self, call: &Call) -> Page {
        let nothing = html! {
            p {
                "Consumers with " (ui::code("isolation.level=read_committed")) " wait at the first open transaction of "
                "a partition. Such transactions appear here, as far as you may see them."
            }
        };
        let body = html! {
            @for gap in &self.gaps {
                (ui::callout(Tone::Unknown, ui::text(&gap.message), gap.advice.as_deref().map(ui::prose)))
            }
            (self.findings())
            @if self.paging.total > 0 {
                (ui::stats(vec![
                    ("Transactions", ui::count(self.paging.total as u64)),
                    ("Hanging", ui::count(self.hanging as u64)),
                    ("Partitions held back", ui::count(self.held_partitions as u64)),
                    ("Records held back", ui::count(self.held_records)),
                ]))
                (table(&self.transactions, call.now().0))
                (ui::pager(call, &self.paging))
            } @else if self.gaps.is_empty() {
                (ui::empty("No transaction holds consumers back", nothing))
            }
        };
        Page::new("Transactions", body).command(call.command(&["txn", "list"])).refreshing(Duration::from_secs(15))
    }
}

impl TransactionList {
    fn findings(&self) -> Html {
        let hanging = format!("No coordinator will ever end {}.", plural(self.hanging as u64, "hanging transaction"));
        let abort = "Consumers of committed records and compaction stop there until you abort it. Its records are \
                     then discarded.";
        let long = format!("{} began more than a minute ago.", plural(self.long_running as u64, "transaction"));
        let wait = "If the producer has died, start it again with the same transactional id, wait for the timeout, or \
                    abort the transaction. If it is ending, one of its partitions lacks a leader or replicas in sync.";
        html! {
            @if self.hanging > 0 { (ui::callout(Tone::Bad, hanging, Some(ui::text(abort)))) }
            @if self.long_running > 0 { (ui::callout(Tone::Warning, long, Some(ui::text(wait)))) }
        }
    }
}

fn is_long(row: &TransactionRow, now_ms: i64) -> bool {
    row.transactional_id.is_some() && row.since_ms.is_some_and(|since| now_ms - since > LONG_MS)
}

fn table(transactions: &[TransactionRow], now_ms: i64) -> Html {
    let columns = [
        Column::text("Transactional id"),
        Column::text("Status"),
        Column::text("Since"),
        Column::text("Times out"),
        Column::number("Records held"),
        Column::text("Partitions"),
        Column::buttons(),
    ];
    let row = |row: &TransactionRow| {
        vec![
            html! {
                (ui::optional(row.transactional_id.as_deref(), ui::name))
                @if let Some(id) = row.producer_id { (ui::note(html! { "producer " (ui::offset(id)) })) }
            },
            status(row, now_ms),
            ui::optional(row.since_ms, |ms| ui::ago(now_ms, ms)),
            match row.status {
                TransactionStatus::Hanging => ui::text("never"),
                _ => ui::optional(row.deadline_ms, |ms| ui::ago(now_ms, ms)),
            },
            ui::count(row.held_records),
            partitions(&row.partitions),
            abort_url(row).map(|url| ui::danger_button("Abort", url)).unwrap_or_default(),
        ]
    };
    ui::table("Transactions", &columns, transactions.iter().map(row).collect())
}

fn status(row: &TransactionRow, now_ms: i64) -> Html {
    let running = if is_long(row, now_ms) { Tone::Warning } else { Tone::Neutral };
    let (tone, word) = match row.status {
        TransactionStatus::Open => (running, "Open"),
        TransactionStatus::Ending => (running, "Ending"),
        TransactionStatus::Hanging => (Tone::Bad, "Hanging"),
        TransactionStatus::Unknown => (Tone::Unknown, "Unknown"),
    };
    html! { (ui::badge(tone, word)) @if let Some(problem) = &row.problem { (ui::note(ui::text(&problem.message))) } }
}

fn partitions(all: &[TransactionPartition]) -> Html {
    html! {
        @for one in all.iter().take(PARTITIONS_SHOWN) {
            div {
                (ui::link(&one.topic, links::topic(&one.topic))) " / " (one.partition)
                @if let Some(start) = one.start_offset {
                    span.muted { " from " }
                    a href=(links::record(&one.topic, one.partition, start)) { (ui::offset(start)) }
                }
            }
        }
        @if all.len() > PARTITIONS_SHOWN { (ui::note(format!("and {} more", all.len() - PARTITIONS_SHOWN))) }
    }
}

fn abort_url(row: &TransactionRow) -> Option<Url> {
    match row.status {
        TransactionStatus::Open => {
            Some(Url::action("abort-transaction").with("transactional_id", row.transactional_id.as_ref()?))
        }
        TransactionStatus::Hanging => {
            let place = row.partitions.first()?;
            let url =
                Url::action("abort-hanging-transaction").with("topic", &place.topic).with("partition", place.partition);
            Some(url.with("start_offset", place.start_offset?))
        }
        TransactionStatus::Ending | TransactionStatus::Unknown => None,
    }
}
