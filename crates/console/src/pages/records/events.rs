//! Follows a topic by server-sent events, for programs.
//!
//! The id of an event is the cursor behind it. A cursor grows with the number of partitions, so beyond
//! [`ID_PARTITIONS_MAX`] only the events `position` have one, and a stream that resumes may repeat the records since.

use std::time::Duration;

use client::{Client, ConsumerRecord, Offset};
use serde::Serialize;
use tokio::sync::mpsc::Sender;
use tokio::time::timeout;

use super::json;
use super::params::{
    self, CONTAINS, CURSOR, FIELD, FROM, HEADER, IGNORE_CASE, KEY, KEY_HEX, PARTITION, TOPIC, UNCOMMITTED,
};
use crate::records::{self, Patience, Pieces, ReadOrder, Reading, RecordQuery, ScanLimits};
use crate::route::Endpoint;
use crate::web::{Call, EventSender, Gone, Problem, Reply};

/// The largest number of partitions with which each record has an id.
const ID_PARTITIONS_MAX: usize = 64;
/// The number of partitions in one step. A step fetches from each, but keeps only the first records of all.
const STEP_PARTITIONS: usize = 16;
const STEP_LIMITS: ScanLimits = ScanLimits { records: 10_000, ..ScanLimits::PAGE };
/// The number of records in one step from which on the position is sent before the next step.
const POSITION_AFTER_RECORDS: usize = 100;
/// The size from which on events are handed to the response, in bytes.
const PIECE_BYTES: usize = 64 << 10;
/// The pause before a stream that has sent all records looks for new ones.
const POLL_PAUSE: Duration = Duration::from_millis(100);
/// The longest silence of a stream. Proxies close idle connections, and only a write finds a reader that is gone.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);

pub(super) const EVENTS: Endpoint = Endpoint {
    method: http::Method::GET,
    path: "/api/v1/topics/{topic}/events",
    summary: "Follows a topic by server-sent events: record, position, unread, deleted and end. Begins with the next \
              new record, unless there is `from`, `cursor` or the header Last-Event-ID.",
    params: &[TOPIC, PARTITION, FROM, CONTAINS, IGNORE_CASE, KEY, KEY_HEX, HEADER, FIELD, UNCOMMITTED, CURSOR],
    media_type: "text/event-stream",
    handle: |call| Box::pin(events(call)),
};

/// One server-sent event.
pub(super) struct Event {
    pub(super) name: &'static str,
    pub(super) id: Option<String>,
    pub(super) data: String,
}

async fn events(call: &Call) -> Result<Reply, Problem> {
    let query = params::stream_query(call)?;
    respond(call, records::stream(call, move |client, out| Box::pin(follow(client, query, out)))?).await
}

/// Returns the response with the events of a job. A problem before the first events becomes the status of the response,
/// and a later one the event `end`.
pub(super) async fn respond(call: &Call, mut pieces: Pieces<Vec<Event>>) -> Result<Reply, Problem> {
    let first = pieces.next().await?.unwrap_or_default();
    let ((reply, sender), ended) = (Reply::events(), call.ended());
    tokio::task::spawn_local(async move {
        tokio::select! {
            _ = forward(first, pieces, &sender) => {}
            () = sender.closed() => {}
            () = ended => {}
        }
    });
    Ok(reply)
}

async fn forward(mut events: Vec<Event>, mut pieces: Pieces<Vec<Event>>, sender: &EventSender) -> Result<(), Gone> {
    loop {
        for Event { name, id, data } in events.drain(..) {
            sender.send(name, id.as_deref(), &data).await?;
        }
        match timeout(KEEP_ALIVE_INTERVAL, pieces.next()).await {
            Err(_) => sender.keep_alive().await?,
            Ok(Ok(Some(next))) => events = next,
            Ok(Ok(None)) => return Ok(()),
            Ok(Err(problem)) => return sender.send("end", None, &as_json(&problem)).await,
        }
    }
}

async fn follow(client: Client, query: RecordQuery, out: Sender<Vec<Event>>) -> Result<(), Problem> {
    let mut reading = Reading::open(&client, query, Patience::Short).await?;
    reading.check_right().await?;
    let mut stream = EventStream { reading, out, told: Vec::new() };
    loop {
        // At first too, so that a reader who connects again before the first record misses none.
        stream.send_position().await;
        let remaining = stream.reading.remaining();
        for ranges in remaining.chunks(STEP_PARTITIONS) {
            let before = stream.reading.positions();
            let (records, ..) = stream.reading.step(ranges.to_vec(), STEP_LIMITS).await?;
            stream.send_records(&records, before).await;
            if records.len() >= POSITION_AFTER_RECORDS {
                stream.send_position().await;
            }
        }
        stream.send_position().await;
        let is_behind = !stream.reading.remaining().is_empty();
        stream.reading.poll(if is_behind { Duration::ZERO } else { POLL_PAUSE }).await?;
    }
}

/// A read with the channel for its events.
struct EventStream {
    reading: Reading,
    out: Sender<Vec<Event>>,
    /// The positions in the last id that was sent.
    told: Vec<Option<Offset>>,
}

impl EventStream {
    /// Sends the records of a step that began at `positions`.
    async fn send_records(&mut self, records: &[ConsumerRecord], mut positions: Vec<Option<Offset>>) {
        let has_ids = positions.len() <= ID_PARTITIONS_MAX;
        // Before the records, whose ids lie behind the deleted offsets.
        let (mut events, mut bytes) = (self.notices(), 0);
        for record in records {
            positions[self.reading.index_of(record.partition)] = Some(record.offset + 1);
            let id = has_ids.then(|| self.reading.cursor(ReadOrder::Oldest, &positions));
            let data = json::line(record);
            bytes += data.len();
            events.push(Event { name: "record", id, data });
            if bytes >= PIECE_BYTES {
                self.send(std::mem::take(&mut events)).await;
                bytes = 0;
            }
        }
        self.send(events).await;
        if has_ids && !records.is_empty() {
            self.told = positions;
        }
    }

    /// Sends new problems, and the position unless the last id has it.
    async fn send_position(&mut self) {
        let (mut events, positions) = (self.notices(), self.reading.positions());
        if positions != self.told {
            let cursor = self.reading.cursor(ReadOrder::Oldest, &positions);
            events.push(Event { name: "position", data: format!(r#"{{"cursor":"{cursor}"}}"#), id: Some(cursor) });
            self.told = positions;
        }
        self.send(events).await;
    }

    fn notices(&mut self) -> Vec<Event> {
        let unread = self.reading.unread.drain(..).map(|one| ("unread", as_json(&one)));
        let deleted = self.reading.deleted.drain(..).map(|one| ("deleted", as_json(&one)));
        unread.chain(deleted).map(|(name, data)| Event { name, id: None, data }).collect()
    }

    async fn send(&self, events: Vec<Event>) {
        if !events.is_empty() {
            // Without a reader, the worker ends this job at its next wait.
            let _ = self.out.send(events).await;
        }
    }
}

fn as_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("the value has only texts and numbers")
}
