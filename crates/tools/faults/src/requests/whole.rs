//! Errors for the requests that fail as a whole: those of the members of groups, and of transactions.

use wire::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use wire::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use wire::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use wire::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use wire::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use wire::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use wire::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use wire::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use wire::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};

use super::{Refusable, Refusal, Subjects};

/// Implements [`Refusable`] for requests whose response has one error. The fields in brackets have a request's
/// group, and the member that sends it.
macro_rules! whole {
    ($($request:ident $([$group:ident $(, $member:ident)?])? => $response:ty,)*) => {$(
        impl<'a> Refusable<'a> for $request<'a> {
            type Response = $response;
            const NAMES_TOPICS: bool = false;
            const NAMES_GROUPS: bool = !stringify!($($group)?).is_empty();

            fn subjects(&self) -> Subjects<'a> {
                Subjects { $($(member: self.$member,)?)? ..Subjects::of_groups([$(self.$group)?]) }
            }

            fn rest(&self, _: &Refusal) -> Option<Self> {
                None
            }

            fn refuse(&self, refusal: &Refusal, response: &mut $response) {
                response.error_code = refusal.code;
            }
        }
    )*};
}

whole! {
    JoinGroupRequest[group_id, member_id] => JoinGroupResponse<'a>,
    SyncGroupRequest[group_id, member_id] => SyncGroupResponse<'a>,
    HeartbeatRequest[group_id, member_id] => HeartbeatResponse,
    LeaveGroupRequest[group_id] => LeaveGroupResponse<'a>,
    ConsumerGroupHeartbeatRequest[group_id, member_id] => ConsumerGroupHeartbeatResponse<'a>,
    ShareGroupHeartbeatRequest[group_id] => ShareGroupHeartbeatResponse<'a>,
    InitProducerIdRequest => InitProducerIdResponse,
    AddOffsetsToTxnRequest[group_id] => AddOffsetsToTxnResponse,
    EndTxnRequest => EndTxnResponse,
}
