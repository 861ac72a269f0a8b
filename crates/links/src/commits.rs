//! Changes a link in the cluster metadata.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use metadata::image::Links;
use metadata::records::{LinkRecord, MirrorRecord};
use record::{Offset, PartitionIndex, TopicId, Uuid};
use replica_runtime::view::View;
use tokio::time::timeout;
use wire::messages::commit_link::{GivenUpOffsets, LinkChange, MirrorChange, MirrorStop, SourceGap, TopicNote};
use wire::{ErrorCode, KafkaError};

use crate::context::Context;
use crate::decide::topics::{given_up_in, tombstones_ms};
use crate::error::LinkError;

/// The longest time for one change. Clients wait longer for their response.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The largest numbers of given-up ranges that a partition and a link note. They are cluster metadata, so
/// further ones count as gaps.
const GIVEN_UP_MAX: (usize, usize) = (16, 256);

/// A function that fills in a request, which begins with the present record of the link.
pub type Edit<'e> = &'e dyn Fn(&Links, &mut LinkChange) -> Result<(), LinkError>;

/// Commits the result of `edit`, and waits until this broker knows it. Calls `edit` again if another change comes
/// first, which may be its own one after a lost response. Returns the mirrors that the controller has refused.
pub async fn change(cx: &Context, id: Uuid, edit: Edit<'_>) -> Result<Vec<TopicNote>, LinkError> {
    let attempts = async {
        loop {
            let links = Arc::clone(cx.image().links());
            let link = links.by_id(id).ok_or_else(LinkError::no_link)?;
            let mut request = LinkChange { link: LinkRecord::clone(link), ..Default::default() };
            edit(&links, &mut request)?;
            let (epoch, refused) = match api::link_commits::commit(&cx.node, request).await {
                Ok(response) => (response.epoch, Some(response.refused)),
                Err(error) if error.code == ErrorCode::INVALID_UPDATE_VERSION => (link.epoch + 1, None),
                Err(error) => return Err(error.into()),
            };
            cx.until(|view| view.image().links().by_id(id).is_none_or(|link| link.epoch >= epoch)).await;
            if let Some(refused) = refused {
                return Ok(refused);
            }
        }
    };
    timeout(TIMEOUT, attempts).await.map_err(|_| undecided())?
}

/// Creates `link` for `user`, and waits until this broker knows it.
pub async fn create(cx: &Context, link: LinkRecord, user: Arc<str>) -> Result<(), LinkError> {
    let (id, name) = (link.id, Arc::clone(&link.name));
    let stored = |view: &View| view.image().links().named(&name).map(|link| link.id);
    let attempt = async {
        match api::link_commits::commit(&cx.node, LinkChange { link, user: Some(user), ..Default::default() }).await {
            Err(error) if error.code != ErrorCode::INVALID_UPDATE_VERSION => return Err(error.into()),
            _ => cx.until(|view| stored(view).is_some()).await,
        }
        if stored(&cx.view()) == Some(id) { Ok(()) } else { Err(exists()) }
    };
    timeout(TIMEOUT, attempt).await.map_err(|_| undecided())?
}

/// Returns the failure for a name that another link has.
pub fn exists() -> LinkError {
    KafkaError::new(ErrorCode::DUPLICATE_RESOURCE, "a link with this name exists").into()
}

fn undecided() -> LinkError {
    KafkaError::new(ErrorCode::REQUEST_TIMED_OUT, "no controller has decided in time; the change may still follow")
        .into()
}

/// Returns the change that replaces the record of an existing mirror.
pub fn replaced(mirror: MirrorRecord) -> MirrorChange {
    MirrorChange { mirror, is_new: false, configs: None }
}

/// A fact about the source that the record of a mirror must have.
pub enum Finding {
    Stop(MirrorStop),
    Gap(SourceGap),
    GivenUp(SourceGap),
}

/// Stops mirrors of a link, each unless its record has changed since the accident was seen.
pub async fn stop(cx: &Context, link: Uuid, stops: Vec<(Arc<MirrorRecord>, MirrorStop)>) -> Result<(), LinkError> {
    note(cx, link, stops.into_iter().map(|(mirror, stop)| (mirror, Finding::Stop(stop))).collect()).await
}

/// Adds findings to the records of their mirrors, unless these have changed since. They are then found again.
pub async fn note(cx: &Context, link: Uuid, findings: Vec<(Arc<MirrorRecord>, Finding)>) -> Result<(), LinkError> {
    if findings.is_empty() {
        return Ok(());
    }
    let (mut changed, mut room) = (BTreeMap::new(), room_for_given_up(&cx.image(), link));
    for (old, finding) in &findings {
        let (_, new) = changed.entry(old.topic_id).or_insert_with(|| (old, MirrorRecord::clone(old)));
        match finding {
            // Several partitions of a topic may have found an accident.
            Finding::Stop(_) if new.stop != old.stop => {}
            Finding::Stop(stop) => {
                tracing::warn!(topic = &*old.name, reason = &*stop.reason, "a mirror stops, and keeps its records");
                new.stop = Some(stop.clone());
            }
            Finding::GivenUp(gap) if room > 0 && given_up_in(new, gap.index).count() < GIVEN_UP_MAX.0 => {
                tracing::warn!(place = &*gap.place(&old.name), "the source of a mirror has given up records");
                new.given_up.push(GivenUpOffsets { index: gap.index, first: gap.first, last: gap.last });
                room -= 1;
            }
            Finding::Gap(gap) | Finding::GivenUp(gap) => {
                tracing::warn!(place = &*gap.place(&old.name), "the source of a mirror lacks records");
                new.gaps.retain(|other| other.index != gap.index);
                new.gaps.push(*gap);
            }
        }
    }
    let edit: Edit<'_> = &|links, request| {
        for (old, new) in changed.values().filter(|(old, _)| links.mirror(old.topic_id) == Some(old)) {
            let tombstones_ms =
                if new.stop == old.stop { old.tombstones_ms } else { tombstones_ms(&request.link, old) };
            request.mirrors.push(replaced(MirrorRecord { tombstones_ms, ..new.clone() }));
        }
        Ok(())
    };
    change(cx, link, edit).await.map(drop)
}

/// Returns the number of given-up ranges that a link may still note.
fn room_for_given_up(image: &Image, link: Uuid) -> usize {
    let noted: usize = image.links().mirrors_of(link).map(|mirror| mirror.given_up.len()).sum();
    GIVEN_UP_MAX.1.saturating_sub(noted)
}

/// Lets partitions of a link's mirrors begin at later offsets.
pub async fn skip(cx: &Context, link: Uuid, begins: &[(TopicId, PartitionIndex, Offset)]) -> Result<(), LinkError> {
    if begins.is_empty() {
        return Ok(());
    }
    let edit: Edit<'_> = &|links, request| {
        let mut mirrors = BTreeMap::new();
        for (topic, index, offset) in begins {
            let Some(stored) = links.mirror(*topic) else { continue };
            let begin =
                &mut mirrors.entry(topic).or_insert_with(|| MirrorRecord::clone(stored)).begins[index.0 as usize];
            *begin = *offset.max(begin);
        }
        request.mirrors = mirrors.into_values().map(replaced).collect();
        Ok(())
    };
    change(cx, link, edit).await.map(drop)
}
