//! Reads consistent cuts of the source, and applies each once all mirrors have reached it.
//!
//! A checkpoint stores its ends, then the offsets of groups, and then raises the log start offsets. So after a failure
//! in between, no group depends on records whose loss would go unnoticed, and none is before the start of its log.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

use backup::cut::{Cut, TopicCut, lost_logs};
use client::{Admin, Topic, TopicPartition};
use metadata::image::Links;
use metadata::records::MirrorRecord;
use record::{BrokerId, PartitionIndex, TopicId};
use tokio::time::Instant;
use wire::ErrorCode;
use wire::messages::commit_link::stop_kind;
use wire::messages::describe_links::LinkStatus;
use wire::messages::sync_link::{LinkWork, LinkedGroup, LinkedOffset};

use super::groups::{self, LocalGroups};
use super::share_configs::ShareConfigs;
use super::share_progress::ShareProgress;
use super::{deleted_offsets, quiet};
use crate::brokers;
use crate::commits::{self, Edit, replaced};
use crate::decide::checkpoint::{
    Mirrors, follows_break, is_unchanged, least_needed, only_seems_included, should_store_time, skip_processed,
};
use crate::decide::selection::Selection;
use crate::decide::topics::stop;
use crate::error::LinkError;
use crate::progress::{LinkProgress, age_ms};
use crate::source::Source;

/// The largest number of cuts that wait for the mirrors.
const WAITING_MAX: usize = 8;

/// The checkpoints of one link, during one tenure of its coordinator.
pub struct Checkpoints<'c> {
    source: &'c Source,
    selection: &'c Selection,
    progress: Arc<LinkProgress>,
    waiting: VecDeque<Rc<TimedCut>>,
    /// The first cut since which nothing has moved at the source.
    first_unchanged: Option<Rc<TimedCut>>,
    /// The newest cut, until each of its groups has an offset in this cluster.
    unannounced: Option<Rc<TimedCut>>,
    /// The partitions in which the groups of the last cut have got an offset.
    announced: HashSet<OffsetKey>,
}

type OffsetKey = (Arc<str>, TopicId, PartitionIndex);

struct TimedCut {
    topics: Vec<TopicCut>,
    /// The time before the first read, in milliseconds since 1970.
    time_ms: i64,
    began: Instant,
    ended: Instant,
    /// `true` if no transaction can change the offsets of the groups.
    has_final_offsets: bool,
}

