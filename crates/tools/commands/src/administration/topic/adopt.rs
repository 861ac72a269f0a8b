//! `ottla topic adopt` and `ottla topic list --strays`: brings back logs that the cluster metadata has lost.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::time::Duration;

use admin::cluster::data_risks::clear_waiting_leaders;
use admin::cluster::status_poll::ClusterStatus;
use admin::formatting::{plural, size};
use admin::key_value::config_value;
use admin::topics::adoption::StrayTopic;
use admin::topics::registry_topic::SchemaLoss;
use admin::topics::stray_survey::stray_topics;
use client::{
    Admin, Adoption, BrokerId, Client, ConfigResource, RecordLossKind, RequestError, Topic, TopicId, TopicPartition,
};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::administration::rollback_guards::{check_all_reported, check_no_result_is_dropped};
use crate::command_error::CommandError;
use crate::input::schema_loss::SchemaLossArgs;
use crate::output::{OutputFormat, table};

/// The longest time for which the command waits until the brokers have verified the logs.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The time between two checks of the partitions.
const PAUSE: Duration = Duration::from_millis(100);

/// Bring back topics, partitions and moved replicas that the cluster's metadata has lost, from their stray logs
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic list --strays
  ottla topic adopt orders --config retention.ms=604800000
  ottla topic adopt --all

