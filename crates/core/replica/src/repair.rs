//! Decides how a damaged replica is repaired (ADR 49).

use std::ops::Range;

use record::{BrokerId, Offset};

/// The health of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// The replica is in sync, and knows of no damage.
    Intact,
    /// The replica has holes that the batches of another one may fill.
    Patchable,
    /// The replica has damage that no patch mends.
    Damaged,
    /// The replica runs and knows of no damage, but is out of sync.
    Behind,
    /// The replica is down or offline, or doesn't answer.
    Away,
}

/// The next step of a damaged replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepairStep {
    /// The replica copies the batches of its holes.
    Patch,
    /// The replica leaves the ISR, and copies the whole log.
    Copy,
    /// The replica stays as it is.
    Wait(RepairObstacle),
}

/// The reason why a damaged replica waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RepairObstacle {
    /// Only an operator can go on, unless an intact replica returns.
    #[error("no intact replica is in sync")]
    NoIntactReplica,
    /// Without this replica, producers with `acks=all` would have to wait.
    #[error("min.insync.replicas needs this replica until node {0} is back")]
    Needed(BrokerId),
    /// One replica copies at a time.
    #[error("node {0} copies the partition first")]
    Turn(BrokerId),
}

/// The replicas of a partition, as the cluster metadata has them.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaRoles<'a> {
    /// The broker with the damaged replica.
    pub own: BrokerId,
    pub leader: Option<BrokerId>,
    pub isr: &'a [BrokerId],
    /// The topic's `min.insync.replicas`.
    pub min_in_sync: usize,
}

/// Returns the next step of a replica with this `health`. `others` returns the health of all other replicas. A patch
/// doesn't depend on that, so that no reader waits for a replica that is silent.
pub fn repair_step(
    health: Health,
    ReplicaRoles { own, leader, isr, min_in_sync }: ReplicaRoles<'_>,
    others: impl FnOnce() -> Vec<(BrokerId, Health)>,
) -> RepairStep {
    assert!(matches!(health, Health::Patchable | Health::Damaged), "only a damaged replica is repaired");
    if health == Health::Patchable {
        return RepairStep::Patch;
    }
    let others = others();
    let with = |wanted| others.iter().filter(move |(_, health)| *health == wanted).map(|(id, _)| *id);
    let turn = |id: BrokerId| (Some(id) != leader, id);
    let behind = with(Health::Behind).next();
    let earlier = behind.or_else(|| with(Health::Damaged).find(|id| isr.contains(id) && turn(*id) < turn(own)));
    // Without a replica that may return, `min.insync.replicas` would keep the damage for ever.
    let awaited = with(Health::Away).next().filter(|_| isr.len() <= min_in_sync);
    match (earlier, awaited) {
        _ if with(Health::Intact).next().is_none() => RepairStep::Wait(RepairObstacle::NoIntactReplica),
        // Nobody relies on a replica that is out of sync, and no follower gets past the damage of its leader.
        _ if !isr.contains(&own) || leader == Some(own) && behind.is_some() => RepairStep::Copy,
        (Some(id), _) => RepairStep::Wait(RepairObstacle::Turn(id)),
        (_, Some(id)) => RepairStep::Wait(RepairObstacle::Needed(id)),
        (None, None) => RepairStep::Copy,
    }
}

/// Returns the parts of `holes` that another replica lacks too. Each list ascends, and so does the result.
pub fn lost_in_both(holes: &[Range<Offset>], lacking: &[Range<Offset>]) -> Vec<Range<Offset>> {
    let parts = |hole: &Range<Offset>| {
        let later = lacking[lacking.partition_point(|other| other.end <= hole.start)..].iter();
        let overlapping = later.take_while(|other| other.start < hole.end);
        Vec::from_iter(overlapping.map(|other| hole.start.max(other.start)..hole.end.min(other.end)))
    };
    holes.iter().flat_map(parts).collect()
}

#[cfg(test)]
mod tests {
    use super::Health::{Away, Behind, Damaged, Intact, Patchable};
    use super::RepairObstacle::{Needed, NoIntactReplica, Turn};
    use super::RepairStep::{Copy, Patch, Wait};
    use super::*;

    #[test]
    fn node_2_patches_copies_or_waits() {
        let [one, three] = [1, 3].map(BrokerId);
        // The health of the nodes 1 to 3, the leader, the ISR and `min.insync.replicas`.
        for (health, leader, isr, min_in_sync, step) in [
            ([Away, Patchable, Damaged], 2, &[2][..], 2, Patch),
            ([Intact, Damaged, Intact], 1, &[1, 2, 3], 2, Copy),
            ([Intact, Damaged, Intact], 2, &[1, 2, 3], 2, Copy),
            ([Intact, Damaged, Intact], 1, &[1, 2, 3], 3, Copy),
            ([Intact, Damaged, Away], 1, &[1, 2], 1, Copy),
            ([Intact, Damaged, Away], 1, &[1, 2], 2, Wait(Needed(three))),
            ([Intact, Damaged, Away], 1, &[1], 2, Copy),
            ([Intact, Damaged, Behind], 1, &[1, 2], 1, Wait(Turn(three))),
            ([Intact, Damaged, Behind], 2, &[1, 2], 2, Copy),
            ([Damaged, Damaged, Intact], 3, &[1, 2, 3], 1, Wait(Turn(one))),
            ([Damaged, Damaged, Intact], 2, &[1, 2, 3], 1, Copy),
            ([Intact, Damaged, Damaged], 1, &[1, 2, 3], 1, Copy),
            ([Intact, Damaged, Damaged], 3, &[1, 2, 3], 1, Wait(Turn(three))),
            ([Damaged, Damaged, Damaged], 1, &[1, 2, 3], 1, Wait(NoIntactReplica)),
            ([Behind, Damaged, Away], 2, &[2], 1, Wait(NoIntactReplica)),
        ] {
            let isr = Vec::from_iter(isr.iter().copied().map(BrokerId));
            let roles = ReplicaRoles { own: BrokerId(2), leader: Some(BrokerId(leader)), isr: &isr, min_in_sync };
            let others = || vec![(one, health[0]), (three, health[2])];
            assert_eq!(repair_step(health[1], roles, others), step, "{health:?} {roles:?}");
        }
    }

    #[test]
    fn only_offsets_that_both_replicas_lack_are_lost() {
        let ranges = |all: &[(i64, i64)]| Vec::from_iter(all.iter().map(|(start, end)| Offset(*start)..Offset(*end)));
        let lost = lost_in_both(&ranges(&[(0, 2), (4, 9), (9, 12)]), &ranges(&[(2, 5), (6, 7), (8, 11)]));
        assert_eq!(lost, ranges(&[(4, 5), (6, 7), (8, 9), (9, 11)]));
    }
}
