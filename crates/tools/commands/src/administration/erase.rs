//! `ottla erase`: removes the values of keys from all replicas of compacted topics, and prints a receipt.

mod receipt;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;
use std::time::Duration;

use admin::datetime::parse_duration;
use admin::formatting::time;
use admin::records::erasure::{self, Place, PlaceKind, Remedy, ReplicaErasure, TopicSearch, other_places};
use admin::records::key_deletion::{KeyDeletionError, WantedKey};
use admin::results::Results;
use client::{Admin, ErrorCode, Operation, Producer, ProducerConfig, Refusal, RequestError, Timestamp};
use host::Clock;

use super::topic::delete_key::{DELIVERY_TIME, refusal};
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;
use receipt::Receipt;

/// The shortest and the longest pause between two rounds of requests to the nodes.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// The time for which a node may take to tell its version.
const PROBE_TIME: Duration = Duration::from_secs(2);

/// Erase a key from the files of all replicas of compacted topics, and print a receipt
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla erase --key cust-17 --topic customers orders
  ottla erase --key cust-17 --topic customers --execute
  ottla erase --key cust-17 --topic customers --execute --timeout 1h --json

Without --execute, the command only shows where the key is. It never rewrites a topic that isn't compacted.
The receipt names each place that may still have the key. The command erases all that it can, and then fails
if a key was found nowhere, or if one of the topics keeps it.")]
pub struct EraseArgs {
    /// Key as Ottla shows it: text, a number, a UUID, or JSON in any layout and under any schema id. May be repeated
    #[arg(long, value_name = "KEY", allow_negative_numbers = true, required_unless_present = "key_hex")]
    key: Vec<OsString>,
    /// A key with exactly these bytes, in hexadecimal digits; may be repeated
    #[arg(long, value_name = "HEX", value_parser = WantedKey::from_hex)]
    key_hex: Vec<WantedKey>,
    /// Topics to search
    #[arg(long, value_name = "NAME", num_args = 1.., required = true)]
    topic: Vec<String>,
    /// Write the tombstones, have each replica compact, and wait until no file of these logs has the values
    #[arg(long)]
    execute: bool,
    /// Succeed also if a key is in none of the topics
    #[arg(long)]
    if_exists: bool,
    /// Time for which to wait for the replicas
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = parse_duration, requires = "execute")]
    timeout: i64,
}

/// Searches the topics, erases the keys if that is wanted, and prints the receipt.
pub async fn run(args: EraseArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let (client, registry) = connect.client_and_registry().await?;
    let admin = client.admin();
    let texts = args.key.iter().map(|key| WantedKey::Text(key.as_bytes().to_vec()));
    let keys: Vec<WantedKey> = texts.chain(args.key_hex).collect();
    if args.execute {
        check_nodes(&admin).await?;
    }

    let mut searched = Vec::new();
    let mut results = Results::default();
    for topic in BTreeSet::from_iter(&args.topic) {
        match TopicSearch::run(&client, &registry, topic, &keys).await {
            Ok(search) => searched.push(search),
            Err(error) if refuses_all(&error) => return Err(refusal(error)),
            Err(error) => results.push(erasure::unfinished(topic, &error)),
        }
    }

    let mut erased = Vec::new();
    if args.execute {
        let producer = client.producer(ProducerConfig { delivery_timeout: DELIVERY_TIME, ..ProducerConfig::default() });
        for search in searched.iter().filter(|search| !matches!(search.remedy, Remedy::None)) {
            match ReplicaErasure::begin(&client, &producer, search).await {
                Ok(erasure) => erased.push(erasure),
                Err(error) => results.push(erasure::unfinished(&search.topic.name, &error)),
            }
        }
        wait(&admin, &producer, &mut erased, Duration::from_millis(args.timeout.unsigned_abs())).await;
        results = erasure::results(&keys, &searched, &erased, results, args.if_exists);
    }

    let now = Timestamp(Clock::real().now_ms());
    let mut places = Vec::new();
    if args.execute {
        places = other_places(&admin, &searched, &erased, now).await;
        places.push(backups(&admin).await);
        places.sort();
    }

    let is_executed = args.execute;
    let receipt =
        Receipt { keys: &keys, searched: &searched, erased: &erased, results: &results, places, is_executed, now };
    let printed = receipt.print(output);
    // A closed pipe has the exit code 0, and must not hide a failure.
    CommandError::check(&results).map_err(|error| error.with_hint(hint(&results)))?;
    Ok(printed?)
}

/// Returns whether `error` shows that the command may be meant otherwise, so that no topic must change.
fn refuses_all(error: &KeyDeletionError) -> bool {
    matches!(
        error,
        KeyDeletionError::SeveralTypes { .. } | KeyDeletionError::Internal(_) | KeyDeletionError::RegistryTopic(_)
    )
}

fn hint(results: &Results) -> Option<&'static str> {
    if results.failures().any(|item| item.kind == erasure::TOPIC) {
        Some("the receipt shows what was done; remove the cause, and repeat the command")
    } else {
        Some("check the spelling; --key-hex takes other bytes, and --if-exists accepts a key that is nowhere")
    }
}

/// Refuses an erasure that the nodes would refuse, before it has written a tombstone.
async fn check_nodes(admin: &Admin) -> Result<(), RequestError> {
    for node in admin.describe_cluster().await?.brokers {
        // A node that doesn't respond is an obstacle that the receipt names.
        match tokio::time::timeout(PROBE_TIME, admin.check_erasure_support(&node.address)).await {
            Ok(Err(error)) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => return Err(error),
            _ => {}
        }
    }
    if admin.is_unauthorized_on_cluster(Operation::Alter).await? {
        let (subject, message) = ("the erasure".to_owned(), Some("it needs Alter on the cluster".to_owned()));
        return Err(Refusal { subject, code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message }.into());
    }
    Ok(())
}

/// Asks the nodes until all replicas are erased, or `timeout` has passed.
async fn wait(admin: &Admin, producer: &Producer, erasures: &mut [ReplicaErasure], timeout: Duration) {
    let rounds = async {
        let mut pause = PAUSE_MIN;
        while erasures.iter().any(|erasure| !erasure.obstacles().is_empty()) {
            for erasure in erasures.iter_mut().filter(|erasure| !erasure.obstacles().is_empty()) {
                erasure.round(admin, producer).await;
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 3 / 2).min(PAUSE_MAX);
        }
    };
    // After the time-out, the obstacles say what is left.
    let _ = tokio::time::timeout(timeout, rounds).await;
}

async fn backups(admin: &Admin) -> Place {
    let name = match backup::last_complete_backup(admin).await {
        Some(at) => format!("the backups; the last complete one is of {}", time(at)),
        None => "backups, if there are any; the cluster knows of none".to_owned(),
    };
    Place::new(PlaceKind::Backup, name, "begin a new backup and delete the old ones, or erase again after a restore")
}
