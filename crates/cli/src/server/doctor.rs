//! `ottla doctor`: finds the reasons why a broker with the given settings would not start or run well, or why an
//! object store can't be used.

use std::io;
use std::path::PathBuf;

use broker::LogLevels;
use broker::doctor::{DoctorFinding, DoctorSeverity, examine};
use commands::command_error::CommandError;
use commands::connection::options::ConnectionArgs;
use commands::output::OutputFormat;
use host::Disk;
use serde_json::json;
use store::StoreCheck;

use crate::server::serve::BrokerArgs;

const EXAMPLES: &str = "\
Examples:
  ottla doctor
  ottla doctor --config server.properties
  ottla doctor --data /var/lib/ottla --listen 0.0.0.0:9092 --durable
  ottla doctor --store s3://backups/kafka
  ottla doctor --json | jq 'select(.severity != \"OK\")'

It takes the options of `ottla serve` and changes nothing. The exit code is 1 if a check has the result FAIL.";

/// Check settings, data directories, ports and limits, with advice on each problem
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct DoctorArgs {
    /// Test this place for backups instead, s3://BUCKET/PREFIX or a directory; writes one small object and deletes it
    #[arg(long, value_name = "URL", conflicts_with_all = ["data", "listen", "join", "config", "set"])]
    store: Option<PathBuf>,
    #[command(flatten)]
    settings: BrokerArgs,
}

/// Checks the settings and prints the result of each check. Fails if one of them is [`DoctorSeverity::Fail`].
pub fn run(args: DoctorArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let findings = match &args.store {
        Some(place) => store::examine(&Disk::real(), place).into_iter().map(finding_of).collect(),
        None => examine(&args.settings.options(connect, LogLevels::default())?),
    };
    findings.iter().try_for_each(|finding| print(finding, output))?;
    match findings.iter().filter(|finding| finding.severity == DoctorSeverity::Fail).count() {
        0 => Ok(()),
        failed => Err(CommandError::failed(format!("{failed} of {} checks failed", findings.len()))),
    }
}

fn finding_of(check: StoreCheck) -> DoctorFinding {
    match check {
        StoreCheck::Passed { subject, text } => DoctorFinding::ok(subject, text),
        StoreCheck::Risky { subject, text, advice } => DoctorFinding::warn(subject, text, advice),
        StoreCheck::Failed { step, error } => {
            DoctorFinding::fail(error.subject(), format!("cannot {step}: {error}"), error.advice())
        }
    }
}

fn print(finding: &DoctorFinding, output: OutputFormat) -> io::Result<()> {
    let DoctorFinding { severity, subject, text, advice } = finding;
    let mut people = format!("{severity:<5} {subject}: {text}");
    if !advice.is_empty() {
        people += &format!("\n      -> {advice}");
    }
    let scripts = json!({ "severity": severity.to_string(), "subject": subject, "text": text, "advice": advice });
    output.line(&people, &scripts)
}
