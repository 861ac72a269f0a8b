//! `ottla doctor`: finds the reasons why a broker with the given settings would not start or run well, or why an
//! object store can't be used.

use std::io;
use std::path::{Path, PathBuf};

use broker::LogLevels;
use broker::doctor::{DoctorFinding, DoctorSeverity, examine};
use commands::command_error::CommandError;
use commands::connection::options::ConnectionArgs;
use commands::output::OutputFormat;
use host::Disk;
use serde_json::json;
use store::{Location, StoreCheck};

use crate::server::serve::BrokerArgs;

const EXAMPLES: &str = "\
Examples:
  ottla doctor
  ottla doctor --config server.properties
  ottla doctor --data /var/lib/ottla --listen 0.0.0.0:9092 --durable
  ottla doctor --store s3://backups/kafka
  ottla doctor --json | jq 'select(.severity != \"OK\")'

It takes the options of `ottla serve`. The exit code is 1 if a check has the result FAIL.
It writes only to the store in --store or ottla.tier.url: three small objects, which it deletes.";

/// Check settings, data directories, ports and limits, with advice on each problem
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct DoctorArgs {
    /// Test this place for backups instead, s3://BUCKET/PREFIX or a directory; writes small objects and deletes them
    #[arg(long, value_name = "URL", conflicts_with_all = ["data", "listen", "join", "config", "set"])]
    store: Option<PathBuf>,
    #[command(flatten)]
    settings: BrokerArgs,
}

/// Checks the settings and prints the result of each check. Fails if one of them is [`DoctorSeverity::Fail`].
pub fn run(args: DoctorArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let findings = match &args.store {
        Some(place) => examine_store(place),
        None => examine(&args.settings.options(connect, LogLevels::default())?, examine_tier),
    };
    findings.iter().try_for_each(|finding| print(finding, output))?;
    match findings.iter().filter(|finding| finding.severity == DoctorSeverity::Fail).count() {
        0 => Ok(()),
        failed => Err(CommandError::failed(format!("{failed} of {} checks failed", findings.len()))),
    }
}

fn examine_store(place: &Path) -> Vec<DoctorFinding> {
    // Root would pass checks that the broker fails, and leave a lock file that the broker can't open.
    if let Ok(Location::Directory(dir)) = Location::parse(place)
        && let Ok((owner @ 1.., 0)) = host::system::owner_and_user(&dir)
    {
        let text = format!("{} is not tested as root, because it belongs to the user {owner}", dir.display());
        return vec![DoctorFinding::warn("directory", text, "run `ottla doctor` as the user who uses it")];
    }
    store::examine(&Disk::real(), place).into_iter().map(finding_of).collect()
}

/// Tests the store of tiered storage. All findings get one subject, because a node has a `clock` and `tls` of its own.
fn examine_tier(url: &str) -> Vec<DoctorFinding> {
    const SUBJECT: &str = "tier";
    let of_tier =
        |one: DoctorFinding| DoctorFinding { subject: SUBJECT, text: format!("{}: {}", one.subject, one.text), ..one };
    examine_store(Path::new(url)).into_iter().map(of_tier).collect()
}

fn finding_of(check: StoreCheck) -> DoctorFinding {
    match check {
        StoreCheck::Passed { subject, text } => DoctorFinding::ok(subject, text),
        StoreCheck::Risky { subject, text, advice } => DoctorFinding::warn(subject, text, advice),
        StoreCheck::Failed { step, error } => {
            DoctorFinding::fail(error.subject(), format!("cannot {step}: {error}"), error.advice().unwrap_or_default())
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
