//! `ottla run`: runs a command beside a temporary cluster.

mod chaos_report;
mod child_processes;
mod launcher;

use std::convert::Infallible;
use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::process::Command;

use admin::invalid_input::InvalidInput;
use broker::{LogLevels, ServeOptions};
use commands::command_error::CommandError;
use commands::connection::registry;
use commands::input::key_value::SettingParser;
use config::ConsoleConfig;
use rustix::process::{Pid, Signal, kill_process};

use crate::server::fault;
use crate::server::node_console::NodeConsoleArgs;
use crate::server::serve::address;
use crate::server::temporary::cluster::TemporaryCluster;
use crate::server::temporary::plan::TemporaryArgs;
use crate::server::temporary::signals::EndingSignals;
use chaos_report::ChaosReport;
use child_processes::{ChildProcesses, is_in_foreground};
use launcher::{Launcher, LauncherArgs};

/// The variable by which the fixtures of the packages for tests find the cluster of `--chaos`. Unlike OTTLA_BOOTSTRAP,
/// it never names a cluster with real data.
const CHAOS_VARIABLE: &str = "OTTLA_CHAOS_CLUSTER";

const EXAMPLES: &str = "\
Examples:
  ottla run -- pytest
  ottla run --seed seed.json --nodes 3 -- go test ./...
  ottla run --variable SPRING_KAFKA_BOOTSTRAP_SERVERS -- mvn test
  ottla run --registry-variable SCHEMA_REGISTRY_URL -- pytest
  ottla run --login --apply production.yaml -- pytest
  ottla run --chaos 7 --nodes 3 -- mvn test
  ottla run --set num.partitions=3 -- sh -c 'echo hello | ottla produce greetings && ottla consume greetings'

The command finds the addresses of the brokers in the variable OTTLA_BOOTSTRAP. When it ends, so do the cluster and all
processes that the command has left. The exit code is that of the command, or 128 plus the signal that ended it.
With --chaos it is 1 if the command has succeeded without any request to the cluster.";

