//! The things that happen to a cluster in the hands of its operator.

/// An event in the life of a cluster. The cluster must get through each one without more help than the manual asks
/// for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// The cluster grows from one node, and the second node is down while the third one joins.
    GrowBesideDeadNode,
    /// The cluster grows from one node, and the nodes of its third rack come last.
    GrowOverRacks,
    /// Five nodes that name each other in `controller.quorum.voters` found the cluster.
    NameFiveVoters,
    /// The cluster grows from one node, which then gets the snapshot of its disk from the time when it was alone.
    RestoreFounder,
    /// A node joins, or one is drained, stopped and removed.
    JoinOrLeave,
    /// A node gets an empty disk.
    ReplaceDisk,
    /// A node gets an older snapshot of its disk.
    RestoreDisk,
    /// Any set of the files of one replica vanishes while its node is down.
    RemoveFiles,
    /// A copy of a running node's disk starts on another machine.
    CloneDisk,
    /// A node moves to another address, and the old machine starts again later.
    MoveNode,
    /// All nodes move to other addresses at once.
    MoveAll,
    /// All processes are killed or all machines lose power. One node may return with an empty or an older disk.
    AllDie,
    /// All processes are killed or all machines lose power, and one node returns much later than the others.
    AllDieAndOneIsLate,
    /// The operator elects a replica that lacks committed records, while those that have them are away.
    ElectUncleanly,
    /// A node is away for longer than `delete.retention.ms`.
    LongAbsence,
    /// A controller that has missed decisions continues alone (`ottla cluster recover`), and the other nodes return to
    /// it.
    Recover,
    /// Clients keep the active controller busy.
    Storm,
    /// The active controller loses its majority for some seconds.
    LoseMajority,
    /// The active controller is frozen until it is replaced. It wakes without its links, and gets records with
    /// `acks=1`.
    FreezeController,
    /// The followers on all nodes but one reach the controllers, but not their leaders.
    SilenceFollowers,
    /// Requests to change ISRs are held back while a follower dies and gets an older disk.
    DelayAlterations,
    /// The logs of a node move to another log directory while its followers are idle.
    MoveLogs,
    /// A topic is forked, and the fork is deleted and undeleted.
    ForkAndUndelete,
    /// Random faults strike.
    Faults,
}

impl Operation {
    /// The operations with which a cluster may begin.
    pub const BEGINNINGS: [Operation; 4] =
        [Operation::GrowBesideDeadNode, Operation::GrowOverRacks, Operation::NameFiveVoters, Operation::RestoreFounder];

    /// The operations on a cluster that runs.
    pub const LATER: [Operation; 20] = [
        Operation::JoinOrLeave,
        Operation::ReplaceDisk,
        Operation::RestoreDisk,
        Operation::RemoveFiles,
        Operation::CloneDisk,
        Operation::MoveNode,
        Operation::MoveAll,
        Operation::AllDie,
        Operation::AllDieAndOneIsLate,
        Operation::ElectUncleanly,
        Operation::LongAbsence,
        Operation::Recover,
        Operation::Storm,
        Operation::LoseMajority,
        Operation::FreezeController,
        Operation::SilenceFollowers,
        Operation::DelayAlterations,
        Operation::MoveLogs,
        Operation::ForkAndUndelete,
        Operation::Faults,
    ];

    /// Returns whether random faults may strike during the operation.
    pub(crate) fn meets_faults(self) -> bool {
        use Operation::*;
        matches!(self, JoinOrLeave | ReplaceDisk | MoveNode | LongAbsence | ForkAndUndelete)
    }
}
