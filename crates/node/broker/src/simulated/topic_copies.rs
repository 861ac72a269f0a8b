//! The kept and staged logs of a simulated broker, for forks and undeletes.

use std::io;
use std::sync::Arc;

use deletion::Reason;
use host::Clock;
use metadata::Image;
use record::{BrokerId, Offset, Timestamp, Uuid};
use replica_runtime::hosting::{KeptTopics, place_staged_logs};
use replica_runtime::log_dirs::LogDirs;
use replica_runtime::topic_copies::TopicCopies;
use storage::{LastShutdown, LeftoverPartitionDirKind, Log, LogDir};

/// The kept and staged logs in the one log directory of a simulated broker.
pub struct SimulatedTopicCopies {
    broker: BrokerId,
    dirs: Arc<LogDirs>,
    clock: Clock,
}

impl SimulatedTopicCopies {
    /// Returns the kept and staged logs of `broker` in `dir`.
    pub fn new(broker: BrokerId, dir: Arc<LogDir>, clock: Clock) -> SimulatedTopicCopies {
        SimulatedTopicCopies { broker, dirs: Arc::new(LogDirs::new(vec![dir], None, false)), clock }
    }

    /// Returns the part of the broker that inspects and stages logs.
    pub fn sources(&self) -> TopicCopies {
        TopicCopies::new(Arc::clone(&self.dirs), self.clock.clone())
    }

    /// Takes over the kept and staged logs of the last process, which has ended by `stop`, and keeps the logs of the
    /// topics that `image` lists as deleted. Removes all other deleted logs.
    pub fn resume(&self, image: &Image, stop: LastShutdown) -> io::Result<()> {
        let (dir, kept) = (self.dir(), KeptTopics::new(image, &self.clock));
        let (contents, mut deleted) = (dir.root().contents()?, Vec::new());
        for name in &contents.logs {
            deleted.extend(dir.topic_id(name)?.filter(|id| kept.contains(*id)).map(|id| (name.as_str(), id)));
        }
        let others = kept.resume((dir, stop), &contents, &deleted)?;
        let unused = others.into_iter().filter(|other| other.kind == LeftoverPartitionDirKind::Deleted);
        let unstaged = dir.staged_logs().take_staged(|log| image.topic_by_id(log.topic_id).is_none());
        let paths = unused.map(|other| dir.path().join(other.name)).chain(unstaged.into_iter().map(|log| log.holder));
        paths.into_iter().try_for_each(|path| dir.root().delete_dir(&path, &Reason::TopicDeleted))
    }

    /// Gives the staged logs of the topics in `image` their names, and removes the kept logs that `image` doesn't list.
    pub fn follow(&self, image: &Image) -> io::Result<()> {
        let (dir, kept) = (self.dir(), KeptTopics::new(image, &self.clock));
        dir.kept_logs().keep_only(|id| kept.contains(id));
        let mut unused = dir.kept_logs().give_up_kept(Timestamp(self.clock.now_ms()))?;
        unused.extend(place_staged_logs(&self.dirs, image, self.broker));
        unused.iter().try_for_each(|path| dir.root().delete_dir(path, &Reason::TopicDeleted))
    }

    /// Deletes `log` of the topic `id`, and keeps it if `image` lists the topic.
    pub fn delete(&self, image: &Image, id: Uuid, mut log: Log) -> io::Result<()> {
        let kept = KeptTopics::new(image, &self.clock);
        // The lowest high watermark is right, too.
        let described = kept.contains(id).then(|| (id, log.describe_to_keep(id, Offset(0))));
        let paths = kept.keep(self.dir(), described.into_iter().collect());
        let path = log.mark_deleted()?;
        if paths.contains(&path) { Ok(()) } else { self.dir().root().delete_dir(&path, &Reason::TopicDeleted) }
    }

    fn dir(&self) -> &LogDir {
        &self.dirs.all()[0]
    }
}
