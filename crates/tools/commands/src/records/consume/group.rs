//! `ottla consume --group`: reads as a member of a group, and commits the records whose lines were read.

mod output;

use std::collections::HashMap;
use std::time::Duration;

use admin::escape::{KeptControlChars, escaped};
use admin::records::start_position::StartPosition;
use client::{
    Admin, AnyGroup, Assignor, Client, ConsumerConfig, ConsumerRecord, GroupConfig, GroupConsumer, GroupEvent,
    GroupProtocol, Offset, OffsetSpec, Reset, Start, TopicPartition,
};
use tokio::time::timeout;

use super::args::{ConsumeArgs, GroupProtocolArg};
use super::decoding::RecordDecoding;
use super::format::RecordFormatter;
use super::open_transactions::{self, HeldBack};
use super::search::RecordSearch;
use super::stdout_writer::check_stdout_is_open;
use crate::command_error::{CommandError, CommandFailureKind};
use crate::connection::options::ConnectionArgs;
use output::{COMMIT_INTERVAL, GroupOutput};

/// The longest time that the command waits at its end for the member to commit its last offsets and leave the group.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Prints records as a member of the group `name` until the end that the partitions had when they were assigned, the
/// largest number of records, or Ctrl-C.
pub async fn run(
    args: &ConsumeArgs,
    name: &str,
    formatter: &RecordFormatter,
    search: RecordSearch,
    connect: &ConnectionArgs,
) -> Result<(), CommandError> {
    let (client, registry) = connect.client_and_registry().await?;
    let mut consumer = client.group_consumer(config(args, name)?);
    let topics: Vec<&str> = args.topics.iter().map(String::as_str).collect();
    require_topics(&client, &topics).await?;
    // A signal after the join must not end the process before the member has left the group.
    let out = GroupOutput::start(formatter)?;
    consumer.subscribe(&topics);
    let mut reader = GroupConsumeState {
        out,
        search,
        decoding: RecordDecoding::new(args.decoding(formatter), registry),
        ends: HashMap::new(),
        held: Vec::new(),
        admin: client.admin(),
        client: client.clone(),
        args,
    };
    let drained = match reader.read(&mut consumer).await {
        Ok(()) => reader.out.drain(&mut consumer).await,
        Err(error) => Err(share_group_error(&error, &reader.admin, name).await.unwrap_or(error)),
    };
    let finished = match drained {
        // Another error may have come between the reading of a record and its line.
        Err(error) if error.kind() != CommandFailureKind::Quiet => Err(error),
        drained => reader.out.commit(&mut consumer).await.map_err(CommandError::from).and(drained),
    };
    if let Ok(is_all_read) = finished {
        reader.search.report(if is_all_read { "; the group has committed all that were read" } else { "" });
        reader.warn_of_open_transactions(&consumer).await;
    }
    // The member leaves even after an error, so that its partitions go to others at once.
    let closed = consumer.close(CLOSE_TIMEOUT).await;
    finished.and(closed.map_err(CommandError::from))
}

/// Returns a better error if `name` is a share group, because the broker's refusal does not say that.
async fn share_group_error(error: &CommandError, admin: &Admin, name: &str) -> Option<CommandError> {
    if !matches!(error.kind(), CommandFailureKind::Failed | CommandFailureKind::Existence) {
        return None;
    }
    let (_, described) = admin.describe_any_groups(&[name]).await.ok()?.pop()?;
    matches!(described, Ok(AnyGroup::Share(_))).then(|| {
        CommandError::failed(format!("group `{name}` is a share group")).with_hint(Some("use --queue, not --group"))
    })
}

/// Fails if a topic doesn't exist. A group could wait for it, but a user has probably mistyped its name. Also fails if
/// the restore of a topic is unfinished, for which the member would wait without saying why.
async fn require_topics(client: &Client, topics: &[&str]) -> Result<(), CommandError> {
    let admin = client.admin();
    for (_, topic) in admin.describe_topics(topics).await? {
        topic?;
    }
    if let Some(topic) = admin.unfinished_restores(topics).await.first() {
        let error = CommandError::failed(format!("`{topic}`: the restore of the topic is unfinished"));
        return Err(error.with_hint(Some("wait for `ottla restore`, or run it again to continue")));
    }
    Ok(())
}

fn config(args: &ConsumeArgs, name: &str) -> Result<GroupConfig, CommandError> {
    let reset = match args.from {
        StartPosition::At(Start::Beginning) => Reset::Earliest,
        StartPosition::At(Start::End) => Reset::Latest,
        _ => {
            return Err(CommandError::usage(
                "with --group, --from is `beginning` or `end`; `ottla group reset` changes the offsets of the group",
            ));
        }
    };
    Ok(GroupConfig {
        protocol: match args.protocol {
            GroupProtocolArg::Classic => GroupProtocol::Classic,
            GroupProtocolArg::Consumer => GroupProtocol::Consumer,
        },
        instance_id: args.instance_id.clone(),
        assignors: vec![Assignor::Range, Assignor::CooperativeSticky],
        // Offsets are committed when the lines are read, not when the records arrive.
        auto_commit: None,
        consumer: ConsumerConfig { reset, isolation: args.isolation(), ..ConsumerConfig::default() },
        ..GroupConfig::new(name)
    })
}

