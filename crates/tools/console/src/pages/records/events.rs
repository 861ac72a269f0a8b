//! Follows a topic by server-sent events, for programs.
//!
//! The id of an event is the cursor behind it. A cursor grows with the number of partitions, so beyond
//! [`ID_PARTITIONS_MAX`] only the events `position` have one, and a stream that resumes may repeat the records since.

use std::io::{self, Write};
use std::time::Duration;

use bytes::Bytes;
use client::{Client, Offset};
use serde::Serialize;
use tokio::time::timeout;

use super::json;
use super::params::{
    self, CONTAINS, CURSOR, FIELD, FILTER, FROM, HEADER, IGNORE_CASE, KEY, KEY_HEX, PARTITION, TOPIC, UNCOMMITTED,
    UNDECODABLE,
};
use crate::records::{self, FoundRecord, LeaderWait, Output, Pieces, ReadOrder, Reading, RecordQuery, ScanLimits};
use crate::route::Endpoint;
use crate::web::{BodySender, Call, Problem, Reply};

/// The largest number of partitions with which each record has an id.
const ID_PARTITIONS_MAX: usize = 64;
/// The number of partitions in one step. A step fetches from each, but keeps only the first records of all.
const STEP_PARTITIONS: usize = 16;
const STEP_LIMITS: ScanLimits = ScanLimits { records: 10_000, ..ScanLimits::PAGE };
/// The number of records in one step from which on the position is sent before the next step.
const POSITION_AFTER_RECORDS: usize = 100;
/// The largest number of records whose ids are in memory at a time.
const BATCH_RECORDS: usize = 1000;
/// The end of an event, which occurs nowhere else in a stream.
const EVENT_END: &[u8] = b"\n\n";
/// The pause before a stream that has sent all records looks for new ones.
const POLL_PAUSE: Duration = Duration::from_millis(100);
/// The longest silence of a stream. Proxies close idle connections, and only a write finds a reader that is gone.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);

pub(super) const EVENTS: Endpoint = Endpoint {
    method: http::Method::GET,
    path: "/api/v1/topics/{topic}/events",
    summary: "Follows a topic by server-sent events: record, position, unread, deleted and end. Begins with the next \
              new record, unless there is `from`, `cursor` or the header Last-Event-ID.",
    params: &[
        TOPIC,
        PARTITION,
        FROM,
        CONTAINS,
        IGNORE_CASE,
        KEY,
        KEY_HEX,
        HEADER,
        FIELD,
        FILTER,
        UNDECODABLE,
        UNCOMMITTED,
        CURSOR,
    ],
    media_type: "text/event-stream",
    handle: |call| Box::pin(events(call)),
};

/// One server-sent event.
pub(super) struct Event {
    name: &'static str,
    /// The cursor that a reader which connects again returns as `Last-Event-ID`.
    id: Option<String>,
    data: EventData,
}

enum EventData {
    Text(String),
    Record(Box<FoundRecord>),
}

impl Event {
    pub(super) fn new(name: &'static str, id: Option<String>, text: String) -> Event {
        Event { name, id, data: EventData::Text(text) }
    }

    /// Writes the event. Each line of its data is a field, so that data can't begin another event.
    fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        write!(out, "event: {}", self.name)?;
        if let Some(id) = &self.id {
            write!(out, "\nid: {id}")?;
        }
        match &self.data {
            EventData::Text(text) => {
                for line in text.replace("\r\n", "\n").split(['\r', '\n']) {
                    write!(out, "\ndata: {line}")?;
                }
            }
            EventData::Record(record) => {
                out.write_all(b"\ndata: ")?;
                json::write(out, record)?;
            }
        }
        out.write_all(EVENT_END)
    }
}

/// Sends `events`, if there are any.
pub(super) async fn send(out: &Output, events: Vec<Event>) -> Result<(), Problem> {
    if events.is_empty() {
        return Ok(());
    }
    out.send(move |out| events.iter().try_for_each(|event| event.write(out))).await
}

async fn events(call: &Call) -> Result<Reply, Problem> {
    let query = params::stream_query(call)?;
    respond(call, records::stream(call, move |client, out| Box::pin(follow(client, query, out)))?).await
}

