//! Asks the replicas of a partition what their salvage would lose, and orders that of the best one.

use std::ops::Range;
use std::time::Duration;

use client::{
    Admin, Broker, BrokerId, ErrorCode, Offset, PartitionIndex, ProducerId, Salvage, SalvageLoss, SalvageState, Topic,
    TopicPartition,
};
use tokio::time::{Instant, sleep};

use crate::command_error::{CommandError, CommandFailureKind};

/// The time between two questions to a replica that has no result yet.
const PAUSE: Duration = Duration::from_millis(200);
/// The time for which a replica is asked again. Another one may have to read a segment first.
const PATIENCE: Duration = Duration::from_secs(60);

/// The replicas of a topic, with the results that the user has chosen for transactions.
pub struct Replicas<'a> {
    admin: &'a Admin,
    topic: Topic,
    brokers: Vec<Broker>,
    committed: &'a [ProducerId],
    aborted: &'a [ProducerId],
}

/// The damage of one partition.
pub struct PartitionSurvey {
    pub partition: TopicPartition,
    /// The replica whose salvage loses the fewest offsets; `None` if the partition needs none.
    pub best: Option<(BrokerId, SalvageLoss)>,
    /// The replicas that copy an intact one, each with its state.
    pub copying: Vec<(BrokerId, String)>,
}

impl<'a> Replicas<'a> {
    pub async fn of(
        admin: &'a Admin,
        name: &str,
        committed: &'a [ProducerId],
        aborted: &'a [ProducerId],
    ) -> Result<Replicas<'a>, CommandError> {
        let described = admin.describe_topics(&[name]).await?.into_iter().next();
        let (_, topic) = described.ok_or_else(|| CommandError::failed("the broker has not described the topic"))?;
        Ok(Replicas { admin, topic: topic?, brokers: admin.describe_cluster().await?.brokers, committed, aborted })
    }

    /// Returns the `chosen` partition, or all.
    pub fn partitions(&self, chosen: Option<PartitionIndex>) -> Result<Vec<PartitionIndex>, CommandError> {
        let all = Vec::from_iter(self.topic.partitions.iter().map(|partition| partition.index));
        match chosen {
            Some(index) if all.contains(&index) => Ok(vec![index]),
            Some(index) => Err(CommandError::of(
                CommandFailureKind::Existence,
                format!("`{}` has no partition {index}", self.topic.name),
            )),
            None => Ok(all),
        }
    }

    /// Has each running replica try the repairs that lose nothing, and compares what is left.
    ///
    /// # Errors
    /// A replica is damaged or can't be asked, and none can be salvaged.
    pub async fn survey(&self, index: PartitionIndex) -> Result<PartitionSurvey, CommandError> {
        let assigned =
            self.topic.partitions.iter().find(|one| one.index == index).expect("the topic has the partition");
        let mut running = Vec::from_iter(self.brokers.iter().filter(|one| assigned.replicas.contains(&one.id)));
        running.sort_by_key(|broker| broker.id != assigned.leader);
        let partition = TopicPartition { topic: self.topic.name.clone(), partition: index };
        if running.is_empty() {
            return Err(CommandError::failed(format!("no replica of {partition} runs")));
        }
        let (mut losses, mut copying, mut refusal) = (Vec::new(), Vec::new(), None);
        for broker in running {
            match self.ask(broker, &partition, None).await {
                Ok(SalvageState::Salvaged(loss)) => losses.push((broker.id, loss)),
                Ok(SalvageState::Copying(state)) => copying.push((broker.id, state)),
                Ok(_) => {}
                Err(error) => _ = refusal.get_or_insert(error),
            }
        }
        let best = losses.into_iter().min_by_key(|(_, loss)| count(&loss.offsets));
        refusal.filter(|_| best.is_none()).map_or(Ok(PartitionSurvey { partition, best, copying }), Err)
    }

    /// Salvages the best replica of `survey`, with exactly the loss that it has named.
    pub async fn salvage(&self, PartitionSurvey { partition, best, .. }: &PartitionSurvey) -> Result<(), CommandError> {
        let (id, loss) = best.as_ref().expect("the partition needs a salvage");
        let broker = self.brokers.iter().find(|broker| broker.id == *id).expect("the broker has answered");
        match self.ask(broker, partition, Some(&loss.offsets)).await? {
            SalvageState::Salvaged(_) => Ok(()),
            _ => Err(CommandError::failed(format!(
                "{partition} has changed, and was not salvaged; run the command again"
            ))),
        }
    }

    /// Surveys a partition that has just been salvaged.
    pub async fn survey_after(&self, salvaged: &PartitionSurvey) -> Result<PartitionSurvey, CommandError> {
        match self.survey(salvaged.partition.partition).await? {
            PartitionSurvey { best: Some(_), partition, .. } => {
                Err(CommandError::failed(format!("{partition} has further damage; run the command again")))
            }
            survey => Ok(survey),
        }
    }

    /// Returns the state of a replica as soon as it has one.
    async fn ask(
        &self,
        broker: &Broker,
        partition: &TopicPartition,
        accepted: Option<&[Range<Offset>]>,
    ) -> Result<SalvageState, CommandError> {
        let Replicas { committed, aborted, .. } = *self;
        let salvage = Salvage { topic_id: self.topic.id, partition: partition.partition, accepted, committed, aborted };
        let refused = |reason| CommandError::failed(format!("node {} can't salvage {partition}: {reason}", broker.id));
        let mut deadline = None;
        loop {
            match self.admin.salvage(&broker.address, &salvage).await {
                Ok(SalvageState::Busy(reason))
                    if Instant::now() >= *deadline.get_or_insert(Instant::now() + PATIENCE) =>
                {
                    return Err(refused(reason));
                }
                Ok(SalvageState::Busy(_)) => sleep(PAUSE).await,
                Ok(state) => return Ok(state),
                Err(client::RequestError::Refused(refusal)) if refusal.code == ErrorCode::INVALID_REQUEST => {
                    return Err(refused(refusal.message.unwrap_or_default()));
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
}

/// Returns the number of offsets in `ranges`.
pub fn count(ranges: &[Range<Offset>]) -> u64 {
    ranges.iter().map(|offsets| (offsets.end - offsets.start).unsigned_abs()).sum()
}