/// The state of `ottla consume --group` while it reads.
struct GroupConsumeState<'a> {
    out: GroupOutput<'a>,
    search: RecordSearch,
    decoding: RecordDecoding,
    /// The offset at which to stop in each assigned partition; empty with `--follow`.
    ends: HashMap<TopicPartition, Offset>,
    /// The offsets behind `ends` that open transactions hold back.
    held: Vec<HeldBack>,
    admin: Admin,
    client: Client,
    args: &'a ConsumeArgs,
}

impl GroupConsumeState<'_> {
    /// Prints records until the end of the partitions, the largest number of records, or a signal.
    async fn read(&mut self, consumer: &mut GroupConsumer) -> Result<(), CommandError> {
        while !self.stops_early() {
            if let Some(record) = consumer.next_now() {
                self.print(record).await?;
                if self.out.is_full() {
                    self.out.flush(consumer).await?;
                }
                continue;
            }
            if self.is_at_end(consumer) {
                break;
            }
            // No record is waiting, so this is the time to show the earlier ones.
            self.out.flush(consumer).await?;
            let event = tokio::select! {
                () = self.out.stop.next() => break,
                event = timeout(COMMIT_INTERVAL, consumer.next()) => event,
            };
            match event {
                Ok(event) => self.handle(event?, consumer).await?,
                // A member without a reader would keep its partitions until its next write.
                Err(_) => check_stdout_is_open()?,
            }
        }
        Ok(())
    }

    /// Prints a record, looks up the ends of new partitions, or commits the offsets of partitions that the member gives
    /// up.
    async fn handle(&mut self, event: GroupEvent, consumer: &mut GroupConsumer) -> Result<(), CommandError> {
        match event {
            GroupEvent::Record(record) => self.print(record).await?,
            GroupEvent::Assigned(_) if self.args.follow => {}
            GroupEvent::Assigned(partitions) => {
                tokio::select! {
                    () = self.out.stop.next() => return Ok(()),
                    held = open_transactions::wait_for_end(&self.client, &partitions, self.args) => self.held.extend(held?),
                }
                let ends =
                    open_transactions::look_up(&self.admin, &partitions, OffsetSpec::Latest, self.args.isolation());
                self.ends.extend(ends.await?);
            }
            // The next call gives the partitions up. Their next member would repeat the lines that are unread by then.
            GroupEvent::Revoked(partitions) => {
                self.out.drain(consumer).await?;
                if let Err(error) = self.out.commit(consumer).await {
                    tracing::warn!(%error, "cannot commit offsets: the next reader of these partitions gets some records again");
                }
                // After a signal there is no next call, and the last commit still needs the unread lines.
                if !self.out.stop.is_requested() {
                    self.forget(&partitions);
                }
            }
            // No commit: another member may have read on already.
            GroupEvent::Lost(partitions) => self.forget(&partitions),
        }
        Ok(())
    }

    async fn print(&mut self, record: ConsumerRecord) -> Result<(), CommandError> {
        match self.search.take(&record, &mut self.decoding).await? {
            Some(decoded) => self.out.print(record, &decoded),
            None => Ok(()),
        }
    }

    /// Drops what is stored about partitions that the member no longer has.
    fn forget(&mut self, partitions: &[TopicPartition]) {
        self.ends.retain(|partition, _| !partitions.contains(partition));
        self.held.retain(|held| !partitions.contains(&held.partition));
        self.out.forget(partitions);
    }

    /// Returns whether `--max` or a signal ends the command.
    fn stops_early(&self) -> bool {
        self.args.max == Some(self.search.matched()) || self.out.stop.is_requested()
    }

    /// Returns whether all records are printed that the partitions had when they were assigned. Returns `false` without
    /// partitions, for which the member waits.
    fn is_at_end(&self, consumer: &GroupConsumer) -> bool {
        let is_read = |(partition, end): (&TopicPartition, &Offset)| {
            consumer.position(partition).is_some_and(|position| position >= *end)
        };
        !self.ends.is_empty() && self.ends.iter().all(is_read)
    }

    /// Names the transactions at which the member has stopped. They are no failure, because the group's offsets stay
    /// before them.
    async fn warn_of_open_transactions(&mut self, consumer: &GroupConsumer) {
        if self.stops_early() {
            return;
        }
        let unread = |held: HeldBack| consumer.position(&held.partition).and_then(|position| held.after(position));
        let unread: Vec<HeldBack> = self.held.drain(..).filter_map(unread).collect();
        for text in open_transactions::describe(&self.admin, &unread).await {
            let text = escaped(text.as_bytes(), KeptControlChars::Nothing);
            tracing::warn!("{text}; the group continues there when the transaction has ended");
        }
    }
}
