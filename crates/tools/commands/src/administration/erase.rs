//! `ottla erase`: removes the values of keys from all replicas of compacted topics, and prints a receipt.

mod receipt;

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;
use std::time::Duration;

use admin::datetime::parse_duration;
use admin::formatting::{plural, time};
use admin::records::erasure::{Place, PlaceKind, Remedy, ReplicaErasure, TopicSearch, other_places};
use admin::records::key_deletion::WantedKey;
use client::{Admin, Client, ErrorCode, Operation, Producer, ProducerConfig, Refusal, RequestError, Timestamp};
use host::Clock;

use super::topic::delete_key::{DELIVERY_TIME, exact_key, refusal};
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;
use receipt::Receipt;

/// The shortest and the longest pause between two rounds of requests to the nodes.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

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
The receipt names each place that may still have the key.")]
pub struct EraseArgs {
    /// Key as text; for a key with a schema, the JSON that `ottla consume -K --decode` prints. May be repeated
    #[arg(long, value_name = "KEY", allow_negative_numbers = true, required_unless_present = "key_hex")]
    key: Vec<OsString>,
    /// A key with exactly these bytes, in hexadecimal digits; may be repeated
    #[arg(long, value_name = "HEX", value_parser = exact_key)]
    key_hex: Vec<WantedKey>,
    /// Topics to search
    #[arg(long, value_name = "NAME", num_args = 1.., required = true)]
    topic: Vec<String>,
    /// Write the tombstones, have each replica compact, and wait until no file of these logs has the values
    #[arg(long)]
    execute: bool,
    /// Time for which to wait for the replicas
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = parse_duration, requires = "execute")]
    timeout: i64,
}

/// Searches the topics, erases the keys if that is wanted, and prints the receipt.
pub async fn run(mut args: EraseArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let (client, registry) = connect.client_and_registry().await?;
    let texts = args.key.iter().map(|key| WantedKey::Text(key.as_bytes().to_vec()));
    let (keys, admin) = (Vec::from_iter(texts.chain(args.key_hex)), client.admin());
    if args.execute {
        check_nodes(&admin).await?;
    }
    args.topic.sort();
    args.topic.dedup();
    let (mut searched, mut erased) = (Vec::new(), Vec::new());
    for topic in &args.topic {
        searched.push(TopicSearch::run(&client, &registry, topic, &keys).await.map_err(refusal)?);
    }
    let mut failure = None;
    if args.execute {
        let producer = client.producer(ProducerConfig { delivery_timeout: DELIVERY_TIME, ..ProducerConfig::default() });
        for search in searched.iter().filter(|search| !matches!(search.remedy, Remedy::None)) {
            erased.push(delete(&client, &producer, search).await?);
        }
        failure = wait(&admin, &producer, &mut erased, Duration::from_millis(args.timeout.unsigned_abs())).await.err();
    }
    let now = Timestamp(Clock::real().now_ms());
    let mut places = if args.execute { other_places(&admin, &searched, &erased, now).await } else { Vec::new() };
    if args.execute {
        places.push(backups(&admin).await);
        places.sort();
    }
    let receipt = Receipt { keys: &keys, searched: &searched, erased: &erased, places, is_executed: args.execute, now };
    let printed = receipt.print(output);
    // A closed pipe has the exit code 0, and must not hide a failure.
    failure.map_or_else(|| Ok(printed?), Err)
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

/// Writes the tombstones into one topic.
async fn delete(client: &Client, producer: &Producer, search: &TopicSearch) -> Result<ReplicaErasure, CommandError> {
    let unfinished = |error: &dyn std::fmt::Display| {
        CommandError::failed(format!("the erasure is unfinished in topic `{}`: {error}", search.topic.name))
            .with_hint(Some("repeat the command; the tombstones that it has written stay"))
    };
    let written = match &search.remedy {
        Remedy::Delete(deletion) => {
            deletion.apply(&client.admin(), producer).await.map_err(|error| unfinished(&error))?
        }
        Remedy::Compact | Remedy::None => Vec::new(),
    };
    let written: Vec<_> = written.into_iter().collect::<Result<_, _>>().map_err(|error| unfinished(&error))?;
    ReplicaErasure::begin(client, search, written.len()).await.map_err(|error| unfinished(&error))
}

/// Asks the nodes until all replicas are erased, or `timeout` has passed.
async fn wait(
    admin: &Admin,
    producer: &Producer,
    erasures: &mut [ReplicaErasure],
    timeout: Duration,
) -> Result<(), CommandError> {
    let (mut pause, mut last_error) = (PAUSES.0, None);
    let rounds = async {
        while erasures.iter().any(|erasure| !erasure.obstacles().is_empty()) {
            last_error = None;
            for erasure in erasures.iter_mut().filter(|erasure| !erasure.obstacles().is_empty()) {
                last_error = erasure.round(admin, producer).await.err().or(last_error.take());
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 3 / 2).min(PAUSES.1);
        }
    };
    let _ = tokio::time::timeout(timeout, rounds).await;
    let mut left = erasures.iter().flat_map(ReplicaErasure::obstacles);
    let Some(first) = left.next() else { return Ok(()) };
    let reason = last_error.map_or(first.reason, |error| error.to_string());
    let message = format!("{} may still have a value: {reason}", plural(left.count() as u64 + 1, "replica"));
    Err(CommandError::failed(message)
        .with_hint(Some("the tombstones stay; repeat the command to get a complete receipt")))
}

async fn backups(admin: &Admin) -> Place {
    let name = match backup::last_complete_backup(admin).await {
        Some(at) => format!("the backups; the last complete one is of {}", time(at)),
        None => "backups, if there are any; the cluster knows of none".to_owned(),
    };
    Place::new(PlaceKind::Backup, name, "begin a new backup and delete the old ones, or erase again after a restore")
}
