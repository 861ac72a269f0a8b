//! [`Decoder`]: turns keys and values into JSON, and keeps the schemas that it has fetched for that.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use schema::{Framed, Schema, SchemaId};
use tokio::time::{Instant, timeout};

use super::decoded::{Decoded, DecodedRecord, NotDecoded};
use super::error::RegistryError;
use super::registry::Registry;
use super::{FramedRecord, Side};

/// The longest wait for one schema with its references, unless the caller chooses another one.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The time after the latest failure for which all failures are remembered.
const FAILURES_KEPT: Duration = Duration::from_secs(30);
/// The number of remembered failures in one class of ids at which no further id of that class is requested.
const FAILURES_MAX: usize = 20;
/// The first id that counts as large. Registries give small ids, while random bytes mostly look like large ones.
const LARGE_ID: i32 = 1 << 24;
/// The largest size of the texts of all kept schemas, in bytes.
const KEPT_BYTES_MAX: usize = 16 << 20;
/// The size that each kept schema counts for beyond its text, in bytes.
const OVERHEAD_BYTES: usize = 4 << 10;

/// A decoder for the records of one read. Binary data that only looks as if it named schemas causes few requests, and
/// so does a registry that fails.
pub struct Decoder {
    registry: Registry,
    time_limit: Duration,
    schemas: HashMap<SchemaId, Schema>,
    kept_bytes: usize,
    failures: Failures,
}

/// The recent requests for schemas that have failed.
#[derive(Default)]
struct Failures {
    /// The failures in each class of ids, which [`class_of`] returns.
    by_class: [HashMap<SchemaId, NotDecoded>; 4],
    /// The failure that requests for all ids would have.
    outage: Option<NotDecoded>,
    /// The time at which the failures are forgotten; `None` without failures.
    end: Option<Instant>,
}

impl Decoder {
    /// Creates a decoder that waits 3 s for a schema of `registry`.
    pub fn new(registry: Registry) -> Decoder {
        let (schemas, failures) = (HashMap::new(), Failures::default());
        Decoder { registry, time_limit: TIMEOUT, schemas, kept_bytes: 0, failures }
    }

    /// Sets the longest wait for one schema with its references.
    #[must_use]
    pub fn with_patience(self, time_limit: Duration) -> Decoder {
        Decoder { time_limit, ..self }
    }

    /// Decodes the key and the value of a record, after requests for their schemas if those are needed. Safe to cancel.
    pub async fn load_and_decode_record(&mut self, record: &FramedRecord<'_>) -> DecodedRecord {
        let mut decoded = DecodedRecord::default();
        if let Some(key) = &record.key {
            decoded.key = Some(self.load_and_decode(Side::Key, key).await);
        }
        if let Some(value) = &record.value {
            decoded.value = Some(self.load_and_decode(Side::Value, value).await);
        }
        decoded
    }

    /// Decodes a key or a value, after a request for its schema if that is needed. Safe to cancel.
    pub async fn load_and_decode(&mut self, side: Side, framed: &Framed<'_>) -> Decoded {
        let id = framed.id;
        loop {
            if let Some(schema) = self.schemas.get(&id) {
                let (format, message) = (Some(schema.format()), schema.message_name(framed).map(str::to_owned));
                let or_message = schema.other_message_name(framed).map(str::to_owned);
                let (json, decimal_starts) = match schema.decode_with_decimals(framed) {
                    Ok(decoded) => (Ok(decoded.text), decoded.decimal_starts),
                    Err(mismatch) => (Err(NotDecoded::Mismatch(mismatch)), Vec::new()),
                };
                return Decoded { id, format, message, or_message, json, decimal_starts };
            }
            if let Some(reason) = self.failures.of(side, id, Instant::now()) {
                return Decoded {
                    id,
                    format: None,
                    message: None,
                    or_message: None,
                    json: Err(reason),
                    decimal_starts: Vec::new(),
                };
            }
            Box::pin(self.load(side, id)).await;
        }
    }

