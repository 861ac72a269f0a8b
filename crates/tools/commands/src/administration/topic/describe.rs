//! `ottla topic describe`: shows the partitions of topics with their replicas, offsets and configs.

use std::collections::{HashMap, HashSet};
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::time::Duration;

use admin::cluster::data_risks::clear_waiting_leaders;
use admin::cluster::move_progress::SIZES_WITHIN;
use admin::follower_lag::FollowerLag;
use admin::formatting::{or_dash, plural};
use admin::moves::Moves;
use admin::topics::configs::TopicConfigs;
use admin::topics::replication::{lag_text, outdated_metadata_warning};
use client::{
    Admin, Broker, BrokerId, ErrorCode, Follower, Offset, OffsetSpec, Partition, Reassignment, Refusal, Replica, Topic,
    TopicConfig, TopicPartition,
};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::{compaction_status, page_cache_residency};
use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};

/// The time for which the command waits for the status of a leader.
const STATUS_WITHIN: Duration = Duration::from_secs(3);
/// The time between two looks at the list of brokers while the command waits for leaders.
const BROKERS_EVERY: Duration = Duration::from_millis(250);

/// Show the partitions of topics with their leaders, replicas and offsets
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic describe greetings
  ottla topic describe                                   all topics
  ottla topic describe greetings --configs
  ottla topic describe greetings --cache
  ottla topic describe greetings orders --json | jq '.partitions[].latest'

ISR has the brokers whose replica is in sync, BEHIND what the others lack: records, and the time since they had all. If cleanup.policy has \
`compact`, DIRTY is the part of the leader's log that could be compacted now.")]
pub struct TopicDescribeArgs {
    /// Topics to show [default: all]
    names: Vec<String>,
    /// Also show the configs, with the source of each value
    #[arg(short, long)]
    configs: bool,
    /// Also show the part of each log that is in the leader's page cache, the part of the fetched bytes that came from
    /// there, and the offset from which on all records are there. Only Ottla brokers report this
    #[arg(long)]
    cache: bool,
}

/// The first offset and the log end offset of a partition; `None` if it has no leader.
type OffsetRange = (Option<Offset>, Option<Offset>);

/// Everything that the brokers report about the partitions of the topics.
struct PartitionReportsByTopic {
    offsets: HashMap<TopicPartition, OffsetRange>,
    /// The leaders of partitions that are replicated or compacted, as far as they report themselves.
    leaders: HashMap<TopicPartition, Replica>,
    moves: Moves,
}

/// Shows the topics that the user has named, or all.
pub async fn run(args: &TopicDescribeArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    // The request for the offsets waits for a leader that has just died. By its end, all else would be outdated.
    loop {
        let brokers = admin.describe_cluster().await.map(|cluster| cluster.brokers).unwrap_or_default();
        if describe_unless_gone(args, &brokers, admin, output).await?.is_break() {
            return Ok(());
        }
    }
}

/// Shows the topics and breaks, unless one of the `brokers` leaves the cluster while the leaders are asked.
async fn describe_unless_gone(
    args: &TopicDescribeArgs,
    brokers: &[Broker],
    admin: &Admin,
    output: OutputFormat,
) -> Result<ControlFlow<()>, CommandError> {
    let (mut topics, missing) = chosen(&args.names, admin).await?;
    drop_leaders_without_logs(&mut topics, brokers, admin).await;
    let is_replicated = topics.iter().flat_map(|topic| &topic.partitions).any(|one| one.replicas.len() > 1);
    let has_controller = !is_replicated || check_controller(admin).await;
    let configs = configs(&topics, admin).await?;
    let known =
        |topic: &Topic| configs.get(&topic.name).and_then(|configs| configs.as_deref().ok()).unwrap_or_default();
    let configs_of = |topic: &Topic| TopicConfigs(known(topic));
    let partitions = tokio::select! {
        partitions = PartitionReportsByTopic::load(&topics, configs_of, has_controller, admin) => partitions?,
        () = until_one_is_gone(brokers, admin) => return Ok(ControlFlow::Continue(())),
    };
    for topic in &topics {
        let logs = if args.cache { Some(admin.describe_logs(topic).await?) } else { None };
        let configs = configs.get(&topic.name).map_or(Ok(&[][..]), |configs| configs.as_deref().map_err(Clone::clone));
        if args.configs {
            // With `--configs`, a refusal is an error.
            configs.clone()?;
        }
        let (configs, shows_configs) = (TopicConfigs(configs.unwrap_or_default()), args.configs);
        let described = DescribedTopic { topic, partitions: &partitions, configs, shows_configs, logs: logs.as_ref() };
        if output.json { output.line("", &described.json())? } else { described.print(output)? }
    }
    CommandError::of_all(missing).map(ControlFlow::Break)
}

