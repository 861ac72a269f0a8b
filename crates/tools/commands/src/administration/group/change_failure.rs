//! The messages and hints of `ottla group` for changes that are refused.

use admin::groups::GroupChangeError;

use crate::command_error::{CommandError, STOP_MEMBERS_HINT};

impl From<GroupChangeError> for CommandError {
    fn from(error: GroupChangeError) -> CommandError {
        match error {
            GroupChangeError::Request(error) => error.into(),
            GroupChangeError::ShareRequest(error) => CommandError::of_share_group(&error),
            GroupChangeError::Refusals(refusals) => CommandError::of_all(refusals.into_iter().map(CommandError::from))
                .expect_err("the error has at least one refusal"),
            GroupChangeError::OtherType { .. } => CommandError::failed(error),
            GroupChangeError::HasMembers(_) => CommandError::failed(error).with_hint(Some(STOP_MEMBERS_HINT)),
            GroupChangeError::TimeAsOffset(..) => CommandError::failed(error)
                .with_hint(Some("--to-datetime takes a time, also as @ and milliseconds, and --to-latest the end")),
            GroupChangeError::NoLeader(_) => CommandError::failed(error)
                .with_hint(Some("start the nodes with its replicas, or name the others, as in --topic orders:0,3")),
            GroupChangeError::NothingToShift(partition) => {
                CommandError::failed(format!("{partition} has no committed offset that --shift-by could change"))
            }
        }
    }
}
