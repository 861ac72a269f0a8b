//! The members of a group with their partitions, and the tasks and the topology of a streams group.

use client::{AnyGroup, GroupMember, StreamsMember, StreamsTask, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::summary::{self, GroupSummary, TOPICS_SHOWN};
use crate::links;
use crate::ui::{self, Column};
use crate::web::Url;

const MEMBER_ROWS_MAX: usize = 200;

/// A member of a group.
#[derive(Serialize, JsonSchema)]
pub struct GroupMemberView {
    /// The member id.
    pub id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    /// The client id.
    pub client_id: String,
    /// The host from which the member has joined.
    pub host: String,
    /// The partitions that the member reads now.
    pub assignment: Vec<AssignedPartitions>,
    /// The partitions that the member will read after the rebalance; null if they are the present ones, or unknown.
    pub target_assignment: Option<Vec<AssignedPartitions>>,
    /// The tasks of a member of a streams group.
    pub tasks: Option<MemberTasks>,
}

/// The partitions of one topic that a member reads.
#[derive(Serialize, JsonSchema)]
pub struct AssignedPartitions {
    /// The name of the topic.
    topic: String,
    /// The numbers of the partitions.
    partitions: Vec<i32>,
}

/// The tasks of a member of a streams group, with names such as `0_3`.
#[derive(Serialize, JsonSchema)]
pub struct MemberTasks {
    /// The id of the process in which the member is a thread.
    process_id: String,
    /// The address for interactive queries.
    endpoint: Option<String>,
    /// The tasks that the member runs.
    active: Vec<String>,
    /// The tasks of whose state the member keeps a copy.
    standby: Vec<String>,
    /// The tasks whose state the member loads in order to take them over.
    warmup: Vec<String>,
}

/// A part of the topology of a streams group.
#[derive(Serialize, JsonSchema)]
pub struct GroupSubtopology {
    /// The id with which the names of the subtopology's tasks begin.
    id: String,
    /// The topics from outside the application that the subtopology reads.
    source_topics: Vec<String>,
    /// The internal topics that the subtopology reads.
    repartition_topics: Vec<String>,
    /// The internal topics in which the subtopology keeps its state.
    changelog_topics: Vec<String>,
}

impl GroupMemberView {
    /// Returns whether the member has a partition.
    pub fn reads(&self, topic: &str, partition: i32) -> bool {
        self.assignment.iter().any(|assigned| assigned.topic == topic && assigned.partitions.contains(&partition))
    }

    /// Returns the words by which an operator finds the member's process.
    pub fn in_words(&self) -> String {
        format!(
            "{:.100} at {}",
            self.instance_id.as_ref().unwrap_or(&self.client_id),
            self.host.trim_start_matches('/')
        )
    }
}

/// Returns the members of `group`, sorted by instance id and client id.
pub fn of(group: &AnyGroup) -> Vec<GroupMemberView> {
    let tasks = if let AnyGroup::Streams(_, application) = group { application.members.as_slice() } else { &[] };
    let view = |(index, member): (usize, &GroupMember)| GroupMemberView {
        id: member.member_id.clone(),
        instance_id: member.instance_id.clone(),
        client_id: member.client_id.clone(),
        // Kafka writes a slash before the address.
        host: member.host.trim_start_matches('/').to_owned(),
        assignment: by_topic(&member.assigned),
        target_assignment: member.target.as_deref().filter(|target| *target != member.assigned).map(by_topic),
        tasks: tasks.get(index).map(tasks_of),
    };
    let mut members: Vec<GroupMemberView> = group.description().members.iter().enumerate().map(view).collect();
    members.sort_by(|a, b| (&a.instance_id, &a.client_id, &a.id).cmp(&(&b.instance_id, &b.client_id, &b.id)));
    members
}

fn by_topic(partitions: &[TopicPartition]) -> Vec<AssignedPartitions> {
    let assigned = |of_topic: &[TopicPartition]| {
        let mut partitions: Vec<i32> = of_topic.iter().map(|partition| partition.partition.0).collect();
        partitions.sort_unstable();
        AssignedPartitions { topic: of_topic[0].topic.clone(), partitions }
    };
    partitions.chunk_by(|a, b| a.topic == b.topic).map(assigned).collect()
}

fn tasks_of(member: &StreamsMember) -> MemberTasks {
    let names = |tasks: &[StreamsTask]| -> Vec<String> { tasks.iter().map(StreamsTask::to_string).collect() };
    MemberTasks {
        process_id: member.process_id.clone(),
        endpoint: member.endpoint.clone(),
        active: names(&member.active),
        standby: names(&member.standby),
        warmup: names(&member.warmup),
    }
}

/// Returns the subtopologies of a streams group; none for other groups.
pub fn topology(group: &AnyGroup) -> Vec<GroupSubtopology> {
    let AnyGroup::Streams(_, application) = group else { return Vec::new() };
    let subtopologies = application.subtopologies.iter().map(|one| GroupSubtopology {
        id: one.id.clone(),
        source_topics: one.source_topics.clone(),
        repartition_topics: one.repartition_topics.clone(),
        changelog_topics: one.changelog_topics.clone(),
    });
    subtopologies.collect()
}

/// Shows the members with their partitions or tasks.
pub fn table(group: &GroupSummary, members: &[GroupMemberView]) -> Html {
    let mut columns = vec![Column::text("Client"), Column::text("Host")];
    match group.group_type.as_str() {
        "streams" => columns.extend(["Active tasks", "Standby tasks", "Endpoint"].map(Column::text)),
        _ => columns.push(Column::text("Partitions")),
    }
    let is_removable = !["streams", "share"].contains(&group.group_type.as_str());
    let has_instances = is_removable && members.iter().any(|member| member.instance_id.is_some());
    columns.extend(has_instances.then(|| Column::text("Instance id")));
    columns.extend(is_removable.then(Column::buttons));
    let row = |member: &GroupMemberView| {
        let mut cells =
            vec![html! { (ui::name(&member.client_id)) (ui::note(ui::name(&member.id))) }, ui::name(&member.host)];
        match &member.tasks {
            Some(tasks) => cells.extend([
                task_names(&tasks.active),
                task_names(&[&tasks.standby[..], &tasks.warmup[..]].concat()),
                ui::optional(tasks.endpoint.as_deref(), ui::name),
            ]),
            None => cells.push(html! {
                (assignment(&member.assignment))
                @if let Some(target) = &member.target_assignment {
                    (ui::note(html! { "After the rebalance: " (assignment(target)) }))
                }
            }),
        }
        let (instance, remove) = (member.instance_id.as_deref(), Url::action("remove-member").with("group", &group.id));
        let (param, id) = instance.map_or(("member_id", member.id.as_str()), |instance| ("instance_id", instance));
        cells.extend(has_instances.then(|| ui::optional(instance, ui::name)));
        cells.extend(is_removable.then(|| ui::button("Remove", remove.with(param, id))));
        cells
    };
    html! {
        (ui::table("Members", &columns, members.iter().take(MEMBER_ROWS_MAX).map(row).collect()))
        (summary::cut_off(members.len(), MEMBER_ROWS_MAX))
    }
}

fn task_names(tasks: &[String]) -> Html {
    if tasks.is_empty() { ui::dash() } else { ui::name(&tasks.join(", ")) }
}

fn assignment(topics: &[AssignedPartitions]) -> Html {
    html! {
        @for one in topics.iter().take(TOPICS_SHOWN) {
            div { (ui::link(&one.topic, links::topic(&one.topic))) " " span.muted { (ranges(&one.partitions)) } }
        }
        @if topics.is_empty() { (ui::dash()) }
        (summary::more(topics.len(), TOPICS_SHOWN))
    }
}

/// Writes sorted numbers with runs as ranges, such as `0–3, 7`.
fn ranges(numbers: &[i32]) -> String {
    let range = |run: &[i32]| match run {
        [first, .., last] => format!("{first}–{last}"),
        _ => run[0].to_string(),
    };
    numbers.chunk_by(|a, b| a.checked_add(1) == Some(*b)).map(range).collect::<Vec<_>>().join(", ")
}

/// Shows the subtopologies with their topics.
pub fn topology_table(subtopologies: &[GroupSubtopology]) -> Html {
    let topics = |names: &[String]| {
        html! {
            @for name in names { div { (ui::link(name, links::topic(name))) } }
            @if names.is_empty() { (ui::dash()) }
        }
    };
    let row = |one: &GroupSubtopology| {
        vec![
            ui::name(&one.id),
            topics(&one.source_topics),
            topics(&one.repartition_topics),
            topics(&one.changelog_topics),
        ]
    };
    let columns = ["Subtopology", "Sources", "Repartition topics", "Changelogs"].map(Column::text);
    ui::table("Subtopologies", &columns, subtopologies.iter().map(row).collect())
}

#[cfg(test)]
mod tests {
    #[test]
    fn runs_of_partitions_become_ranges() {
        assert_eq!(super::ranges(&[0, 1, 2, 3, 7, 9, 10]), "0–3, 7, 9–10");
        assert_eq!(super::ranges(&[]), "");
    }
}
