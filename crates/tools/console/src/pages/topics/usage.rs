//! Finds the groups and the connections that use a topic.

use std::cmp::Reverse;
use std::time::Duration;

use admin::dead_letters::queue_of_progress;
use client::{ClientConnection, ClientFilter, GroupScope, Operation, SurveyedGroup};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::findings::{self, UnknownFigures};
use crate::links;
use crate::ui::{self, Column, Tone};
use crate::web::{Call, PART_DEADLINE, Problem, sentence, within};

/// The largest number of groups that a preview shows.
const PREVIEWED_GROUPS_MAX: usize = 10;

/// A group that reads a topic, or has offsets in it.
#[derive(Serialize, JsonSchema)]
pub struct TopicGroup {
    /// The id of the group.
    pub id: String,
    /// The type of the group: `classic`, `consumer`, `share` or `streams`.
    #[serde(rename = "type")]
    pub group_type: String,
    /// The state of the group, such as `Stable`.
    pub state: String,
    /// The number of members; null if it is unknown.
    pub members: Option<u64>,
    /// The number of offsets in this topic that the group has still to read; null if it is unknown.
    pub lag: Option<u64>,
}

impl TopicGroup {
    /// Returns the facts about `group` that the pages of a topic show.
    pub fn of(group: &SurveyedGroup) -> TopicGroup {
        TopicGroup {
            id: group.listing.group_id.clone(),
            group_type: group.listing.group_type.clone(),
            state: group.listing.state.clone(),
            members: group.member_count().map(|count| count as u64),
            lag: group.lag().and_then(|lag| u64::try_from(lag).ok()),
        }
    }

    /// Shows the id of the group as a link to its page.
    fn link(&self) -> Html {
        ui::link(&self.id, if self.group_type == "share" { links::queue(&self.id) } else { links::group(&self.id) })
    }
}

/// Shows `groups` as a table.
pub fn groups_table(groups: &[TopicGroup]) -> Html {
    let columns = [
        Column::text("Group"),
        Column::text("Type"),
        Column::text("State"),
        Column::number("Members"),
        Column::number("Lag"),
    ];
    let row = |group: &TopicGroup| {
        let (members, lag) = (findings::count(group.members), findings::count(group.lag));
        let state = ui::badge(if group.state == "Stable" { Tone::Good } else { Tone::Neutral }, &group.state);
        match queue_of_progress(&group.id) {
            Some(_) => vec![group.link(), ui::badge(Tone::Neutral, "Internal"), state, members, ui::dash()],
            None => vec![group.link(), ui::text(&group.group_type), state, members, lag],
        }
    };
    ui::table("Groups that read the topic", &columns, groups.iter().map(row).collect())
}

/// Shows the first few of `groups` for a preview, and nothing if there are none.
pub fn first_groups(groups: &[TopicGroup]) -> Html {
    html! { @if !groups.is_empty() { (groups_table(&groups[..groups.len().min(PREVIEWED_GROUPS_MAX)])) } }
}

/// Returns the groups that read `topic`, the largest lag first, and the reasons why some may be missing.
pub async fn groups(call: &Call, topic: &str) -> (Vec<SurveyedGroup>, UnknownFigures) {
    let (mut survey, mut unknown) = (call.client().survey(PART_DEADLINE), UnknownFigures::default());
    let admin = call.admin();
    // Without Describe on the cluster, brokers list only the groups that the user may describe.
    let (surveyed, is_list_partial) = tokio::join!(
        survey.groups(GroupScope::Topic(topic)),
        within(PART_DEADLINE, admin.is_unauthorized_on_cluster(Operation::Describe)),
    );
    let mut groups = unknown.note(surveyed.map_err(Problem::from)).unwrap_or_default();
    groups.sort_by_cached_key(|group| Reverse(group.known_lag()));
    if unknown.note(is_list_partial) == Some(true) || survey.has_denied_groups() {
        unknown.add(
            Problem::new(403, "Groups that you may not describe are left out, and may read the topic too.")
                .advice("A user with Describe on the cluster and on all groups sees them."),
        );
    }
    for gap in survey.into_gaps() {
        let missing = if gap.is_coordinator { "Groups may be missing" } else { "The lag is incomplete" };
        unknown.add(Problem {
            code: None,
            message: sentence(&format!("{missing}: {gap}")),
            ..Problem::from(&gap.error)
        });
    }
    (groups, unknown)
}

/// Returns the connections that use `topic`, with those that were closed within the time `closed_within`, and the
/// reasons why some may be missing.
pub async fn connections(call: &Call, topic: &str, closed_within: Duration) -> (Vec<ClientConnection>, UnknownFigures) {
    let filter = ClientFilter { topic: Some(topic.to_owned()), closed_within, ..ClientFilter::default() };
    // The monitor gives up on a silent node before the page gives up on the monitor.
    let mut monitor = call.admin().client_monitor().with_patience(PART_DEADLINE * 2 / 3);
    let mut unknown = UnknownFigures::default();
    let activity = async {
        call.check_sees_cluster().map_err(without_connections)?;
        within(PART_DEADLINE, monitor.snapshot(&filter)).await
    };
    let Some(activity) = unknown.note(activity.await) else {
        return (Vec::new(), unknown);
    };
    for node in &activity.nodes {
        match &node.unknown {
            Some(client::UnknownClients::Request(error)) if Problem::from(error).is_denied() => {
                unknown.add(without_connections(error.into()));
            }
            Some(client::UnknownClients::OtherSoftware) => unknown.add(Problem::only_ottla("its connections")),
            _ => {
                let reason = admin::clients::unknown(node).or_else(|| admin::clients::missing(node));
                reason.into_iter().for_each(|reason| unknown.add(Problem::new(503, sentence(&reason))));
            }
        }
    }
    (activity.connections, unknown)
}

fn without_connections(denial: Problem) -> Problem {
    Problem { message: "Connections are shown only with the Describe permission on the cluster.".to_owned(), ..denial }
}
