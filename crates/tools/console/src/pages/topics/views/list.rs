//! The list of topics: which exist, how large they are, and which have a problem.

use std::cmp::Reverse;
use std::collections::HashMap;

use admin::formatting::plural;
use admin::topics::configs::TopicConfigs;
use admin::topics::replication::replication_factor;
use client::{Operation, Refusal, ResourceType, Topic, TopicConfig};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::pages::topics::activity::{self, TopicActivity};
use crate::pages::topics::findings::{self, UnknownFigures};
use crate::pages::topics::health::{self, Evidence, TopicHealth};
use crate::pages::topics::lookup;
use crate::pages::topics::reports::{Bounds, NamedPartition, Replicas, partitions_of};
use crate::pages::topics::role::{self, TopicRole};
use crate::route::View;
use crate::ui::{self, Column, LIMIT, Order, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Problem, Url, within};

const NAME: Param =
    Param::new("name", "Name", ParamKind::Text, "A text that the names contain, in upper or lower case.");
const ORDERS: &[(&str, &str)] =
    &[("problems", "Problems first"), ("name", "Name"), ("partitions", "Most partitions"), ("size", "Largest")];
const ORDER: Param =
    Param::new("order", "Order", ParamKind::Choice(ORDERS), "The order of the topics.").default("problems");
const PROBLEMS: Param = Param::new(
    "problems",
    "Only problems",
    ParamKind::Flag,
    "Lists only topics with a partition whose leader is missing or silent, that has a replica out of sync, or whose \
     state is unknown.",
);
const INTERNAL: Param = Param::new(
    "internal",
    "Internal topics",
    ParamKind::Flag,
    "Includes internal topics, such as `__consumer_offsets`. Those with a problem are always included.",
);

/// One page of the topics that the user may describe.
#[derive(Serialize, JsonSchema)]
pub struct TopicList {
    /// The topics on this page.
    topics: Vec<ListedTopic>,
    /// The place of this page among all topics that match.
    paging: Paging,
    /// The number of topics without the internal ones, whether they match or not.
    total_topics: u64,
    /// The number of partitions of all topics without the internal ones.
    total_partitions: u64,
    /// The number of topics that the filter for problems lists.
    topics_with_problems: u64,
    /// The reasons why figures are null.
    unknown_reasons: UnknownFigures,
}

/// A topic in the list of topics.
#[derive(Serialize, JsonSchema)]
struct ListedTopic {
    /// The name of the topic.
    name: String,
    /// The id of the topic.
    id: String,
    /// `true` for a topic that the brokers use themselves.
    internal: bool,
    /// The reason why producers don't write to the topic; null for an ordinary one.
    role: Option<TopicRole>,
    /// The worst state of the topic's partitions.
    health: TopicHealth,
    /// The number of partitions.
    partitions: u64,
    /// The largest number of replicas of a partition.
    replication_factor: u64,
    /// The number of offsets in all partitions. Compaction and transactions make the number of records lower.
    records: Option<u64>,
    /// The size of one replica of all partitions.
    size_bytes: Option<u64>,
    /// The rules by which the topic loses records, in a few words for people.
    retention: Option<String>,
    #[serde(flatten)]
    activity: TopicActivity,
}