async fn until_one_is_gone(brokers: &[Broker], admin: &Admin) {
    loop {
        sleep(BROKERS_EVERY).await;
        let Ok(cluster) = admin.describe_cluster().await else { continue };
        if brokers.iter().any(|one| cluster.brokers.iter().all(|listed| listed.id != one.id)) {
            return;
        }
    }
}

/// Takes the leader from each partition whose only replica has lost its log. Only that node knows of the loss, and a
/// request for the offsets would wait in vain.
async fn drop_leaders_without_logs(topics: &mut [Topic], brokers: &[Broker], admin: &Admin) {
    let single = topics.iter().flat_map(|topic| &topic.partitions).filter(|one| one.replicas.len() == 1);
    let leaders: HashSet<BrokerId> = single.map(|one| one.leader).collect();
    for broker in brokers.iter().filter(|broker| brokers.len() > 1 && leaders.contains(&broker.id)) {
        // The request for the offsets reports a node that doesn't answer.
        let described = timeout(STATUS_WITHIN, admin.at(&broker.address).describe_node_briefly()).await;
        let status = described.ok().and_then(|described| described.ok()?.status);
        status.iter().for_each(|status| clear_waiting_leaders(status, topics));
    }
}

/// Warns and returns `false` if a node says that it has no contact with an active controller.
async fn check_controller(admin: &Admin) -> bool {
    let node = admin.describe_node_briefly().await.ok();
    let Some(warning) = node.as_ref().and_then(outdated_metadata_warning) else { return true };
    // A closed stderr must not end the command.
    let _ = writeln!(io::stderr(), "warning: {warning}: see `ottla cluster`");
    false
}

/// Returns the topics with these names, and failures for those that are missing; without a name all topics that are not
/// internal.
async fn chosen(names: &[String], admin: &Admin) -> Result<(Vec<Topic>, Vec<CommandError>), CommandError> {
    if names.is_empty() {
        let mut topics = admin.list_topics().await?;
        topics.retain(|topic| !topic.is_internal);
        return Ok((topics, Vec::new()));
    }
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let (mut topics, mut missing) = (Vec::new(), Vec::new());
    for (_, topic) in admin.describe_topics(&names).await? {
        match topic {
            Ok(topic) => topics.push(topic),
            Err(refusal) => missing.push(refusal.into()),
        }
    }
    Ok((topics, missing))
}

async fn configs(
    topics: &[Topic],
    admin: &Admin,
) -> Result<HashMap<String, Result<Vec<TopicConfig>, Refusal>>, CommandError> {
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    if names.is_empty() {
        Ok(HashMap::new())
    } else {
        Ok(admin.describe_topic_configs(&names).await?.into_iter().collect())
    }
}

impl PartitionReportsByTopic {
    async fn load<'c>(
        topics: &[Topic],
        configs_of: impl Fn(&Topic) -> TopicConfigs<'c>,
        has_controller: bool,
        admin: &Admin,
    ) -> Result<PartitionReportsByTopic, CommandError> {
        let named = |topic: &Topic, partition: &Partition| topic_partition(topic, partition);
        let all = topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
        let led: Vec<_> = all.filter(|(_, partition)| partition.leader != BrokerId::NONE).collect();
        // A topic that is being restored has no latest offset, and the request would wait for one.
        let served = led.iter().filter(|(topic, _)| !configs_of(topic).is_being_restored());
        let offsets = offsets(served.map(|(topic, one)| (one.leader, named(topic, one))).collect(), admin).await?;
        let is_copied = |partition: &Partition| partition.replicas.len() > 1;
        let reported: Vec<_> =
            led.iter().filter(|(topic, one)| is_copied(one) || configs_of(topic).is_compacted()).collect();
        let mut partitions = PartitionReportsByTopic { offsets, leaders: HashMap::new(), moves: Moves::default() };
        if reported.is_empty() {
            return Ok(partitions);
        }
        let mut leaders: Vec<BrokerId> = reported.iter().map(|(_, partition)| partition.leader).collect();
        leaders.sort_unstable();
        leaders.dedup();
        let leader_of: HashMap<TopicPartition, BrokerId> =
            reported.iter().map(|(topic, partition)| (named(topic, partition), partition.leader)).collect();
        let named: Vec<TopicPartition> = leader_of.keys().cloned().collect();
        let replicas = admin.describe_replicas_within(&leaders, Some(&named), SIZES_WITHIN).await;
        let of_leaders =
            replicas.into_iter().filter(|((partition, broker), _)| leader_of.get(partition) == Some(broker));
        partitions.leaders = of_leaders.map(|((partition, _), replica)| (partition, replica)).collect();
        // Only the active controller lists reassignments; without one, the request would wait.
        if !has_controller || !reported.iter().any(|(_, partition)| is_copied(partition)) {
            return Ok(partitions);
        }
        partitions.moves = Moves::load(admin).await;
        Ok(partitions)
    }
}

