//! `ottla apply`: changes a cluster to match YAML files. Crate `apply` has the format, the plan and its execution.

mod guards;
mod inputs;
pub mod new_cluster;
mod report;

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Once;
use std::time::Duration;

use admin::formatting::plural;
use apply::drift::Scope;
use apply::execution::{Execution, Failures, Status};
use apply::plan::{ExistingPasswords, Plan};
use apply::risk::Risk;
use apply::state::ClusterState;
use apply::wanted::Wanted;
use apply::{propagation, users};
use client::{Admin, Client};

use crate::command_error::{CommandError, CommandFailureKind};
use crate::connection::options::ConnectionArgs;
use crate::input::confirmation::confirm;
use crate::input::named_value::one_of;
use crate::input::schema_loss::SchemaLossArgs;
use crate::input::signals::{SignalListener, StopSignal};
use crate::output::OutputFormat;

/// The time that a begun change gets after a signal. On Apache Kafka, one password takes several requests.
const STOP_GRACE: Duration = Duration::from_secs(5);

/// Change topics, users, ACLs, quotas and group configs to match YAML files; what they neither name nor own stays
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla apply cluster.yaml --dry-run
  ottla apply cluster.yaml --yes --allow shorter-retention,more-partitions
  echo 'topics: [{name: invoices, partitions: 6, configs: {retention.ms: 604800000}}]' | ottla apply -
  # in CI: has somebody changed the cluster by hand?
  ottla apply cluster.yaml --check

`ottla export` shows the format. In an entry, `delete: true` deletes a topic, user or ACL, and `unset: [KEY]` removes \
a config or quota. A user has `password: {file: PATH}` or `password: {env: NAME}`. With \
`owns: [{topic: shop-, prefix: true}]`, the files are the whole truth about these topics.")]
pub struct ApplyArgs {
    /// YAML or JSON files; `-` stands for stdin
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Allow changes that can lose or reorder records, or lock you out
    #[arg(long, value_name = "RISK", value_delimiter = ',', value_parser = one_of(&Risk::ALL, Risk::name))]
    allow: Vec<Risk>,
    /// Also set the passwords of users who exist; without this, a password that differs is an error
    #[arg(long)]
    set_passwords: bool,
    /// Show and validate the plan, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Only compare, and exit with 5 if the cluster differs; needs no permission to change anything
    #[arg(long, conflicts_with_all = ["dry_run", "set_passwords"])]
    check: bool,
    /// Apply without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

/// Prints the plan, carries it out, and prints what has become of it.
pub async fn run(args: ApplyArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let wanted = inputs::read_files(&args.files)?;
    let client = connect.client().await?;
    let mut state = ClusterState::read(&client.admin(), &wanted).await?;
    if args.check {
        state.read_additions(&client.admin(), &wanted).await?;
    }
    report::warn(&state.warnings);
    let mut plan = args.plan(&wanted, &state);
    let read = |source: &_| if args.set_passwords { Ok(None) } else { inputs::read_if_reachable(source) };
    let findings = users::compare(&client.admin(), &wanted, &state, read).await?;
    plan.conflicts.extend(findings.conflicts);
    report::warn(&findings.warnings);
    // A closed pipe is a failure here: the exit code 0 would claim that the cluster matches.
    report::plan(&plan, output).map_err(|error| CommandError::failed(format!("cannot print the plan: {error}")))?;
    if plan.is_empty() {
        return if args.check { check(&plan) } else { Ok(()) };
    }
    let mut statuses = vec![Status::Planned; plan.changes.len()];
    let result = if args.check { check(&plan) } else { args.carry_out(&wanted, &plan, &client, &mut statuses).await };
    report::warn_of_unfinished_users(&plan.changes, &statuses);
    let reported = report::result(&plan.changes, &statuses, output);
    result.and(reported.map_err(CommandError::from))
}

impl ApplyArgs {
    fn plan(&self, wanted: &Wanted, state: &ClusterState) -> Plan {
        let passwords = if self.set_passwords { ExistingPasswords::Set } else { ExistingPasswords::Keep };
        let mut plan = Plan::new(wanted, state, passwords);
        // Other files may have added the rest.
        plan.drift.retain(|drift| self.check || drift.scope != Scope::Added);
        plan
    }

    async fn carry_out(
        &self,
        wanted: &Wanted,
        plan: &Plan,
        client: &Client,
        statuses: &mut [Status],
    ) -> Result<(), CommandError> {
        let (admin, changes) = (&client.admin(), &plan.changes);
        CommandError::of_all(plan.conflicts.iter().map(CommandError::failed))?;
        let mut execution = Execution::prepare(admin, changes, inputs::read_passwords(changes)?).await?;
        fail_with(execution.validate().await?)?;
        if self.dry_run && execution.changes_rules_first() {
            report::warn(&[
                "the present rules refuse some changes, which can be validated only under the new ones".into()
            ]);
        }
        guards::check_topics(changes, &self.schemas, client).await?;
        guards::check_risks(changes, &self.allow, client).await?;
        guards::warn_of_hosts(changes, admin).await?;
        if self.dry_run {
            return Ok(());
        }
        confirm(self.yes, &format!("make {}?", plural(changes.len() as u64, "change")), "the plan was not confirmed")?;
        // The question may have been open for hours.
        if !self.yes
            && io::stdin().is_terminal()
            && self.plan(wanted, &ClusterState::read(admin, wanted).await?) != *plan
        {
            return Err(CommandError::failed("the cluster has changed since the plan was made; run the command again"));
        }
        execute(&execution, wanted, admin, statuses).await
    }
}

/// Makes the changes and waits until the brokers show them, or until a signal arrives.
async fn execute(
    execution: &Execution<'_>,
    wanted: &Wanted,
    admin: &Admin,
    statuses: &mut [Status],
) -> Result<(), CommandError> {
    let (mut signals, notice) = (SignalListener::listen()?, Once::new());
    let on_throttle = || notice.call_once(|| report::warn(&["waiting for the quota controller_mutation_rate".into()]));
    let mut work = pin!(async {
        let hint = Some("after a fix of the cause, the same command makes the remaining changes");
        fail_with(execution.run(statuses, on_throttle).await).map_err(|error| error.with_hint(hint))?;
        if !execution.is_stopped() {
            let differs = |error| CommandError::failed(error).with_hint(Some("--check shows the differences"));
            let passwords = execution.replacing_passwords();
            report::warn(&propagation::wait(admin, wanted, &passwords).await.map_err(differs)?);
        }
        Ok(())
    });
    let kind = tokio::select! {
        result = &mut work => return result,
        signal = signals.caught() => match signal {
            StopSignal::Interrupt => CommandFailureKind::Interrupted,
            StopSignal::Terminate => CommandFailureKind::Terminated,
        },
    };
    execution.stop();
    // The statuses show the outcome.
    let _ = tokio::time::timeout(STOP_GRACE, work).await;
    Err(CommandError::of(kind, "the same command makes the remaining changes"))
}

/// Fails if the cluster differs from the files.
fn check(plan: &Plan) -> Result<(), CommandError> {
    if plan.results().failure().is_none() {
        return Ok(());
    }
    let differs = CommandError::of(CommandFailureKind::Drift, "the cluster differs from the files");
    CommandError::of_all([differs].into_iter().chain(plan.conflicts.iter().map(CommandError::failed)))
}

fn fail_with(failures: Failures) -> Result<(), CommandError> {
    let located = |(at, error): &(_, _)| CommandError::of(CommandError::from(error).kind(), format!("{at}: {error}"));
    CommandError::of_all(failures.iter().map(located))
}
