//! Reads everything that a cluster has stored, as lines of text.
//!
//! The files in `tests/golden` have these lines for good, so their form must never change. Each begins with its kind.

use client::{Admin, Client, ConsumerRecord, Isolation, OffsetSpec, Topic, TopicPartition};
use kafka_protocol::messages::{
    DescribeAclsRequest, DescribeClientQuotasRequest, DescribeDelegationTokenRequest,
    DescribeUserScramCredentialsRequest, OffsetFetchRequest,
};
use serde_json::Value;

use super::release::{WITH_BACKUPS, WITH_LINKS};
use super::site::Site;
use crate::client_library::{block_on, connect, try_read};
use crate::configs::dynamic::{BROKER, CLIENT_METRICS, ConfigCalls as _, GROUP, TOPIC};
use crate::groups::member::group_id;

/// Returns the state of the cluster, as far as the site's release could store it.
pub fn read(site: &Site<'_>) -> Vec<String> {
    let mut state = State { site, lines: Vec::new() };
    block_on(async {
        let client = connect(&site.nodes.addresses()).await;
        state.add_cluster(&client.admin()).await;
        let mut topics = client.admin().list_topics().await.unwrap();
        topics.sort_by(|one, other| one.name.cmp(&other.name));
        for topic in &topics {
            state.add_topic(&client, topic).await;
        }
        state.add_groups(&client.admin()).await;
        for one in client.admin().list_transactions().await.unwrap() {
            state.add(format!("transaction {}: producer {}, {}", one.transactional_id, one.producer_id, one.state));
        }
    });
    state.add_security();
    if site.release.is_at_least(WITH_BACKUPS) {
        state.add_schemas();
        state.add_objects("deleted", "topic list --deleted", &["name", "id", "partitions"]);
    }
    if site.release.is_at_least(WITH_LINKS) {
        state.add_objects("link", "link list", &["link", "source_cluster", "state", "topics", "groups"]);
    }
    state.lines
}

/// Asserts that `found` has exactly the `expected` lines.
#[track_caller]
pub fn assert_same(expected: &[String], found: &[String]) {
    let only_in = |these: &[String], those: &[String]| {
        these.iter().filter(|line| !those.contains(line)).map(|line| format!("\n  {line}")).collect::<String>()
    };
    assert!(expected == found, "missing:{}\nnew:{}", only_in(expected, found), only_in(found, expected));
}

struct State<'a> {
    site: &'a Site<'a>,
    lines: Vec<String>,
}

