//! The action that sends one dead letter of a queue, or all, back to the partitions of their jobs.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use admin::dead_letters::{LetterId, Redrive, RedriveError, RedriveTally};
use admin::formatting::plural;
use client::{Offset, Operation, PartitionIndex, TransactionError};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::removal::GROUP;
use super::topic_ids;
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem, sentence, within};

const FROM_TOPIC: Param = Param::new(
    "from_topic",
    "Dead-letter topic",
    ParamKind::Fixed,
    "The dead-letter topic. The default is the one that the queue's settings name.",
);
const LETTER: Param = Param::new(
    "letter",
    "Letter",
    ParamKind::Fixed,
    "The only letter to send, as PARTITION:OFFSET. The default is all.",
);
/// The time after which a plan stops counting letters.
const COUNT_TIME: Duration = Duration::from_secs(3);
const PLAN_DEADLINE: Duration = Duration::from_secs(20);

/// The dead letters that go back to their queue. Each letter is sent only once.
#[derive(Default, Serialize, JsonSchema)]
pub struct SendBack {
    /// The number of jobs for each topic.
    jobs: BTreeMap<String, u64>,
    /// The number of letters whose job or partition is gone.
    gone: u64,
    /// The warning about letters that can't prove their jobs; null without such letters.
    warning: Option<String>,
    /// True if the plan has not counted all letters.
    may_have_more: bool,
    /// The offsets of the dead-letter topic that the plan covers, by partition.
    #[serde(skip)]
    unread: BTreeMap<PartitionIndex, Range<Offset>>,
    /// The ids of the dead-letter topic and of the topics in `jobs`.
    #[serde(skip)]
    topic_ids: Value,
}

impl Action for SendBack {
    const NAME: &'static str = "redrive";
    const TITLE: &'static str = "Send back";
    const SUMMARY: &'static str = "Gives the jobs of dead letters to their queue again, each letter once.";
    const SECTION: Section = Section::Queues;
    const PARAMS: &'static [Param] = &[GROUP, FROM_TOPIC, LETTER];

    async fn plan(call: &Call) -> Result<SendBack, Problem> {
        let (mut plan, letter) = (SendBack::default(), letter(call)?);
        let count = async {
            let mut redrive = Redrive::plan(call.client(), call.required(&GROUP), call.text(&FROM_TOPIC)).await?;
            if let Some(ends) = call.previewed_choices::<Vec<(i32, i64)>>() {
                redrive.end_at(&ends.into_iter().map(|(index, end)| (PartitionIndex(index), Offset(end))).collect());
            }
            plan.unread = redrive.unread().collect();
            let letters = redrive.topic().to_owned();
            let mut tally = RedriveTally::default();
            plan.may_have_more = !run(redrive, letter, COUNT_TIME, &mut tally).await?;
            plan.warning = tally.unchecked_warning().map(|warning| sentence(&warning));
            plan.gone = tally.gone;
            plan.jobs = tally.sent;
            Ok::<_, RedriveError>(letters)
        };
        let letters = within(PLAN_DEADLINE, count).await.map_err(|problem| match problem.status {
            504 => problem.advice("Nothing was sent. Try again."),
            _ => problem,
        })?;
        let topics = Vec::from_iter(plan.jobs.keys().map(String::as_str));
        if let Some(topic) = call.admin().unauthorized_topics(&topics, Operation::Write).await?.first() {
            return Err(Problem::new(403, format!("You may not write to topic `{topic}`.")));
        }
        plan.topic_ids = topic_ids::of(call, topics.into_iter().chain([&*letters]).collect()).await?;
        Ok(plan)
    }

    fn basis(&self) -> Value {
        json!([self.topic_ids, Vec::from_iter(self.unread.values().map(|offsets| offsets.start.0))])
    }

    fn choices(&self) -> Value {
        self.unread.iter().map(|(partition, offsets)| json!([partition.0, offsets.end.0])).collect()
    }

    fn command(&self, call: &Call) -> Command {
        let command = call.command(&["group", "redrive"]).arg(call.required(&GROUP));
        command
            .option_some("--from-topic", call.text(&FROM_TOPIC))
            .option_some("--only", call.text(&LETTER))
            .flag("--execute", true)
    }

    fn preview(&self) -> Html {
        let gone =
            format!("The job or the partition of {} is gone. No later run tries again.", plural(self.gone, "letter"));
        html! {
            @for (topic, count) in &self.jobs {
                p { "Topic " (ui::link(topic, links::records(topic))) " gets " (plural(*count, "job")) " again." }
            }
            @if self.may_have_more {
                p { "Further letters that wait now are not counted here, and are sent too." }
            } @else if self.jobs.is_empty() {
                p { "No job waits to be sent back." }
            }
            @if self.gone > 0 { (ui::callout(Tone::Warning, gone, None)) }
            @if let Some(warning) = &self.warning { (ui::callout(Tone::Warning, warning, None)) }
            (ui::note("A job keeps its partition, key, value and headers. Other groups of the topic get it too."))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let queue = call.required(&GROUP);
        let mut redrive = Redrive::start(call.client(), queue, call.text(&FROM_TOPIC)).await?;
        redrive.end_at(&self.unread.iter().map(|(partition, offsets)| (*partition, offsets.end)).collect());
        let mut tally = RedriveTally::default();
        let ended = run(redrive, letter(call)?, Duration::MAX, &mut tally).await;

        let message = format!("Sent {} back.", plural(tally.sent_total(), "letter"));
        ended.map_err(|error| Problem::from(error).advice(format!("{message} A repetition sends no job twice.")))?;
        Problem::check(&tally.results()).map_err(|problem| problem.advice(message.clone()))?;
        Ok(Done { message, next: links::queue(queue) })
    }
}

/// Counts the letters that `redrive` handles within about `time`: the `only` one, or all. Returns whether it has come
/// to the end.
async fn run(
    mut redrive: Redrive,
    only: Option<LetterId>,
    time: Duration,
    tally: &mut RedriveTally,
) -> Result<bool, RedriveError> {
    if let Some(letter) = only {
        tally.add(redrive.only(letter).await?);
        return Ok(true);
    }

    let began = Instant::now();
    while let Some(letters) = redrive.next_round().await? {
        tally.extend(letters);
        if began.elapsed() > time {
            return Ok(false);
        }
        tokio::task::yield_now().await;
    }
    Ok(true)
}

fn letter(call: &Call) -> Result<Option<LetterId>, Problem> {
    call.text(&LETTER).map(str::parse).transpose().map_err(|why| Problem::invalid(&LETTER, format!("Letter: {why}.")))
}

impl From<RedriveError> for Problem {
    fn from(error: RedriveError) -> Problem {
        match error {
            RedriveError::Request(error) => error.into(),
            RedriveError::Read(error) => error.into(),
            RedriveError::Transaction(TransactionError::Request(error)) => (&*error).into(),
            other => Problem::new(409, sentence(&other.to_string())),
        }
    }
}
