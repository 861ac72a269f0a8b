//! Carries out the requests of operators. Each is one change of the cluster metadata, and can be repeated.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use api::node::random_id;
use backup::cut::log_offsets::{self, LogOffsets};
use client::{AclFilter, Isolation, OffsetSpec};
use metadata::image::Links;
use metadata::records::{LinkRecord, MirrorRecord};
use tokio::time::timeout;
use wire::messages::alter_link::{LinkAlteration, action};
use wire::messages::commit_link::{LinkChange, LinkSettings, LinkState, MirrorStop, stop_kind};
use wire::messages::describe_links::LinkStatus;
use wire::messages::sync_link::LinkWork;

use crate::context::Context;
use crate::decide::coordinator_of;
use crate::decide::selection::Selection;
use crate::decide::topics::NEEDS_NO_TOMBSTONES;
use crate::error::LinkError;
use crate::source::Source;
use crate::{brokers, commits};

const NAME_BYTES_MAX: usize = 64;
const LINKS_MAX: usize = 64;
const CHECKPOINT_INTERVALS_MS: RangeInclusive<i32> = 100..=3_600_000;
const GAPS: RangeInclusive<i64> = 0..=1_000_000_000_000;
/// The time for which a request may wait for the source, so that its client gets the reason.
const SOURCE_WITHIN: Duration = Duration::from_secs(20);

/// Carries out `request` for the principal `user`.
pub async fn alter(cx: &Rc<Context>, request: LinkAlteration, user: Arc<str>) -> Result<(), LinkError> {
    let image = cx.image();
    let link = match (image.links().named(&request.name), request.action) {
        (None, action::CREATE) => return commits::create(cx, new_link(cx, request).await?, user).await,
        (Some(_), action::CREATE) => return Err(commits::exists()),
        (link, _) => link.ok_or_else(LinkError::no_link)?,
    };
    let mut starts = LogOffsets::new();
    match request.action {
        action::HURRY | action::CHECKPOINT => {
            let hurries = request.action == action::HURRY;
            let hurry = LinkWork { hurries, wakes: !hurries, ..Default::default() };
            let leaders = brokers::leaders(&image, link.id).into_iter().filter(|_| hurries);
            let asked: BTreeSet<_> = leaders.chain([coordinator_of(&image, link.id)]).collect();
            // The status reports a broker that doesn't respond.
            let _ = brokers::sync_all(cx, link.id, asked.into_iter().map(|id| (id, hurry.clone())).collect()).await;
            return Ok(());
        }
        action::CONFIGURE => check_change(cx, link, &request.settings).await?,
        action::DELETE if link.state.has_ended() => check_floors(&brokers::status(cx, link.id).await?)?,
        action::ACCEPT_GAP => starts = in_time(starts_of_expired(&Source::new(cx, Arc::clone(link)))).await?,
        _ => {}
    }
    let edit = |links: &Links, change: &mut LinkChange| {
        change.user = Some(Arc::clone(&user));
        change_link(&request, change)?;
        if [action::RESUME, action::ACCEPT_GAP].contains(&request.action) {
            resume_mirrors(&request, links, &starts, cx.node.clock.now_ms(), change)?;
        } else if request.action == action::ACKNOWLEDGE {
            acknowledge(&request.topics, links, change)?;
        }
        Ok(())
    };
    commits::change(cx, link.id, &edit).await.map(drop)
}

/// Refuses to delete a link whose records must still tell a future leader which offsets to skip.
fn check_floors(status: &LinkStatus) -> Result<(), LinkError> {
    let Some(of) = status.mirrors.iter().find(|of| of.partitions.iter().any(|one| one.end.0 < 0)) else {
        return Ok(());
    };
    Err(LinkError::new(format!(
        "a partition of `{}` has no leader, and groups could skip its new records without the link; start its \
         replicas, run `ottla cluster elect`, or delete the topic",
        of.mirror.name
    )))
}

