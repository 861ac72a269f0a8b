//! The actions that delete a group, delete its offsets in a topic, and remove a static member.

use std::time::Duration;

use admin::formatting::plural;
use admin::groups::removal::MemberChoice;
use admin::groups::{GroupChangeError, OffsetKind, StoredOffsets, check_readable, removal};
use client::Operation;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Value, json};

use super::progress_loss::{self, LOSE_PROGRESS};
use super::{summary, topic_ids};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Column, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem, within};

/// The parameter that names the group of an action.
pub const GROUP: Param = Param::new("group", "Group", ParamKind::Fixed, "The id of the group.").required();
/// The time for the requests of a plan, which the client would otherwise repeat for much longer.
pub const PLAN_DEADLINE: Duration = Duration::from_secs(6);
const TOPIC: Param =
    Param::new("topic", "Topic", ParamKind::Fixed, "The topic in which the offsets are deleted.").required();
const INSTANCE_ID: Param =
    Param::new("instance_id", "Instance id", ParamKind::Fixed, "The group.instance.id of the member.");
const MEMBER_ID: Param =
    Param::new("member_id", "Member id", ParamKind::Fixed, "The id of a member without a group.instance.id.");
const ROWS_MAX: usize = 100;

/// The plan to delete a group.
#[derive(Serialize, JsonSchema)]
pub struct DeleteGroup {
    /// The id of the group.
    group: String,
    /// Kafka's name for the type of the group.
    #[serde(rename = "type")]
    group_type: &'static str,
    /// The offsets that are deleted with the group, in the topics that the user may describe.
    offsets: Vec<DeletedGroupOffset>,
    #[serde(skip)]
    topic_ids: Value,
}

/// An offset of a group that an action deletes.
#[derive(Serialize, JsonSchema)]
struct DeletedGroupOffset {
    /// The name of the topic.
    topic: String,
    /// The number of the partition.
    partition: i32,
    /// The committed offset, or the start offset of a queue.
    offset: i64,
}

impl Action for DeleteGroup {
    const NAME: &'static str = "delete-group";
    const TITLE: &'static str = "Delete group";
    const SUMMARY: &'static str = "Deletes a group or a queue without members, with all its offsets. The records stay.";
    const SECTION: Section = Section::Groups;
    const PARAMS: &'static [Param] = &[GROUP, LOSE_PROGRESS];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<DeleteGroup, Problem> {
        let (group, admin) = (call.required(&GROUP), call.admin());
        progress_loss::check(call, group)?;
        let checked = async {
            removal::check_deletable(&[group], &admin).await?;
            StoredOffsets::read(group, None, &admin).await
        };
        let stored = within(PLAN_DEADLINE, checked).await?;
        let group_type = stored.described.as_ref().map_or("classic", |group| group.type_name());
        let offsets = Vec::from_iter(stored.offsets.into_iter().map(deleted));
        let topic_ids = topic_ids::of(call, offsets.iter().map(|one| one.topic.as_str()).collect()).await?;
        Ok(DeleteGroup { group: stored.group, group_type, offsets, topic_ids })
    }

    fn basis(&self) -> Value {
        json!([self, self.topic_ids])
    }

    fn command(&self, call: &Call) -> Command {
        progress_loss::command(call, &["group", "delete"]).arg(&self.group)
    }

    fn preview(&self) -> Html {
        html! {
            p {
                "Group " (ui::name(&self.group)) " is deleted with " (plural(self.offsets.len() as u64, "offset"))
                ". Its configs stay."
            }
            @if self.group_type == "streams" { p { "The internal topics of the application stay too." } }
            (offsets_preview(&self.offsets))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        call.admin().delete_groups(&[&self.group]).await.remove(0).1.map_err(GroupChangeError::from)?;
        let next = if self.group_type == "share" { links::queues() } else { links::groups() };
        Ok(Done { message: format!("Deleted group {}.", self.group), next })
    }
}

/// The plan to delete the offsets of a group in one topic.
#[derive(Serialize, JsonSchema)]
pub struct DeleteGroupOffsets {
    /// The id of the group.
    group: String,
    /// The name of the topic.
    topic: String,
    /// The offsets that are deleted.
    offsets: Vec<DeletedGroupOffset>,
    #[serde(skip)]
    stored: StoredOffsets,
    #[serde(skip)]
    topic_ids: Value,
}