/// Returns the offsets of the partitions in `led`, each of which comes with its leader.
async fn offsets(
    led: Vec<(BrokerId, TopicPartition)>,
    admin: &Admin,
) -> Result<HashMap<TopicPartition, OffsetRange>, CommandError> {
    let mut offsets: HashMap<TopicPartition, OffsetRange> = HashMap::new();
    for spec in [OffsetSpec::Earliest, OffsetSpec::Latest] {
        let mut specs: Vec<_> = led.iter().map(|(_, partition)| (partition.clone(), spec)).collect();
        let all_found = if let Ok(all_found) = timeout(STATUS_WITHIN, admin.list_offsets(&specs)).await {
            all_found?
        } else {
            let unknown = without_offset(&led, spec, admin).await;
            specs.retain(|(partition, _)| !unknown.contains(partition));
            admin.list_offsets(&specs).await?
        };
        for (partition, found) in all_found {
            let (earliest, latest) = offsets.entry(partition).or_default();
            *(if spec == OffsetSpec::Earliest { earliest } else { latest }) = found.ok().and_then(|found| found.offset);
        }
    }
    Ok(offsets)
}

/// Returns the partitions whose leaders don't know the offset. That lasts while too few replicas are in sync.
async fn without_offset(
    led: &[(BrokerId, TopicPartition)],
    spec: OffsetSpec,
    admin: &Admin,
) -> HashSet<TopicPartition> {
    let (mut by_leader, mut unknown) = (HashMap::<_, Vec<_>>::new(), HashSet::new());
    led.iter().for_each(|(leader, partition)| by_leader.entry(*leader).or_default().push(partition.clone()));
    for (leader, partitions) in by_leader {
        if let Ok(Ok(mut found)) = timeout(STATUS_WITHIN, admin.list_offsets_of_leader(leader, &partitions, spec)).await
        {
            found.retain(|_, found| {
                found.as_ref().is_err_and(|refusal| refusal.code == ErrorCode::OFFSET_NOT_AVAILABLE)
            });
            unknown.extend(found.into_keys());
        }
    }
    unknown
}

fn topic_partition(topic: &Topic, partition: &Partition) -> TopicPartition {
    TopicPartition { topic: topic.name.clone(), partition: partition.index }
}

/// A topic with everything that is known about it.
struct DescribedTopic<'a> {
    topic: &'a Topic,
    partitions: &'a PartitionReportsByTopic,
    configs: TopicConfigs<'a>,
    /// `true` if the user asked to see the configs.
    shows_configs: bool,
    logs: Option<&'a page_cache_residency::LogsByPartition>,
}

