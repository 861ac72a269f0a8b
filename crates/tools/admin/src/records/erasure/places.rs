//! Lists the places that an erasure doesn't reach, each with the time or the command that ends it.

use std::collections::BTreeSet;
use std::fmt::Display;

use client::{Admin, ClientFilter, RequestError, Timestamp};

use super::{ReplicaErasure, TopicSearch};
use crate::formatting::time;
use crate::topics::configs::TopicConfigs;

/// The beginning of the client id with which a link of another cluster reads this one.
const LINK_CLIENT: &str = "ottla-link-";
/// The number of topics whose configs one request describes.
const TOPICS_PER_REQUEST: usize = 200;

/// The kinds of places, in the order of a receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PlaceKind {
    /// A searched topic whose records with the key stay.
    Records,
    /// The tombstones in an erased topic, which have the key and no value.
    Tombstones,
    /// A copy of an erased topic.
    Fork,
    /// A topic that was not searched.
    Topic,
    /// The objects of a topic in the store of tiered storage.
    Store,
    /// A deleted topic that can still be undeleted.
    KeptTopic,
    /// A file that a node has set aside, such as one in the quarantine.
    SetAside,
    /// Another cluster that copies this one, or that this one copies.
    Mirror,
    /// The backups of the cluster.
    Backup,
    /// A place about which nothing could be found out.
    Unchecked,
}

/// A place that may still have a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The kind of the place.
    pub kind: PlaceKind,
    /// The place in words.
    pub name: String,
    /// The time by which retention removes what is there now; `None` if it never does.
    pub ends: Option<Timestamp>,
    /// The command or the step that ends it.
    pub remedy: String,
}

impl Place {
    /// Returns a place without an end.
    pub fn new(kind: PlaceKind, name: impl Display, remedy: impl Display) -> Place {
        Place { kind, name: name.to_string(), ends: None, remedy: remedy.to_string() }
    }
}

/// The state of the listing.
struct Listing<'a> {
    admin: &'a Admin,
    now: Timestamp,
    places: Vec<Place>,
}

/// Returns the places in and around the cluster that may have the keys, other than the logs that `erased` has searched.
/// What can't be listed becomes a place too.
pub async fn other_places(
    admin: &Admin,
    searched: &[TopicSearch],
    erased: &[ReplicaErasure],
    now: Timestamp,
) -> Vec<Place> {
    let mut listing = Listing { admin, now, places: Vec::new() };
    let results = [
        ("the other topics", listing.topics(searched, erased).await),
        ("the deleted topics that are kept", listing.kept_topics().await),
        ("the store of tiered storage", listing.store().await),
        ("the links", listing.links().await),
        ("the nodes", listing.nodes(erased).await),
    ];
    let unchecked = |(name, result): (_, Result<(), _>)| Some(Place::new(PlaceKind::Unchecked, name, result.err()?));
    listing.places.extend(results.into_iter().filter_map(unchecked));
    listing.places.sort();
    listing.places
}

