//! The action that gives partitions their preferred leaders.

use admin::formatting::plural;
use client::{Admin, ErrorCode, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::{plan, survey, tabs};
use crate::route::{Action, Done};
use crate::ui::Section;
use crate::web::{Call, Command, Param, Problem, within};

/// The largest number of leaders that change in one request, which is below the limit of brokers.
const ELECTIONS_MAX: usize = 1000;

/// The elections of preferred leaders.
#[derive(Serialize, JsonSchema)]
pub struct ElectLeaders {
    /// The number of partitions that get another leader.
    elections: u64,
    #[serde(skip)]
    partitions: Vec<TopicPartition>,
    #[serde(skip)]
    admin: Admin,
}

impl Action for ElectLeaders {
    const NAME: &'static str = "elect-preferred-leaders";
    const TITLE: &'static str = "Elect preferred leaders";
    const SUMMARY: &'static str =
        "Lets the first replica of each partition lead it, in a cluster whose replicas are balanced and in sync.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[];

    async fn plan(call: &Call) -> Result<ElectLeaders, Problem> {
        let status = survey::working_status(call).await?;
        let planned = plan::even(&status).await?;
        if !plan::needs_only_elections(&planned) {
            let advice = "`ottla cluster balance --apply` waits for the replicas, moves them, and then elects.";
            return Err(Problem::new(409, "Replicas have to move first, or are out of sync.").advice(advice));
        }
        Ok(ElectLeaders {
            elections: planned.elections.len() as u64,
            partitions: planned.elections,
            admin: status.admin,
        })
    }

    /// Returns nothing, because the controller elects preferred leaders by itself meanwhile.
    fn basis(&self) -> serde_json::Value {
        serde_json::Value::Null
    }

    fn command(&self, call: &Call) -> Command {
        call.command(&["cluster", "balance"]).flag("--apply", true)
    }

    fn preview(&self) -> Html {
        html! {
            @if self.elections == 0 {
                p { "Each partition has its preferred leader, so nothing will change." }
            } @else {
                p { (plural(self.elections, "partition")) " will get another leader. No records are copied or lost." }
            }
        }
    }

    async fn apply(self, _call: &Call) -> Result<Done, Problem> {
        let mut elected = 0;
        for partitions in self.partitions.chunks(ELECTIONS_MAX) {
            let outcomes =
                within(survey::CHANGE_DEADLINE, self.admin.elect_preferred_leaders(Some(partitions))).await?;
            for (_, outcome) in outcomes {
                match outcome {
                    Ok(()) => elected += 1,
                    // The controller has elected the leader meanwhile.
                    Err(refusal) if refusal.code == ErrorCode::ELECTION_NOT_NEEDED => {}
                    Err(refusal) => return Err(refusal.into()),
                }
            }
        }
        let message = format!("Elected the preferred leaders of {}.", plural(elected, "partition"));
        Ok(Done { message, next: tabs::balance() })
    }
}
