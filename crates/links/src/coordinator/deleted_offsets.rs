//! Finds the offsets of groups that the source has deleted since their copy.
//!
//! Only a promotion removes them here. Before that, their loss at the source may be an accident. The state of a
//! share group doesn't show whether the link or an operator has set it, so such groups are only reported.

use std::collections::HashSet;

use client::{Admin, CallError, RequestError, TopicPartition};
use record::Offset;
use wire::ErrorCode;
use wire::messages::sync_link::{LinkedGroup, LinkedOffset};

use super::groups;
use crate::error::LinkError;
use crate::source::Source;

/// Returns the deletions for those offsets from the link that the source lacks. Asks the source only about each offset
/// that `is_suspect`.
pub async fn find(
    source: &Source,
    is_suspect: impl Fn(&LinkedGroup, &LinkedOffset) -> bool,
) -> Result<Vec<LinkedGroup>, LinkError> {
    let (image, admin, mut deletions) = (source.cx.image(), source.client().await?.admin(), Vec::new());
    let listing = groups::list(&source.cx, source.link.id).await?;
    if listing.is_partial {
        return Err(LinkError::new("some groups have no coordinator in this cluster"));
    }
    for group in listing.consumers.into_iter().chain(listing.shares) {
        let mut offsets: Vec<_> = group.offsets.iter().filter(|one| is_suspect(&group, one)).cloned().collect();
        if offsets.is_empty() {
            continue;
        }
        let present = match partitions_at_source(&admin, &group).await {
            // A cut also lacks the groups that the link may no longer describe.
            Err(error) if error.code() == Some(ErrorCode::GROUP_AUTHORIZATION_FAILED) => continue,
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Vec::new(),
            Err(error) if group.is_share && is_unsupported(&error) => Vec::new(),
            present => present?,
        };
        let present: HashSet<_> =
            present.iter().filter_map(|name| Some((image.topic(&name.topic)?.id, name.partition))).collect();
        offsets.retain(|one| !present.contains(&(one.topic_id, one.index)));
        offsets.iter_mut().for_each(|one| one.offset = Offset(-1));
        deletions.extend((!offsets.is_empty()).then_some(LinkedGroup { offsets, ..group }));
    }
    Ok(deletions)
}

/// Returns the partitions in which `group` has an offset at the source, or may have one.
async fn partitions_at_source(admin: &Admin, group: &LinkedGroup) -> Result<Vec<TopicPartition>, RequestError> {
    Ok(if group.is_share {
        admin.share_group_offsets(&group.group).await?.into_iter().map(|(name, _)| name).collect()
    } else {
        admin.last_committed_offsets(&group.group).await?.into_iter().map(|(name, _)| name).collect()
    })
}

fn is_unsupported(error: &RequestError) -> bool {
    matches!(error, RequestError::Call(CallError::Unsupported { .. }))
        || error.code() == Some(ErrorCode::UNSUPPORTED_VERSION)
}
