//! The live view of a list: finished rows as server-sent events. It reads only the newest records of a topic that is
//! faster than a person, and says how much it has skipped.

use std::time::Duration;

use admin::formatting::plural;
use client::Client;
use maud::html;

use super::columns::{COLUMNS, Columns};
use super::events::{Event, respond, send};
use super::params::{
    self, CONTAINS, CURSOR, FIELD, FILTER, HEADER, IGNORE_CASE, KEY, KEY_HEX, PARTITION, TOPIC, UNCOMMITTED,
    UNDECODABLE,
};
use super::rows;
use crate::records::{self, LeaderWait, Output, ReadOrder, Reading, RecordQuery, ScanLimits};
use crate::route::{Endpoint, without_denied_links};
use crate::web::{Call, Permissions, Problem, Reply};

/// The pause between two checks for new records.
const PAUSE: Duration = Duration::from_millis(500);

pub(super) const LIVE: Endpoint = Endpoint {
    method: http::Method::GET,
    path: "/ui/topics/{topic}/live",
    summary: "Sends the rows of new records to the list.",
    params: &[
        TOPIC,
        PARTITION,
        CONTAINS,
        IGNORE_CASE,
        KEY,
        KEY_HEX,
        HEADER,
        FIELD,
        FILTER,
        UNDECODABLE,
        COLUMNS,
        UNCOMMITTED,
        CURSOR,
    ],
    media_type: "text/event-stream",
    handle: |call| Box::pin(live(call)),
};

async fn live(call: &Call) -> Result<Reply, Problem> {
    let (query, columns, permissions) = (params::stream_query(call)?, Columns::of(call)?, call.permissions().clone());
    respond(call, records::stream(call, move |client, out| Box::pin(watch(client, query, columns, permissions, out)))?)
        .await
}

async fn watch(
    client: Client,
    query: RecordQuery,
    columns: Columns,
    permissions: Permissions,
    out: Output,
) -> Result<(), Problem> {
    let mut reading = Reading::open(&client, query, LeaderWait::Short).await?;
    reading.check_right().await?;
    let (mut reported, mut reported_unread) = (Vec::new(), None);
    loop {
        let (records, skipped) = reading.skip_to_end(ScanLimits::PAGE).await?;
        let (mut events, positions) = (Vec::new(), reading.positions());
        // A partition that still fails is reported again after each attempt.
        let (unread, failed) = (std::mem::take(&mut reading.unread), reading.failed_count());
        if !unread.is_empty() || reported_unread.is_none_or(|reported| reported > 0 && failed == 0) {
            events.push(Event::new("notices", None, html! { div { (rows::notices(&unread, &[])) } }.into_string()));
            reported_unread = Some(failed);
        }
        if positions != reported {
            let rows = html! {
                div {
                    (rows::rows(&records, &columns))
                    @if skipped > 0 {
                        p.record-gap { "Skipped " (plural(skipped, "offset")) " here, to keep up with the topic." }
                    }
                }
            };
            events.push(Event::new(
                "rows",
                Some(reading.cursor(ReadOrder::Oldest, &positions)),
                without_denied_links(&rows.into_string(), &permissions),
            ));
            reported = positions;
        }
        send(&out, events).await?;
        reading.poll(PAUSE).await?;
    }
}
