//! The status that only a node itself can report to operators: its contact with the quorum, its lost records, its
//! clock, its settings that are not in force, and the features that are off.

use api::node::Node;
use config::OverriddenConfigValue;
use controller_runtime::peers::QuorumHealth;
use host::{ClockDoubt, absolute};
use record::Offset;
use replica_runtime::log_dirs::Stray;
use replica_runtime::view::View;
use storage::LossKind;
use wire::messages::describe_cluster::{self, NodeStatus, OverriddenSetting, StatusLoss, StatusStray, StatusVoter};

/// Logs a warning for each setting of the node that is not in force.
pub fn warn_of_overridden(node: &Node) {
    for OverriddenConfigValue { key, value, in_force, command } in
        config::overridden(&node.config, node.view().image().as_ref())
    {
        tracing::warn!(
            "{key}={value} is not in effect, because the cluster has stored {in_force}: run `{command}`, or remove the \
             setting"
        );
    }
}

/// Logs the features that are off although all brokers support them, with the command that switches them on.
pub fn log_unused_features(node: &Node) {
    // Under controllers of Apache Kafka the levels must stay as they are, for the way back.
    let (view, quorum) = (node.view(), node.cluster.quorum.state());
    let has_own_controllers = !quorum.status.voters.is_empty()
        || quorum.status.leader.is_some_and(|leader| view.image().has_ottla_controller(leader));
    let unused = controller_runtime::features::unused(view.image()).join(" ");
    if has_own_controllers && !unused.is_empty() {
        tracing::info!(
            "the cluster is older than some features, which are off: run `ottla cluster features raise {unused}` \
             once no node has to go back to an earlier release"
        );
    }
}

/// Records that a partition has lost, with the texts that [`StatusLoss`] refers to.
pub struct Loss {
    topic: String,
    partition_index: i32,
    kind: i8,
    end: Offset,
    note_path: String,
}

impl Loss {
    /// Returns the loss as a part of a response.
    pub fn status(&self) -> StatusLoss<'_> {
        let Loss { ref topic, partition_index, kind, end, ref note_path } = *self;
        StatusLoss { topic, partition_index, kind, end_offset: end.0, note_path }
    }
}

/// Returns the losses of records on this node that nobody has dealt with. Does no I/O.
pub fn losses(node: &Node, view: &View) -> Vec<Loss> {
    let dirs = &node.partitions.log_dirs;
    let waiting = dirs.lost.waiting().into_iter().filter_map(|((topic_id, index), end)| {
        let topic = view.topic_by_id(topic_id).filter(|topic| topic.is_offline(index))?.name.to_string();
        Some(Loss { topic, partition_index: index.0, kind: describe_cluster::MISSING, end, note_path: String::new() })
    });
    let notes = dirs.all().iter().flat_map(|dir| dir.losses().loss_notes().into_iter().map(move |note| (dir, note)));
    let noted = notes.filter_map(|(dir, note)| {
        let kind = match note.kind {
            LossKind::Truncated => describe_cluster::TRUNCATED,
            LossKind::Replaced => describe_cluster::REPLACED,
            LossKind::Accepted => describe_cluster::ACCEPTED,
            LossKind::RolledBack => describe_cluster::ROLLED_BACK,
            // The note may have outlived its topic.
            LossKind::Missing => return None,
            // Nothing is lost unless the replica leads.
            LossKind::Shortened => return None,
        };
        let ((topic, index), note_path) = (note.log.rsplit_once('-')?, absolute(&dir.losses().loss_note_path(&note)));
        Some(Loss { topic: topic.to_owned(), partition_index: index.parse().ok()?, kind, end: note.end, note_path })
    });
    let shown = node.coordinators.groups.losses().recent(node.clock.monotonic()).into_iter().filter_map(|loss| {
        let (topic, kind) = (view.topic_by_id(loss.topic)?.name.to_string(), describe_cluster::ROLLED_BACK);
        Some(Loss { topic, partition_index: loss.index.0, kind, end: loss.from, note_path: String::new() })
    });
    waiting.chain(noted).chain(shown).collect()
}

/// Returns the status of the node for a DescribeCluster response.
pub fn status<'s>(
    node: &Node,
    view: &'s View,
    health: &'s QuorumHealth,
    overridden: &'s [OverriddenConfigValue],
    losses: &'s [Loss],
) -> NodeStatus<'s> {
    let (clock_jump_ms, clock_ahead_ms) = match node.clock.doubt() {
        Some(ClockDoubt::Jumped(ms)) => (ms, 0),
        Some(ClockDoubt::Differs(ms)) => (0, ms),
        Some(ClockDoubt::Unconfirmed) | None => (0, 0),
    };
    let voter = |voter: &'s quorum::QuorumReplica| {
        let endpoint = voter.member.endpoints.first();
        StatusVoter {
            node_id: voter.member.node.0,
            host: endpoint.map_or("", |endpoint| &endpoint.host),
            port: endpoint.map_or(0, |endpoint| endpoint.port),
            is_silent: [&health.silent_voters, &health.silent_learners]
                .iter()
                .any(|ids| ids.contains(&voter.member.node)),
        }
    };
    let setting = |setting: &'s OverriddenConfigValue| OverriddenSetting {
        key: &setting.key,
        value: &setting.value,
        in_force: &setting.in_force,
        command: &setting.command,
    };
    let cordoned = view.image().brokers().filter(|broker| !view.image().takes_partitions(broker));
    let former = view.image().brokers().filter(|broker| view.image().is_only_controller(broker.id));
    let observing = health.state.status.learners.iter().filter(|one| view.image().is_only_controller(one.member.node));
    NodeStatus {
        node_id: node.config.node_id.0,
        is_starting: !node.partitions.logs_open.is_open(),
        active_controller_id: health.active.map_or(-1, |active| active.0),
        metadata_age_ms: i64::try_from(health.metadata_age.as_millis()).unwrap_or(i64::MAX),
        voters: health.state.status.voters.iter().map(voter).collect(),
        observing_controllers: observing.map(voter).collect(),
        cordoned_brokers: cordoned.map(|broker| broker.id.0).collect(),
        former_brokers: former.map(|broker| broker.id.0).collect(),
        overridden_settings: overridden.iter().map(setting).collect(),
        exempts_adding_replicas: view.image().exempts_adding_replicas()
            && view.image().brokers().all(|broker| broker.is_ottla()),
        clock_jump_ms,
        clock_ahead_ms,
        losses: losses.iter().map(Loss::status).collect(),
        quorum_epoch: health.state.status.epoch.0,
        topic_count: i32::try_from(view.image().topics().len()).unwrap_or(i32::MAX),
        stray_logs: i32::try_from(view.strays().iter().filter(|stray| stray.is_missed(view.image())).count())
            .unwrap_or(i32::MAX),
        strays: view.strays().iter().map(stray).collect(),
        is_metadata_rolled_back: view.is_rolled_back(),
        quarantines: i64::try_from(node.metrics.followers.quarantines()).unwrap_or(i64::MAX),
        denied_transaction_checks: i32::try_from(node.coordinators.transactions.denied_checks()).unwrap_or(i32::MAX),
        metadata_offset: view.image().end().offset.0,
        ..NodeStatus::default()
    }
}

fn stray(stray: &Stray) -> StatusStray<'_> {
    StatusStray {
        topic: &stray.topic,
        topic_id: stray.topic_id,
        partition_index: stray.index.0,
        leader_epoch: stray.leader_epoch.0,
        size_bytes: i64::try_from(stray.bytes).unwrap_or(i64::MAX),
        is_deleted: stray.is_deleted,
    }
}