fn change_link(request: &LinkAlteration, change: &mut LinkChange) -> Result<(), LinkError> {
    let link = &mut change.link;
    match (request.action, link.state) {
        (action::DELETE, _) => change.deletes = true,
        (action::FAIL_OVER, _) if !GAPS.contains(&request.gap) => {
            return Err(LinkError::new(format!("a gap has at most {} offsets", GAPS.end())));
        }
        (action::FAIL_OVER, LinkState::Running | LinkState::Paused | LinkState::Promoting) => {
            (link.state, link.gap) = (LinkState::FailingOver, request.gap)
        }
        (action::FAIL_OVER, _) if ![0, link.gap].contains(&request.gap) => {
            return Err(LinkError::new(format!("it is {} with a gap of {} already", link.state.name(), link.gap)));
        }
        (action::FAIL_OVER, LinkState::FailingOver) => link.gap = request.gap,
        (action::FAIL_OVER, _) | (action::PROMOTE, LinkState::Promoting | LinkState::Promoted) => {}
        (action::PROMOTE, LinkState::Running) => link.state = LinkState::Promoting,
        (code, state) if code == action::PROMOTE || !state.is_mirroring() => {
            return Err(LinkError::new(format!("it is {}", state.name())));
        }
        (action::CONFIGURE, _) => link.settings = request.settings.clone(),
        (action::ACKNOWLEDGE, _) => {}
        (action::PAUSE, _) => link.state = LinkState::Paused,
        (action::RESUME | action::ACCEPT_GAP, _) => link.state = LinkState::Running,
        (code, _) => return Err(LinkError::new(format!("the action {code} is unknown"))),
    }
    Ok(())
}

/// Adds the stopped mirrors that `request` names to `change`. One whose accident remains stops again.
fn resume_mirrors(
    request: &LinkAlteration,
    links: &Links,
    starts: &LogOffsets,
    now_ms: i64,
    change: &mut LinkChange,
) -> Result<(), LinkError> {
    let mut unknown: std::collections::BTreeSet<_> = request.topics.iter().collect();
    // The stored checkpoint lacks these mirrors, even if the coordinator's clock is ahead.
    let running_since_ms = now_ms.max(change.link.checkpoint_ms.saturating_add(1));
    let is_implied = |one: &MirrorRecord| request.topics.is_empty() && !one.is_acknowledged();
    for old in links.mirrors_of(change.link.id).filter(|one| unknown.remove(&one.name) || is_implied(one)) {
        let Some(stop) = &old.stop else { continue };
        let mut mirror = MirrorRecord { stop: None, running_since_ms, ..MirrorRecord::clone(old) };
        if let Some(starts) = starts.get(&mirror.source_id) {
            mirror.begins.iter_mut().zip(starts.clone()?).for_each(|(begin, start)| *begin = start.max(*begin));
        }
        if request.action == action::ACCEPT_GAP && [stop_kind::EXPIRED, stop_kind::COMPACTED].contains(&&*stop.kind) {
            mirror.tombstones_ms = NEEDS_NO_TOMBSTONES;
        }
        change.mirrors.push(commits::replaced(mirror));
    }
    unknown.first().map_or(Ok(()), |name| Err(LinkError::new(format!("it has no mirror `{name}`"))))
}

/// Adds the mirrors `topics` to `change`, with their stops acknowledged.
fn acknowledge(topics: &[Arc<str>], links: &Links, change: &mut LinkChange) -> Result<(), LinkError> {
    let mut unknown = BTreeSet::from_iter(topics);
    for old in links.mirrors_of(change.link.id).filter(|one| unknown.remove(&one.name)) {
        let deleted = old.stop.clone().filter(|stop| &*stop.kind == stop_kind::DELETED);
        let stop =
            deleted.ok_or_else(|| LinkError::new(format!("the mirror `{}` has not stopped as deleted", old.name)))?;
        let stop = Some(MirrorStop { is_acknowledged: true, ..stop });
        change.mirrors.push(commits::replaced(MirrorRecord { stop, ..MirrorRecord::clone(old) }));
    }
    unknown.first().map_or(Ok(()), |name| Err(LinkError::new(format!("it has no mirror `{name}`"))))
}

