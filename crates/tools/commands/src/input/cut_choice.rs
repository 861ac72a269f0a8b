//! The option that chooses the end of a copy whose timestamps are out of order.

use admin::time_cut::CutNeedsChoice;
use client::CutChoice;

use super::named_value::one_of;
use crate::command_error::CommandError;

/// The user's choice for all partitions of a copy that ends at a time.
#[derive(Clone, Debug, clap::Args)]
pub struct CutArgs {
    /// If earlier records follow later ones, end each partition `early`, before its first later record, or `late`,
    /// behind its last earlier one. With `early`, the later records are not read
    #[arg(long, value_name = "WHERE", requires = "until", value_parser = one_of(&CutChoice::ALL, CutChoice::name))]
    pub cut: Option<CutChoice>,
}

impl From<CutNeedsChoice> for CommandError {
    fn from(error: CutNeedsChoice) -> CommandError {
        let hint = "nothing was changed; choose for all partitions with --cut early or --cut late";
        CommandError::failed(error).with_hint(Some(hint))
    }
}
