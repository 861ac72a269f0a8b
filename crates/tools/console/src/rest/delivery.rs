//! Writes the records of a request, and reports what is known about each.

use std::time::Duration;

use admin::topics::registry_topic::{SchemaLoss, SchemaLossError};
use client::{Delivered, Delivery, Header, Producer, ProducerRecord, SendError};
use tokio::time::timeout;

use super::error::{DENIED, RestError};
use super::new_record::NewRecord;
use crate::web::{Call, DELIVERY_DEADLINE, Problem, sentence, within};

/// The longest time to find a topic, which includes its automatic creation.
pub const METADATA_DEADLINE: Duration = Duration::from_secs(10);

/// The error codes that one version of the API has for things that don't exist.
pub struct NotFoundCodes {
    /// The code for an unknown topic.
    pub topic: u32,
    /// The code for an unknown partition.
    pub partition: u32,
}

/// Writes `records` to `topic`, and returns the result of each, in order. After an error none was written.
pub async fn store(
    call: &Call,
    topic: &str,
    records: &[NewRecord],
    not_found: &NotFoundCodes,
) -> Result<Vec<Result<Delivered, RestError>>, RestError> {
    // Only the topics of systems begin so, and the check costs a request.
    if topic.starts_with('_') {
        refuse_registry_topic(call, topic).await?;
    }

    let producer = call.producer();
    let count =
        within(METADATA_DEADLINE, producer.partition_count(topic)).await.map_err(|problem| match problem.status {
            404 => RestError::from(problem).with_code(not_found.topic),
            _ => failure_of_lookup(problem),
        })?;
    let mut named = records.iter().filter_map(|record| record.partition);
    if let Some(missing) = named.find(|partition| !usize::try_from(partition.0).is_ok_and(|index| index < count)) {
        let message = format!("Nothing was written, because topic `{topic}` has no partition {missing}.");
        return Err(RestError::new(404, message).with_code(not_found.partition));
    }
    let mut deliveries = Vec::with_capacity(records.len());
    let sending = async {
        for record in records {
            deliveries.push(send(producer, topic, record).await);
        }
    };
    if timeout(DELIVERY_DEADLINE, sending).await.is_err() {
        let blocked = || Err(SendError::Blocked { reason: "the producer is busy", after: DELIVERY_DEADLINE });
        deliveries.resize_with(records.len(), blocked);
    }
    producer.end_batches(topic);
    let mut results = Vec::with_capacity(records.len());
    for delivery in deliveries {
        // The producer ends each delivery by its own deadline.
        results.push(match delivery {
            Ok(delivery) => result_of(delivery).await.map_err(|error| RestError::from(Problem::of_sent(error))),
            Err(error) => Err(Problem::from(error).into()),
        });
    }
    // A user who may not write gets the status that says so, and not a success with a list of errors.
    let is_denied = results.iter().all(|result| result.as_ref().is_err_and(|error| error.error_code == DENIED));
    match results.first() {
        Some(Err(error)) if is_denied => Err(error.clone()),
        _ => Ok(results),
    }
}

async fn result_of(delivery: Delivery) -> Result<Delivered, SendError> {
    match delivery.now() {
        Some(result) => result,
        None => delivery.await,
    }
}

/// Refuses the topic of the schema registry. These APIs have no field for the user's consent.
async fn refuse_registry_topic(call: &Call, topic: &str) -> Result<(), RestError> {
    match SchemaLoss::Write.refuse(&call.admin(), &[topic]).await {
        Ok(()) => Ok(()),
        Err(SchemaLossError::Request(error)) => Err(failure_of_lookup(error.into())),
        Err(refused) => {
            let problem = Problem::new(400, sentence(&refused.to_string()));
            Err(problem.advice("`ottla produce --lose-schemas` writes there anyway.").into())
        }
    }
}

async fn send(producer: &Producer, topic: &str, record: &NewRecord) -> Result<Delivery, SendError> {
    let headers = record.headers.iter().map(|(name, value)| Header { key: name.as_bytes(), value: value.as_deref() });
    let headers: Vec<Header<'_>> = headers.collect();
    let (key, value) = (record.key.as_deref(), record.value.as_deref());
    let NewRecord { partition, timestamp, .. } = *record;
    producer.send(ProducerRecord { topic, partition, key, value, headers: &headers, timestamp }).await
}

/// Returns the error of a request that has failed before its first record was sent. The status 504 would say that the
/// outcome is unknown.
pub fn failure_of_lookup(problem: Problem) -> RestError {
    if !matches!(problem.status, 503 | 504) {
        return problem.needing("Write on the topic, and Create too if the topic doesn't exist yet").into();
    }
    Problem { status: 503, message: format!("Nothing was written. {}", problem.message), ..problem }.into()
}

#[cfg(test)]
mod tests {
    use client::{ErrorCode, Refusal, RequestError};

    use super::*;
    use crate::rest::error::RETRIABLE;

    #[test]
    fn a_lookup_that_times_out_has_written_nothing() {
        let failure = failure_of_lookup(Problem::new(504, "Late."));
        assert_eq!((failure.status, failure.message.as_str()), (503, "Nothing was written. Late."));
    }

    #[test]
    fn a_record_is_reported_as_not_stored_only_if_that_is_certain() {
        let refused =
            |code| SendError::from(RequestError::from(Refusal { subject: String::new(), code, message: None }));
        for (error, error_code, is_unknown) in [
            (refused(ErrorCode::MESSAGE_TOO_LARGE), 413, false),
            (refused(ErrorCode::TOPIC_AUTHORIZATION_FAILED), DENIED, false),
            (SendError::Expired { after: DELIVERY_DEADLINE }, RETRIABLE, false),
            (refused(ErrorCode::NOT_ENOUGH_REPLICAS), RETRIABLE, true),
            (refused(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER), RETRIABLE, true),
            (SendError::Closed, RETRIABLE, true),
        ] {
            let failure = RestError::from(Problem::of_sent(error));
            assert_eq!(
                (failure.error_code, failure.message.contains("unknown")),
                (error_code, is_unknown),
                "{failure:?}"
            );
        }
    }
}
