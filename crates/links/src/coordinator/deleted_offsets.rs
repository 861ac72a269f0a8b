//! Finds the offsets of groups that the source has deleted since their copy.
//!
//! Only a promotion removes them here. Before that, their loss at the source may be an accident. The state of a
//! share group doesn't show whether the link or an operator has set it, so such groups are only reported.

use std::collections::HashSet;

use record::Offset;
use wire::ErrorCode;
use wire::messages::sync_link::{LinkedGroup, LinkedOffset};

use super::groups;
use crate::error::LinkError;
use crate::progress::lock;
use crate::source::Source;

/// Returns the deletions for those offsets from the link that the source lacks. Asks the source only about each offset
/// that `is_suspect`.
pub async fn find(
    source: &Source,
    is_suspect: impl Fn(&LinkedGroup, &LinkedOffset) -> bool,
) -> Result<Vec<LinkedGroup>, LinkError> {
    let (image, admin, mut deletions) = (source.cx.image(), source.client().await?.admin(), Vec::new());
    let (mut shares, consumers): (Vec<_>, _) =
        groups::list(&source.cx, source.link.id).await?.into_iter().partition(|group| group.is_share);
    shares.retain(|group| group.offsets.iter().any(|one| is_suspect(group, one)));
    lock(&source.cx.progress.of(source.link.id).report).leftover_share_groups =
        shares.into_iter().map(|one| one.group).collect();
    for group in consumers {
        let mut offsets: Vec<_> = group.offsets.iter().filter(|one| is_suspect(&group, one)).cloned().collect();
        if offsets.is_empty() {
            continue;
        }
        // A cut also lacks the groups that the link may no longer describe.
        let present = match admin.last_committed_offsets(&group.group).await {
            Err(error) if error.code() == Some(ErrorCode::GROUP_AUTHORIZATION_FAILED) => continue,
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Vec::new(),
            present => present?,
        };
        let present: HashSet<_> =
            present.iter().filter_map(|(name, _)| Some((image.topic(&name.topic)?.id, name.partition))).collect();
        offsets.retain(|one| !present.contains(&(one.topic_id, one.index)));
        offsets.iter_mut().for_each(|one| one.offset = Offset(-1));
        deletions.push(LinkedGroup { offsets, ..group });
    }
    Ok(deletions)
}
