//! Checks the sender of a ShareFetch or ShareAcknowledge request. As in Kafka, it need not be a member of the group.

use access::{Operation, Resource};
use share_runtime::Queues;
use wire::ErrorCode;

use crate::call::Call;

/// The longest member id in UTF-16 code units, which is that of a UUID with dashes.
const MEMBER_ID_MAX: usize = 36;

/// The sender of a request, which may read the group.
#[derive(Clone, Copy)]
pub struct ShareMember<'a> {
    pub group: &'a str,
    pub id: &'a str,
}

impl<'a> ShareMember<'a> {
    /// Checks the ids in a request that names `partition_count` partitions, in Kafka's order.
    ///
    /// # Errors
    /// The error code for the whole request.
    pub fn check(
        call: &Call<'_>,
        group: Option<&'a str>,
        id: Option<&'a str>,
        partition_count: usize,
    ) -> Result<ShareMember<'a>, ErrorCode> {
        if !Queues::are_enabled(call.view.image()) {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        let group = group.ok_or(ErrorCode::INVALID_REQUEST)?;
        call.authorization().check(Operation::Read, Resource::group(group))?;
        let id = id.filter(|id| (1..=MEMBER_ID_MAX).contains(&id.encode_utf16().count()));
        // Each partition takes a hundred times more memory in the response than in the request.
        let id = id.filter(|_| !call.view.are_too_many_partitions(partition_count));
        Ok(ShareMember { group, id: id.ok_or(ErrorCode::INVALID_REQUEST)? })
    }

    /// Returns the delivery count from which the member's group drops a released record, for the response.
    pub fn dropping_delivery_count(&self, call: &Call<'_>) -> i16 {
        call.node.queues.dropping_delivery_count(self.group, call.view.image()).unwrap_or(0)
    }

    /// Returns the time for which the member holds a record, for the response.
    pub fn lock_duration_ms(&self, call: &Call<'_>) -> i32 {
        i32::try_from(call.node.queues.lock_duration(self.group, call.view.image()).as_millis()).unwrap_or(i32::MAX)
    }
}