impl View for TopicList {
    const PATH: &'static str = "/topics";
    const SUMMARY: &'static str = "Lists the topics with their health, records, sizes, rates and lag.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[NAME, ORDER, PROBLEMS, INTERNAL, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<TopicList, Problem> {
        let admin = call.admin();
        let all = within(PART_DEADLINE, admin.list_topics()).await?;
        let (moves, leaders, outdated) = tokio::join!(
            health::moves(call, &all),
            Replicas::probe_leaders(call, &all),
            health::outdated_metadata(&admin),
        );
        // Configs and replicas would cost too much for all topics. The rows of the page are judged again with them.
        let (configs, is_outdated) = (TopicConfigs::default(), outdated.is_some());
        let evidence = Evidence { moves: &moves, configs, replicas: &leaders, is_outdated };
        let mut judged: Vec<_> = all.iter().map(|topic| (topic, evidence.worst(&partitions_of(topic)))).collect();
        let topics_with_problems = judged.iter().filter(|(_, health)| health.is_problem()).count() as u64;
        retain_matches(call, &mut judged);
        sort(call, &mut judged).await;
        let (visible, paging) = ui::paged(call, judged.into_iter().map(|(topic, _)| topic).collect())?;
        let mut unknown_reasons = UnknownFigures::default();
        outdated.into_iter().for_each(|problem| unknown_reasons.add(problem));
        let own = || all.iter().filter(|topic| !topic.is_internal);
        Ok(TopicList {
            topics: describe(call, &visible, evidence, &mut unknown_reasons).await,
            paging,
            total_topics: own().count() as u64,
            total_partitions: own().map(|topic| topic.partitions.len() as u64).sum(),
            topics_with_problems,
            unknown_reasons,
        })
    }

    fn page(&self, call: &Call) -> Page {
        let body = html! {
            @if self.topics_with_problems > 0 { (self.problems_callout(call)) }
            (self.unknown_reasons.callouts())
            @if self.total_topics > 0 || !self.topics.is_empty() {
                (ui::filters(call, &[NAME, ORDER, PROBLEMS, INTERNAL], "Filter"))
            }
            @if !self.topics.is_empty() {
                (ui::table("Topics", &columns(call), self.topics.iter().map(ListedTopic::row).collect()))
                (ui::pager(call, &self.paging))
            } @else if self.total_topics > 0 {
                (ui::empty("No topic matches", ui::button("Show all topics", links::topics())))
            } @else {
                (ui::empty("No topics yet", html! {
                    p { "A topic stores records in order. Create the first one here, or in a terminal:" }
                    (ui::command(&call.command(&["topic", "create"]).arg("greetings")))
                    @if call.user().is_some() {
                        (ui::note("A topic is listed only with the Describe permission on it."))
                    }
                }))
            }
        };
        let totals = format!("{}, {}", plural(self.total_topics, "topic"), plural(self.total_partitions, "partition"));
        let buttons = html! {
            (ui::button("Deleted topics", links::deleted_topics()))
            (ui::primary_button("Create topic", Url::action("create-topic")))
        };
        self.unknown_reasons
            .refresh_until_known(Page::new("Topics", body))
            .subtitle(ui::text(&totals))
            .actions(buttons)
            .command(call.command(&["topic", "list"]).flag("--internal", call.flag(&INTERNAL)))
    }
}

impl TopicList {
    fn problems_callout(&self, call: &Call) -> Html {
        let topics = plural(self.topics_with_problems, "topic");
        let message =
            format!("Partitions of {topics} have no leader that responds, a replica out of sync, or an unknown state.");
        let advice = html! {
            "Internal topics count too. "
            @if !call.flag(&PROBLEMS) {
                a href=(links::topics().with(PROBLEMS.name, true)) { "Show only these topics" } ". "
            }
            "The " a href=(links::overview()) { "overview" } " shows whether a node is down."
        };
        ui::callout(Tone::Warning, message, Some(advice))
    }
}

fn retain_matches(call: &Call, topics: &mut Vec<(&Topic, TopicHealth)>) {
    let text = call.text(&NAME).unwrap_or_default().trim().to_ascii_lowercase();
    let (only_problems, with_internal) = (call.flag(&PROBLEMS), call.flag(&INTERNAL));
    topics.retain(|(topic, health)| {
        let is_wanted = health.is_problem() || (!only_problems && (with_internal || !topic.is_internal));
        is_wanted && (text.is_empty() || topic.name.to_ascii_lowercase().contains(&text))
    });
}

