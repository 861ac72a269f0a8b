//! Exports all records that a query finds, as a stream: partition by partition, and oldest first, so that producing
//! them again keeps the order of each key. An export that fails breaks its response off.

use std::io::{self, Write};

use bytes::Bytes;
use client::Client;

use super::params::{
    self, CONTAINS, FIELD, FILTER, FROM, HEADER, IGNORE_CASE, KEY, KEY_HEX, ORDER, PARTITION, TOPIC, UNCOMMITTED,
    UNDECODABLE, UNTIL,
};
use super::{csv, json};
use crate::links;
use crate::records::{self, FoundRecord, LeaderWait, Output, Pieces, Reading, RecordQuery, ScanLimits};
use crate::route::Endpoint;
use crate::web::{BodySender, Call, Param, ParamKind, Problem, Reply};

const STEP_LIMITS: ScanLimits = ScanLimits { records: 50_000, ..ScanLimits::PAGE };

const FORMAT: Param = Param::new(
    "format",
    "Format",
    ParamKind::Choice(&[("jsonl", "JSON lines"), ("csv", "CSV")]),
    "The form of the file: JSON lines that `ottla produce --input json` reads, or CSV for spreadsheets.",
)
.default("jsonl");

pub(super) const EXPORT: Endpoint = Endpoint {
    method: http::Method::GET,
    path: "/api/v1/topics/{topic}/export",
    summary: "Downloads all records that the same parameters find in the list, partition by partition and oldest \
              first. After a failure the response ends without its last chunk.",
    params: &[
        TOPIC,
        FORMAT,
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
        UNCOMMITTED,
    ],
    media_type: "application/x-ndjson",
    handle: |call| Box::pin(export(call)),
};

/// The export for the buttons of the search form, which has further fields.
pub(super) const OF_FORM: Endpoint =
    Endpoint { path: "/ui/topics/{topic}/export", handle: |call| Box::pin(export_of_form(call)), ..EXPORT };

/// Exports the records, or leads back to the form if one of its fields is wrong.
async fn export_of_form(call: &Call) -> Result<Reply, Problem> {
    export(call).await.or_else(|problem| match problem.parameter {
        Some(_) => {
            let typed = call.request().query.iter().filter(|(name, _)| *name != FORMAT.name);
            let form = links::records(call.required(&TOPIC));
            Ok(Reply::redirect(&typed.fold(form, |url, (name, value)| url.with(name, value))))
        }
        None => Err(problem),
    })
}

async fn export(call: &Call) -> Result<Reply, Problem> {
    if call.request().version < http::Version::HTTP_11 {
        return Err(Problem::new(505, "An export needs HTTP/1.1, because with HTTP/1.0 a failed one looks complete.")
            .advice("If nginx is the proxy, set `proxy_http_version 1.1`."));
    }
    let (query, format) = (params::query(call)?, call.required(&FORMAT));
    let (is_csv, file_name) = (format == "csv", format!("{}.{format}", query.topic));
    let mut pieces = records::stream(call, move |client, out| Box::pin(write(client, query, is_csv, out)))?;
    // A problem before the first piece becomes the status of the response.
    let first = pieces.next().await?.unwrap_or_default();
    let (reply, sender) = Reply::stream(if is_csv { "text/csv; charset=utf-8" } else { EXPORT.media_type });
    let ended = call.ended();
    tokio::task::spawn_local(async move {
        let is_whole = tokio::select! {
            is_whole = forward(first, pieces, &sender) => is_whole,
            () = sender.closed() => false,
            () = ended => false,
        };
        if !is_whole {
            sender.fail().await;
        }
    });
    Ok(reply.attachment(&file_name))
}

/// Sends all pieces, and returns whether the export is whole.
async fn forward(mut piece: Bytes, mut pieces: Pieces, sender: &BodySender) -> bool {
    while piece.is_empty() || sender.send(piece).await.is_ok() {
        piece = match pieces.next().await {
            Ok(Some(next)) => next,
            Ok(None) => return true,
            Err(problem) => {
                tracing::warn!(reason = ?problem.message, "an export of records has failed");
                return false;
            }
        };
    }
    false
}

async fn write(client: Client, query: RecordQuery, is_csv: bool, out: Output) -> Result<(), Problem> {
    let mut reading = Reading::open(&client, query, LeaderWait::Long).await?;
    if let Some(unread) = reading.unread.pop() {
        return Err(unread.problem);
    }
    reading.check_right().await?;
    out.send(move |out| out.write_all(if is_csv { csv::HEADING } else { "" }.as_bytes())).await?;
    for (partition, mut unread) in reading.remaining() {
        while !unread.is_empty() {
            let records = reading.step_through(partition, &mut unread, STEP_LIMITS).await?;
            // Records that retention removes during an export are no longer part of the topic.
            reading.deleted.clear();
            out.send(move |out| records.iter().try_for_each(|record| write_line(out, record, is_csv))).await?;
        }
    }
    Ok(())
}

fn write_line(out: &mut dyn Write, record: &FoundRecord, is_csv: bool) -> io::Result<()> {
    if is_csv {
        return csv::write(out, record);
    }
    json::write(out, record)?;
    out.write_all(b"\n")
}
