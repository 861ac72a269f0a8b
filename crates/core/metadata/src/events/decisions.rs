//! Turns a decision of the controller into events.
//!
//! Changes of the same kind are summed up, so that a failover of thousands of partitions is a few events. Values of
//! configs appear only for topics, because those of brokers may be secrets.

use std::collections::{BTreeMap, BTreeSet};

use config_types::automatic_min_isr;
use record::BrokerId;

use super::event::{Event, NAMES_MAX, kind};
use crate::balance::marks;
use crate::decide::ElectionType;
use crate::records::{BrokerRegistrationChangeRecord, ConfigRecord, PartitionChangeRecord, QuotaEntity};
use crate::{ConfigResource, Image, MetadataOp, Record};

/// The text of the event for deleted topics. Tools recognize the event by it.
pub const DELETED_TOPICS: &str = "deleted topics";

/// The largest number of characters of a name, a config's key or its value in an event.
const CHARS_MAX: usize = 100;

/// The changes of one decision.
#[derive(Default)]
struct Changes {
    /// The events, by their texts.
    events: BTreeMap<String, Event>,
    /// The users or clients that the event with a text concerns.
    names: BTreeMap<&'static str, BTreeSet<String>>,
}

/// Returns an event with this `cause` for each kind of change in `records`, which were decided from `image`.
pub fn describe(image: &Image, records: &[Record], cause: &str) -> Vec<Event> {
    let mut changes = Changes::default();
    records.iter().for_each(|record| changes.add(image, record));
    for (text, names) in std::mem::take(&mut changes.names) {
        let listed = Vec::from_iter(names.iter().take(NAMES_MAX).map(String::as_str)).join(", ");
        let more = (names.len() > NAMES_MAX).then(|| format!(" and {} more", names.len() - NAMES_MAX));
        changes.event("", text).text = format!("{text} of {listed}{}", more.unwrap_or_default());
    }
    let mut events: Vec<Event> =
        changes.events.into_values().map(|one| Event { cause: cause.to_owned(), ..one }).collect();
    // What happens to a node or a topic explains the rest.
    events.sort_by_key(|event| ![kind::NODE, kind::TOPIC].contains(&event.kind.as_str()));
    events
}

/// Returns why the controller decides on `intent` in the metadata `image`.
pub fn cause(image: &Image, intent: &MetadataOp) -> String {
    match intent {
        MetadataOp::RegisterBroker(start) => match image.broker(start.id) {
            None => format!("node {} has joined", start.id),
            Some(known) if known.incarnation == start.incarnation => format!("node {} has asked again", start.id),
            Some(known) if known.epoch == start.previous_epoch => format!("node {} has restarted", start.id),
            Some(known)
                if !known.log_dirs.is_empty() && !known.log_dirs.iter().any(|id| start.log_dirs.contains(id)) =>
            {
                format!("node {} has started with other log directories", start.id)
            }
            Some(_) => format!("node {} has started after a crash or an incomplete stop", start.id),
        },
        MetadataOp::RegisterController(start) => format!("node {} has started", start.controller_id),
        MetadataOp::UnfenceBroker(broker) => format!("node {} has opened its logs and sends heartbeats", broker.id),
        MetadataOp::FenceBroker(broker) => format!("node {} has stopped", broker.id),
        MetadataOp::ShutDownBroker(broker) => format!("node {} is stopping", broker.id),
        MetadataOp::AlterPartitions(asked) => format!("the leader, node {}, has asked for it", asked.broker),
        MetadataOp::ReportLogDirs(report) => format!("node {} has reported on its log directories", report.broker),
        MetadataOp::RecoverPartitions(_) => "the logs of the replicas were compared".to_owned(),
        MetadataOp::BalanceLeaders(_) => "the controller elects missing and preferred leaders".to_owned(),
        MetadataOp::ElectLeaders(wanted) if wanted.election_type == ElectionType::Preferred => {
            "the preferred leader is in sync".to_owned()
        }
        MetadataOp::CopyTopic(copy) => if copy.is_undelete { "an undelete" } else { "a fork" }.to_owned(),
        MetadataOp::AdoptStrays(_) => "an adoption of stray logs".to_owned(),
        MetadataOp::CommitLink(commit) if commit.change.user.is_none() => {
            format!("the link {}", short(&commit.change.link.name))
        }
        MetadataOp::RaiseReplication(_) | MetadataOp::GrowTopics(_) => "the cluster has grown".to_owned(),
        _ => "a request".to_owned(),
    }
}

impl Changes {
    fn event(&mut self, kind: &str, text: impl Into<String>) -> &mut Event {
        self.events.entry(text.into()).or_insert_with_key(|text| Event::new(kind, text, ""))
    }

