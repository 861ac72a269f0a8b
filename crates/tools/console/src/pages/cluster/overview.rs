//! The first page: the health of the cluster, its key figures, its last hour, its nodes and its disks.

use std::time::Duration;

use admin::cluster::overview::ClusterOverview;
use admin::cluster::status_poll::ClusterStatus;
use client::{BrokerId, Operation, Topic};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::disks::{self, BrokerDisks};
use super::health::ClusterHealth;
use super::history::LastHour;
use super::nodes::{self, ClusterNode};
use super::survey;
use crate::links;
use crate::pages::groups::StandingGroups;
use crate::route::View;
use crate::ui::{self, Page, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Part, Problem, Url, within};

/// The state of the whole cluster. The response has the status 200 also if no node answers.
#[derive(Serialize, JsonSchema)]
pub struct Overview {
    /// The id of the cluster; null if no node answers.
    cluster_id: Option<String>,
    /// The verdict, and the problems with their remedies.
    health: ClusterHealth,
    /// The numbers of the topics that the user may describe, and of their partitions.
    topics: Part<OverviewTopics>,
    /// The number of groups of all kinds that the user may describe.
    groups: Part<u64>,
    /// The groups that don't move on although records wait.
    standing_groups: StandingGroups,
    /// The brokers and controllers, sorted by id.
    nodes: Part<Vec<ClusterNode>>,
    /// The disks of each broker.
    disks: Part<Vec<BrokerDisks>>,
    /// The throughput, the latencies and the lag of all brokers together.
    history: Part<LastHour>,
}

/// The numbers of topics and partitions. Those of unhealthy partitions include internal topics.
#[derive(Default, Serialize, JsonSchema)]
struct OverviewTopics {
    /// The number of topics, without internal ones.
    count: u64,
    /// The number of partitions, without those of internal topics.
    partitions: u64,
    #[serde(skip)]
    internal_partitions: usize,
    /// The number of partitions without a leader.
    partitions_without_leader: u64,
    /// The number of partitions with a replica that is not in sync.
    partitions_under_replicated: u64,
    /// The number of partitions that refuse records with `acks=all`.
    partitions_with_too_few_in_sync: u64,
}

impl View for Overview {
    const PATH: &'static str = "/";
    const SUMMARY: &'static str = "The health of the cluster, its nodes and disks, and its last hour.";
    const SECTION: Section = Section::Overview;

    async fn load(call: &Call) -> Result<Overview, Problem> {
        if call.is_page() && !call.permissions().allow_on_cluster(Operation::Describe) {
            return Ok(Overview::without_the_cluster(call).await);
        }
        let status = match survey::status(call).await {
            Ok(status) => status,
            Err(problem) => return Ok(Overview::unknown(&problem)),
        };
        let brokers = survey::brokers(&status);
        let (overview, groups, history) =
            tokio::join!(survey::overview(&status), count_groups(&status), LastHour::load(&status, &brokers));
        let known = || overview.as_ref().map_err(Problem::clone);
        let standing_groups = standing_groups(call, |id| survey::is_serving(&status, id)).await;
        let disks = survey::check_right(&status).and_then(|()| known());
        Ok(Overview {
            cluster_id: Some(status.description.cluster_id.clone()),
            health: ClusterHealth::of(&status, overview.as_ref()),
            topics: known().and_then(OverviewTopics::of).into(),
            groups: groups.into(),
            standing_groups,
            nodes: known().map(|overview| ClusterNode::all(&status, overview)).into(),
            disks: disks.map(|of| brokers.iter().map(|id| BrokerDisks::of(*id, of)).collect::<Vec<_>>()).into(),
            history: history.into(),
        })
    }

    fn page(&self, call: &Call) -> Page {
        if matches!(&self.disks, Part::Unknown { unknown } if unknown.is_denied()) && self.health.tone == Tone::Unknown
        {
            let note = "These are the topics and groups that you may see. The health of the cluster, its nodes and its \
                        charts need Describe on the cluster.";
            return Page::new("Overview", html! { (self.standing_groups.show()) (self.figures()) (ui::note(note)) })
                .command(call.command(&["topic", "list"]));
        }
        let is_new = self.topics.known().is_some_and(|topics| topics.count == 0) && self.disks.known().is_some();
        let body = html! {
            (self.health.show())
            (self.standing_groups.show())
            @if self.cluster_id.is_some() {
                @if is_new { (self.first_steps(call)) } @else { (self.figures()) }
                (ui::part(&self.history, |history| history.show(call.now().0)))
                (ui::card("Nodes", ui::part(&self.nodes, |all| nodes::table(all))))
                (ui::card("Disks", ui::part(&self.disks, |all| disks::table(all))))
                (self.health.show_notes())
            }
        };
        let page = Page::new("Overview", body).command(call.command(&["cluster"])).refreshing(Duration::from_secs(5));
        match &self.cluster_id {
            Some(id) => page.subtitle(html! { "Cluster " (ui::name(id)) }),
            None => page,
        }
    }
}

impl Overview {
    /// Returns the overview for a user who may not describe the cluster, without any request that would be refused.
    async fn without_the_cluster(call: &Call) -> Overview {
        let admin = call.admin();
        let (topics, groups) = tokio::join!(
            within(PART_DEADLINE, admin.list_topics()),
            within(PART_DEADLINE, admin.list_groups(&[], &[]))
        );
        Overview {
            topics: topics.map(|topics| OverviewTopics::counted(&topics)).into(),
            groups: groups.map(|groups| groups.len() as u64).into(),
            standing_groups: standing_groups(call, |_| true).await,
            ..Overview::unknown(&Problem::new(403, "You may not describe the cluster."))
        }
    }