impl State<'_> {
    fn add(&mut self, line: String) {
        self.lines.push(line);
    }

    fn add_sorted(&mut self, lines: impl IntoIterator<Item = String>) {
        let first = self.lines.len();
        self.lines.extend(lines);
        self.lines[first..].sort();
    }

    async fn add_cluster(&mut self, admin: &Admin) {
        self.add(format!("cluster {}", admin.describe_cluster().await.unwrap().id));
        let levels = admin.describe_features().await.unwrap().levels;
        // The controller raises Ottla's own level as soon as all nodes support it.
        let levels = levels.iter().filter(|(name, _)| *name != "ottla.version");
        self.add_sorted(levels.map(|(name, level)| format!("feature {name}: {level}")));
        self.add_configs("broker 1", BROKER, "1", 2);
        self.add_configs("all brokers", BROKER, "", 3);
        self.add_configs("client metrics latency", CLIENT_METRICS, "latency", 7);
    }

    /// Adds the configs that are set for a resource. `source` is Kafka's number for such configs.
    fn add_configs(&mut self, label: &str, kind: i8, name: &str, source: i8) {
        let configs = self.site.nodes.connection().describe(kind, name, None).configs;
        let own = configs.iter().filter(|config| config.config_source == source);
        self.add_sorted(own.map(|one| format!("config {label}: {}={}", one.name, one.value.as_deref().unwrap())));
    }

    async fn add_topic(&mut self, client: &Client, topic: &Topic) {
        let name = &topic.name;
        self.add(format!("topic {name}: id {}", uuid::Uuid::from_bytes(topic.id.0)));
        self.add_configs(name, TOPIC, name, 1);
        self.add_sorted(topic.partitions.iter().map(|partition| {
            let replicas: Vec<i32> = partition.replicas.iter().map(|id| id.0).collect();
            format!("replicas {name}-{}: {replicas:?}", partition.index.0)
        }));
        // Coordinators write to their topics at any time. The other lines show what these hold.
        if name.starts_with("__") {
            return;
        }
        let all = try_read(client, name, Isolation::ReadUncommitted).await.unwrap();
        let committed = try_read(client, name, Isolation::ReadCommitted).await.unwrap();
        for index in (0..topic.partitions.len() as i32).map(client::PartitionIndex) {
            let records: Vec<_> = all.iter().filter(|record| record.partition == index).collect();
            let partition = TopicPartition { topic: name.clone(), partition: index };
            self.add_offsets(&client.admin(), partition, records.get(records.len() / 2).copied()).await;
            for record in records {
                let is_committed = committed.iter().any(|one| (one.partition, one.offset) == (index, record.offset));
                self.add(format!("{} {}", if is_committed { "record" } else { "uncommitted" }, text_of(record)));
            }
        }
    }

    /// Adds the bounds of a partition, and the result of a lookup by the time of the record `middle`.
    async fn add_offsets(&mut self, admin: &Admin, partition: TopicPartition, middle: Option<&ConsumerRecord>) {
        let find = async |spec, isolation| {
            let mut found = admin.list_offsets_as(&[(partition.clone(), spec)], isolation).await.unwrap();
            found.remove(0).1.unwrap().offset.unwrap().0
        };
        let name = name_of(&partition);
        let start = find(OffsetSpec::Earliest, Isolation::ReadUncommitted).await;
        let stable = find(OffsetSpec::Latest, Isolation::ReadCommitted).await;
        let end = find(OffsetSpec::Latest, Isolation::ReadUncommitted).await;
        self.add(format!("bounds {name}: start {start}, last stable {stable}, end {end}"));
        if let Some(time) = middle.map(|record| record.timestamp) {
            let offset = find(OffsetSpec::At(time), Isolation::ReadUncommitted).await;
            self.add(format!("lookup {name}: time {} is at {offset}", time.0));
        }
    }

    async fn add_groups(&mut self, admin: &Admin) {
        let mut groups = admin.list_groups(&[], &[]).await.unwrap();
        groups.sort_by(|one, other| one.group_id.cmp(&other.group_id));
        for group in groups {
            let name = &*group.group_id;
            self.add(format!("group {name}: {}, {}", group.group_type, group.state));
            self.add_configs(&format!("group {name}"), GROUP, name, 8);
            let described = admin.describe_any_groups(&[name]).await.unwrap().remove(0).1.unwrap();
            self.add_sorted(described.description().members.iter().map(|member| {
                let assigned: Vec<String> = member.assigned.iter().map(name_of).collect();
                let (id, instance, epoch) = (&member.member_id, &member.instance_id, member.epoch);
                format!("member {name}: {id}, instance {instance:?}, epoch {epoch:?}, {assigned:?}")
            }));
            if group.group_type == "share" {
                let starts = admin.share_group_offsets(name).await.unwrap().into_iter();
                self.add_sorted(
                    starts.map(|(of, start)| format!("queue {name} {}: {}", name_of(&of), start.unwrap().unwrap().0)),
                );
            } else {
                self.add_committed(name);
            }
        }
    }

    /// Adds the offsets of a group. Unlike the client library, the request doesn't wait for open transactions.
    fn add_committed(&mut self, group: &str) {
        let request = OffsetFetchRequest::default().with_group_id(group_id(group)).with_topics(None);
        let topics = self.site.ask(7, &request, |response| response.error_code).topics;
        self.add_sorted(topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|one| {
                let (offset, epoch) = (one.committed_offset, one.committed_leader_epoch);
                let place = format!("{}-{}", topic.name.0, one.partition_index);
                format!("offset {group} {place}: {offset}, epoch {epoch}, metadata {:?}", one.metadata.as_deref())
            })
        }));
    }

    /// Adds users, ACLs, quotas and delegation tokens, with the numbers that Kafka's protocol has for their kinds.
    fn add_security(&mut self) {
        let mut connection = self.site.nodes.connection();
        let users = connection.call(0, &DescribeUserScramCredentialsRequest::default().with_users(None)).results;
        self.add_sorted(users.iter().flat_map(|user| {
            let credentials = user.credential_infos.iter();
            credentials.map(|one| format!("user {}: mechanism {}, {} rounds", user.user, one.mechanism, one.iterations))
        }));
        let any = DescribeAclsRequest::default().with_resource_type_filter(1).with_pattern_type_filter(1);
        let any = any.with_resource_name_filter(None).with_principal_filter(None).with_host_filter(None);
        let resources = connection.call(3, &any.with_operation(1).with_permission_type(1)).resources;
        self.add_sorted(resources.iter().flat_map(|on| {
            let resource = format!("{} of type {}, pattern {}", on.resource_name, on.resource_type, on.pattern_type);
            on.acls.iter().map(move |acl| {
                let rule = format!("operation {}, permission {}", acl.operation, acl.permission_type);
                format!("acl {} from {}: {rule} on {resource}", acl.principal, acl.host)
            })
        }));
        let quotas = connection.call(1, &DescribeClientQuotasRequest::default()).entries.unwrap();
        self.add_sorted(quotas.iter().flat_map(|entry| {
            let (kind, name) = (&entry.entity[0].entity_type, entry.entity[0].entity_name.as_deref().unwrap_or("*"));
            entry.values.iter().map(move |limit| format!("quota {kind} {name}: {}={}", limit.key, limit.value))
        }));
        let all = DescribeDelegationTokenRequest::default().with_owners(None);
        self.add_sorted(self.site.connection_of_bob().call(3, &all).tokens.iter().map(|token| {
            let (owner, until) = (&token.principal_name, token.expiry_timestamp);
            format!("token {}: of {owner} until {until}, HMAC {}", token.token_id, quoted(Some(&token.hmac)))
        }));
    }

    fn add_schemas(&mut self) {
        self.add_objects("subject", "schema list", &["subject", "version", "id", "format"]);
        self.add_objects("compatibility", "schema compatibility invoices-value", &["subject", "compatibility"]);
        for id in 1..=5 {
            self.add(format!("schema {id}: {:?}", self.site.run(&format!("schema show --id {id}"), "")));
        }
        let decoded = self.site.run("consume invoices --decode", "");
        self.lines.extend(decoded.lines().map(|value| format!("decoded {value}")));
    }

    /// Adds a line with `fields` for each object that the command `line` prints.
    fn add_objects(&mut self, kind: &str, line: &str, fields: &[&str]) {
        let field = |object: &Value, name: &str| match object.get(name) {
            Some(value) => format!(" {name}={value}"),
            None => panic!("`{line}` prints no {name}: {object}"),
        };
        let text = |object: &Value| fields.iter().fold(kind.to_owned(), |text, name| text + &field(object, name));
        self.add_sorted(self.site.objects(line).iter().map(text));
    }
}

fn name_of(partition: &TopicPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition.0)
}

fn text_of(record: &ConsumerRecord) -> String {
    let place = format!("{}-{} {}: time {}", record.topic, record.partition.0, record.offset.0, record.timestamp.0);
    let (key, value) = (quoted(record.key.as_deref()), quoted(record.value.as_deref()));
    let headers = record.headers.iter();
    let headers = headers.map(|(name, value)| format!(", header {}={}", quoted(Some(name)), quoted(value.as_deref())));
    format!("{place}, key {key}, value {value}{}", headers.collect::<String>())
}

fn quoted(bytes: Option<&[u8]>) -> String {
    bytes.map_or_else(|| "null".to_owned(), |bytes| format!("\"{}\"", bytes.escape_ascii()))
}
