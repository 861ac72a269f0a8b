//! Groups of all types, and share groups as queues: who is behind, why, and what to do about it.
//!
//! `summary` and `detail` hold what the pages of groups and of queues have in common.

mod advice;
mod dead_letters;
mod detail;
mod events;
mod group;
mod lag;
mod lists;
mod members;
mod next_records;
mod problems;
mod progress_loss;
mod queue;
mod redrive;
mod removal;
mod reset;
mod skip;
mod standing;
mod summary;
mod topic_ids;
mod unfinished;

use crate::route::Route;
pub(super) use standing::StandingGroups;

/// Returns the views and actions for groups and queues.
pub fn routes() -> Vec<Route> {
    vec![
        Route::view::<lists::GroupList>(),
        Route::view::<group::GroupView>(),
        Route::view::<lists::QueueList>(),
        Route::view::<queue::QueueView>(),
        Route::action::<reset::ResetOffsets>(),
        Route::action::<skip::SkipRecord>(),
        Route::action::<redrive::SendBack>(),
        Route::action::<removal::DeleteGroup>(),
        Route::action::<removal::DeleteGroupOffsets>(),
        Route::action::<removal::RemoveGroupMember>(),
    ]
}