impl<'c> Checkpoints<'c> {
    /// Begins without a cut.
    pub fn new(source: &'c Source, selection: &'c Selection) -> Checkpoints<'c> {
        let (progress, waiting, announced) = (source.cx.progress.of(source.link.id), VecDeque::new(), HashSet::new());
        Checkpoints { source, selection, progress, waiting, first_unchanged: None, unannounced: None, announced }
    }

    /// Returns whether a cut waits for the mirrors.
    pub fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Reads the next cut. If the link `is_hurried`, also checks what a promotion depends on.
    pub async fn read_cut(
        &mut self,
        admin: &Admin,
        share_configs: &ShareConfigs,
        is_hurried: bool,
    ) -> Result<(), LinkError> {
        let (time_ms, began) = (self.source.cx.node.clock.now_ms(), Instant::now());
        let shares = ShareProgress::read(admin, self.first_unchanged.as_ref().map_or(&[], |cut| &cut.topics)).await;
        let (mut topics, ended) = (self.read_topics(admin).await?, Instant::now());
        shares.advance(&mut topics);
        share_configs.follow(self.source, admin, &topics).await?;
        self.progress.report.lock().repeating_groups = shares.repeating.into_iter().filter(|_| is_hurried).collect();
        if self.first_unchanged.take_if(|first| !is_unchanged(&first.topics, &topics)).is_some() {
            self.progress.report.lock().quiet_ms = -1;
        }
        let groups =
            if is_hurried { quiet::groups_with_members(admin, self.selection, &topics).await? } else { Vec::new() };
        self.progress.report.lock().source_groups = groups;
        let has_final_offsets =
            is_hurried && self.first_unchanged.is_some() && quiet::has_final_offsets(admin, &topics).await?;
        let cut = Rc::new(TimedCut { topics, time_ms, began, ended, has_final_offsets });
        self.first_unchanged.get_or_insert_with(|| Rc::clone(&cut));
        self.unannounced = Some(Rc::clone(&cut));
        self.waiting.push_back(cut);
        if self.waiting.len() > WAITING_MAX {
            self.waiting.remove(least_needed(&self.ages_ms()));
        }
        Ok(())
    }

    /// Returns the time since the last read of each waiting cut.
    fn ages_ms(&self) -> Vec<i64> {
        self.waiting.iter().map(|cut| age_ms(Some(cut.ended))).collect()
    }

    async fn read_topics(&self, admin: &Admin) -> Result<Vec<TopicCut>, LinkError> {
        let (image, selection) = (self.source.cx.image(), self.selection);
        let mirrors: HashMap<&str, _> =
            image.links().mirrors_of(self.source.link.id).map(|one| (&*one.name, one)).collect();
        let skipped: HashSet<_> =
            self.progress.report.lock().skipped.iter().map(|note| Arc::clone(&note.topic)).collect();
        // A topic that is too new for a mirror counts too, because a group may have written to it.
        let is_wanted = |topic: &Topic| match mirrors.get(&*topic.name) {
            Some(mirror) => mirror.stop.is_none(),
            None => selection.has_topic(topic) && !skipped.contains(&*topic.name),
        };
        let has_group = |group: &str| selection.has_group(group);
        let mut cut = Cut::read_chosen(admin, selection.schema_topic.clone(), is_wanted, Some(&has_group)).await?;
        self.progress.report.lock().denied_groups =
            cut.denied_groups.into_iter().map(|(group, _)| group.into()).collect();
        if let Some((_, refusal)) = cut.failures.pop() {
            return Err(refusal.into());
        }
        for topic in &mut cut.topics {
            let offsets = topic.offsets.as_mut().map_err(|refusal| refusal.clone())?;
            offsets.sort_unstable_by(|a, b| (&a.group, a.partition).cmp(&(&b.group, b.partition)));
            if let Some(mirror) = mirrors.get(&*topic.topic.name) {
                skip_processed(topic, mirror);
            }
        }
        let read: HashSet<TopicId> = cut.topics.iter().map(|one| one.topic.id).collect();
        match mirrors.values().find(|mirror| mirror.stop.is_none() && !read.contains(&mirror.source_id)) {
            Some(hidden) => {
                Err(LinkError::at_source(format_args!("the link can't describe the topic `{}`", hidden.name)))
            }
            None => Ok(cut.topics),
        }
    }

    /// Applies the newest cut that the mirrors have reached.
    pub async fn advance(&mut self) -> Result<(), LinkError> {
        // Before the request, so that no confirmation seems later than it was.
        let ages = self.ages_ms();
        let status = brokers::status(&self.source.cx, self.source.link.id).await?;
        let mirrors = Mirrors::new(&status.mirrors, &status.report.skipped);
        if let Some(cut) = self.unannounced.clone() {
            self.announce(&mirrors, &cut.topics).await?;
            self.unannounced = None;
        }
        self.send_starts(mirrors.first_starts()).await?;
        let reached = self.newest_on_disk(&mirrors, &ages).await?;
        // A leader with newer metadata may have skipped records.
        let Some(reached) = reached.filter(|_| status.is_known_to_all) else { return Ok(()) };
        // An older cut must not follow one that is applied in part.
        self.waiting.drain(..reached);
        let cut = Rc::clone(&self.waiting[0]);
        self.store_ends(&mirrors, &cut.topics).await?;
        let local_groups = self.apply_offsets(&mirrors, &cut).await?;
        self.raise_starts(&mirrors, &cut.topics).await?;
        self.note_shorter(&mirrors, &cut.topics).await?;
        self.waiting.pop_front();
        let included = mirrors.runs_in(&cut.topics);
        let counts = |links: &Links| {
            links.mirrors_of(status.link.id).all(|mirror| !only_seems_included(mirror, &included, cut.time_ms))
        };
        if counts(self.source.cx.image().links()) {
            self.report(&cut, local_groups);
        }
        if !should_store_time(&status, cut.time_ms) {
            return Ok(());
        }
        self.renew_offsets(&status, &mirrors, &cut).await?;
        let store_time: Edit<'_> = &|links, request| {
            if counts(links) {
                request.link.checkpoint_ms = cut.time_ms;
            }
            Ok(())
        };
        commits::change(&self.source.cx, status.link.id, store_time).await.map(drop)
    }

    /// Begins the retention of offsets again unless the source is known to lack their group: after a break for all, and
    /// else for the groups that it hides from the link.
    async fn renew_offsets(&self, status: &LinkStatus, mirrors: &Mirrors<'_>, cut: &TimedCut) -> Result<(), LinkError> {
        let (cx, link) = (&self.source.cx, &status.link);
        let mut stored = groups::list(cx, link.id).await?.consumers;
        if !follows_break(link, cut.time_ms, cx.node.config.groups.settings.offsets_retention) {
            let listed: HashSet<_> =
                mirrors.group_offsets(&cut.topics, true).into_iter().map(|one| one.group).collect();
            stored.retain(|one| !listed.contains(&one.group));
            let unlisted: Vec<&str> = stored.iter().map(|one| &*one.group).collect();
            let answered = self.source.client().await?.admin().last_committed_offsets_at_once(&unlisted).await;
            stored.retain(|one| !answered.contains_key(&*one.group));
        }
        groups::store(cx, link.id, stored).await.map(drop)
    }

    /// Returns the position of the newest waiting cut that the leaders have on disk, and has them sync for later ones.
    /// Without the sync, a power failure could keep a group's offset and lose the output that the group wrote before.
    async fn newest_on_disk(&self, mirrors: &Mirrors<'_>, ages_ms: &[i64]) -> Result<Option<usize>, LinkError> {
        let reached =
            (0..ages_ms.len()).rev().filter(|at| mirrors.have_reached(&self.waiting[*at].topics, ages_ms[*at]));
        let mut unsynced = reached.map(|at| (at, mirrors.unsynced_ends(&self.waiting[at].topics))).peekable();
        if let Some((_, ends)) = unsynced.next_if(|(_, ends)| !ends.is_empty()) {
            self.send_to_leaders(ends, |work| &mut work.syncs).await?;
        }
        Ok(unsynced.find(|(_, ends)| ends.is_empty()).map(|(at, _)| at))
    }

    /// Stores the ends of `cut` in the cluster metadata, so that a later loss of its records shows.
    async fn store_ends(&self, mirrors: &Mirrors<'_>, cut: &[TopicCut]) -> Result<(), LinkError> {
        let image = self.source.cx.image();
        let ends = mirrors.changed_ends(cut, image.links(), self.source.link.id);
        if ends.is_empty() {
            return Ok(());
        }
        let edit: Edit<'_> = &|_, request| {
            request.checkpoint_ends.clone_from(&ends);
            Ok(())
        };
        commits::change(&self.source.cx, self.source.link.id, edit).await.map(drop)
    }

    /// Gives the groups their offsets of `cut`, which is reached. Returns the groups that keep offsets of their own.
    async fn apply_offsets(&self, mirrors: &Mirrors<'_>, cut: &TimedCut) -> Result<LocalGroups, LinkError> {
        let mut groups = mirrors.group_offsets(&cut.topics, true);
        let mut deleted =
            if cut.has_final_offsets { self.find_deleted(mirrors, cut, &groups).await? } else { Vec::new() };
        groups.extend(deleted.extract_if(.., |group| !group.is_share));
        self.progress.report.lock().leftover_share_groups = deleted.into_iter().map(|one| one.group).collect();
        // Also unchanged offsets, because an operator may have deleted or reset a group here.
        groups::store(&self.source.cx, self.source.link.id, groups).await
    }

    /// Returns the deletions for the offsets in this cluster that are neither among `groups` nor at the source.
    async fn find_deleted(
        &self,
        mirrors: &Mirrors<'_>,
        cut: &TimedCut,
        groups: &[LinkedGroup],
    ) -> Result<Vec<LinkedGroup>, LinkError> {
        let present = keys(groups);
        let running: HashSet<_> =
            cut.topics.iter().filter_map(|topic| Some(mirrors.of(topic)?.mirror.topic_id)).collect();
        let is_suspect = |of: &LinkedGroup, one: &LinkedOffset| {
            running.contains(&one.topic_id)
                && !present.contains(&key(&of.group, one))
                && self.selection.has_group(&of.group)
        };
        deleted_offsets::find(self.source, is_suspect).await
    }

    fn report(&self, cut: &TimedCut, local: LocalGroups) {
        let since = self.first_unchanged.as_ref().filter(|_| cut.has_final_offsets);
        let quiet = since.and_then(|first| cut.began.checked_duration_since(first.ended));
        *self.progress.checkpoint_at.lock() = Some(cut.began);
        let mut report = self.progress.report.lock();
        report.quiet_ms = quiet.map_or(-1, |quiet| quiet.as_millis() as i64);
        (report.local_groups, report.trailing_groups) = (Vec::from_iter(local.all), Vec::from_iter(local.trailing));
        report.conflicting_groups = Vec::from_iter(local.conflicting);
        let unstarted: BTreeSet<_> = cut.topics.iter().flat_map(|topic| &topic.unstarted).collect();
        report.unstarted_share_groups = unstarted.into_iter().map(|group| group.as_str().into()).collect();
    }

    /// Gives the groups that are new in `cut` the starts of their mirrors, until a checkpoint has their offsets.
    async fn announce(&mut self, mirrors: &Mirrors<'_>, cut: &[TopicCut]) -> Result<(), LinkError> {
        let mut groups = mirrors.group_offsets(cut, false);
        let present = keys(&groups);
        for LinkedGroup { group, offsets, .. } in &mut groups {
            offsets.retain(|one| !self.announced.contains(&key(group, one)));
        }
        let local = groups::store(&self.source.cx, self.source.link.id, groups).await?;
        self.announced = present;
        self.announced.retain(|(group, ..)| !local.all.contains(group) && !local.conflicting.contains(group));
        Ok(())
    }

    /// Reports the oldest records that mirrors and groups lack. The mirrors' records keep that for a failover.
    async fn note_shorter(&self, mirrors: &Mirrors<'_>, cut: &[TopicCut]) -> Result<(), LinkError> {
        let mut compared = mirrors.shorter_than(cut);
        self.progress.report.lock().skipping_groups = mirrors.skipping_groups(cut);
        compared.retain(|(mirror, is_shorter)| mirror.is_shorter != *is_shorter);
        if compared.is_empty() {
            return Ok(());
        }
        let edit: Edit<'_> = &|links, request| {
            for (mirror, is_shorter) in &compared {
                let changed = |stored: &MirrorRecord| MirrorRecord { is_shorter: *is_shorter, ..stored.clone() };
                request.mirrors.extend(links.mirror(mirror.topic_id).map(|stored| replaced(changed(stored))));
            }
            Ok(())
        };
        commits::change(&self.source.cx, self.source.link.id, edit).await.map(drop)
    }

    async fn raise_starts(&self, mirrors: &Mirrors<'_>, cut: &[TopicCut]) -> Result<(), LinkError> {
        let (cx, rising) = (&self.source.cx, mirrors.rising_starts(cut));
        if rising.is_empty() {
            return Ok(());
        }
        // A source that has lost a log continues at its old end, as if all records had expired.
        let leaders =
            cut.iter().flat_map(|of| &of.topic.partitions).map(|one| one.leader).filter(|id| *id != BrokerId::NONE);
        let lost = lost_logs::read(&self.source.client().await?.admin(), leaders.collect()).await?;
        let mut stops = Vec::new();
        for (status, start) in &rising {
            let name = TopicPartition { topic: status.mirror.name.to_string(), partition: start.index };
            if start.offset > status.mirror.begins[start.index.0 as usize] && lost.contains(&(name, start.offset)) {
                let reason =
                    format!("in partition {}, the source has lost its log below offset {}", start.index, start.offset);
                stops.push((Arc::new(status.mirror.clone()), stop(stop_kind::DIVERGED, reason)));
            }
        }
        if stops.is_empty() {
            self.send_starts(rising.into_iter().map(|(_, start)| start).collect()).await
        } else {
            commits::stop(cx, self.source.link.id, stops).await
        }
    }

    async fn send_starts(&self, starts: Vec<LinkedOffset>) -> Result<(), LinkError> {
        self.send_to_leaders(starts, |work| &mut work.starts).await
    }

    /// Sends each of `offsets` to the leader of its partition, in the `field` of a request.
    async fn send_to_leaders(
        &self,
        offsets: Vec<LinkedOffset>,
        field: fn(&mut LinkWork) -> &mut Vec<LinkedOffset>,
    ) -> Result<(), LinkError> {
        let (image, mut requests) = (self.source.cx.image(), BTreeMap::new());
        for one in offsets {
            let leader = brokers::leader_of(&image, one.topic_id, one.index).ok_or(ErrorCode::LEADER_NOT_AVAILABLE)?;
            field(requests.entry(leader).or_default()).push(one);
        }
        brokers::sync_all(&self.source.cx, self.source.link.id, requests).await.map(drop)
    }
}

fn keys(groups: &[LinkedGroup]) -> HashSet<OffsetKey> {
    groups.iter().flat_map(|of| of.offsets.iter().map(|one| key(&of.group, one))).collect()
}

fn key(group: &Arc<str>, offset: &LinkedOffset) -> OffsetKey {
    (Arc::clone(group), offset.topic_id, offset.index)
}