/// Sorts `topics`, which are sorted by name. Equal topics keep that order.
async fn sort(call: &Call, topics: &mut [(&Topic, TopicHealth)]) {
    let order = call.required(&ORDER);
    let mut replicas = Replicas::default();
    if order == "size" {
        let all: Vec<NamedPartition<'_>> = topics.iter().flat_map(|(topic, _)| partitions_of(topic)).collect();
        replicas = Replicas::load(call, &all).await;
    }
    topics.sort_by_cached_key(|(topic, health)| {
        Reverse(match order {
            "problems" if health.is_problem() => *health as u64,
            "partitions" => topic.partitions.len() as u64,
            "size" => replicas.size(&partitions_of(topic)).unwrap_or(0),
            _ => 0,
        })
    });
}

/// Asks the brokers about the topics of one page.
async fn describe(
    call: &Call,
    topics: &[&Topic],
    known: Evidence<'_>,
    unknown: &mut UnknownFigures,
) -> Vec<ListedTopic> {
    if topics.is_empty() {
        return Vec::new();
    }
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let all: Vec<NamedPartition<'_>> = topics.iter().flat_map(|topic| partitions_of(topic)).collect();
    let admin = &call.admin();
    let may_see_configs =
        |name: &&str| unknown.note(call.check_allowed(Operation::DescribeConfigs, ResourceType::Topic, name)).is_some();
    let with_configs = Vec::from_iter(names.iter().copied().filter(may_see_configs));
    let (configs, of_registry, replicas, bounds, activities) = tokio::join!(
        within(PART_DEADLINE, admin.describe_topic_configs(&with_configs)),
        role::registry_among(call, &names),
        Replicas::load(call, &all),
        Bounds::load(admin, &all),
        activity::load(call, topics),
    );
    let mut configs: HashMap<String, Result<Vec<TopicConfig>, Refusal>> =
        unknown.note(configs).into_iter().flatten().collect();
    let listed = |(topic, activity): (&&Topic, _)| {
        let partitions = partitions_of(topic);
        let configs =
            configs.remove(&topic.name).and_then(|configs| unknown.note(configs.map_err(lookup::unknown_configs)));
        let configs = configs.as_deref().map(TopicConfigs);
        ListedTopic {
            name: topic.name.clone(),
            id: topic.id.to_string(),
            internal: topic.is_internal,
            role: TopicRole::of(topic, configs.unwrap_or_default(), of_registry.as_deref()),
            health: Evidence { configs: configs.unwrap_or_default(), replicas: &replicas, ..known }.worst(&partitions),
            partitions: partitions.len() as u64,
            replication_factor: replication_factor(topic) as u64,
            records: unknown.note(bounds.records(&partitions)),
            size_bytes: unknown.note(replicas.size(&partitions)),
            retention: configs.map(|configs| configs.retention().summary()),
            activity,
        }
    };
    topics.iter().zip(activities).map(listed).collect()
}

fn columns(call: &Call) -> [Column; 10] {
    let sorted = |column: Column, by: &str, order: Order| {
        let url = call.url().without(PAGE.name).with(ORDER.name, by);
        column.sorted_by(url, (call.required(&ORDER) == by).then_some(order))
    };
    [
        sorted(Column::text("Topic"), "name", Order::Ascending),
        sorted(Column::text("Health"), "problems", Order::Descending),
        sorted(Column::number("Partitions"), "partitions", Order::Descending),
        Column::number("Replicas"),
        Column::number("Records"),
        sorted(Column::number("Size"), "size", Order::Descending),
        Column::number("In"),
        Column::number("Out"),
        Column::number("Lag"),
        Column::text("Retention"),
    ]
}

impl ListedTopic {
    fn row(&self) -> Vec<Html> {
        let name = html! {
            (ui::link(&self.name, links::topic(&self.name)))
            @if let Some(role) = self.role { " " (role.badge()) }
        };
        let [rate_in, rate_out, lag] = self.activity.cells();
        vec![
            name,
            self.health.badge(),
            ui::count(self.partitions),
            ui::count(self.replication_factor),
            findings::count(self.records),
            findings::size(self.size_bytes),
            rate_in,
            rate_out,
            lag,
            self.retention.as_deref().map_or_else(ui::unknown, ui::text),
        ]
    }
}
