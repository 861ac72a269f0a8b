//! Makes the mirrors of a link match the source's topics: their existence, partitions, configs and ACLs.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use api::node::random_id;
use backup::cut::{hidden, log_offsets};
use client::links::{MIRROR, NAME_TAKEN};
use client::{
    Acl, AclFilter, Admin, Client, ConfigOrigin, ConfigResource, Isolation, OffsetSpec, Topic, TopicPartition,
    UNFINISHED_RESTORE,
};
use metadata::Image;
use metadata::decide::MAX_PARTITIONS_PER_BATCH;
use metadata::records::MirrorRecord;
use record::{Offset, Timestamp, TopicId};
use replica_runtime::view::View;
use wire::messages::commit_link::{LinkState, LinkedAcl, MirrorChange, MirrorConfig, TopicNote, is_acl_of_link};

use crate::commits::{self, Edit};
use crate::decide::acls;
use crate::decide::selection::Selection;
use crate::decide::topics::{accident, compacts, is_repartition, mirror_configs, misses_topic};
use crate::error::LinkError;
use crate::source::{Source, SourceTopics};

/// The number of partitions after which the next topic goes into another change of the cluster metadata.
const PARTITIONS_PER_CHANGE: usize = 1_000;
/// The largest number of mirrors of a link. One request must hold the ends of all, also with the longest names.
const MIRRORS_MAX: usize = 8_000;

/// The findings of one comparison of the clusters.
#[derive(Default)]
struct Findings {
    skipped: Vec<TopicNote>,
    outdated: Option<Arc<str>>,
    ignored_configs: BTreeSet<Arc<str>>,
    /// The topics whose configs can't be read for now, each with the reason.
    unread: HashMap<String, LinkError>,
}

/// A topic of the source whose mirror is created or brought up to date, with that mirror if it exists.
type Wanted<'t> = (&'t Topic, Option<Arc<MirrorRecord>>);

/// Returns whether a topic of `earlier` is missing in `later`.
pub fn has_lost_topic(earlier: &Image, later: &Image) -> bool {
    !later.topics().deleted_since(earlier.topics()).is_empty()
}

/// Compares the clusters once. With `refreshes`, also reads the configs of existing mirrors, and the ACLs.
pub async fn follow(source: &Source, client: &Client, selection: &Selection, refreshes: bool) -> Result<(), LinkError> {
    let listed = client.admin().list_topics().await?;
    stop_after_accidents(source, &listed).await?;
    let (view, mut findings) = (source.cx.view(), Findings::default());
    let mut wanted: Vec<Wanted<'_>> = Vec::new();
    let mut count = view.image().links().mirrors_of(source.link.id).count();
    for topic in &listed {
        let mirror = view.image().topic(&topic.name).and_then(|own| view.image().links().mirror(own.id));
        match mirror.filter(|mirror| mirror.link_id == source.link.id) {
            Some(mirror) if mirror.source_id == topic.id => {
                // The cleaner must soon know if the source no longer compacts the topic.
                let needs_configs = refreshes || compacts(view.image(), mirror);
                let has_news = mirror.stop.is_none() && (needs_configs || topic.partitions.len() > mirror.begins.len());
                wanted.extend((has_news || misses_topic(mirror)).then(|| (topic, Some(Arc::clone(mirror)))));
            }
            None if selection.has_topic(topic) => match obstacle(&view, topic, count) {
                Some(reason) => {
                    findings.skipped.push(TopicNote { topic: topic.name.as_str().into(), text: reason.into() })
                }
                None => {
                    wanted.push((topic, None));
                    count += 1;
                }
            },
            _ => {}
        }
    }
    check_replacements(&client.admin(), &mut findings.skipped).await?;
    update(source, client, &wanted, &mut findings).await?;
    if source.link.settings.copies_acls
        && (refreshes || wanted.iter().any(|(_, old)| old.is_none()))
        && let Err(error) = copy_acls(source, &client.admin()).await
    {
        findings.outdated = Some(format!("the ACLs: {error}").into());
    }
    end_start_time(source, selection, &listed).await?;
    if refreshes {
        note_hidden_topics(source, &client.admin(), selection).await?;
    }
    let mirrored: BTreeSet<_> = view.image().links().mirrors_of(source.link.id).map(|one| one.source_id).collect();
    let left_out = selection.left_out(listed.iter().filter(|topic| !mirrored.contains(&topic.id)));
    let progress = source.cx.progress.of(source.link.id);
    let mut report = progress.report.lock();
    if !refreshes {
        findings.outdated = findings.outdated.or(report.outdated.take());
        findings.ignored_configs.extend(report.ignored_configs.drain(..));
    }
    (report.has_listed_topics, report.skipped, report.left_out) = (true, findings.skipped, left_out);
    (report.outdated, report.ignored_configs) = (findings.outdated, findings.ignored_configs.into_iter().collect());
    Ok(())
}

