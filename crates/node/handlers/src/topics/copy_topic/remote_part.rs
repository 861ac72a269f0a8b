//! The part of a copy that lies in tiered storage. An undeleted topic takes over the objects, and a fork gets a branch.

use api::node::Node;
use metadata::decide::{CopyTopic, asks_for_tiering};
use metadata::topic_copy::{ChosenCut, CopySource};
use tier_runtime::branches::RemoteCut;
use wire::KafkaError;

use super::fork_end::ForkEnd;
use crate::tiering::store_calls::Branches;

/// The work in the store for one copy. There is none unless both the source and the copy are tiered.
pub struct RemotePart {
    takes_over: bool,
    fork: Option<Branches>,
    /// The plan for each partition of a fork.
    pub cuts: Vec<RemoteCut>,
}

impl RemotePart {
    pub fn of(node: &Node, intent: &CopyTopic, source: &CopySource) -> RemotePart {
        let log = node.view().image().remote_logs().of_topic(intent.source_id);
        let log = log.filter(|_| asks_for_tiering(|key| source.config(key)));
        let branches = |source| Branches { source_cluster: node.cluster.id, source, target: intent.id };
        let fork = log.filter(|_| !intent.is_undelete).map(branches);
        RemotePart { takes_over: log.is_some() && intent.is_undelete, fork, cuts: Vec::new() }
    }

    /// Extends `cuts`, which the local logs have decided, to the records in the store.
    pub async fn plan(
        &mut self,
        node: &Node,
        cuts: &mut [ChosenCut],
        end: &ForkEnd,
        is_dry_run: bool,
    ) -> Result<(), KafkaError> {
        if self.takes_over {
            cuts.iter_mut().for_each(|ChosenCut { cut, log }| cut.start = log.start + -log.remote_offsets);
        }
        let Some(fork) = self.fork else { return Ok(()) };
        let partitions: Vec<_> =
            cuts.iter().enumerate().map(|(index, chosen)| (chosen.clone(), end.of_partition(index))).collect();
        self.cuts = fork
            .for_each(node, partitions, move |branch, (chosen, end)| branch.plan_fork(&chosen, end, is_dry_run))
            .await?;
        for (ChosenCut { cut, log }, remote) in cuts.iter_mut().zip(&self.cuts) {
            (*cut, log.newest) = (remote.local.clone(), log.newest.max(remote.newest));
            log.bytes = if remote.is_all { 0 } else { log.bytes };
        }
        Ok(())
    }

    /// Writes the manifests of a fork whose logs are staged.
    pub async fn finish(&self, node: &Node) -> Result<(), KafkaError> {
        let Some(fork) = self.fork else { return Ok(()) };
        fork.for_each(node, self.cuts.clone(), |branch, planned| branch.finish_fork(&planned)).await.map(drop)
    }

    pub async fn abandon(&self, node: &Node, partitions: usize) {
        if let Some(fork) = self.fork {
            fork.abandon(node, partitions).await;
        }
    }
}