/// Returns the response with the events of a job. A problem before the first events becomes the status of the response,
/// and a later one the event `end`.
pub(super) async fn respond(call: &Call, mut pieces: Pieces) -> Result<Reply, Problem> {
    let first = pieces.next().await?.unwrap_or_default();
    let ((reply, sender), ended) = (Reply::events(), call.ended());
    tokio::task::spawn_local(async move {
        let mut is_within_event = false;
        let problem = tokio::select! {
            problem = forward(first, pieces, &sender, &mut is_within_event) => problem,
            () = sender.closed() => None,
            () = ended => Some(Problem::new(401, "The login has ended.").advice("Log in again.")),
        };
        match problem {
            None => {}
            Some(_) if is_within_event => sender.fail().await,
            Some(problem) => {
                let mut text = Vec::new();
                Event::new("end", None, as_json(&problem)).write(&mut text).expect("memory takes all bytes");
                let _ = sender.send(text.into()).await;
            }
        }
    });
    Ok(reply)
}

/// Sends `piece` and all further ones, and returns the problem that has ended the job; `None` if the reader has left.
async fn forward(
    mut piece: Bytes,
    mut pieces: Pieces,
    sender: &BodySender,
    is_within_event: &mut bool,
) -> Option<Problem> {
    loop {
        let ends_event = piece.ends_with(EVENT_END);
        sender.send(piece).await.ok()?;
        *is_within_event = !ends_event;
        piece = loop {
            match timeout(KEEP_ALIVE_INTERVAL, pieces.next()).await {
                Ok(Ok(next)) => break next?,
                Ok(Err(problem)) => return Some(problem),
                Err(_) if ends_event => break Bytes::from_static(b":\n\n"),
                Err(_) => {}
            }
        };
    }
}

async fn follow(client: Client, query: RecordQuery, out: Output) -> Result<(), Problem> {
    let mut reading = Reading::open(&client, query, LeaderWait::Short).await?;
    reading.check_right().await?;
    let mut stream = EventStream { reading, out, reported: Vec::new() };
    loop {
        // At first too, so that a reader who connects again before the first record misses none.
        stream.send_position().await?;
        let remaining = stream.reading.remaining();
        for ranges in remaining.chunks(STEP_PARTITIONS) {
            let before = stream.reading.positions();
            let records = stream.reading.step(ranges.to_vec(), STEP_LIMITS).await?.records;
            let count = records.len();
            stream.send_records(records, before).await?;
            if count >= POSITION_AFTER_RECORDS {
                stream.send_position().await?;
            }
        }
        stream.send_position().await?;
        let is_behind = !stream.reading.remaining().is_empty();
        stream.reading.poll(if is_behind { Duration::ZERO } else { POLL_PAUSE }).await?;
    }
}

/// A read with the channel for its events.
struct EventStream {
    reading: Reading,
    out: Output,
    /// The positions in the last id that was sent.
    reported: Vec<Option<Offset>>,
}

impl EventStream {
    /// Sends the records of a step that began at `positions`.
    async fn send_records(
        &mut self,
        records: Vec<FoundRecord>,
        mut positions: Vec<Option<Offset>>,
    ) -> Result<(), Problem> {
        let has_ids = positions.len() <= ID_PARTITIONS_MAX && !records.is_empty();
        // Before the records, whose ids lie behind the deleted offsets.
        let mut events = self.notices();
        for found in records {
            positions[self.reading.index_of(found.record.partition)] = Some(found.record.offset + 1);
            let id = has_ids.then(|| self.reading.cursor(ReadOrder::Oldest, &positions));
            events.push(Event { name: "record", id, data: EventData::Record(Box::new(found)) });
            if events.len() >= BATCH_RECORDS {
                send(&self.out, std::mem::take(&mut events)).await?;
            }
        }
        if has_ids {
            self.reported = positions;
        }
        send(&self.out, events).await
    }

    /// Sends new problems, and the position unless the last id has it.
    async fn send_position(&mut self) -> Result<(), Problem> {
        let (mut events, positions) = (self.notices(), self.reading.positions());
        if positions != self.reported {
            let cursor = self.reading.cursor(ReadOrder::Oldest, &positions);
            let data = format!(r#"{{"cursor":"{cursor}"}}"#);
            events.push(Event::new("position", Some(cursor), data));
            self.reported = positions;
        }
        send(&self.out, events).await
    }

    fn notices(&mut self) -> Vec<Event> {
        let unread = self.reading.unread.drain(..).map(|one| Event::new("unread", None, as_json(&one)));
        let deleted = self.reading.deleted.drain(..).map(|one| Event::new("deleted", None, as_json(&one)));
        unread.chain(deleted).collect()
    }
}

fn as_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("the value has only texts and numbers")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_breaks_in_data_begin_no_event() {
        let mut text = Vec::new();
        Event::new("rows", Some("0:1".to_owned()), "a\r\n\revent: end".to_owned()).write(&mut text).unwrap();
        assert_eq!(text, b"event: rows\nid: 0:1\ndata: a\ndata: \ndata: event: end\n\n");
    }
}