    fn add(&mut self, image: &Image, record: &Record) {
        match record {
            Record::Topic(topic) => self.event(kind::TOPIC, "created topics").add_with_id(&topic.name, topic.topic_id),
            Record::RemoveTopic(removed) => {
                if let Some(topic) = image.topic_by_id(removed.topic_id) {
                    self.event(kind::TOPIC, DELETED_TOPICS).add_with_id(&topic.name, topic.id);
                }
            }
            Record::Partition(new) => {
                if let Some(topic) = image.topic_by_id(new.topic_id) {
                    let event = match topic.partition(new.partition_id) {
                        None => self.event(kind::TOPIC, "added partitions"),
                        Some(_) => self.event(kind::LEADER, "the metadata is older than the logs of"),
                    };
                    event.add(&topic.name, Some(new.partition_id.0));
                }
            }
            Record::PartitionChange(change) => self.add_partition(image, change),
            Record::Config(config) => self.add_config(config),
            Record::RegisterBroker(broker) => {
                let addresses = broker.end_points.iter().map(|one| format!("{}:{}", short(&one.host), one.port));
                self.add_node(broker.broker_id, &format!("has registered at {}", Vec::from_iter(addresses).join(", ")));
            }
            Record::RegisterController(node) if node.has_no_broker() => {
                self.add_node(node.controller_id, "has registered as a controller without partitions");
            }
            Record::UnregisterBroker(broker) => self.add_node(broker.broker_id, "is removed"),
            Record::BrokerRegistrationChange(change) => match change.fenced {
                BrokerRegistrationChangeRecord::FENCE => self.add_node(change.broker_id, "is out of service"),
                BrokerRegistrationChangeRecord::UNFENCE => self.add_node(change.broker_id, "is in service"),
                _ if !change.log_dirs.is_empty() => self.add_node(change.broker_id, "has lost a log directory"),
                _ => {}
            },
            Record::AccessControlEntry(acl) => self.add_name(kind::ACCESS, "added ACLs", &acl.principal),
            Record::RemoveAccessControlEntry(acl) => {
                self.add_name(kind::ACCESS, "removed ACLs", image.acls().principal(acl.id).unwrap_or("nobody"));
            }
            Record::UserScramCredential(user) => self.add_name(kind::ACCESS, "set passwords", &user.name),
            Record::RemoveUserScramCredential(user) => self.add_name(kind::ACCESS, "removed passwords", &user.name),
            Record::ClientQuota(quota) => {
                let name =
                    |one: &QuotaEntity| format!("{}={}", one.entity_type, one.entity_name.as_deref().unwrap_or("*"));
                self.add_name(kind::CONFIG, "changed quotas", &Vec::from_iter(quota.entity.iter().map(name)).join(" "));
            }
            Record::Link(_) | Record::Mirror(_) | Record::RemoveLink(_) => self.add_link(image, record),
            Record::FeatureLevel(feature) => {
                self.event(kind::CONFIG, format!("set the feature {} to {}", feature.name, feature.feature_level));
            }
            _ => {}
        }
    }

    fn add_name(&mut self, kind: &str, text: &'static str, name: &str) {
        self.event(kind, text);
        self.names.entry(text).or_default().insert(short(name));
    }

    fn add_link(&mut self, image: &Image, record: &Record) {
        let links = image.links();
        let (name, what) = match record {
            Record::Link(link) => match links.by_id(link.id) {
                None => (&link.name, "is created".to_owned()),
                Some(old) if old.state != link.state => (&link.name, format!("is {}", link.state.name())),
                Some(old) if old.settings != link.settings => (&link.name, "has new settings".to_owned()),
                Some(_) => return,
            },
            Record::RemoveLink(link) if let Some(link) = links.by_id(link.id) => (&link.name, "is deleted".to_owned()),
            Record::Mirror(mirror) if links.mirror(mirror.topic_id).is_some_and(|old| old.stop != mirror.stop) => {
                let verb = if mirror.is_acknowledged() { "acknowledged" } else { "stopped" };
                let stopped = mirror.stop.as_ref().map(|stop| format!("{verb} mirrors ({})", short(&stop.kind)));
                return self.event(kind::LINK, stopped.as_deref().unwrap_or("resumed mirrors")).add(&mirror.name, None);
            }
            _ => return,
        };
        self.event(kind::LINK, format!("link {} {what}", short(name)));
    }

    fn add_node(&mut self, id: BrokerId, what: &str) {
        self.event(kind::NODE, format!("node {id} {what}"));
    }