/// Returns the source's log start offsets for the mirrors that have stopped because records expired.
async fn starts_of_expired(source: &Source) -> Result<LogOffsets, LinkError> {
    let (admin, image) = (source.client().await?.admin(), source.cx.image());
    let mut topics = admin.list_topics().await?;
    topics.retain(|topic| {
        let stop = image.topic(&topic.name).and_then(|own| image.links().mirror(own.id)?.stop.as_ref());
        stop.is_some_and(|stop| &*stop.kind == stop_kind::EXPIRED)
    });
    Ok(log_offsets::list(&admin, &topics, OffsetSpec::Earliest, Isolation::ReadUncommitted).await?)
}

async fn new_link(
    cx: &Rc<Context>,
    LinkAlteration { name, settings, .. }: LinkAlteration,
) -> Result<LinkRecord, LinkError> {
    let image = cx.image();
    let is_name = name.starts_with(|first: char| first.is_ascii_alphanumeric()) && name.len() <= NAME_BYTES_MAX;
    if !is_name || metadata::check_topic_name(&name).is_err() {
        return Err(LinkError::new(format!(
            "a name has up to {NAME_BYTES_MAX} letters, digits, `.`, `_` and `-`, and begins with a letter or digit"
        )));
    }
    // Also here, because a controller of Apache Kafka would close the connection.
    if let Some(node) = image.kafka_node() {
        return Err(LinkError::new(format!("node {node} runs Apache Kafka, which has no links")));
    }
    if image.links().iter().count() >= LINKS_MAX {
        return Err(LinkError::new(format!("a cluster has at most {LINKS_MAX} links")));
    }
    check_settings(cx, &settings)?;
    let (id, created_ms) = (random_id(&cx.node.rng), cx.node.clock.now_ms());
    let link = LinkRecord { name, id, settings, created_ms, ..LinkRecord::default() };
    let source_cluster = in_time(reach_source(cx, link.clone())).await?;
    if *source_cluster == image.cluster_id().to_string() {
        return Err(LinkError::new(format!("the profile `{}` leads to this cluster itself", link.settings.profile)));
    }
    Ok(LinkRecord { source_cluster, ..link })
}

/// Checks new `settings` for `link`. Most changes need no source.
async fn check_change(cx: &Rc<Context>, link: &LinkRecord, settings: &LinkSettings) -> Result<(), LinkError> {
    check_settings(cx, settings)?;
    let needs_source = settings.profile != link.settings.profile || settings.copies_acls && !link.settings.copies_acls;
    let changed = LinkRecord { settings: settings.clone(), ..link.clone() };
    if needs_source && in_time(reach_source(cx, changed)).await? != link.source_cluster {
        return Err(LinkError::new(format!("the profile `{}` leads to another cluster", settings.profile)));
    }
    Ok(())
}

fn check_settings(cx: &Context, settings: &LinkSettings) -> Result<(), LinkError> {
    let (view, factor) = (cx.view(), settings.replication_factor);
    let fits_brokers =
        usize::try_from(factor).is_ok_and(|factor| (1..=view.image().brokers().count()).contains(&factor));
    let rules = [
        (!settings.topics.is_empty(), "a link needs a pattern for its topics"),
        (settings.rate >= 0, "the rate is negative"),
        (CHECKPOINT_INTERVALS_MS.contains(&settings.checkpoint_interval_ms), "checkpoints are 100 ms to 1 h apart"),
        (factor == -1 || fits_brokers, "the replication factor must lie between 1 and the number of brokers"),
        (!settings.copies_acls || view.authorizer().is_some(), "this cluster has no authorizer, so it takes no ACLs"),
    ];
    match rules.into_iter().find(|(holds, _)| !holds) {
        Some((_, reason)) => Err(LinkError::new(reason)),
        None => Selection::new(settings, &cx.node.config).map(drop),
    }
}

/// Connects with the profile of `link`, and returns the id of that cluster.
async fn reach_source(cx: &Rc<Context>, link: LinkRecord) -> Result<Arc<str>, LinkError> {
    let source = Source::new(cx, Arc::new(link));
    let (client, cluster) = source.any_cluster().await?;
    if source.link.settings.copies_acls {
        client.admin().describe_acls(&AclFilter::default()).await?;
    }
    Ok(cluster.into())
}

async fn in_time<T>(request: impl Future<Output = Result<T, LinkError>>) -> Result<T, LinkError> {
    timeout(SOURCE_WITHIN, request).await.map_err(|_| LinkError::new("the source doesn't respond"))?
}
