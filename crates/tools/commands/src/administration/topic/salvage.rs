//! `ottla topic salvage`: gives up the damaged records that no replica has, after it has shown them.

mod report;
mod survey;

use client::{Admin, PartitionIndex, ProducerId, SalvagedResult};

use crate::command_error::CommandError;
use crate::input::confirmation::confirm_explicitly;
use crate::output::OutputFormat;
use survey::{PartitionSurvey, Replicas};

/// Give up damaged records that no replica has, so that consumers get past them
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic salvage orders --dry-run
  ottla topic salvage orders
  ottla topic salvage orders --partition 2 --abort 1007 --yes")]
pub struct TopicSalvageArgs {
    /// Topic with damaged segments
    name: String,
    /// Number of the partition [default: all]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    partition: Option<i32>,
    /// Count the transaction of this producer as committed, if nothing shows its result
    #[arg(long, value_name = "PRODUCER_ID")]
    commit: Vec<i64>,
    /// Count the transaction of this producer as aborted, if nothing shows its result
    #[arg(long, value_name = "PRODUCER_ID")]
    abort: Vec<i64>,
    /// Show what would be lost, and give up nothing
    #[arg(long)]
    dry_run: bool,
    /// Give the records up without confirmation; needed if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

/// Shows the losses of all partitions, and after a question to the user salvages one replica of each.
pub async fn run(args: &TopicSalvageArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    if let Some(id) = args.commit.iter().find(|id| args.abort.contains(id)) {
        return Err(CommandError::usage(format!("producer {id} is given for both --commit and --abort")));
    }
    let [committed, aborted] =
        [&args.commit, &args.abort].map(|ids| Vec::from_iter(ids.iter().copied().map(ProducerId)));
    let replicas = Replicas::of(admin, &args.name, &committed, &aborted).await?;
    let mut surveys = Vec::new();
    for index in replicas.partitions(args.partition.map(PartitionIndex))? {
        surveys.push(replicas.survey(index).await?);
    }
    surveys.iter().try_for_each(|survey| report::copies(survey, output))?;
    surveys.retain(|survey| survey.best.is_some());
    if surveys.is_empty() {
        return Ok(report::nothing(&args.name, output)?);
    }
    surveys.iter().try_for_each(|survey| report::loss(survey, output))?;
    if args.dry_run {
        return Ok(());
    }
    surveys.iter().try_for_each(check_decided)?;
    confirm_explicitly(args.yes, "give these records up?", "nothing was given up")?;
    for survey in &surveys {
        replicas.salvage(survey).await?;
        report::salvaged(survey, output)?;
        // Each other replica now repairs itself from the salvaged one, without a wait for its next attempt.
        report::copies(&replicas.survey_after(survey).await?, output)?;
    }
    Ok(())
}

fn check_decided(survey: &PartitionSurvey) -> Result<(), CommandError> {
    let mut transactions = survey.best.iter().flat_map(|(_, loss)| &loss.transactions);
    let Some(unknown) = transactions.find(|one| one.result == SalvagedResult::Unknown) else { return Ok(()) };
    let (id, partition) = (unknown.producer, &survey.partition);
    Err(CommandError::failed(format!(
        "nothing was given up: the result of a transaction of producer {id} in {partition} is lost; choose one with \
         --commit {id} or --abort {id}"
    )))
}