impl Action for DeleteGroupOffsets {
    const NAME: &'static str = "delete-offsets";
    const TITLE: &'static str = "Delete offsets";
    const SUMMARY: &'static str = "Deletes the offsets of a group in a topic that its members no longer read.";
    const SECTION: Section = Section::Groups;
    const PARAMS: &'static [Param] = &[GROUP, TOPIC, LOSE_PROGRESS];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<DeleteGroupOffsets, Problem> {
        let (group, topic, admin) = (call.required(&GROUP), call.required(&TOPIC), call.admin());
        progress_loss::check(call, group)?;
        let planned = async {
            let stored = StoredOffsets::read(group, None, &admin).await?;
            let offsets = removal::deletable_offsets(&stored, topic)?.into_iter().map(deleted).collect();
            removal::check_allowed(&[group], Operation::Delete, &admin).await?;
            check_readable(&[topic], &admin).await?;
            Ok::<_, GroupChangeError>((offsets, stored))
        };
        let (offsets, stored) = within(PLAN_DEADLINE, planned).await?;
        let topic_ids = topic_ids::of(call, [topic].into()).await?;
        Ok(DeleteGroupOffsets { group: group.to_owned(), topic: topic.to_owned(), offsets, stored, topic_ids })
    }

    fn basis(&self) -> Value {
        json!([self, self.topic_ids])
    }

    fn command(&self, call: &Call) -> Command {
        progress_loss::command(call, &["group", "delete-offsets"]).arg(&self.group).option("--topic", &self.topic)
    }

    fn preview(&self) -> Html {
        html! {
            p { "The group forgets how far it has read topic " (ui::name(&self.topic)) "." }
            (offsets_preview(&self.offsets))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        removal::delete_offsets(&self.stored, &self.topic, &call.admin()).await?;
        // A group that has neither members nor offsets may be gone.
        let is_left = !self.stored.members().is_empty() || self.stored.offsets.len() > self.offsets.len();
        let is_queue = self.stored.kind == OffsetKind::ShareStart;
        let next = if is_left || is_queue { summary::page_of(&self.group, is_queue) } else { links::groups() };
        Ok(Done { message: format!("Deleted the offsets of group {} in topic {}.", self.group, self.topic), next })
    }
}

fn deleted((partition, offset): (client::TopicPartition, client::Offset)) -> DeletedGroupOffset {
    DeletedGroupOffset { topic: partition.topic, partition: partition.partition.0, offset: offset.0 }
}

fn offsets_preview(offsets: &[DeletedGroupOffset]) -> Html {
    let row =
        |one: &DeletedGroupOffset| vec![ui::name(&one.topic), ui::offset(one.partition.into()), ui::offset(one.offset)];
    let columns = [Column::text("Topic"), Column::number("Partition"), Column::number("Offset")];
    let advice = ui::text("A consumer that comes later begins where auto.offset.reset says: by default at the end.");
    html! {
        @if !offsets.is_empty() {
            (ui::callout(Tone::Warning, "Deleted offsets can't be brought back.", Some(advice)))
            (ui::table("Offsets that are deleted", &columns, offsets.iter().take(ROWS_MAX).map(row).collect()))
            (summary::cut_off(offsets.len(), ROWS_MAX))
        }
    }
}

/// The plan to remove a member from its group.
#[derive(Serialize, JsonSchema)]
pub struct RemoveGroupMember {
    /// The id of the group.
    group: String,
    /// The `group.instance.id` of the member; null if it has none.
    instance_id: Option<String>,
    /// The id of the member.
    member_id: String,
    /// The client id of the member.
    client_id: String,
    /// The host from which the member has joined.
    host: String,
    /// The number of partitions that the member gives up.
    partitions: usize,
    #[serde(skip)]
    members: Vec<client::GroupMember>,
}

impl Action for RemoveGroupMember {
    const NAME: &'static str = "remove-member";
    const TITLE: &'static str = "Remove member";
    const SUMMARY: &'static str =
        "Removes a member that has stopped, so that the others get its partitions before its session ends.";
    const SECTION: Section = Section::Groups;
    const PARAMS: &'static [Param] = &[GROUP, INSTANCE_ID, MEMBER_ID];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<RemoveGroupMember, Problem> {
        let (group, admin) = (call.required(&GROUP), call.admin());
        let choice =
            call.text(&INSTANCE_ID).map(MemberChoice::Instance).or(call.text(&MEMBER_ID).map(MemberChoice::Member));
        let choice =
            choice.ok_or_else(|| Problem::invalid(&INSTANCE_ID, "An instance id or a member id is needed."))?;
        let found = async {
            let members = removal::members(group, choice, &admin).await?;
            removal::check_allowed(&[group], Operation::Read, &admin).await.map(|()| members)
        };
        let members = within(PLAN_DEADLINE, found).await?;
        let member = members[0].clone();
        Ok(RemoveGroupMember {
            group: group.to_owned(),
            instance_id: member.instance_id,
            member_id: member.member_id,
            host: member.host.trim_start_matches('/').to_owned(),
            client_id: member.client_id,
            partitions: member.assigned.len(),
            members,
        })
    }

    fn command(&self, call: &Call) -> Command {
        let command = call.command(&["group", "remove-member"]).arg(&self.group);
        match &self.instance_id {
            Some(instance) => command.option("--instance-id", instance),
            None => command.option("--member-id", &self.member_id),
        }
    }

    fn preview(&self) -> Html {
        html! {
            p {
                "Client " (ui::name(&self.client_id)) " at " (ui::name(&self.host)) " gives up "
                (plural(self.partitions as u64, "partition")) ", and the group rebalances."
            }
            (ui::note("A member that is still running joins again."))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        removal::remove_members(&self.group, &self.members, &call.admin()).await?;
        let message = format!("Removed member {}.", self.instance_id.unwrap_or(self.member_id));
        Ok(Done { message, next: links::group(&self.group) })
    }
}
