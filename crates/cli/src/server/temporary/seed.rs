//! [`Seed`]: the topics and records that a temporary cluster begins with.
//!
//! A seed file has the records of `ottla produce --input json`, each with its topic. An object without the fields of a
//! record describes a topic.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::Read;
use std::path::Path;

use admin::invalid_input::InvalidInput;
use admin::records::json_input::fields::{JsonFields, WrittenValue};
use admin::records::json_input::record::{JsonRecord, VALUE};
use admin::records::json_input::splitter::{JsonSplitter, JsonText};
use client::{Admin, Client, ErrorCode, Header, NewTopic, PartitionIndex, ProducerConfig, ProducerRecord};
use commands::command_error::CommandError;
use commands::input::file;

/// The size of the largest seed file in bytes. The whole file is checked before a node starts, and so is in memory.
const LEN_MAX: u64 = 256 << 20;

/// The content of a seed file.
#[derive(Debug, Default)]
pub struct Seed {
    /// The name of the file, for error messages.
    file: String,
    topics: BTreeMap<String, SeedTopic>,
}

#[derive(Debug)]
struct SeedTopic {
    new: NewTopic,
    /// The line that describes the topic; without one, the line of its first record.
    line: u64,
    is_described: bool,
    /// The records of the topic in the order of the file, each with its line.
    records: Vec<(u64, JsonRecord)>,
}

impl Seed {
    /// Reads and checks the seed file `path`. An error names the line.
    pub fn read(path: &Path) -> Result<Seed, CommandError> {
        let (name, mut bytes) = (path.display().to_string(), Vec::new());
        let read = file::open(path)?.0.take(LEN_MAX + 1).read_to_end(&mut bytes);
        if read.map_err(|error| CommandError::failed(format!("cannot read {name}: {error}")))? as u64 > LEN_MAX {
            let error = CommandError::failed(format!("{name} has more than {} MiB", LEN_MAX >> 20));
            return Err(error.with_hint(Some("`ottla produce --input json` takes files of any size")));
        }
        Seed::parse(name, &bytes)
    }

    fn parse(file: String, bytes: &[u8]) -> Result<Seed, CommandError> {
        let (mut seed, mut splitter) = (Seed { file, topics: BTreeMap::new() }, JsonSplitter::default());
        let texts = splitter.push(bytes).map_err(CommandError::failed)?;
        for text in texts.into_iter().chain(splitter.finish()) {
            seed.add(&text).map_err(|error| error_in(&seed.file, text.line, error))?;
        }
        splitter.check_end().map_err(|error| CommandError::failed(format!("{}: {error}", seed.file)))?;
        for topic in seed.topics.values_mut() {
            topic.fit_partitions(&seed.file)?;
        }
        Ok(seed)
    }

    fn add(&mut self, text: &JsonText) -> Result<(), InvalidInput> {
        let mut fields = JsonFields::parse(text)?;
        let name = fields.take_string("topic")?.ok_or_else(|| InvalidInput::new("the field `topic` is missing"))?;
        let topic = self.topics.entry(name).or_insert_with_key(|name| SeedTopic {
            new: NewTopic::new(name),
            line: text.line,
            is_described: false,
            records: Vec::new(),
        });
        if VALUE.iter().any(|name| fields.has(name)) {
            topic.records.push((text.line, JsonRecord::from_fields(fields)?));
            return Ok(());
        }
        topic.new.partitions = fields.take_number("partitions", 1)?;
        topic.new.replication_factor = fields.take_number("replication_factor", 1)?;
        let expected = r#"an object such as {"cleanup.policy":"compact"}"#;
        topic.new.configs = fields.take_as("configs", expected, |written| configs(&written))?.unwrap_or_default();
        fields.refuse_others(
            "a record needs `value`, and a topic may have `partitions`, `replication_factor` and `configs`",
        )?;
        if topic.is_described {
            return Err(InvalidInput::new(format!("line {} describes the topic already", topic.line)));
        }
        (topic.line, topic.is_described) = (text.line, true);
        Ok(())
    }

    /// Returns whether the seed has no topic.
    pub fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    /// Creates the topics, and returns their names.
    pub async fn create_topics(&self, admin: &Admin) -> Result<Vec<&str>, CommandError> {
        let topics: Vec<NewTopic> = self.topics.values().map(|topic| topic.new.clone()).collect();
        for (name, created) in admin.create_topics(&topics).await? {
            let Some(topic) = self.topics.get(&name) else { continue };
            match created {
                Err(refusal) if refusal.code == ErrorCode::TOPIC_ALREADY_EXISTS => {
                    if topic.is_described {
                        let reason = format!("a file of --apply describes the topic `{name}` too; remove this line");
                        return Err(error_in(&self.file, topic.line, reason));
                    }
                }
                created => created.map_err(|refusal| error_in(&self.file, topic.line, refusal))?,
            }
        }
        Ok(self.topics.keys().map(String::as_str).collect())
    }

    /// Produces the records, and waits until all are stored.
    pub async fn produce(&self, client: &Client) -> Result<(), CommandError> {
        let config = ProducerConfig { sends_oversized_records: true, ..ProducerConfig::default() };
        let (producer, mut deliveries) = (client.producer(config), Vec::new());
        for (name, topic) in &self.topics {
            for (line, record) in &topic.records {
                let headers: Vec<Header<'_>> = record.headers().collect();
                // The partitioner would choose at random for a record without a key, and tests must be repeatable.
                let partition = record.partition.or(record.key.is_none().then_some(PartitionIndex(0)));
                let sent = producer.send(ProducerRecord { partition, ..record.to(name, &headers) }).await;
                deliveries.push((*line, sent.map_err(|error| error_in(&self.file, *line, error))?));
            }
        }
        for (line, delivery) in deliveries {
            let refused = |error| format!("this record, or a later one of its batch, is not stored: {error}");
            delivery.await.map_err(|error| error_in(&self.file, line, refused(error)))?;
        }
        Ok(())
    }
}

impl SeedTopic {
    /// Gives the topic all partitions that its records name. Refuses a partition beyond the number that `file` sets.
    fn fit_partitions(&mut self, file: &str) -> Result<(), CommandError> {
        let named = self.records.iter().filter_map(|(line, record)| Some((record.partition?.0, *line)));
        let Some((highest, line)) = named.max() else { return Ok(()) };
        match *self.new.partitions.get_or_insert(highest.saturating_add(1)) {
            count if count <= highest => {
                Err(error_in(file, line, format!("the topic has {count} partitions, but no partition {highest}")))
            }
            _ => Ok(()),
        }
    }
}

fn configs(written: &WrittenValue<'_>) -> Option<Vec<(String, String)>> {
    written.fields()?.0.into_iter().map(|(key, value)| Some((key.into_owned(), value.into_string()?))).collect()
}

fn error_in(file: &str, line: u64, reason: impl Display) -> CommandError {
    CommandError::failed(format!("{file}, line {line}: {reason}"))
}

#[cfg(test)]
mod tests;