Start all nodes first. Groups and queues continue at their positions. The configs of a lost topic are lost too, so it
keeps all records until you set them again.")]
pub struct TopicAdoptArgs {
    /// Name that the topic had
    #[arg(required_unless_present = "all")]
    name: Option<String>,
    /// Adopt the strays of all topics that nobody has deleted, also of internal ones
    #[arg(long, conflicts_with_all = ["name", "id", "config", "partitions"])]
    all: bool,
    /// Id of the topic, if several had the name; `ottla topic list --strays` shows it
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    id: Option<TopicId>,
    /// Set a config of a lost topic, by Kafka's key
    #[arg(short, long, visible_alias = "set", value_name = "KEY=VALUE", value_parser = config_value)]
    config: Vec<(String, String)>,
    /// Number of partitions that the topic had [default: up to its last stray; for an internal topic, as configured]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// Continue without nodes that are down, partitions of which no node has a log, and dropped results of transactions
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

/// Prints the topics with strays. Fails afterwards if a node hasn't told its own.
pub async fn list(client: &Client, output: OutputFormat) -> Result<(), CommandError> {
    let survey = ClusterStatus::take(client).await?;
    let mut table = table(&["NAME", "PARTITIONS", "SIZE", "NODES", "STATE", "ID"], &[1, 2]);
    for topic in stray_topics(&survey).await? {
        let nodes: Vec<i32> = topic.nodes().iter().map(|node| node.0).collect();
        let partitions: Vec<i32> = topic.partitions.keys().map(|index| index.0).collect();
        let (name, id, bytes) = (topic.name, topic.id.to_string(), topic.size_bytes);
        let state = if topic.is_deleted { "deleted" } else { "lost" };
        if output.json {
            let line = json!({
                "name": name, "id": id, "partitions": partitions, "nodes": nodes, "size_bytes": bytes, "state": state,
            });
            output.line("", &line)?;
        }
        let nodes = Vec::from_iter(nodes.iter().map(i32::to_string)).join(",");
        table.add_row([name, partitions.len().to_string(), size(bytes), nodes, state.to_owned(), id]);
    }
    if !output.json {
        output.table(&table)?;
    }
    check_all_reported(&survey)
}

/// Adopts the strays, and waits until their partitions have leaders. Changes nothing unless all topics have a plan.
pub async fn run(args: &TopicAdoptArgs, client: &Client, output: OutputFormat) -> Result<(), CommandError> {
    let survey = ClusterStatus::take(client).await?;
    if let Some(outage) = survey.outage() {
        return Err(CommandError::failed(outage));
    }
    if !args.force || survey.denial().is_some() || survey.answers.statuses().next().is_none() {
        check_all_reported(&survey)?;
    }
    let (topics, registry) = (served_topics(&survey).await?, survey.admin.schema_registry_topic().await?);
    let (deleted, strays): (Vec<_>, _) =
        stray_topics(&survey).await?.into_iter().partition(|topic| args.all && topic.is_deleted);
    let plans = args.plan(args.choose(strays)?, &survey, &topics).await?;
    if !args.force && !plans.is_empty() {
        check_no_result_is_dropped(&survey, &topics)?;
    }
    // All before the first wait, so that no slow log holds back other topics.
    let (mut adopted, mut failures) = (Vec::new(), Vec::new());
    for plan in &plans {
        match survey.admin.adopt_strays(plan).await {
            Ok(()) => adopted.push(plan),
            Err(error) => failures.push(error.into()),
        }
    }
    for plan in adopted {
        let has_known_configs = await_leaders(plan, client).await?.is_internal || registry.as_ref() == Some(&plan.name);
        report(plan, topics.iter().all(|topic| topic.id != plan.id), has_known_configs, output)?;
    }
    warn_of_tiered(&plans, &survey.admin).await?;
    for StrayTopic { name, id, .. } in &deleted {
        let text = format!("left out the deleted topic `{name}` with the id {id}");
        output.line(&text, &json!({"name": name, "id": id.to_string(), "left_out": "deleted"}))?;
    }
    if plans.is_empty() && deleted.is_empty() && !output.json {
        output.line("no node has reported a stray log", &json!({}))?;
    }
    CommandError::of_all(failures)
}

/// Names the adopted topics that were tiered. Their strays have only the local records.
async fn warn_of_tiered(plans: &[Adoption], admin: &Admin) -> io::Result<()> {
    // Most clusters have no store.
    let stored = admin.list_stored_topics().await.unwrap_or_default();
    let unused = stored.iter().filter(|topic| matches!(&*topic.state, "unknown" | "deleted"));
    for Adoption { name, .. } in unused.filter_map(|topic| plans.iter().find(|plan| plan.name == topic.name)) {
        let hint = "`ottla tier attach` brings them back as another topic";
        writeln!(io::stderr(), "warning: `{name}` lacks its older records, which are in tiered storage; {hint}")?;
    }
    Ok(())
}

impl TopicAdoptArgs {
    /// Plans the adoption of each `chosen` topic. The error names the obstacles of all.
    async fn plan(
        &self,
        chosen: Vec<StrayTopic>,
        survey: &ClusterStatus,
        topics: &[Topic],
    ) -> Result<Vec<Adoption>, CommandError> {
        let (empty, mut plans, mut obstacles) = (empty_replicas(survey, topics).await, Vec::new(), Vec::new());
        for strays in chosen {
            let is_lost = topics.iter().all(|topic| topic.id != strays.id);
            if !is_lost && !self.config.is_empty() {
                return Err(CommandError::usage("the topic exists with its configs; `ottla topic alter` changes them"));
            }
            let configs = self.config.iter().map(|(key, value)| (key.as_str(), Some(value.as_str())));
            self.schemas.check(SchemaLoss::of_changes(configs), &[&strays.name], &survey.admin).await?;
            let count = match self.partitions {
                None if is_lost => configured_partitions(&strays, &survey.admin).await?,
                count => count,
            };
            let named = |partition| TopicPartition { topic: strays.name.clone(), partition };
            let is_empty = |partition, node| empty.contains(&(named(partition), node));
            match strays.plan(topics, is_empty, count.unwrap_or(1), self.force) {
                Ok(plan) => plans.push(Adoption { configs: self.config.clone(), ..plan }),
                Err(obstacle) => obstacles.push(obstacle.to_string()),
            }
        }
        let hint = self.all.then_some("nothing was adopted; `ottla topic adopt NAME` takes one of the other topics");
        if obstacles.is_empty() { Ok(plans) } else { Err(CommandError::failed(obstacles.join(";\n")).with_hint(hint)) }
    }

