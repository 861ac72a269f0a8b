//! `ottla topic delete-key`: writes tombstones into the partitions that have a key, with the key's stored bytes.

use std::ffi::OsString;
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::time::Duration;

use admin::formatting::plural;
use admin::records::hex;
use admin::records::key_deletion::{KeyDeletion, KeyDeletionError, StoredKey, WantedKey};
use admin::schemas::Registry;
use client::{Client, Offset, ProducerConfig};
use serde_json::json;

use crate::command_error::CommandError;
use crate::input::confirmation::confirm;
use crate::output::OutputFormat;

/// The time for which a tombstone is retried.
pub const DELIVERY_TIME: Duration = Duration::from_secs(30);

/// Delete keys from a compacted topic, in whichever partitions they are
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic delete-key customers cust-17
  ottla topic delete-key customers cust-17 cust-18 --if-exists --yes
  ottla topic delete-key customers --key-hex 000000000000002a --dry-run

The command reads the whole topic, and writes a tombstone into each partition that has the key, with the bytes
that are stored there. It writes nothing unless it could search all partitions.")]
pub struct DeleteKeyArgs {
    /// Name of the topic
    name: String,
    /// Keys as Ottla shows them: text, a number, a UUID, or JSON in any layout and under any schema id
    #[arg(value_name = "KEY", allow_negative_numbers = true, required_unless_present = "key_hex")]
    keys: Vec<OsString>,
    /// A key with exactly these bytes, in hexadecimal digits; may be repeated
    #[arg(long, value_name = "HEX", value_parser = WantedKey::from_hex)]
    key_hex: Vec<WantedKey>,
    /// Skip keys that the topic doesn't have, instead of failing
    #[arg(long)]
    if_exists: bool,
    /// Show where the keys are, and write nothing
    #[arg(long)]
    dry_run: bool,
    /// Delete without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

/// The outcome for one stored form of a key.
#[derive(Clone, Copy)]
enum Outcome {
    /// The latest record was a tombstone before.
    AlreadyDeleted,
    /// A dry run has found that a tombstone is needed.
    Found,
    /// The tombstone is stored, at this offset if the broker has told it.
    Deleted(Option<Offset>),
}

/// Searches the topic, and writes the tombstones after a question to the user.
pub async fn run(
    args: &DeleteKeyArgs,
    client: &Client,
    registry: &Registry,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let texts = args.keys.iter().map(|key| WantedKey::Text(key.as_bytes().to_vec()));
    let keys: Vec<_> = texts.chain(args.key_hex.iter().cloned()).collect();
    let plan = KeyDeletion::plan(client, registry, &args.name, &keys).await.map_err(refusal)?;
    if !args.if_exists {
        let hint = "nothing was written; --key-hex takes a binary key, and --if-exists skips missing ones";
        CommandError::check(&plan.missing_keys()).map_err(|error| error.with_hint(Some(hint)))?;
    }

    let deleted_before = plan.found.iter().filter(|stored| stored.is_deleted);
    let mut outcomes: Vec<_> = deleted_before.map(|stored| (stored, Outcome::AlreadyDeleted)).collect();
    let mut written = Vec::new();
    if args.dry_run {
        outcomes.extend(plan.live().map(|stored| (stored, Outcome::Found)));
    } else if let count @ 1.. = plan.live().count() {
        let question = format!("write {} to topic `{}`?", plural(count as u64, "tombstone"), args.name);
        confirm(args.yes, &question, "nothing was written")?;
        let producer = client.producer(ProducerConfig { delivery_timeout: DELIVERY_TIME, ..ProducerConfig::default() });
        written = plan.apply(&client.admin(), &producer).await.map_err(refusal)?;
    }
    for (stored, result) in plan.live().zip(&written) {
        if let Ok(delivered) = result {
            outcomes.push((stored, Outcome::Deleted(delivered.offset)));
        }
    }

    let printed = print(&plan, &keys, &outcomes, output);
    // A closed pipe has the exit code 0, and must not hide a failure.
    CommandError::check(&plan.results(&keys, &written))?;
    printed?;
    for note in &plan.notes {
        // A closed stderr must not fail the command.
        let _ = writeln!(io::stderr(), "note: {note}");
    }
    Ok(())
}

fn print(
    plan: &KeyDeletion,
    keys: &[WantedKey],
    outcomes: &[(&StoredKey, Outcome)],
    output: OutputFormat,
) -> io::Result<()> {
    for key in &plan.missing {
        output
            .line(&format!("key `{key}` is in no partition"), &json!({"key": key.to_string(), "state": "missing"}))?;
    }
    for &(stored, outcome) in outcomes {
        let (key, partition, latest) = (name_of(keys, stored), stored.partition, stored.offset);
        let (state, offset, text) = match outcome {
            Outcome::AlreadyDeleted => {
                ("already_deleted", Some(latest), format!("key {key} already has a tombstone in partition {partition}"))
            }
            Outcome::Found => ("found", Some(latest), format!("would delete key {key} from partition {partition}")),
            Outcome::Deleted(offset) => {
                ("deleted", offset, format!("wrote a tombstone for key {key} to partition {partition}"))
            }
        };
        let result = json!({
            "key": keys[stored.matches[0]].to_string(),
            "state": state,
            "partition": partition.0,
            "offset": offset.map(|offset| offset.0),
            "key_hex": hex::literal(&stored.bytes),
        });
        output.line(&text, &result)?;
    }
    Ok(())
}

/// Returns the key as the user has given it, with the type and the bytes of this stored form.
fn name_of(keys: &[WantedKey], stored: &StoredKey) -> String {
    let form = stored.other_form(keys).map(|form| format!(" ({form})"));
    format!("`{}`{}", keys[stored.matches[0]], form.unwrap_or_default())
}

/// Returns the error for a search that has failed, with a hint.
pub fn refusal(error: KeyDeletionError) -> CommandError {
    let hint = match error {
        KeyDeletionError::Request(error) => return error.into(),
        KeyDeletionError::Registry(error) => return error.into(),
        KeyDeletionError::Undecoded { .. } => {
            "nothing was written; --schema-registry names another registry, and --key-hex takes the digits"
        }
        KeyDeletionError::SeveralTypes { .. } => "nothing was written; --key-hex takes the digits",
        KeyDeletionError::Unread(_) | KeyDeletionError::Damaged { .. } => {
            "nothing was written; `ottla cluster` shows what is wrong"
        }
        _ => return CommandError::failed(error),
    };
    CommandError::failed(error).with_hint(Some(hint))
}
