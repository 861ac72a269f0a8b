//! The actions that abort an open transaction through its coordinator, and a hanging one in its partition.

use admin::formatting::plural;
use admin::transactions::{NotHanging, hanging_at};
use client::{Offset, OpenTransaction, PartitionIndex, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, within};

const TRANSACTIONAL_ID: Param =
    Param::new("transactional_id", "Transactional id", ParamKind::Fixed, "The transactional id of the producer.")
        .required();
const TOPIC: Param =
    Param::new("topic", "Topic", ParamKind::Fixed, "The topic with the hanging transaction.").required();
const PARTITION: Param =
    Param::new("partition", "Partition", ParamKind::Integer, "The partition with the hanging transaction.").required();
const START_OFFSET: Param =
    Param::new("start_offset", "Start offset", ParamKind::Integer, "The offset at which the transaction begins.")
        .required();

/// The plan to abort the open transaction of a transactional id.
#[derive(Serialize, JsonSchema)]
pub struct AbortTransaction {
    /// The transactional id whose producer is fenced.
    transactional_id: String,
    /// The id of the producer.
    producer_id: i64,
    /// The time at which the transaction began.
    started_ms: Option<i64>,
    /// The number of partitions in which the transaction's records are discarded.
    partitions: usize,
    /// The topics of those partitions.
    topics: Vec<String>,
}

impl Action for AbortTransaction {
    const NAME: &'static str = "abort-transaction";
    const TITLE: &'static str = "Abort transaction";
    const SUMMARY: &'static str = "Aborts the open transaction of a transactional id, and stops its producer.";
    const SECTION: Section = Section::Transactions;
    const PARAMS: &'static [Param] = &[TRANSACTIONAL_ID];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<AbortTransaction, Problem> {
        let id = call.required(&TRANSACTIONAL_ID);
        let described = within(PART_DEADLINE, call.admin().describe_transaction(id)).await?;
        if described.state != "Ongoing" {
            let message = format!("`{id}` has no open transaction: its state is {}.", described.state);
            return Err(Problem::new(409, message)
                .advice("The result is decided already, so an abort would only stop the producer."));
        }
        let mut topics: Vec<String> = described.partitions.iter().map(|partition| partition.topic.clone()).collect();
        topics.dedup();
        Ok(AbortTransaction {
            transactional_id: id.to_owned(),
            producer_id: described.producer_id,
            started_ms: described.started.map(|started| started.0),
            partitions: described.partitions.len(),
            topics,
        })
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!([self.producer_id, self.started_ms])
    }

    fn command(&self, call: &Call) -> Command {
        call.command(&["txn", "abort"]).arg(&self.transactional_id)
    }

    fn preview(&self) -> Html {
        let advice = ui::text("If the producer begins another transaction before you confirm, that one is aborted.");
        html! {
            p {
                "The transaction's records in " (plural(self.partitions as u64, "partition")) " are discarded, and "
                "consumers of committed records continue after them."
            }
            (ui::facts(vec![
                ("Began", ui::optional(self.started_ms, ui::time)),
                ("Producer", ui::offset(self.producer_id)),
                ("Topics", ui::name(&self.topics.join(", "))),
            ]))
            (ui::callout(Tone::Warning, "The producer is fenced, and has to be started again.", Some(advice)))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        call.admin().abort_transaction(&self.transactional_id).await?;
        Ok(Done {
            message: format!("Aborted the transaction of {}.", self.transactional_id),
            next: links::transactions(),
        })
    }
}

/// The plan to abort a hanging transaction in one partition.
#[derive(Serialize, JsonSchema)]
pub struct AbortHangingTransaction {
    /// The name of the topic.
    topic: String,
    /// The number of the partition.
    partition: i32,
    /// The offset at which the transaction begins.
    start_offset: i64,
    /// The id of the producer.
    producer_id: i64,
    /// The time of the producer's last record in the partition.
    last_record_ms: i64,
    #[serde(skip)]
    open: OpenTransaction,
}

impl Action for AbortHangingTransaction {
    const NAME: &'static str = "abort-hanging-transaction";
    const TITLE: &'static str = "Abort hanging transaction";
    const SUMMARY: &'static str = "Ends a transaction that no coordinator knows, in one partition.";
    const SECTION: Section = Section::Transactions;
    const PARAMS: &'static [Param] = &[TOPIC, PARTITION, START_OFFSET];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<AbortHangingTransaction, Problem> {
        let (topic, partition) = (call.required(&TOPIC).to_owned(), call.number(&PARTITION)?.unwrap_or_default());
        let start_offset = call.number(&START_OFFSET)?.unwrap_or_default();
        let place = TopicPartition { topic: topic.clone(), partition: PartitionIndex(partition) };
        let open =
            within(PART_DEADLINE * 2, hanging_at(&place, Offset(start_offset), call.client(), PART_DEADLINE)).await?;
        let (producer_id, last_record_ms) = (open.producer_id, open.last_write.0);
        Ok(AbortHangingTransaction { topic, partition, start_offset, producer_id, last_record_ms, open })
    }

    fn command(&self, call: &Call) -> Command {
        let command =
            call.command(&["txn", "abort"]).option("--topic", &self.topic).option("--partition", self.partition);
        command.option("--start-offset", self.start_offset)
    }

    fn preview(&self) -> Html {
        html! {
            p { "The transaction's records here are discarded. Consumers of committed records continue after them." }
            (ui::facts(vec![
                ("Producer", ui::offset(self.producer_id)),
                ("Last record", ui::time(self.last_record_ms)),
            ]))
            (ui::callout(Tone::Warning, "The same transaction may have been committed in other partitions.", None))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        call.admin().abort_hanging_transaction(&self.open).await?;
        let message = format!("Aborted the transaction in partition {} of topic {}.", self.partition, self.topic);
        Ok(Done { message, next: links::transactions() })
    }
}

impl From<NotHanging> for Problem {
    fn from(error: NotHanging) -> Problem {
        match error {
            NotHanging::Request(error) => error.into(),
            NotHanging::NotOpen(partition, offset) => {
                Problem::not_found(format!("No open transaction begins at offset {offset} of {partition}."))
            }
            NotHanging::Owned(id) => Problem::new(409, format!("The transaction isn't hanging: it belongs to `{id}`."))
                .advice("Abort it by its transactional id, so that it ends in all its partitions."),
            NotHanging::StateIsStray => Problem::new(409, "The state of the transaction may be in a stray log.")
                .advice("Run `ottla topic adopt __transaction_state` first."),
            NotHanging::MaybeHidden => Problem::new(
                403,
                "The transaction may belong to a transactional id that you may not describe.",
            )
            .advice(
                "Only a user with Describe on all transactional ids and on the cluster can tell that it is hanging.",
            ),
        }
    }
}