    fn unknown(problem: &Problem) -> Overview {
        Overview {
            cluster_id: None,
            health: ClusterHealth::unknown(problem.clone()),
            topics: Part::Unknown { unknown: problem.clone() },
            groups: Part::Unknown { unknown: problem.clone() },
            standing_groups: StandingGroups::default(),
            nodes: Part::Unknown { unknown: problem.clone() },
            disks: Part::Unknown { unknown: problem.clone() },
            history: Part::Unknown { unknown: problem.clone() },
        }
    }

    fn figures(&self) -> Html {
        let linked = |url: Url, figure: Option<Html>| html! { a href=(url) { (figure.unwrap_or_else(ui::unknown)) } };
        let running = self.nodes.known().map(|all| {
            html! { (all.iter().filter(|node| node.is_running).count()) span.muted { " of " (all.len()) } }
        });
        let topics = self.topics.known();
        // The nodes count the partitions of internal topics too.
        let partitions = html! {
            (nodes::count_or_unknown(topics.map(|topics| topics.partitions)))
            @if let Some(count @ 1..) = topics.map(|topics| topics.internal_partitions) {
                (ui::note(format!("and {count} internal")))
            }
        };
        let mut figures =
            Vec::from_iter(self.cluster_id.is_some().then(|| ("Nodes running", linked(links::cluster(), running))));
        figures.extend([
            ("Topics", linked(links::topics(), topics.map(|topics| ui::count(topics.count)))),
            ("Partitions", partitions),
            ("Groups", linked(links::groups(), self.groups.known().copied().map(ui::count))),
        ]);
        if let Some(point) = self.history.known().and_then(LastHour::latest) {
            let sum = |figure: Option<Html>, is_partial: bool| match figure {
                Some(figure) if is_partial || !point.missing_nodes.is_empty() => {
                    html! { (figure) (ui::note("or more")) }
                }
                figure => figure.unwrap_or_else(ui::unknown),
            };
            figures.push(("In", sum(point.bytes_in_per_second.map(ui::rate), false)));
            figures.push(("Out", sum(point.bytes_out_per_second.map(ui::rate), false)));
            figures.push(("Lag", sum(point.lag.map(ui::count), point.is_lag_partial)));
        }
        ui::stats(figures)
    }

    fn first_steps(&self, call: &Call) -> Html {
        let broker = self.nodes.known().and_then(|all| all.iter().find(|node| node.is_broker && node.is_running));
        let title = if call.user().is_some() { "No topics yet, or none that you may see" } else { "No topics yet" };
        let steps = html! {
            p { "Create a topic here, or write and read a first record in a terminal." }
            (ui::primary_button("Create topic", Url::action("create-topic")))
            (ui::command(&call.command(&["topic", "create"]).arg("greetings")))
            (ui::command(&call.command(&["produce"]).arg("greetings").stdin("hello\n")))
            (ui::command(&call.command(&["consume"]).arg("greetings")))
            @if let Some(broker) = broker {
                p { "Kafka's clients connect with " (ui::code(&format!("bootstrap.servers={}", broker.address))) "." }
            }
        };
        ui::empty(title, steps)
    }
}

impl OverviewTopics {
    fn counted(all: &[Topic]) -> OverviewTopics {
        let topics = |are_internal| all.iter().filter(move |topic| topic.is_internal == are_internal);
        let [own, internal_partitions] =
            [false, true].map(|kind| topics(kind).map(|topic| topic.partitions.len()).sum());
        OverviewTopics {
            count: topics(false).count() as u64,
            partitions: own as u64,
            internal_partitions,
            ..Default::default()
        }
    }

    fn of(overview: &ClusterOverview) -> Result<OverviewTopics, Problem> {
        let outdated = || Problem::new(503, "Without a quorum, the state of the partitions is unknown.");
        let health = overview.health.ok_or_else(outdated)?;
        Ok(OverviewTopics {
            partitions_without_leader: health.without_leader as u64,
            partitions_under_replicated: health.under_replicated as u64,
            partitions_with_too_few_in_sync: health.too_few_in_sync as u64,
            ..OverviewTopics::counted(&overview.topics)
        })
    }
}

async fn count_groups(status: &ClusterStatus) -> Result<u64, Problem> {
    // The list would wait for a broker that has failed but is not fenced yet.
    for registered in status.description.brokers.iter().filter(|registered| !registered.is_fenced) {
        survey::check_serving(status, registered.broker.id)?;
    }
    within(PART_DEADLINE, status.admin.list_groups(&[], &[])).await.map(|groups| groups.len() as u64)
}

/// Returns the standing groups of the brokers that `is_asked` selects.
async fn standing_groups(call: &Call, is_asked: impl Fn(BrokerId) -> bool) -> StandingGroups {
    let cluster = within(PART_DEADLINE, call.admin().describe_cluster()).await;
    let brokers = cluster.iter().flat_map(|cluster| &cluster.brokers).map(|broker| broker.id);
    StandingGroups::load(call, brokers.filter(|id| is_asked(*id))).await
}
