//! Says in sentences what a decision of the controller has changed, for the operator's log.
//!
//! Changes of the same kind are summed up, so that a failover of thousands of partitions is a few sentences. Values of
//! configs appear only for topics, because those of brokers may be secrets.

use std::collections::BTreeMap;

use record::BrokerId;

use crate::balance::marks;
use crate::decide::ElectionType;
use crate::records::{BrokerRegistrationChangeRecord, ConfigRecord, PartitionChangeRecord};
use crate::{ConfigResource, Image, MetadataOp, Record};

/// The largest number of topics, partitions or configs that a sentence names.
const NAMES_MAX: usize = 5;

/// The things to which each kind of change has happened, by the words for that kind.
#[derive(Default)]
struct Changes(BTreeMap<String, (usize, Vec<String>)>);

/// Returns a sentence for each kind of change in `records`, which were decided from `image`.
pub fn describe(image: &Image, records: &[Record]) -> Vec<String> {
    let mut changes = Changes::default();
    for record in records {
        match record {
            Record::Topic(topic) => changes.add("created topics", || topic.name.to_string()),
            Record::RemoveTopic(removed) => {
                if let Some(topic) = image.topic_by_id(removed.topic_id) {
                    changes.add("deleted topics", || topic.name.to_string());
                }
            }
            Record::Partition(new) => {
                if let Some(topic) = image.topic_by_id(new.topic_id) {
                    changes.add("added partitions", || format!("{}-{}", topic.name, new.partition_id));
                }
            }
            Record::PartitionChange(change) => changes.add_partition(image, change),
            // The balancer keeps its state in configs of a node that doesn't exist.
            Record::Config(config) if config.resource() == Some(ConfigResource::Broker(marks::OWNER)) => {}
            Record::Config(config) => changes.add("changed configs", || config_change(config)),
            Record::RegisterBroker(broker) => changes.add("registered nodes", || broker.broker_id.to_string()),
            Record::UnregisterBroker(broker) => changes.add("removed nodes", || broker.broker_id.to_string()),
            Record::BrokerRegistrationChange(change) => changes.add_broker(change),
            _ => {}
        }
    }
    let sentence = |(kind, (count, names)): (String, (usize, Vec<String>))| {
        let more = if count > names.len() { format!(" and {} more", count - names.len()) } else { String::new() };
        format!("{kind}: {}{more}", names.join(", "))
    };
    changes.0.into_iter().map(sentence).collect()
}

/// Returns why the controller decides on `intent` in the metadata `image`.
pub fn cause(image: &Image, intent: &MetadataOp) -> String {
    match intent {
        MetadataOp::RegisterBroker(start) => match image.broker(start.id) {
            None => format!("node {} has joined", start.id),
            Some(known) if known.incarnation == start.incarnation => format!("node {} has asked again", start.id),
            Some(known) if known.epoch == start.previous_epoch => format!("node {} has restarted", start.id),
            Some(_) => format!("node {} has started after a crash or an incomplete stop", start.id),
        },
        MetadataOp::UnfenceBroker(broker) => format!("node {} has opened its logs and sends heartbeats", broker.id),
        MetadataOp::FenceBroker(broker) => format!("node {} has stopped, or its session has expired", broker.id),
        MetadataOp::ShutDownBroker(broker) => format!("node {} is stopping", broker.id),
        MetadataOp::ReplaceSuspectedBrokers(failed) => {
            let ids: Vec<String> = failed.suspects.iter().map(|id| format!("node {id}")).collect();
            format!("no answer from {}", ids.join(", "))
        }
        MetadataOp::AlterPartitions(asked) => format!("the leader, node {}, has asked for it", asked.broker),
        MetadataOp::ReportLogDirs(report) => format!("node {} has reported on its log directories", report.broker),
        MetadataOp::RecoverPartitions(_) => "the logs of the replicas were compared".to_owned(),
        MetadataOp::BalanceLeaders(_) => "the controller elects missing and preferred leaders".to_owned(),
        MetadataOp::ElectLeaders(wanted) if wanted.election_type == ElectionType::Preferred => {
            "the preferred leader is in sync".to_owned()
        }
        MetadataOp::CopyTopic(copy) => if copy.is_undelete { "an undelete" } else { "a fork" }.to_owned(),
        MetadataOp::RaiseReplication(_) => "the cluster has grown".to_owned(),
        _ => "a request".to_owned(),
    }
}