    /// Fetches the schema `id`, or remembers why that fails.
    async fn load(&mut self, side: Side, id: SchemaId) {
        let fetch = async { self.registry.parse_and_measure(&self.registry.by_id(id).await?).await };
        let fetched = timeout(self.time_limit, fetch).await.unwrap_or_else(|_| {
            let message = format!("the schema registry has not responded within {:?}", self.time_limit);
            Err(RegistryError::Unreachable(message))
        });
        match fetched {
            Ok((schema, bytes)) => self.keep(id, schema, bytes + OVERHEAD_BYTES),
            Err(error) => self.failures.add(side, id, error, Instant::now()),
        }
    }

    fn keep(&mut self, id: SchemaId, schema: Schema, bytes: usize) {
        if self.kept_bytes + bytes > KEPT_BYTES_MAX {
            self.schemas.clear();
            self.kept_bytes = 0;
        }
        self.schemas.insert(id, schema);
        self.kept_bytes += bytes;
    }
}

impl Failures {
    /// Returns the reason not to request `id` at the time `now`; `None` if there is no such reason.
    fn of(&self, side: Side, id: SchemaId, now: Instant) -> Option<NotDecoded> {
        self.end.filter(|&end| now < end)?;
        let alike = &self.by_class[class_of(side, id)];
        let known = alike.get(&id).or(self.outage.as_ref()).cloned();
        known.or((alike.len() >= FAILURES_MAX).then_some(NotDecoded::NotRequested))
    }

    fn add(&mut self, side: Side, id: SchemaId, error: RegistryError, now: Instant) {
        if self.end.is_some_and(|end| now >= end) {
            *self = Failures::default();
        }
        self.end = Some(now + FAILURES_KEPT);
        let is_outage = error.is_outage();
        let reason = NotDecoded::NoSchema(Arc::new(error));
        if is_outage {
            self.outage = Some(reason);
        } else {
            self.by_class[class_of(side, id)].insert(id, reason);
        }
    }
}

/// Returns the class of an id: small or large, of a key or of a value. Keys that are numbers in eight bytes look like
/// many small ids, and must not use up the requests for values.
fn class_of(side: Side, id: SchemaId) -> usize {
    2 * usize::from(side == Side::Value) + usize::from(!matches!(id, SchemaId::Number(..LARGE_ID)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn missing() -> RegistryError {
        RegistryError::Refused { status: 404, code: 40403, message: "no such schema".to_owned() }
    }

    #[test]
    fn random_ids_cause_few_requests_and_leave_room_for_real_ones() {
        let (mut failures, now, mut requests) = (Failures::default(), Instant::now(), 0);
        for id in (0..1000).map(|index| SchemaId::Number(LARGE_ID + index / 2)) {
            if failures.of(Side::Key, id, now).is_none() {
                failures.add(Side::Key, id, missing(), now);
                requests += 1;
            }
        }
        assert_eq!(requests, FAILURES_MAX);
        assert!(failures.of(Side::Value, SchemaId::Number(i32::MAX), now).is_none());
        assert!(failures.of(Side::Key, SchemaId::Number(100_001), now).is_none());
        assert!(failures.of(Side::Key, SchemaId::Number(LARGE_ID), now + FAILURES_KEPT).is_none());
    }

    #[test]
    fn an_outage_stops_all_requests_for_a_time() {
        let (mut failures, now) = (Failures::default(), Instant::now());
        failures.add(Side::Key, SchemaId::Number(1), RegistryError::Absent, now);
        assert!(failures.of(Side::Key, SchemaId::Guid([0; 16]), now).is_some());
        failures.add(Side::Key, SchemaId::Number(2), missing(), now + FAILURES_KEPT);
        assert!(failures.of(Side::Key, SchemaId::Number(1), now + FAILURES_KEPT).is_none());
    }
}
