//! The binary `ottla`, which joins the node and the tools. Crate `commands` has the commands that are only clients.
//!
//! | module | holds |
//! |---|---|
//! | `server/` | `serve`, `run`, `fault`, `console`, and the commands for a node's machine, such as `doctor` and `cert` |
//! | `completions_and_man_pages/` | `completions` and `man-pages` |
//! | `logging` | log lines on stderr |

mod completions_and_man_pages;
mod logging;
#[cfg(test)]
mod reference_page;
mod server;

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use commands::command_error::CommandError;
use commands::connection::options::ConnectionArgs;
use commands::output::OutputFormat;

use completions_and_man_pages::{completions, man_pages};
use server::{cert, doctor, fault, health, log_dump, recover_quorum, serve, standalone_console};

const EXAMPLES: &str = "\
Examples:
  # a broker on 127.0.0.1:9092, its console on http://127.0.0.1:9080, data in ./ottla-data
  ottla serve
  ottla topic create greetings --partitions 3
  echo hello | ottla produce greetings
  ottla consume greetings --follow
  ottla group lag readers
  ottla schema register greetings-value greeting.avsc
  # the settings of the brokers
  ottla config describe
  # an encrypted connection
  ottla topic list --bootstrap HOST:9092 --ca ca.pem
  # a login
  ottla topic list --as alice --password-file FILE

Exit codes:
  0  success
  1  the broker refused the request, data is damaged, or another failure
  2  wrong usage
  3  no broker or registry can be reached, or it does not respond
  4  the topic, partition, group or subject does not exist, or already exists
  5  `ottla apply --check` has found differences
  78 the broker must not run as it is; the last line on stderr has the reason and the fix
  130, 143  Ctrl-C or SIGTERM ended the command before it was finished";

/// A Kafka-compatible broker and its tools.
#[derive(Parser)]
#[command(name = "ottla", version, after_help = EXAMPLES, propagate_version = true)]
struct Cli {
    #[command(flatten)]
    global: GlobalArgs,
    #[command(subcommand)]
    command: Command,
}

/// Options that every command has.
#[derive(clap::Args)]
struct GlobalArgs {
    #[command(flatten)]
    connect: ConnectionArgs,
    /// Write JSON for scripts, one object per line; later versions keep the names of the fields
    #[arg(long, global = true, help_heading = "Global options")]
    json: bool,
    /// Log level for stderr: error, warn, info, debug, trace, or a filter such as `warn,ottla_client=debug`
    #[arg(long, global = true, value_name = "LEVEL", env = "OTTLA_LOG", help_heading = "Global options")]
    log_level: Option<String>,
    /// Format of log lines
    #[arg(
        long,
        global = true,
        value_name = "FORMAT",
        env = "OTTLA_LOG_FORMAT",
        default_value = "text",
        value_enum,
        help_heading = "Global options"
    )]
    log_format: logging::StderrLogFormat,
}

#[derive(Subcommand)]
enum Command {
    Serve(serve::ServeArgs),
    Run(server::run::RunArgs),
    Fault(fault::FaultArgs),
    #[command(flatten)]
    Client(commands::ClientCommand),
    Console(standalone_console::ConsoleArgs),
    #[command(subcommand)]
    Cert(cert::CertCommand),
    #[command(subcommand)]
    Log(log_dump::LogCommand),
    Doctor(doctor::DoctorArgs),
    Health(health::HealthArgs),
    Completions(completions::CompletionsArgs),
    #[command(hide = true)]
    ManPages(man_pages::ManPagesArgs),
    /// Print docs/reference/configs.md, the page with all configuration keys
    #[command(hide = true, after_help = "Example:\n  ottla config-docs > docs/reference/configs.md")]
    ConfigDocs,
}

fn main() -> ExitCode {
    let Cli { global, command } = Cli::parse();
    let result = run(&global, command);
    logging::await_last_lines();
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.report(),
    }
}

fn run(global: &GlobalArgs, command: Command) -> Result<(), CommandError> {
    let default_level = match &command {
        Command::Serve(args) if !args.is_temporary() => "info",
        // The nodes would warn of each fault.
        Command::Run(args) if args.chaos.is_some() => "error",
        _ => "warn",
    };
    let runs_node = matches!(&command, Command::Serve(_) | Command::Run(_));
    let levels = logging::start(global.log_level.as_deref().unwrap_or(default_level), global.log_format, runs_node)?;
    if matches!(&command, Command::Client(_)) {
        host::keep_freed_memory();
    }
    let output = OutputFormat { json: global.json };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(CommandError::from_io)?;
    runtime.block_on(async {
        match command {
            Command::Serve(args) => serve::run(args, &global.connect, levels, output).await,
            Command::Run(args) => server::run::run(args, levels).await,
            Command::Fault(args) => fault::run(args, output),
            Command::Client(command) => command.run(&global.connect, output, recover_quorum::run).await,
            Command::Console(args) => standalone_console::run(args, &global.connect, output).await,
            Command::Cert(command) => cert::run(command, &global.connect, output),
            Command::Log(log_dump::LogCommand::Dump(args)) => log_dump::run(&args, output),
            Command::Doctor(args) => doctor::run(args, &global.connect, output),
            Command::Health(args) => health::run(&args, output),
            Command::Completions(args) => completions::run(&args, Cli::command()),
            Command::ManPages(args) => man_pages::run(&args, Cli::command()),
            Command::ConfigDocs => Ok(std::io::Write::write_all(
                &mut std::io::stdout(),
                config::reference_page_generator::markdown().as_bytes(),
            )?),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definitions_of_all_arguments_are_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn the_manual_has_all_commands() {
        reference_page::check(Cli::command());
    }

    #[test]
    fn the_help_of_every_command_has_examples() {
        fn check(command: &clap::Command) {
            let help = command.clone().render_help().to_string();
            assert!(help.contains("Example"), "{} has no examples", command.get_name());
            command.get_subcommands().filter(|command| command.get_name() != "help").for_each(check);
        }
        let mut command = Cli::command();
        command.build();
        check(&command);
    }
}
