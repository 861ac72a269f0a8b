//! The choice of brokers when partitions get another number of replicas.

use std::collections::HashMap;

use client::{Admin, BrokerId, ConfigResource, Partition, RegisteredBroker, RequestError, Topic};

/// The config by which a broker gets no new partitions in some or, with `*`, in all of its directories (KIP-1066).
pub const CORDONED: &str = "cordoned.log.dirs";

/// The brokers that may get replicas, with the number that each one has.
#[derive(Debug)]
pub struct ReplicaPlacer {
    candidates: Vec<(BrokerId, usize)>,
    racks: HashMap<BrokerId, String>,
    /// The brokers that get no replicas because they are fenced or don't answer.
    down: Vec<BrokerId>,
    /// The brokers that get no replicas because they are drained.
    cordoned: Vec<BrokerId>,
}

impl ReplicaPlacer {
    /// Asks the cluster for its brokers and their replicas. Only running brokers that are not drained may get more.
    pub async fn load(admin: &Admin) -> Result<ReplicaPlacer, RequestError> {
        let (mut brokers, mut cordoned) = (admin.list_registered_brokers().await?, Vec::new());
        // Before the brokers are asked, because the client learns their addresses with the topics.
        let topics = admin.list_topics().await?;
        for registered in brokers.iter_mut().filter(|registered| !registered.is_fenced) {
            match is_cordoned(registered.broker.id, admin).await {
                Ok(true) => cordoned.push(registered.broker.id),
                // A dead broker is fenced only when its session has ended.
                Err(RequestError::Call(_)) => registered.is_fenced = true,
                Ok(false) | Err(RequestError::Refused(_)) => {}
            }
        }
        Ok(ReplicaPlacer::new(&brokers, cordoned, &topics))
    }

    /// Counts the replicas of `topics` on each broker. Fenced and `cordoned` brokers get no more.
    fn new(brokers: &[RegisteredBroker], cordoned: Vec<BrokerId>, topics: &[Topic]) -> ReplicaPlacer {
        let partitions = || topics.iter().flat_map(|topic| &topic.partitions);
        let count = |id: BrokerId| partitions().filter(|partition| partition.replicas.contains(&id)).count();
        let running = brokers.iter().filter(|registered| !registered.is_fenced).map(|registered| registered.broker.id);
        let rack = |registered: &RegisteredBroker| Some((registered.broker.id, registered.broker.rack.clone()?));
        ReplicaPlacer {
            candidates: running.filter(|id| !cordoned.contains(id)).map(|id| (id, count(id))).collect(),
            down: brokers.iter().filter(|one| one.is_fenced).map(|one| one.broker.id).collect(),
            cordoned,
            racks: brokers.iter().filter_map(rack).collect(),
        }
    }

    /// Returns the number of brokers that may get replicas, not counting `gone`.
    pub fn brokers_without(&self, gone: BrokerId) -> usize {
        self.candidates.iter().filter(|(id, _)| *id != gone).count()
    }

    /// Returns the advice how the cluster gets another broker for replicas, not counting `gone`.
    pub fn remedy(&self, gone: BrokerId) -> String {
        let other = |ids: &[BrokerId]| ids.iter().copied().find(|id| *id != gone);
        match (other(&self.down), other(&self.cordoned)) {
            (Some(down), _) => format!("start node {down}, which is down"),
            (None, Some(id)) => format!("end the cordon of node {id} with `ottla cluster drain {id} --cancel`"),
            (None, None) => "add a node with `ottla serve --join HOST:PORT`".to_owned(),
        }
    }

    /// Returns brokers for `count` replicas of a partition, the preferred leader first. As many as possible keep
    /// theirs: the leader, then those that are in sync, then those with few replicas. Returns `None` if there are not
    /// enough brokers.
    pub fn resized(&mut self, partition: &Partition, count: usize) -> Option<Vec<BrokerId>> {
        let mut replicas = partition.replicas.clone();
        while replicas.len() > count.max(1) {
            let load =
                |id: BrokerId| self.candidates.iter().find(|(of, _)| *of == id).map_or(usize::MAX, |found| found.1);
            let value = |id: BrokerId| (id == partition.leader, partition.isr.contains(&id), usize::MAX - load(id));
            let least = (0..replicas.len()).rev().min_by_key(|&at| value(replicas[at]));
            replicas.remove(least.expect("there is more than one replica"));
        }
        while replicas.len() < count {
            replicas.push(self.choose(&replicas)?);
        }
        Some(replicas)
    }