    fn add_config(&mut self, config: &ConfigRecord) {
        let change = format!("{} {}", if config.value.is_some() { "set" } else { "unset" }, short(&config.name));
        let value = config.value.as_deref().map(|value| automatic_min_isr::displayed(&config.name, value));
        let value = value.map(|value| format!("={}", short(value))).unwrap_or_default();
        let (owner, group) = match config.resource() {
            Some(ConfigResource::Topic(topic)) => {
                return self.event(kind::CONFIG, format!("{change}{value} for topics")).add(&topic, None);
            }
            // The controller keeps its marks in configs of a node that doesn't exist.
            Some(ConfigResource::Broker(marks::OWNER)) => return,
            Some(ConfigResource::Broker(id)) => (format!("node {id}"), None),
            Some(ConfigResource::DefaultBroker) => ("all nodes".to_owned(), None),
            Some(ConfigResource::Group(group)) => (format!("group {}", short(&group)), Some(group.to_string())),
            Some(ConfigResource::ClientMetrics(_)) | None => (short(&config.resource_name), None),
        };
        // Other configs of brokers may be secrets.
        let is_public = group.is_some() || ["log.retention.", "log.clean"].iter().any(|of| config.name.starts_with(of));
        let value = if is_public { value.as_str() } else { "" };
        self.event(kind::CONFIG, format!("{change}{value} for {owner}")).group = group;
    }

    fn add_partition(&mut self, image: &Image, change: &PartitionChangeRecord) {
        let Some(topic) = image.topic_by_id(change.topic_id) else { return };
        let Some(before) = topic.partition(change.partition_id) else { return };
        let after = before.after(change);
        let mut add = |kind: &str, text: String| self.event(kind, text).add(&topic.name, Some(change.partition_id.0));
        if after.leader != before.leader {
            add(kind::LEADER, after.leader.map_or("no node leads".to_owned(), |id| format!("node {id} now leads")));
        }
        if change.doubtful_election.is_unclean {
            add(kind::LEADER, "an unclean election may have lost acknowledged records of".to_owned());
        }
        let mut add_each = |of: &[BrokerId], not_in: &[BrokerId], kind: &str, what: &str| {
            of.iter().filter(|id| !not_in.contains(id)).for_each(|id| add(kind, format!("node {id} {what}")));
        };
        add_each(&before.isr, &after.isr, kind::IN_SYNC, "is no longer in sync in");
        add_each(&after.isr, &before.isr, kind::IN_SYNC, "is in sync in");
        add_each(&after.replicas, &before.replicas, kind::REPLICAS, "gets a replica of");
        add_each(&before.replicas, &after.replicas, kind::REPLICAS, "no longer has a replica of");
    }
}

/// Returns the beginning of a user's `text`, without characters that could begin a line.
fn short(text: &str) -> String {
    let end = if text.chars().nth(CHARS_MAX).is_some() { "..." } else { "" };
    text.chars().take(CHARS_MAX).flat_map(char::escape_debug).chain(end.chars()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::{FenceBroker, decide};
    use crate::testing::{DEFAULTS, add_described, brokers};

    fn sentences(image: &Image, records: &[Record]) -> Vec<String> {
        describe(image, records, "").iter().map(Event::to_string).collect()
    }

    #[test]
    fn a_failover_of_many_partitions_is_a_few_sentences() {
        let mut image = brokers(&[1, 2, 3], &[]);
        add_described(&mut image, &["on 1,2,3 isr 1,2,3 leader 1"; 1_000]);
        let epoch = image.broker(BrokerId(1)).unwrap().epoch;
        let fence = MetadataOp::FenceBroker(FenceBroker { id: BrokerId(1), epoch });
        let expected = [
            "node 1 is out of service",
            "node 1 is no longer in sync in: t-0, t-1, t-2, t-3, t-4 and 995 more",
            "node 2 now leads: t-0, t-1, t-2, t-3, t-4 and 995 more",
        ];
        assert_eq!(sentences(&image, &decide(&image, &DEFAULTS, &fence).unwrap().records), expected);
    }

    #[test]
    fn only_topics_show_the_values_of_configs_and_none_begins_a_line() {
        let set = |resource, key: &str, value: &str| ConfigRecord::new(&resource, key, Some(value.into())).into();
        let records = [
            set(ConfigResource::Topic("t".into()), "retention.ms", "1\n"),
            set(ConfigResource::Broker(BrokerId(1)), "ssl.key.password", "secret"),
        ];
        let expected = ["set retention.ms=1\\n for topics: t", "set ssl.key.password for node 1"];
        assert_eq!(sentences(&Image::default(), &records), expected);
    }
}
