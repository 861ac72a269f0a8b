//! The field without which no action changes the progress of redrives.

use admin::dead_letters::refuse_progress_loss;

use crate::web::{Call, Command, Param, ParamKind, Problem, sentence};

/// The user's consent to a change of Ottla's own group.
pub const LOSE_PROGRESS: Param = Param::new(
    "lose_progress",
    "Lose progress",
    ParamKind::Flag,
    "Continues although this group stores the progress of redrives, so that dead letters may be sent back again.",
)
.on_demand();

/// Fails if `group` stores the progress of redrives, and the user has not consented.
pub fn check(call: &Call, group: &str) -> Result<(), Problem> {
    let refusal = refuse_progress_loss(group).err().filter(|_| !call.flag(&LOSE_PROGRESS));
    refusal.map_or(Ok(()), |refusal| Err(Problem::invalid(&LOSE_PROGRESS, sentence(&refusal.to_string()))))
}

/// Returns the command with these `words`, and with the user's consent if there is one.
pub fn command(call: &Call, words: &[&str]) -> Command {
    call.command(words).flag("--lose-progress", call.flag(&LOSE_PROGRESS))
}