/// Puts the chosen topics that the source's ACLs hide into the report. One with a mirror is a problem of that mirror.
async fn note_hidden_topics(source: &Source, admin: &Admin, selection: &Selection) -> Result<(), LinkError> {
    let hidden = match hidden::topics(admin).await {
        // Other brokers than Kafka's may refuse the list in any way.
        Err(client::RequestError::Refused(_)) => None,
        hidden => hidden?,
    };
    let lists_all = hidden.is_some() && hidden::lists_all_groups(admin).await.unwrap_or(false);

    let image = source.cx.image();
    let mirrors: BTreeSet<&str> = image.links().mirrors_of(source.link.id).map(|mirror| &*mirror.name).collect();
    let chosen =
        hidden.iter().flatten().filter(|name| selection.has_topic_name(name) && !mirrors.contains(name.as_str()));

    let progress = source.cx.progress.of(source.link.id);
    let mut report = progress.report.lock();
    report.hidden_topics = chosen.map(|name| name.as_str().into()).collect();
    report.lists_all = lists_all;
    Ok(())
}

/// Copies the configs of `mirrors` now. Any broker may do that, also beside the coordinator. Returns the topics
/// whose configs can't be read for now, each with the reason.
pub async fn refresh_configs(
    source: &Source,
    mirrors: &[Arc<MirrorRecord>],
) -> Result<HashMap<String, LinkError>, LinkError> {
    let client = source.client().await?;
    let topics = SourceTopics::read(&client, mirrors.iter().map(|mirror| &*mirror.name).collect()).await?;
    let (mut wanted, mut findings) = (Vec::new(), Findings::default());
    for mirror in mirrors {
        match topics.of(mirror) {
            Ok(topic) => wanted.push((topic, Some(Arc::clone(mirror)))),
            Err(error) => _ = findings.unread.insert(mirror.name.to_string(), error),
        }
    }
    update(source, &client, &wanted, &mut findings).await?;
    Ok(findings.unread)
}

/// Removes the link's start time once all chosen topics have running mirrors. A topic that is created later
/// is copied whole, whatever timestamps its records have.
async fn end_start_time(source: &Source, selection: &Selection, listed: &[Topic]) -> Result<(), LinkError> {
    let image = source.cx.image();
    let is_running = |topic: &Topic| {
        image.topic(&topic.name).and_then(|own| image.links().mirror(own.id)).is_some_and(|one| one.stop.is_none())
    };
    if source.link.settings.since_ms < 0 || !listed.iter().filter(|topic| selection.has_topic(topic)).all(is_running) {
        return Ok(());
    }
    let edit: Edit<'_> = &|_, request| {
        if request.link.settings == source.link.settings {
            request.link.settings.since_ms = -1;
        }
        Ok(())
    };
    commits::change(&source.cx, source.link.id, edit).await.map(drop)
}

async fn stop_after_accidents(source: &Source, listed: &[Topic]) -> Result<(), LinkError> {
    let (image, ids) = (source.cx.image(), listed.iter().map(|topic| topic.id).collect::<BTreeSet<_>>());
    let watched = image.links().mirrors_of(source.link.id).filter(|one| one.stop.is_none() || misses_topic(one));
    let unlisted: Vec<_> = watched.filter(|mirror| !ids.contains(&mirror.source_id)).collect();
    if unlisted.is_empty() {
        return Ok(());
    }
    let client = &source.client().await?;
    // The list also lacks the topics that the link may no longer describe.
    let described = SourceTopics::read(client, unlisted.iter().map(|mirror| &*mirror.name).collect()).await?;
    let stops = unlisted.into_iter().filter_map(|mirror| {
        let stop = accident(mirror, described.named(&mirror.name)?.as_ref())?;
        mirror.stop.as_ref().is_none_or(|known| known.kind != stop.kind).then(|| (Arc::clone(mirror), stop))
    });
    commits::stop(&source.cx, source.link.id, stops.collect()).await
}

/// Returns the reason why `topic` can't get a mirror in a link with this number of `mirrors`.
fn obstacle(view: &View, topic: &Topic, mirrors: usize) -> Option<String> {
    Some(match view.image().topic(&topic.name).map(|own| view.image().links().filling(own.id)) {
        Some(Some(other)) => format!("the link `{}` has a mirror of this name", other.name),
        Some(None) => NAME_TAKEN.to_owned(),
        None if view.has_stray(&topic.name) => {
            "this cluster's metadata has lost changes, and maybe a topic of this name".to_owned()
        }
        None if topic.id == TopicId::ZERO => {
            "it has no topic id; the source needs inter.broker.protocol.version 2.8 or later".to_owned()
        }
        None if topic.partitions.len() > MAX_PARTITIONS_PER_BATCH => {
            format!("it has more than {MAX_PARTITIONS_PER_BATCH} partitions")
        }
        None if mirrors >= MIRRORS_MAX => format!("a link has at most {MIRRORS_MAX} mirrors"),
        None => return None,
    })
}