    /// Returns those of the topics with `strays` that the user means, under their whole names.
    fn choose(&self, mut strays: Vec<StrayTopic>) -> Result<Vec<StrayTopic>, CommandError> {
        let refuse = |text: String| Err(CommandError::failed(text).with_hint(Some("see `ottla topic list --strays`")));
        if let Some(name) = &self.name {
            strays.retain(|topic| topic.is_called(name) && self.id.is_none_or(|id| id == topic.id));
            strays.iter_mut().for_each(|topic| topic.name.clone_from(name));
            if strays.is_empty() {
                return refuse(format!("no node has such a stray log of `{name}`"));
            }
        } else if let Some(long) = strays.iter().find(|topic| topic.may_be_cut()) {
            return refuse(format!("the name `{}` may be cut; adopt that topic by its whole name first", long.name));
        }
        match strays.windows(2).find(|pair| pair[0].name == pair[1].name) {
            Some(pair) => refuse(format!("several topics had the name `{}`; adopt one with --id", pair[0].name)),
            None => Ok(strays),
        }
    }
}

/// Returns the number of partitions with which the brokers create the internal topic of `strays`; `None` for other
/// topics. With fewer, each group or transactional id would be looked for in another partition.
async fn configured_partitions(strays: &StrayTopic, admin: &Admin) -> Result<Option<i32>, RequestError> {
    let key = match strays.name.as_str() {
        "__consumer_offsets" => "offsets.topic.num.partitions",
        "__transaction_state" => "transaction.state.log.num.partitions",
        "__share_group_state" => "share.coordinator.state.topic.num.partitions",
        _ => return Ok(None),
    };
    let Some(node) = strays.nodes().pop_first() else { return Ok(None) };
    let configs = admin.describe_configs(&ConfigResource::Broker(node)).await?;
    Ok(configs.into_iter().find(|config| config.key == key).and_then(|config| config.value?.parse().ok()))
}

/// Returns all topics. A partition that waits for the log of its only replica has no leader there.
async fn served_topics(survey: &ClusterStatus) -> Result<Vec<Topic>, RequestError> {
    let mut topics = survey.admin.list_topics().await?;
    survey.answers.statuses().for_each(|status| clear_waiting_leaders(status, &mut topics));
    Ok(topics)
}

/// Returns the replicas of partitions without a leader whose logs are known to be missing or empty.
async fn empty_replicas(survey: &ClusterStatus, topics: &[Topic]) -> BTreeSet<(TopicPartition, BrokerId)> {
    let all = topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
    let leaderless = all.filter(|(_, partition)| partition.leader == BrokerId::NONE);
    let leaderless: Vec<_> =
        leaderless.map(|(topic, of)| TopicPartition { topic: topic.name.clone(), partition: of.index }).collect();
    let nodes: Vec<_> = survey.answers.statuses().map(|status| status.node).collect();
    let mut replicas = survey.admin.describe_replicas(&nodes, Some(&leaderless)).await;
    replicas.retain(|_, replica| replica.size_bytes == 0);
    let losses = survey.answers.statuses().flat_map(|status| status.losses.iter().map(|loss| (loss, status.node)));
    let missing = losses.filter(|(loss, _)| loss.kind == RecordLossKind::Missing);
    replicas.into_keys().chain(missing.map(|(loss, node)| (loss.partition.clone(), node))).collect()
}

/// Waits until each partition of `plan` has a leader that has opened its log. Returns the topic.
async fn await_leaders(plan: &Adoption, client: &Client) -> Result<Topic, CommandError> {
    let (deadline, admin) = (Instant::now() + TIMEOUT, client.admin());
    let attempt = async || {
        let topic = admin.describe_topics(&[&plan.name]).await.ok()?.pop()?.1.ok()?;
        let open = admin.describe_logs(&topic).await.ok()?;
        let is_served = plan.partitions.iter().all(|adopted| {
            let present = topic.partitions.get(adopted.index.0 as usize);
            present.is_some_and(|one| one.leader_epoch > adopted.seen_epoch) && open.contains_key(&adopted.index)
        });
        is_served.then_some(topic)
    };
    while Instant::now() < deadline {
        if let Some(topic) = attempt().await {
            return Ok(topic);
        }
        sleep(PAUSE).await;
    }
    let text = format!("the strays of `{}` are adopted, but not all of their partitions are served yet", plan.name);
    Err(CommandError::failed(text).with_hint(Some("large logs take long to verify; `ottla cluster` shows the state")))
}

fn report(plan: &Adoption, is_lost: bool, has_known_configs: bool, output: OutputFormat) -> Result<(), CommandError> {
    let (name, count) = (&plan.name, plural(plan.partitions.len() as u64, "partition"));
    let text = match (is_lost, has_known_configs || !plan.configs.is_empty()) {
        (false, _) => format!("adopted the strays of {count} of `{name}`"),
        (true, true) => format!("adopted topic `{name}` with {count}"),
        (true, false) => format!("adopted topic `{name}` with {count}; it keeps all records until you set its configs"),
    };
    let partitions: Vec<i32> = plan.partitions.iter().map(|partition| partition.index.0).collect();
    let line = json!({"name": name, "id": plan.id.to_string(), "created": is_lost, "partitions": partitions});
    Ok(output.line(&text, &line)?)
}
