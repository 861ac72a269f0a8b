//! Copies the partitions of a link's mirrors that this broker leads.
//!
//! The task of this file finds their leaders at the source, and divides them among streams. Each [`stream`] has one
//! connection and one fetch under way. Several streams to one broker fill a line with a long round trip.

mod pace;
mod partition;
mod stream;
mod tail;

use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use record::{BrokerId, LeaderEpoch, Uuid};
use replica_runtime::view::View;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::decide::streams::StreamNumbers;
use crate::error::LinkError;
use crate::local_part::led_partitions;
use crate::source::{Source, SourceTopics};
use pace::Pace;
use partition::LedPartition;
use stream::{Assignment, Copier, Stream};

/// The longest time between two requests for the source's leaders.
const LEADERS_EVERY: Duration = Duration::from_secs(5);
/// The shortest time between two such requests, and that after a failure.
const LEADERS_PAUSE: (Duration, Duration) = (Duration::from_millis(100), Duration::from_millis(500));

/// A broker of the source, and the number of one of the streams to it.
type StreamKey = (BrokerId, usize);

/// Copies until the future is dropped.
pub async fn run(source: Rc<Source>) {
    let (cx, link) = (Rc::clone(&source.cx), source.link.id);
    let (pace, progress) = (Pace::new(source.link.settings.rate), cx.progress.of(link));
    let copier = Rc::new(Copier { source, pace, progress, leaders_changed: Notify::new() });
    // Dropping a stream's `JoinSet` ends its task.
    let mut streams: HashMap<StreamKey, (watch::Sender<Assignment>, JoinSet<()>)> = HashMap::new();
    let mut numbers = StreamNumbers::default();
    loop {
        let led = running_partitions(&cx.view(), link);
        let assignments = assign(&copier, &led, &mut numbers).await;
        let is_complete = assignments.values().map(Vec::len).sum::<usize>() == led.len();
        copier.pace.share_among(assignments.len());
        streams.retain(|key, _| assignments.contains_key(key));
        for (key, assignment) in assignments {
            let (sender, _) = streams.entry(key).or_insert_with(|| {
                let ((sender, receiver), mut task) = (watch::channel(Vec::new()), JoinSet::new());
                task.spawn_local(Stream::new(Rc::clone(&copier), key.0).run(receiver));
                (sender, task)
            });
            sender.send_replace(assignment);
        }
        sleep(LEADERS_PAUSE.0).await;
        tokio::select! {
            () = sleep(if is_complete { LEADERS_EVERY } else { LEADERS_PAUSE.1 }) => {}
            () = copier.leaders_changed.notified() => {}
            () = cx.until(|view| running_partitions(view, link) != led) => {}
        }
    }
}

fn running_partitions(view: &View, link: Uuid) -> Vec<LedPartition> {
    let running = led_partitions(view, link).filter(|(mirror, _)| mirror.stop.is_none());
    running
        .map(|(mirror, log)| LedPartition { mirror: Arc::clone(mirror), log: Arc::clone(log), tenure: log.tenure() })
        .collect()
}

/// Returns the partitions of each stream. A partition without a leader at the source gets the reason in its status.
async fn assign(copier: &Copier, led: &[LedPartition], numbers: &mut StreamNumbers) -> HashMap<StreamKey, Assignment> {
    let mut assignments = HashMap::<_, Assignment>::new();
    if led.is_empty() {
        return assignments;
    }
    let names = led.iter().map(|one| &*one.mirror.name).collect();
    let topics = async { SourceTopics::read(&copier.source.client().await?, names).await }.await;
    let (mut partitions, mut copies) = (Vec::new(), Vec::new());
    for one in led {
        match topics.as_ref().map_err(LinkError::clone).and_then(|topics| leader_of(topics, one)) {
            Ok((leader, epoch)) => {
                partitions.push((leader, one.mirror.topic_id, one.log.index()));
                copies.push((one.clone(), epoch));
            }
            Err(error) => copier.progress.partition(one.mirror.topic_id, one.log.index()).lock().fail(&error),
        }
    }
    *numbers = numbers.for_partitions(&partitions);
    for (partition, copy) in partitions.iter().zip(copies) {
        assignments.entry((partition.0, numbers.of(partition))).or_default().push(copy);
    }
    assignments
}

fn leader_of(topics: &SourceTopics, led: &LedPartition) -> Result<(BrokerId, LeaderEpoch), LinkError> {
    let partition = topics.of(&led.mirror)?.partition(led.log.index()).filter(|one| one.leader != BrokerId::NONE);
    partition
        .map(|one| (one.leader, one.leader_epoch))
        .ok_or_else(|| LinkError::at_source("the partition has no leader"))
}