    /// Chooses a broker for another replica of a partition that has replicas on `taken`, and counts the replica: a
    /// broker in a rack with few of these replicas, and there the one with the fewest replicas at all.
    fn choose(&mut self, taken: &[BrokerId]) -> Option<BrokerId> {
        let in_rack = |id: BrokerId| {
            let rack = self.racks.get(&id);
            taken.iter().filter(|taken| rack.is_some() && self.racks.get(taken) == rack).count()
        };
        let free = (0..self.candidates.len()).filter(|&at| !taken.contains(&self.candidates[at].0));
        let at = free.min_by_key(|&at| {
            let (id, replicas) = self.candidates[at];
            (in_rack(id), replicas, id)
        })?;
        self.candidates[at].1 += 1;
        Some(self.candidates[at].0)
    }
}

/// Asks a broker whether [`CORDONED`] covers all its directories.
async fn is_cordoned(id: BrokerId, admin: &Admin) -> Result<bool, RequestError> {
    let configs = admin.describe_configs(&ConfigResource::Broker(id)).await?;
    Ok(configs.iter().any(|config| config.key == CORDONED && config.value.as_deref() == Some("*")))
}

#[cfg(test)]
mod tests {
    use client::{LeaderEpoch, PartitionIndex};

    use super::*;

    fn ids(ids: &[i32]) -> Vec<BrokerId> {
        ids.iter().copied().map(BrokerId).collect()
    }

    fn partition(leader: i32, replicas: &[i32], isr: &[i32]) -> Partition {
        Partition {
            index: PartitionIndex(0),
            leader: BrokerId(leader),
            leader_epoch: LeaderEpoch(0),
            replicas: ids(replicas),
            isr: ids(isr),
            offline_replicas: Vec::new(),
        }
    }

    /// Returns a placement on brokers with these numbers of replicas and racks. Their ids count from 1.
    fn placement(brokers: &[(usize, &str)]) -> ReplicaPlacer {
        let with_id = || (1..).map(BrokerId).zip(brokers);
        ReplicaPlacer {
            down: Vec::new(),
            cordoned: Vec::new(),
            candidates: with_id().map(|(id, (replicas, _))| (id, *replicas)).collect(),
            racks: with_id()
                .filter(|(_, (_, rack))| !rack.is_empty())
                .map(|(id, (_, rack))| (id, (*rack).into()))
                .collect(),
        }
    }

    #[test]
    fn new_replicas_go_where_there_are_fewest() {
        let mut placement = placement(&[(5, ""), (2, ""), (1, ""), (1, "")]);
        let alone = partition(1, &[1], &[1]);
        assert_eq!(placement.resized(&alone, 3), Some(ids(&[1, 3, 4])));
        assert_eq!(placement.resized(&alone, 2), Some(ids(&[1, 2])));
        assert_eq!(placement.resized(&alone, 5), None, "there are only four brokers");
    }

    #[test]
    fn racks_come_before_numbers() {
        let mut placement = placement(&[(1, "a"), (1, "a"), (9, "b")]);
        assert_eq!(placement.resized(&partition(1, &[1], &[1]), 2), Some(ids(&[1, 3])));
    }

    #[test]
    fn the_leader_and_replicas_in_sync_stay_when_the_number_shrinks() {
        let mut placement = placement(&[(9, ""), (5, ""), (3, ""), (4, "")]);
        let resized = |placement: &mut ReplicaPlacer, isr: &[i32], count| {
            placement.resized(&partition(1, &[2, 1, 3, 4], isr), count).unwrap()
        };
        assert_eq!(resized(&mut placement, &[1, 2, 4], 3), ids(&[2, 1, 4]));
        assert_eq!(resized(&mut placement, &[1, 2, 3, 4], 2), ids(&[1, 3]));
        assert_eq!(resized(&mut placement, &[1], 1), ids(&[1]));
    }
}