/// Gives another reason to those `skipped` topics whose namesakes in this cluster a resync must not replace.
async fn check_replacements(admin: &Admin, skipped: &mut [TopicNote]) -> Result<(), LinkError> {
    let names: Vec<&str> = skipped.iter().filter(|note| &*note.text == NAME_TAKEN).map(|note| &*note.topic).collect();
    if names.is_empty() {
        return Ok(());
    }
    let mut described: HashMap<_, _> =
        admin.describe_configs_in_batch(ConfigResource::Topic, &names).await?.into_iter().collect();
    for note in skipped {
        match described.remove(&*note.topic) {
            Some(Ok(configs)) if configs.iter().any(|one| one.key == MIRROR && one.origin == ConfigOrigin::Topic) => {
                note.text = format!("{NAME_TAKEN}, and the source has only a mirror: end its link first").into();
            }
            Some(Err(refusal)) => note.text = LinkError::from(refusal).text(),
            _ => {}
        }
    }
    Ok(())
}

/// Creates or changes the mirrors of `wanted`.
async fn update(
    source: &Source,
    client: &Client,
    wanted: &[Wanted<'_>],
    findings: &mut Findings,
) -> Result<(), LinkError> {
    let mut rest = wanted;
    while !rest.is_empty() {
        let totals = rest.iter().scan(0, |total, (topic, _)| {
            *total += topic.partitions.len();
            Some(*total)
        });
        let (some, others) = rest.split_at(totals.take_while(|total| *total <= PARTITIONS_PER_CHANGE).count().max(1));
        update_together(source, client, some, findings).await?;
        rest = others;
    }
    Ok(())
}

/// Creates or changes the mirrors of `wanted`, in one change of the cluster metadata.
async fn update_together(
    source: &Source,
    client: &Client,
    wanted: &[Wanted<'_>],
    findings: &mut Findings,
) -> Result<(), LinkError> {
    let (admin, names) = (client.admin(), wanted.iter().map(|(topic, _)| &*topic.name).collect::<Vec<_>>());
    let mut configs: HashMap<_, _> =
        admin.describe_configs_in_batch(ConfigResource::Topic, &names).await?.into_iter().collect();
    let new: Vec<Topic> =
        wanted.iter().filter(|(_, old)| old.is_none()).map(|(topic, _)| Topic::clone(topic)).collect();
    let mut starts = log_offsets::list(&admin, &new, OffsetSpec::Earliest, Isolation::ReadUncommitted).await?;
    let (mut changes, mut refused) = (Vec::new(), Vec::new());
    for (topic, old) in wanted {
        let (Some(configs), starts) = (configs.remove(&topic.name), starts.remove(&topic.id)) else { continue };
        let mut refuse = |text| refused.push(TopicNote { topic: topic.name.as_str().into(), text });
        match (configs, starts.unwrap_or(Ok(Vec::new()))) {
            (Ok(configs), _)
                if configs.iter().any(|one| one.key == UNFINISHED_RESTORE && one.origin == ConfigOrigin::Topic) =>
            {
                refuse("its restore is unfinished".into())
            }
            (Ok(configs), Ok(starts)) => {
                let is_schema_topic = topic.name == source.cx.node.config.registry.topic;
                let configs = mirror_configs(configs, is_schema_topic, &mut findings.ignored_configs);
                let needs_all = is_compacted(&configs) || is_repartition(&topic.name);
                let mut mirror = mirror_of(source, topic, old.as_deref(), &starts);
                if old.is_none() && source.link.settings.since_ms >= 0 && !needs_all {
                    mirror.begins = offsets_since(&admin, topic, Timestamp(source.link.settings.since_ms)).await?;
                    let chosen = |(begin, start): (&Offset, &Offset)| if begin > start { *begin } else { Offset(0) };
                    mirror.chosen_begins = mirror.begins.iter().zip(&starts).map(chosen).collect();
                }
                changes.push((old, MirrorChange { mirror, is_new: old.is_none(), configs: Some(configs) }));
            }
            (Err(refusal), _) | (_, Err(refusal)) => {
                // A new topic that is not skipped holds up the checkpoints, as it must if a group writes to it.
                if !refusal.code.is_retriable() {
                    refuse(LinkError::from(refusal.clone()).text());
                }
                findings.unread.insert(topic.name.clone(), refusal.into());
            }
        }
    }
    // Configs were requested by name. Those of a re-created topic could delete the mirror's records.
    let described = SourceTopics::read(client, names).await?;
    changes.retain(|(_, change)| described.of(&change.mirror).is_ok());
    let edit: Edit<'_> = &|links, request| {
        let is_current = request.link.state == LinkState::Running && request.link.settings == source.link.settings;
        let fitting =
            changes.iter().filter(|(old, new)| is_current && links.mirror(new.mirror.topic_id) == old.as_ref());
        request.mirrors = fitting.map(|(_, change)| change.clone()).collect();
        Ok(())
    };
    refused.extend(commits::change(&source.cx, source.link.id, edit).await?);
    let new: BTreeSet<&str> = new.iter().map(|topic| &*topic.name).collect();
    for note in refused {
        if new.contains(&*note.topic) {
            findings.skipped.push(note);
        } else {
            findings.outdated = Some(format!("the configs and partitions of `{}`: {}", note.topic, note.text).into());
        }
    }
    Ok(())
}

fn is_compacted(configs: &[MirrorConfig]) -> bool {
    configs.iter().any(|config| &*config.name == "cleanup.policy" && config.value.contains("compact"))
}

/// Returns the running mirror of `topic`. Without an `old` mirror, its partitions begin at `begins`.
fn mirror_of(source: &Source, topic: &Topic, old: Option<&MirrorRecord>, begins: &[Offset]) -> MirrorRecord {
    let now_ms = source.cx.node.clock.now_ms();
    let mut mirror = old.cloned().unwrap_or_else(|| MirrorRecord {
        name: topic.name.as_str().into(),
        topic_id: random_id(&source.cx.node.rng),
        link_id: source.link.id,
        source_id: topic.id,
        begins: begins.to_vec(),
        running_since_ms: now_ms,
        tombstones_ms: now_ms,
        ..MirrorRecord::default()
    });
    // An added partition needs all records, so the mirror stops if some have expired.
    mirror.begins.resize(topic.partitions.len().max(mirror.begins.len()), Offset(0));
    if mirror.stop.take().is_some() {
        mirror.running_since_ms = now_ms;
    }
    mirror
}

/// Returns for each partition the offset of its first record from `since` on, or its end.
async fn offsets_since(admin: &Admin, topic: &Topic, since: Timestamp) -> Result<Vec<Offset>, LinkError> {
    let mut offsets = vec![Offset(0); topic.partitions.len()];
    // The ends come first, so that no record is skipped that arrives between the lookups.
    for spec in [OffsetSpec::Latest, OffsetSpec::At(since)] {
        let names =
            topic.partitions.iter().map(|one| TopicPartition { topic: topic.name.clone(), partition: one.index });
        let found = admin
            .list_offsets_as(&names.map(|name| (name, spec)).collect::<Vec<_>>(), Isolation::ReadCommitted)
            .await?;
        for (offset, (_, found)) in offsets.iter_mut().zip(found) {
            *offset = found?.offset.unwrap_or(*offset);
        }
    }
    Ok(offsets)
}

async fn copy_acls(source: &Source, admin: &Admin) -> Result<(), LinkError> {
    let all = admin.describe_acls(&AclFilter::default()).await?;
    let linked = |acl: &Acl| LinkedAcl {
        id: random_id(&source.cx.node.rng),
        resource_type: acl.resource_type.code(),
        resource_name: Arc::clone(&acl.resource_name),
        pattern_type: acl.pattern.code(),
        principal: Arc::clone(&acl.principal),
        host: Arc::clone(&acl.host),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    };
    let edit: Edit<'_> = &|links, request| {
        let mirrors = links.mirrors_of(source.link.id).map(|mirror| &*mirror.name).collect();
        let is_wanted = request.link.state == LinkState::Running && request.link.settings.copies_acls;
        request.acls = is_wanted.then(|| acls::needed(&all, &mirrors).into_iter().map(linked).collect());
        Ok(())
    };
    let mut image = source.cx.image();
    // The controller changes a limited number of ACLs at once.
    loop {
        commits::change(&source.cx, source.link.id, edit).await?;
        if std::mem::replace(&mut image, source.cx.image()).acls() == image.acls() {
            break;
        }
    }
    let copied = image.acls().iter().filter(|(id, _)| is_acl_of_link(*id, source.link.id)).map(|(_, acl)| &**acl);
    let own: Vec<Acl> = image.acls().iter().map(|(_, acl)| Acl::clone(acl)).collect();
    let mirrors = image.links().mirrors_of(source.link.id).map(|mirror| &*mirror.name).collect();
    source.cx.progress.of(source.link.id).report.lock().local_principals =
        acls::principals_with_more(&own, &all.iter().chain(copied).collect(), &mirrors);
    Ok(())
}