impl DescribedTopic<'_> {
    fn print(&self, output: OutputFormat) -> Result<(), CommandError> {
        let DescribedTopic { topic, configs, .. } = self;
        let head = format!("{} ({}, id {})", topic.name, plural(topic.partitions.len() as u64, "partition"), topic.id);
        output.line(&head, &Value::Null)?;
        let head = ["  PARTITION", "LEADER", "REPLICAS", "ISR", "BEHIND", "EARLIEST", "LATEST"];
        let mut table = table(&head, &[0, 1, 5, 6]);
        for partition in &topic.partitions {
            let (earliest, latest) = self.offsets(partition);
            let offset = |offset: Option<Offset>| offset.map_or("-".to_owned(), |offset| offset.to_string());
            let leader = Some(partition.leader).filter(|&leader| leader != BrokerId::NONE);
            table.add_row([
                partition.index.to_string(),
                leader.map_or("none".to_owned(), |leader| leader.to_string()),
                joined(&partition.replicas),
                or_dash(&joined(&partition.isr)),
                or_dash(&behind(self.followers(partition), &partition.isr)),
                offset(earliest),
                offset(latest),
            ]);
        }
        output.table(&table)?;
        if configs.is_being_restored() {
            output.line("  the topic serves no clients until `ottla restore` has finished it", &Value::Null)?;
        }
        for note in topic.partitions.iter().flat_map(|partition| self.notes(partition)) {
            output.line(&format!("  {note}"), &Value::Null)?;
        }
        if configs.is_compacted() {
            let leaders = topic.partitions.iter().filter_map(|one| Some((one.index, self.leader(one)?)));
            compaction_status::show(leaders, output)?;
        }
        self.logs.map_or(Ok(()), |logs| page_cache_residency::show(logs, output))?;
        if self.shows_configs { show_configs(configs.0, output) } else { Ok(()) }
    }

    fn json(&self) -> Value {
        let partition = |partition: &Partition| {
            let mut described = described(partition, self.offsets(partition));
            described["followers"] = self.followers(partition).iter().map(follower).collect();
            described["too_few_in_sync"] = self.has_too_few_in_sync(partition).into();
            if self.configs.is_compacted() {
                described["compaction"] = compaction_status::described(self.leader(partition));
            }
            if let Some(logs) = self.logs {
                described["log"] = page_cache_residency::described(logs.get(&partition.index));
            }
            if let Some(moving) = self.moving(partition) {
                described["moving"] = json!({"adding": ids(&moving.adding), "removing": ids(&moving.removing)});
            }
            described
        };
        let mut topic = json!({
            "name": self.topic.name,
            "id": self.topic.id.to_string(),
            "internal": self.topic.is_internal,
            "unfinished_restore": self.configs.is_being_restored(),
            "partitions": self.topic.partitions.iter().map(partition).collect::<Vec<_>>(),
        });
        if self.shows_configs {
            topic["configs"] = self.configs.0.iter().map(config).collect();
        }
        topic
    }

    fn offsets(&self, partition: &Partition) -> OffsetRange {
        self.partitions.offsets.get(&topic_partition(self.topic, partition)).copied().unwrap_or_default()
    }

    fn leader(&self, partition: &Partition) -> Option<&Replica> {
        self.partitions.leaders.get(&topic_partition(self.topic, partition))
    }

    fn followers(&self, partition: &Partition) -> &[Follower] {
        self.leader(partition).map_or(&[], |leader| &leader.followers)
    }

    fn moving(&self, partition: &Partition) -> Option<&Reassignment> {
        self.partitions.moves.of(&self.topic.name, partition)
    }

    fn min_in_sync(&self, partition: &Partition) -> usize {
        self.partitions.moves.min_in_sync(&self.topic.name, partition, self.configs.min_insync_replicas())
    }

    fn has_too_few_in_sync(&self, partition: &Partition) -> bool {
        partition.isr.len() < self.min_in_sync(partition)
    }

    /// Returns sentences about the state of a partition's replicas; none if nothing moves and enough are in sync.
    fn notes(&self, partition: &Partition) -> Vec<String> {
        let (index, mut notes) = (partition.index, Vec::new());
        if let Some(moving) = self.moving(partition) {
            let (adding, removing) = (joined(&moving.adding), joined(&moving.removing));
            let to = if adding.is_empty() { String::new() } else { format!(", to {adding}") };
            let from = if removing.is_empty() { String::new() } else { format!(", from {removing}") };
            notes.push(format!("partition {index} is moving{to}{from}; `ottla cluster` shows the progress"));
        }
        if self.has_too_few_in_sync(partition) {
            let (isr, min) = (partition.isr.len(), self.min_in_sync(partition));
            notes.push(format!("partition {index} refuses records with acks=all: {isr} in sync, {min} needed"));
        }
        notes
    }
}

/// Returns the lags of those followers that are out of sync or behind for a while, such as `3: 1,204 records, 12 s`.
fn behind(followers: &[Follower], isr: &[BrokerId]) -> String {
    let lag = |follower: &Follower| {
        let text = lag_text(FollowerLag::of(follower), isr.contains(&follower.broker))?;
        Some(format!("{}: {text}", follower.broker))
    };
    followers.iter().filter_map(lag).collect::<Vec<_>>().join("; ")
}

fn follower(follower: &Follower) -> Value {
    let behind_ms = follower.behind.map(|behind| behind.as_millis() as u64);
    json!({"broker": follower.broker.0, "lag": follower.lag, "behind_ms": behind_ms})
}

fn show_configs(configs: &[TopicConfig], output: OutputFormat) -> Result<(), CommandError> {
    let mut table = table(&["  CONFIG", "VALUE", "FROM"], &[]);
    for TopicConfig { key, value, source } in configs {
        table.add_row([format!("  {key}"), value.clone().unwrap_or_else(|| "-".to_owned()), source.to_string()]);
    }
    Ok(output.table(&table)?)
}

fn config(config: &TopicConfig) -> Value {
    json!({"key": config.key, "value": config.value, "from": config.source.to_string()})
}

fn described(partition: &Partition, (earliest, latest): OffsetRange) -> Value {
    json!({
        "partition": partition.index.0,
        "leader": partition.leader.0,
        "leader_epoch": partition.leader_epoch.0,
        "replicas": ids(&partition.replicas),
        "isr": ids(&partition.isr),
        "offline_replicas": ids(&partition.offline_replicas),
        "earliest": earliest.map(|offset| offset.0),
        "latest": latest.map(|offset| offset.0),
    })
}

fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|broker| broker.0).collect()
}

fn joined(brokers: &[BrokerId]) -> String {
    brokers.iter().map(BrokerId::to_string).collect::<Vec<_>>().join(",")
}