fn config_change(config: &ConfigRecord) -> String {
    let key = config.name.escape_debug();
    let owner = match config.resource() {
        Some(ConfigResource::Topic(topic)) => match &config.value {
            Some(value) => return format!("{key}={} of topic {topic}", value.escape_debug()),
            None => format!("topic {topic}"),
        },
        Some(ConfigResource::Broker(id)) => format!("node {id}"),
        Some(ConfigResource::DefaultBroker) => "all nodes".to_owned(),
        Some(ConfigResource::Group(group)) => format!("group {}", group.escape_debug()),
        Some(ConfigResource::ClientMetrics(_)) | None => config.resource_name.escape_debug().to_string(),
    };
    format!("{key} of {owner}{}", if config.value.is_none() { " (unset)" } else { "" })
}

impl Changes {
    fn add(&mut self, kind: impl Into<String>, name: impl FnOnce() -> String) {
        let (count, names) = self.0.entry(kind.into()).or_default();
        *count += 1;
        names.extend((names.len() < NAMES_MAX).then(name));
    }

    fn add_broker(&mut self, change: &BrokerRegistrationChangeRecord) {
        let kind = match change.fenced {
            BrokerRegistrationChangeRecord::FENCE => "nodes out of service",
            BrokerRegistrationChangeRecord::UNFENCE => "nodes in service",
            _ if !change.log_dirs.is_empty() => "nodes that have lost a log directory",
            _ => return,
        };
        self.add(kind, || change.broker_id.to_string());
    }

    fn add_partition(&mut self, image: &Image, change: &PartitionChangeRecord) {
        let Some(topic) = image.topic_by_id(change.topic_id) else { return };
        let Some(before) = topic.partition(change.partition_id) else { return };
        let (after, name) = (before.after(change), || format!("{}-{}", topic.name, change.partition_id));
        if after.leader != before.leader {
            let kind = after.leader.map_or("no node leads".to_owned(), |leader| format!("node {leader} now leads"));
            self.add(kind, name);
        }
        let mut add_each = |of: &[BrokerId], not_in: &[BrokerId], what: &str| {
            of.iter().filter(|id| !not_in.contains(id)).for_each(|id| self.add(format!("node {id} {what}"), name));
        };
        add_each(&before.isr, &after.isr, "is no longer in sync in");
        add_each(&after.isr, &before.isr, "is in sync in");
        add_each(&after.replicas, &before.replicas, "gets a replica of");
        add_each(&before.replicas, &after.replicas, "no longer has a replica of");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::{FenceBroker, decide};
    use crate::testing::{DEFAULTS, add_described, brokers};

    #[test]
    fn a_failover_of_many_partitions_is_a_few_sentences() {
        let mut image = brokers(&[1, 2, 3], &[]);
        add_described(&mut image, &["on 1,2,3 isr 1,2,3 leader 1"; 1_000]);
        let epoch = image.broker(BrokerId(1)).unwrap().epoch;
        let fence = MetadataOp::FenceBroker(FenceBroker { id: BrokerId(1), epoch });
        let expected = [
            "node 1 is no longer in sync in: t-0, t-1, t-2, t-3, t-4 and 995 more",
            "node 2 now leads: t-0, t-1, t-2, t-3, t-4 and 995 more",
            "nodes out of service: 1",
        ];
        assert_eq!(describe(&image, &decide(&image, &DEFAULTS, &fence).unwrap().records), expected);
    }

    #[test]
    fn only_topics_show_the_values_of_configs_and_none_begins_a_line() {
        let set = |resource, key: &str, value: &str| ConfigRecord::new(&resource, key, Some(value.into())).into();
        let records = [
            set(ConfigResource::Topic("t".into()), "retention.ms", "1\n"),
            set(ConfigResource::Broker(BrokerId(1)), "ssl.key.password", "secret"),
        ];
        let expected = "changed configs: retention.ms=1\\n of topic t, ssl.key.password of node 1";
        assert_eq!(describe(&Image::default(), &records), [expected]);
    }
}
