//! The action that adds partitions to a topic.

use admin::formatting::plural;
use admin::topics::configs::TopicConfigs;
use admin::topics::internal::InternalTopicChange;
use client::ErrorCode;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::new_partitions;
use super::settings_field::at_field;
use crate::links;
use crate::pages::topics::findings::{self, TopicFinding};
use crate::pages::topics::lookup::{self, ID, TOPIC};
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem};

const PARTITIONS: Param =
    Param::new("partitions", "Partitions", ParamKind::Integer, "The new number of partitions, larger than now.")
        .required();

/// The plan to add partitions to a topic.
#[derive(Serialize, JsonSchema)]
pub struct AddPartitions {
    /// The name of the topic.
    topic: String,
    /// The id of the topic.
    id: String,
    /// The number of partitions that the topic has now.
    partitions_before: u64,
    /// The number of partitions that the topic will have.
    partitions: i32,
    /// The risks of the plan.
    warnings: Vec<TopicFinding>,
}

impl Action for AddPartitions {
    const NAME: &'static str = "add-partitions";
    const TITLE: &'static str = "Add partitions";
    const SUMMARY: &'static str = "Adds empty partitions to a topic. Partitions can't be removed again.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ID, PARTITIONS];

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(lookup::prefilled_id(call).await)
    }

    async fn plan(call: &Call) -> Result<AddPartitions, Problem> {
        let (admin, topic) = (call.admin(), lookup::previewed_topic(call).await?);
        lookup::refuse_internal(&topic, InternalTopicChange::MorePartitions)?;
        let (before, partitions) = (topic.partitions.len() as u64, call.number::<i32>(&PARTITIONS)?.unwrap_or(0));
        let Some(after) = u64::try_from(partitions).ok().filter(|after| *after > before) else {
            let message = format!("The topic has {} already. Choose a larger number.", plural(before, "partition"));
            return Err(Problem::invalid(&PARTITIONS, message));
        };
        let validated = admin.validate_partitions(&topic.name, partitions).await;
        validated.map_err(|error| at_field(error.into(), &[(ErrorCode::INVALID_PARTITIONS, PARTITIONS)]))?;
        let moved = format!("About {} % of the keys will go to another partition.", moved_keys_percent(before, after));
        let advice = "Their old records stay where they are, so consumers may get a new record before an older one.";
        let mut warnings = vec![TopicFinding::warning(&moved).advice(advice)];
        // Adding partitions needs no permission to read the configs.
        if TopicConfigs(&lookup::configs(call, &topic.name).await.unwrap_or_default()).is_compacted() {
            let message = "The topic is compacted. A key that moves keeps its old value in the old partition.";
            warnings.push(TopicFinding::new(Tone::Bad, message).advice("A tombstone no longer deletes that value."));
        }
        Ok(AddPartitions {
            id: topic.id.to_string(),
            topic: topic.name,
            partitions_before: before,
            partitions,
            warnings,
        })
    }

    fn command(&self, call: &Call) -> Command {
        call.command(&["topic", "alter"]).arg(&self.topic).option("--partitions", self.partitions)
    }

    fn preview(&self) -> Html {
        html! {
            (ui::facts(vec![("Now", ui::count(self.partitions_before)), ("Then", ui::count(self.partitions))]))
            (findings::callouts(&self.warnings))
            (ui::note("A group with auto.offset.reset=latest may skip the first records of a new partition."))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let admin = call.admin();
        admin.create_partitions(&self.topic, self.partitions).await?;
        new_partitions::wait_until_served(call, &self.topic, self.partitions_before as usize).await;
        let message = format!("Topic {} now has {} partitions.", self.topic, self.partitions);
        Ok(Done { message, next: links::topic_partitions(&self.topic) })
    }
}

/// Returns the percentage of keys whose hash has another remainder with `after` partitions than with `before`.
fn moved_keys_percent(before: u64, after: u64) -> u64 {
    // Of each `after` hashes, as many keep their remainder on average as the greatest common divisor says.
    let (mut divisor, mut rest) = (after, before);
    while rest > 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    (after - divisor) * 100 / after
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_share_of_moved_keys_is_that_of_all_hashes() {
        for (before, after) in [(1, 2), (3, 6), (3, 4), (4, 6), (12, 13), (10, 100)] {
            let moved = (0..before * after).filter(|hash| hash % before != hash % after).count() as u64;
            assert_eq!(moved_keys_percent(before, after), moved * 100 / (before * after), "{before} to {after}");
        }
    }
}
