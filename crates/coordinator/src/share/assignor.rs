//! The assignor `simple`, which gives each member of a share group at least one partition (KIP-932).
//!
//! All partitions get the same number of members: one, or as many as it takes to leave no member idle. The numbers of
//! partitions of two members differ by at most one. Within these rules a member keeps the partitions that it has.

use std::collections::BTreeSet;

/// Distributes the partitions `0..partitions` among members. `previous` has the partitions that each member had, and
/// the result those that it gets. Where members can't get equally many, the first ones get more.
pub(super) fn assign(partitions: usize, previous: &[Vec<usize>]) -> Vec<BTreeSet<usize>> {
    let mut assigned = vec![BTreeSet::new(); previous.len()];
    if partitions == 0 || previous.is_empty() {
        return assigned;
    }
    let sharing = previous.len().div_ceil(partitions);
    let (quota, mut extras) = (sharing * partitions / previous.len(), sharing * partitions % previous.len());
    // The number of members that each partition still needs.
    let mut open = vec![sharing; partitions];
    for (member, had) in assigned.iter_mut().zip(previous) {
        keep(member, had, quota, &mut open);
    }
    for (member, had) in assigned.iter_mut().zip(previous) {
        if extras > 0 {
            keep(member, had, quota + 1, &mut open);
            extras -= usize::from(member.len() > quota);
        }
    }
    let mut places = open.into_iter().enumerate().flat_map(|(partition, open)| std::iter::repeat_n(partition, open));
    for member in &mut assigned {
        // Shared partitions mean a quota of one, so no member gets a partition twice.
        let missing = quota.saturating_sub(member.len());
        member.extend(places.by_ref().take(missing));
    }
    for partition in places {
        // There are fewer extras than partitions, which leaves a member that has neither an extra nor this partition.
        let member = assigned.iter_mut().find(|member| member.len() == quota && !member.contains(&partition));
        member.expect("a member has room for the partition").insert(partition);
    }
    assigned
}

/// Gives a member partitions that it `had` and that still need members, until it has `count`.
fn keep(member: &mut BTreeSet<usize>, had: &[usize], count: usize, open: &mut [usize]) {
    for &partition in had {
        if member.len() < count && open[partition] > 0 && member.insert(partition) {
            open[partition] -= 1;
        }
    }
}