/// Run a command beside a temporary broker or cluster, for the tests of an application
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct RunArgs {
    #[command(flatten)]
    cluster: TemporaryArgs,
    /// Make faults at random while the command runs, as a healthy Kafka cluster may; the same number repeats them
    #[arg(long, value_name = "SEED")]
    pub chaos: Option<u64>,
    /// Clients have to log in, and ACLs are checked; the variables OTTLA_USER and OTTLA_PASSWORD have a super user
    #[arg(long)]
    login: bool,
    /// Put the addresses of the brokers into this variable too; can be repeated
    #[arg(long, value_name = "NAME", value_parser = variable_name)]
    variable: Vec<String>,
    /// Put the URL of the schema registry into this variable, and open the console that serves it; can be repeated
    #[arg(long, value_name = "NAME", value_parser = variable_name)]
    registry_variable: Vec<String>,
    /// Address on which a single node accepts clients [default: a free port on 127.0.0.1]
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    listen: Option<String>,
    /// Set one of Kafka's configuration keys on all nodes
    #[arg(long, value_name = "KEY=VALUE", value_parser = SettingParser)]
    set: Vec<(String, String)>,
    #[command(flatten)]
    console: NodeConsoleArgs,
    #[command(flatten)]
    launcher: LauncherArgs,
    /// The program and its arguments
    #[arg(required = true, trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// Runs the command, and ends the process with its exit code. Returns only if the command has not run.
pub async fn run(mut args: RunArgs, log_levels: LogLevels) -> Result<(), CommandError> {
    args.launcher.become_command(&args.command)?;
    let launcher = Launcher::before_nodes_start();
    let mut overrides = args.console.added_to(args.set);
    if !args.registry_variable.is_empty() && !overrides.iter().any(|(key, _)| key == ConsoleConfig::ADDRESS) {
        overrides.push((ConsoleConfig::ADDRESS.to_owned(), "0".to_owned()));
    }
    let options = ServeOptions {
        overrides,
        listen: args.listen,
        authenticate: args.login,
        log_levels,
        ..ServeOptions::default()
    };
    args.cluster.faults |= args.chaos.is_some();
    let plan = args.cluster.plan(options)?;
    let mut signals = EndingSignals::listen()?;
    let mut cluster = TemporaryCluster::start(&plan, &mut signals).await?;
    let mut command = launcher.command(&args.command);
    name_cluster(&mut command, &cluster, &args.variable);
    name_registry(&mut command, &cluster, &args.registry_variable);
    if args.chaos.is_some() {
        command.env(CHAOS_VARIABLE, cluster.description().to_string());
    }

    let report = args.chaos.map(ChaosReport::new);
    let chaos = report.as_ref().zip(cluster.injector()).map(|(report, injector)| report.begin(injector));
    let chaos = async {
        match chaos {
            Some(chaos) => chaos.await,
            None => std::future::pending().await,
        }
    };
    let code = tokio::select! {
        code = run_to_end(command, &mut signals) => code,
        never = chaos => match never {},
        never = serve_forever(&mut cluster) => match never {},
    };
    let has_had_client = cluster.injector().is_some_and(|injector| injector.has_had_client());
    let code = code.map(|code| report.map_or(code, |report| report.end(code, has_had_client)));

    if let Err(error) = cluster.stop().await {
        // The exit code stays that of the command.
        tracing::error!("{error}");
    }
    crate::logging::await_last_lines();
    std::process::exit(code?)
}

/// Gives `command` the addresses of `cluster`, also in `variables`, with its login and its route for faults.
fn name_cluster(command: &mut Command, cluster: &TemporaryCluster, variables: &[String]) {
    // These would make commands of `ottla` log in as they do at another cluster, or ask that for faults.
    command
        .env_remove("OTTLA_PROFILE")
        .env_remove("OTTLA_USER")
        .env_remove(fault::URL_VARIABLE)
        .env_remove(CHAOS_VARIABLE);
    command
        .envs(variables.iter().map(String::as_str).chain(["OTTLA_BOOTSTRAP"]).map(|name| (name, cluster.bootstrap())));
    command.envs(cluster.faults_url().map(|url| (fault::URL_VARIABLE, url)));
    if let Some(login) = cluster.client_login() {
        command.env("OTTLA_USER", &login.user).env("OTTLA_PASSWORD", login.password.reveal());
    }
}

/// Gives `command` the URL of the console and its schema registry, also in `variables`.
fn name_registry(command: &mut Command, cluster: &TemporaryCluster, variables: &[String]) {
    // The schemas of a test must not reach another registry.
    let registry_variables = || variables.iter().map(String::as_str).chain([registry::URL_VARIABLE]);
    for name in registry_variables().chain(registry::LOGIN_VARIABLES) {
        command.env_remove(name);
    }
    let Some(url) = cluster.console_url() else { return };
    command.envs(registry_variables().chain(["OTTLA_CONSOLE_URL"]).map(|name| (name, url)));
    if let Some(login) = cluster.client_login() {
        command.envs(registry::LOGIN_VARIABLES.into_iter().zip([login.user.as_str(), login.password.reveal()]));
    }
    // Standard output belongs to the command. A closed stderr must not keep the command from running.
    let _ = writeln!(io::stderr(), "the console is at {url}");
}

/// Serves while the command runs, which learns of a broken cluster by itself.
async fn serve_forever(cluster: &mut TemporaryCluster) -> Infallible {
    tracing::error!("{}", cluster.serve().await);
    std::future::pending().await
}

/// Runs `command` and passes signals on to it, then ends the processes that it has left. Returns its exit code.
async fn run_to_end(mut command: Command, signals: &mut EndingSignals) -> io::Result<i32> {
    let mut children = ChildProcesses::adopt_orphans()?;
    let pid = Pid::from_child(&command.spawn()?);
    let code = loop {
        tokio::select! {
            code = children.exit_code_of(pid) => break code,
            // The command isn't reaped yet, so no other process has its id.
            signal = signals.next() => if !is_from_terminal(signal) { _ = kill_process(pid, signal) },
        }
    };
    children.end_all().await;
    Ok(code)
}

/// Returns whether `signal` probably comes from a key such as Ctrl-C. The terminal sends such a signal to the command
/// too, and many programs skip their cleanup when they get it twice.
fn is_from_terminal(signal: Signal) -> bool {
    let has_terminal = io::stdin().is_terminal() || io::stdout().is_terminal() || io::stderr().is_terminal();
    [Signal::INT, Signal::QUIT].contains(&signal) && has_terminal && is_in_foreground()
}

fn variable_name(text: &str) -> Result<String, InvalidInput> {
    match text.is_empty() || text.contains('=') {
        true => Err(InvalidInput::new("the name of a variable is expected, without a value")),
        false => Ok(text.to_owned()),
    }
}