impl Listing<'_> {
    async fn topics(&mut self, searched: &[TopicSearch], erased: &[ReplicaErasure]) -> Result<(), RequestError> {
        let (topics, registry) = (self.admin.list_topics().await?, self.admin.schema_registry_topic().await?);
        let names = topics.iter().filter(|topic| !topic.is_internal).map(|topic| topic.name.as_str());
        let names: Vec<&str> = names.filter(|name| registry.as_deref() != Some(*name)).collect();
        for names in names.chunks(TOPICS_PER_REQUEST) {
            for (name, configs) in self.admin.describe_topic_configs(names).await? {
                let search = searched.iter().find(|search| search.topic.name == name);
                let is_fork = erased.iter().any(|erasure| erasure.forks.contains(&name));
                let erasure = erased.iter().find(|erasure| erasure.topic.name == name);
                let has_tombstones = erasure.is_some_and(|erasure| erasure.tombstones > 0);
                let keeps_values = erasure.is_none_or(|erasure| erasure.refusal.is_some());
                let kind = match search {
                    Some(search) if keeps_values && !search.found.is_empty() => PlaceKind::Records,
                    Some(search) if has_tombstones || !search.found.is_empty() => PlaceKind::Tombstones,
                    _ if erasure.is_some() => continue,
                    // Also one that was searched, because its files may have records that no consumer gets.
                    _ if is_fork => PlaceKind::Fork,
                    _ => PlaceKind::Topic,
                };
                self.places.extend(match &configs {
                    Ok(configs) => topic_places(kind, &name, TopicConfigs(configs), search, self.now),
                    Err(refusal) => vec![Place::new(kind, format!("topic `{name}`"), refusal)],
                });
            }
        }
        for fork in erased.iter().flat_map(|erasure| &erasure.forks).filter(|fork| !names.contains(&fork.as_str())) {
            self.places.push(Place::new(PlaceKind::Fork, format!("fork `{fork}`"), "ask a user who may describe it"));
        }
        Ok(())
    }

    async fn kept_topics(&mut self) -> Result<(), RequestError> {
        for topic in self.admin.list_deleted_topics(None).await? {
            let remedy = format!("ottla topic discard {} --id={}", topic.name, topic.id);
            let place = Place::new(PlaceKind::KeptTopic, format!("deleted topic `{}`", topic.name), remedy);
            self.places.push(Place { ends: Some(topic.expires), ..place });
        }
        Ok(())
    }

    /// Adds the objects in the store that no topic of the cluster uses.
    async fn store(&mut self) -> Result<(), RequestError> {
        let Some(node) = self.admin.describe_cluster().await?.brokers.pop() else { return Ok(()) };
        let store = self.admin.describe_tiering(&node.address, None).await?.store;
        let topics = if store.is_empty() { Vec::new() } else { self.admin.list_stored_topics().await? };
        for topic in topics.into_iter().filter(|topic| topic.state != "in use") {
            let name = format!("objects of topic `{}` ({}) in {store}", topic.name, topic.state);
            let remedy = match topic.state.as_str() {
                "deleted" => "the brokers remove them once the topic is no longer kept".to_owned(),
                _ => format!("delete the objects below {}/{} in the store", topic.ids.0, topic.ids.1),
            };
            self.places.push(Place::new(PlaceKind::Store, name, remedy));
        }
        Ok(())
    }

    async fn links(&mut self) -> Result<(), RequestError> {
        for status in self.admin.describe_links(None).await? {
            let name = format!("cluster {}, the source of link `{}`", status.link.source_cluster, status.link.name);
            self.places.push(Place::new(PlaceKind::Mirror, name, "ottla erase there"));
        }
        let activity = self.admin.client_monitor().snapshot(&ClientFilter::default()).await?;
        let links = activity.connections.iter().filter_map(|one| one.client.client_id.strip_prefix(LINK_CLIENT));
        for link in links.collect::<BTreeSet<_>>() {
            let name = format!("the mirrors of link `{link}`, which reads this cluster");
            self.places.push(Place::new(PlaceKind::Mirror, name, "ottla erase there, which compacts them"));
        }
        Ok(())
    }

    async fn nodes(&mut self, erased: &[ReplicaErasure]) -> Result<(), RequestError> {
        let nodes = self.admin.list_registered_brokers().await;
        for erasure in erased {
            for (node, files) in &erasure.set_aside {
                let name = |file| format!("{file} on node {node}");
                self.places
                    .extend(files.iter().map(|file| Place::new(PlaceKind::SetAside, name(file), "delete the file")));
            }
            for node in
                nodes.iter().flatten().map(|node| node.broker.id).filter(|id| !erasure.set_aside.contains_key(id))
            {
                let name = format!("the flush journal and what node {node} has set aside of `{}`", erasure.topic.name);
                self.places.push(Place::new(PlaceKind::Unchecked, name, "repeat the command"));
            }
        }
        nodes.map(drop)
    }
}

/// Returns the place for a topic of the cluster, and that for its objects in the store.
fn topic_places(
    kind: PlaceKind,
    topic: &str,
    configs: TopicConfigs<'_>,
    search: Option<&TopicSearch>,
    now: Timestamp,
) -> Vec<Place> {
    let ms = |key| configs.value(key).parse::<i64>().ok();
    let after = |times: &[Option<i64>]| times.iter().try_fold(now.0, |at, ms| at.checked_add((*ms)?)).map(Timestamp);
    if kind == PlaceKind::Tombstones {
        let remedy = format!(
            "the first compaction after {} removes them; `ottla topic alter {topic} --set max.compaction.lag.ms=1d` has \
             one follow each new record in their partitions within a day",
            after(&[ms("delete.retention.ms")]).map_or("their retention".to_owned(), time)
        );
        return vec![Place::new(kind, format!("the tombstones in topic `{topic}`, which have only the key"), remedy)];
    }
    // Retention deletes whole segments, and the active one takes records for up to `segment.ms`.
    let ends = after(&[configs.retention().ms.and_then(|ms| ms.try_into().ok()), ms("segment.ms")]);
    let remedy = match search.map(|search| BTreeSet::from_iter(search.found.iter().map(|stored| stored.partition))) {
        None => format!("repeat the command with --topic {topic}"),
        Some(_) if configs.is_mirror() => "erase the key at the link's source first".to_owned(),
        Some(_) if configs.is_compacted() => "remove the obstacle, and repeat the command".to_owned(),
        Some(partitions) if partitions.is_empty() => {
            "consumers get no such record, but a deleted one stays in the files until all of its segment is deleted"
                .to_owned()
        }
        // Only that removes the file of each segment.
        Some(partitions) => {
            let command =
                |partition| format!("ottla topic delete-records {topic} --partition {partition} --before end");
            Vec::from_iter(partitions.into_iter().map(command)).join("; ")
        }
    };
    let what = if kind == PlaceKind::Fork { "fork" } else { "topic" };
    let on_disks = Place { ends, ..Place::new(kind, format!("{what} `{topic}`"), remedy) };
    let is_tiered = configs.value("remote.storage.enable").eq_ignore_ascii_case("true");
    let name = format!("the objects of topic `{topic}` in the store");
    let in_store = is_tiered.then(|| Place { kind: PlaceKind::Store, name, ..on_disks.clone() });
    [on_disks].into_iter().chain(in_store).collect()
}
