//! The option without which no command changes the progress of redrives.

use admin::dead_letters::refuse_progress_loss;

use crate::command_error::CommandError;

/// The user's consent to a change of Ottla's own group. `--yes` doesn't give it, because scripts pass that for all.
#[derive(Clone, Debug, clap::Args)]
pub struct ProgressLossArgs {
    /// Continue although this is a group ottla-redrive.QUEUE, so that dead letters may be sent back again, or never
    #[arg(long)]
    lose_progress: bool,
}

impl ProgressLossArgs {
    /// Fails if `group` stores the progress of redrives, and the user has not consented.
    pub fn check(&self, group: &str) -> Result<(), CommandError> {
        let hint = Some("nothing was changed; --lose-progress does it anyway");
        let refusal = refuse_progress_loss(group).err().filter(|_| !self.lose_progress);
        refusal.map_or(Ok(()), |refusal| Err(CommandError::failed(refusal).with_hint(hint)))
    }
}
