//! The search of `ottla consume`: the options that choose records, and the counts that the user gets.

use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::os::unix::ffi::OsStrExt;
use std::time::Duration;

use admin::escape::on_one_line;
use admin::formatting::{count, plural};
use admin::records::expression::{Expression, ExpressionFailures, hint_for_field};
use admin::records::hex;
use admin::records::undecodable::Undecodable;
use admin::schemas::DecodedRecord;
use clap::builder::NonEmptyStringValueParser;
use client::{ConsumerRecord, JsonField, JsonFieldError, RecordFilter};
use tokio::time::Instant;

use super::decoding::RecordDecoding;
use crate::command_error::CommandError;
use crate::input::named_value::one_of;

/// The time without a match after which a terminal gets the number of records that were searched.
const PROGRESS_AFTER: Duration = Duration::from_secs(5);

/// The options that choose the records to print.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Search")]
pub struct SearchArgs {
    /// Print only records with exactly this key; if repeated, with one of the keys
    #[arg(long, value_name = "KEY", allow_negative_numbers = true)]
    key: Vec<OsString>,
    /// Like --key, for a binary key in hexadecimal digits
    #[arg(long, value_name = "HEX")]
    key_hex: Vec<String>,
    /// Print only records with this header, with any value unless one is given; if repeated, with all of the headers
    #[arg(short = 'H', long, value_name = "KEY[=VALUE]")]
    header: Vec<OsString>,
    /// Print only records with this text in the key, the value or the value of a header; if repeated, with all texts
    #[arg(long, value_name = "TEXT", allow_negative_numbers = true, value_parser = NonEmptyStringValueParser::new())]
    contains: Vec<String>,
    /// Treat upper and lower case as equal in --contains
    #[arg(short, long, requires = "contains")]
    ignore_case: bool,
    /// Print only records whose value is JSON, or has a schema, with this field, such as customer.id=17 or
    /// items.*.sku=A7, with any content unless one is given; if repeated, with all of the fields
    #[arg(long, value_name = "PATH[=VALUE]", value_parser = field_with_hint)]
    field: Vec<(JsonField, Option<String>)>,
    /// Print only records for which this expression in CEL is true, such as 'value.total > 800 && key != "test"'. It
    /// has the variables key, value, headers, offset and timestamp
    #[arg(long, value_name = "EXPRESSION")]
    filter: Vec<String>,
    /// Print only records whose value doesn't decode by a registered schema; with =key the key, and with =json those
    /// whose value isn't JSON either
    #[arg(long, value_name = "WHAT", num_args = 0..=1, require_equals = true, default_missing_value = "value")]
    #[arg(value_parser = one_of(&Undecodable::ALL, Undecodable::name), conflicts_with = "no_decode")]
    undecodable: Option<Undecodable>,
    /// With --group: commit the offsets of records that don't match too, so that the group never gets them again
    #[arg(long, requires = "group")]
    commit_unmatched: bool,
}

fn field_with_hint(text: &str) -> Result<(JsonField, Option<String>), JsonFieldError> {
    Ok((text.parse()?, hint_for_field(text, "--filter")))
}

impl SearchArgs {
    /// Returns the search that the options describe for `topics`, with counts of zero.
    pub fn search(&self, topics: &[String]) -> Result<RecordSearch, CommandError> {
        let failures = ExpressionFailures::default();
        Ok(RecordSearch {
            filter: Some(self.filter(topics, &failures)?).filter(|filter| !filter.is_empty()),
            failures,
            hint: self.field.iter().find_map(|(_, hint)| hint.clone()),
            tested: 0,
            matched: 0,
            last_progress: (Instant::now(), 0),
        })
    }

    fn filter(&self, topics: &[String], failures: &ExpressionFailures) -> Result<RecordFilter, CommandError> {
        let mut filter = self.key.iter().fold(RecordFilter::default(), |filter, key| filter.key(key.as_bytes()));
        for digits in &self.key_hex {
            filter = filter.key(hex::decode(digits).map_err(|why| CommandError::usage(format!("--key-hex: {why}")))?);
        }
        for header in &self.header {
            let mut parts = header.as_bytes().splitn(2, |&byte| byte == b'=');
            filter = filter.header(parts.next().unwrap_or_default(), parts.next().map(<[u8]>::to_vec));
        }
        for text in &self.filter {
            let added = Expression::parse(text, if let [only] = topics { only } else { "" })
                .and_then(|one| one.added_to(filter, failures));
            filter = added.map_err(|why| CommandError::usage(format!("--filter: {why}")))?;
        }
        let filter = self.undecodable.iter().fold(filter, |filter, what| what.added_to(filter));
        let filter = self.field.iter().map(|(field, _)| field.clone()).fold(filter, RecordFilter::json_field);
        Ok(self.contains.iter().fold(filter, |filter, text| match self.ignore_case {
            true => filter.text_in_any_case(text),
            false => filter.text(text),
        }))
    }

    /// Returns whether the search is for records that don't decode.
    pub fn wants_undecodable(&self) -> bool {
        self.undecodable.is_some()
    }

    /// Returns whether the user allows a group to commit the offsets of records that don't match.
    pub fn commits_unmatched(&self) -> bool {
        self.commit_unmatched
    }
}

/// A filter with the counts of the records that it has tested.
pub struct RecordSearch {
    /// The conditions of the search; `None` if all records are printed.
    filter: Option<RecordFilter>,
    failures: ExpressionFailures,
    /// The advice for a search without a match.
    hint: Option<String>,
    tested: u64,
    matched: u64,
    /// The time of the last check for progress, and the number of matches then.
    last_progress: (Instant, u64),
}

impl RecordSearch {
    /// Returns whether the search has a condition.
    pub fn is_filtering(&self) -> bool {
        self.filter.is_some()
    }

    /// Counts `record`, and returns its decoded parts for the output; `None` if the record isn't to be printed.
    pub async fn take(
        &mut self,
        record: &ConsumerRecord,
        decoding: &mut RecordDecoding,
    ) -> Result<Option<DecodedRecord>, CommandError> {
        let decoded = decoding.examine(record, self.filter.as_ref()).await?;
        self.tested += 1;
        self.matched += u64::from(decoded.is_some());
        Ok(decoded)
    }

    /// Returns the number of records that have matched.
    pub fn matched(&self) -> u64 {
        self.matched
    }

    /// Prints the counts so far if stderr is a terminal and no record has matched for some seconds.
    pub fn show_progress(&mut self) {
        let (since, matched_then) = self.last_progress;
        if self.is_filtering() && since.elapsed() >= PROGRESS_AFTER {
            self.last_progress = (Instant::now(), self.matched);
            if self.matched == matched_then && io::stderr().is_terminal() {
                self.report(" so far");
            }
        }
    }

    /// Writes the counts of a search with a condition to stderr, followed by `more`.
    pub fn report(&self, more: &str) {
        if self.is_filtering() {
            // A closed stderr must not fail the command.
            let _ =
                writeln!(io::stderr(), "{} of {} matched{more}", count(self.matched), plural(self.tested, "record"));
            if let Some(reason) = self.failures.first_reason() {
                let failed = plural(self.failures.count(), "record");
                let _ = writeln!(io::stderr(), "warning: --filter failed on {failed}: {}", on_one_line(reason));
            }
            if let Some(hint) = self.hint.as_ref().filter(|_| self.matched == 0) {
                let _ = writeln!(io::stderr(), "hint: {hint}");
            }
        }
    }
}
