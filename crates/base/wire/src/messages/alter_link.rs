//! AlterLink: creates, changes, ends or deletes a link to another cluster. The API is an extension of Ottla.

use std::sync::Arc;

use super::commit_link::LinkSettings;
use crate::{Deferred, ErrorCode, Message};

/// The values of [`LinkAlteration::action`].
pub mod action {
    pub const CREATE: i8 = 1;
    /// Replaces the settings.
    pub const CONFIGURE: i8 = 2;
    pub const PAUSE: i8 = 3;
    /// Ends a pause, and lets stopped mirrors try again.
    pub const RESUME: i8 = 4;
    /// Resumes, and skips the records that the source no longer has.
    pub const ACCEPT_GAP: i8 = 5;
    /// Has the link take checkpoints without a pause for a few seconds.
    pub const HURRY: i8 = 6;
    /// Ends the link, which the client has seen complete.
    pub const PROMOTE: i8 = 7;
    pub const FAIL_OVER: i8 = 8;
    pub const DELETE: i8 = 9;
    /// Has the link take its next checkpoint now.
    pub const CHECKPOINT: i8 = 10;
    /// Accepts that the source has deleted the topics of some mirrors.
    pub const ACKNOWLEDGE: i8 = 11;
}

/// A request to change one link.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20033, versions = 0..=0, flexible = 0..)]
pub struct AlterLinkRequest<'a> {
    pub alteration: Deferred<'a, LinkAlteration>,
}

/// The action that an operator requests for a link.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkAlteration {
    pub name: Arc<str>,
    /// One of the numbers in [`action`].
    pub action: i8,
    /// The settings of a link that is created or configured.
    pub settings: LinkSettings,
    /// The mirrors that are acknowledged, or that resume; all resume if it is empty.
    pub topics: Vec<Arc<str>>,
    /// The number of offsets that a failover leaves unused in each partition.
    pub gap: i64,
}

/// The result of an [`AlterLinkRequest`]. A promotion or failover has only begun; the brokers finish it.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20033, versions = 0..=0, flexible = 0..)]
pub struct AlterLinkResponse<'a> {
    pub throttle_time_ms: i32,
    pub error_code: ErrorCode,
    pub error_message: Option<&'a str>,
}
