//! Notices that this node has bootstrapped a cluster in the place of a member of another one. It then serves no client,
//! because their records would be lost when the node returns to its cluster.
//!
//! A first node that starts on an empty disk can't know that it had a cluster, unless its settings name other nodes.
//! The nodes of that cluster keep calling its address. But so does a node that was left over from an earlier cluster,
//! which must not stop one that is in use. So a node gives way only if it is alone in its cluster, and the caller has a
//! member at its address. A node with topics also demands that the caller's cluster has an active controller: the
//! clients of a running cluster may be quicker than its nodes, and create topics here.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use host::Clock;
use metadata::Image;
use parking_lot::{Mutex, MutexGuard};
use record::Uuid;
use replica_runtime::internal_topics::is_internal;

/// The time after the last call at which the other cluster counts as gone. Its nodes call four times a second.
const MEMORY: Duration = Duration::from_secs(10);

/// The calls of nodes that belong to another cluster and take this node for one of theirs.
#[derive(Debug, Default)]
pub struct ForeignClusterCalls {
    /// `true` while `state` has a verdict. Each request reads it.
    has_verdict: AtomicBool,
    state: Mutex<ForeignCallState>,
}

/// The times in this state are on the monotonic clock.
#[derive(Debug, Default)]
struct ForeignCallState {
    /// The time before which another call causes no warning.
    quiet_until: Duration,
    verdict: Option<WrongCluster>,
}

/// The knowledge that this node belongs to another cluster.
#[derive(Debug)]
struct WrongCluster {
    /// The id of the cluster that calls this node.
    callers: Uuid,
    /// The time at which the knowledge expires, unless that cluster calls again.
    until: Duration,
    advice: String,
}

/// One call of a node of another cluster.
#[derive(Debug, Clone)]
pub struct ForeignClusterCall {
    /// The id of the caller's cluster.
    pub cluster: Uuid,
    /// The address at which the caller takes nodes.
    pub address: String,
    /// The id that this node's address has in the caller's cluster; `None` if it has none, or the caller doesn't tell.
    pub node: Option<i32>,
    /// `true` if the caller has contact with an active controller.
    pub has_leader: bool,
}

/// The use that is made of this node's own cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnClusterUse {
    /// The node is alone, and clients have created no topics.
    Unused,
    /// The node is alone, and has topics of clients.
    HasTopics,
    /// Other nodes have joined.
    HasNodes,
}

impl ForeignClusterCalls {
    /// Notes a call at the time `now`.
    pub fn note(&self, call: &ForeignClusterCall, own: OwnClusterUse, now: Duration) {
        let mut state = self.state(now);
        let ForeignClusterCall { cluster, address, node, has_leader } = call;
        let gives_way = match own {
            OwnClusterUse::Unused => true,
            OwnClusterUse::HasTopics => *has_leader,
            OwnClusterUse::HasNodes => {
                state.verdict = None;
                false
            }
        };
        if let Some(verdict) = &mut state.verdict {
            if verdict.callers == *cluster {
                verdict.until = now + MEMORY;
            }
        } else if let Some(node) = node.filter(|_| gives_way) {
            let advice = format!(
                "the nodes of the cluster {cluster} take this node for one of theirs, but it is in a new cluster, so it \
                 serves no client. If the new cluster is the right one, stop the node at {address} and the others of \
                 its cluster. If this node has lost its disk, stop it, empty its data directory, and start it with \
                 --join {address} --set node.id={node}"
            );
            tracing::error!("{advice}");
            state.verdict = Some(WrongCluster { callers: *cluster, until: now + MEMORY, advice });
            self.has_verdict.store(true, Ordering::Relaxed);
        } else if now >= std::mem::replace(&mut state.quiet_until, now + MEMORY) {
            tracing::warn!(%cluster, address, "a node of another cluster takes this node for one of its own");
        }
    }

    /// Returns whether this node knows that it is in the wrong cluster. Reads `clock` only if it has known that.
    #[inline]
    pub fn is_in_wrong_cluster(&self, clock: &Clock) -> bool {
        self.has_verdict.load(Ordering::Relaxed) && self.advice(clock.monotonic()).is_some()
    }

    /// Returns the reason why this node serves no client at the time `now`, with advice; `None` if it serves them.
    #[cold]
    pub fn advice(&self, now: Duration) -> Option<String> {
        Some(self.state(now).verdict.as_ref()?.advice.clone())
    }

    /// Returns the state at the time `now`, without a verdict that has expired.
    fn state(&self, now: Duration) -> MutexGuard<'_, ForeignCallState> {
        let mut state = self.state.lock();
        state.verdict.take_if(|verdict| now >= verdict.until);
        self.has_verdict.store(state.verdict.is_some(), Ordering::Relaxed);
        state
    }
}

/// Returns whether clients have created topics in the cluster of `image`.
pub fn has_topics_of_users(image: &Image) -> bool {
    image.topics().iter().any(|topic| !is_internal(&topic.name))
}

#[cfg(test)]
mod tests {
    use super::OwnClusterUse::{HasNodes, HasTopics, Unused};
    use super::*;

    fn call(node: Option<i32>, has_leader: bool) -> ForeignClusterCall {
        ForeignClusterCall { cluster: Uuid([1; 16]), address: "two:9092".to_owned(), node, has_leader }
    }

    #[test]
    fn only_a_single_node_at_the_address_of_a_member_gives_way() {
        for (own, call, gives_way) in [
            (Unused, call(Some(1), false), true),
            (Unused, call(None, true), false),
            (HasTopics, call(Some(1), true), true),
            (HasTopics, call(Some(1), false), false),
            (HasNodes, call(Some(1), true), false),
        ] {
            let (calls, now) = (ForeignClusterCalls::default(), Duration::ZERO);
            calls.note(&call, own, now);
            assert_eq!(calls.advice(now).is_some(), gives_way, "{own:?}, {call:?}");
        }
    }

    #[test]
    fn a_node_gives_way_only_while_it_is_called() {
        let (calls, at) = (ForeignClusterCalls::default(), Duration::from_secs);
        calls.note(&call(Some(1), false), Unused, at(0));
        calls.note(&call(None, false), HasTopics, at(9));
        assert!(calls.advice(at(18)).unwrap().contains("--join two:9092 --set node.id=1"));
        assert_eq!(calls.advice(at(19)), None);
    }
}
