//! Bugs that the cluster simulator plants in one thread, to prove that it finds them. Each takes one fix or check out.
//!
//! The module lies in this crate because all others use it. Only the simulator switches on the feature `planted`.
//! Without it [`is`] is constant, so releases contain none of the bugs.

/// A bug that the simulator can plant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A replica removes local segments that no manifest lists.
    SegmentsGoBeforeUpload,
    /// A leader overwrites the manifest, whoever has written it since.
    ManifestsAreOverwritten,
    /// The objects of failed uploads stay in the store.
    FailedUploadsStay,
    /// A replica that starts takes its first local offset for the log start offset (KAFKA-15351).
    RestartsForgetRemoteRecords,
    /// A leader that was elected without all records doesn't compare its log with the store.
    ElectionsIgnoreTheStore,
    /// A log whose oldest segments are missing begins with the first one that it has.
    MissingSegmentsCountAsDeleted,
    /// A fetch gets batches unseen, however old they are.
    ReadsAreNotVerified,
    /// A reader continues with the next segment where one lacks batches, although another replica has them.
    ReadersPassMissingBatches,
    /// A repair leaves the indexes and snapshots behind its segment as they are.
    RepairsKeepOldTransactions,
    /// A salvage ends no transaction whose marker it gives up.
    SalvageWritesNoMarkers,
    /// The scrubber doesn't look at the segments in which readers have met damage.
    SuspectsAreIgnored,
    /// The last known leader is elected when no replica is in sync, without a comparison of the logs.
    LogsAreNotCompared,
    /// A killed process counts as one that may have lost records.
    KilledProcessesVouchForNothing,
    /// A replica that claims to have lost nothing is elected, whatever the other logs have.
    ClaimsDecideAlone,
    /// A replica removes records that may have been committed, and keeps no copy in `quarantine/`.
    NothingIsQuarantined,
    /// A replica continues its log although the others have compacted away tombstones and markers that it lacks.
    CompactionOutrunsReplicas,
    /// A controller that continues alone keeps the leader epochs and ISRs that it has.
    RecoveryKeepsEpochs,
    /// A node acts on its own list of voters, whatever the rosters of others show.
    OwnVotersAreTrusted,
    /// A member gets a vote although it doesn't answer.
    SilentMembersGetVotes,
    /// The quorum ignores the new address of a member.
    AddressesNeverChange,
    /// A copy of a running node's directory is taken for the node at a new address.
    CopiesAreTaken,
    /// The cluster has three voters, however many the operator names.
    NamedVotersAreIgnored,
    /// The cluster picks voters without checking their racks.
    RacksAreIgnored,
    /// A controller that is elected again counts the silence of a leader that it followed long ago.
    FormerLeaderStaysSilent,
    /// A follower truncates its log to its high watermark in each new leader epoch, and compares no epochs (KIP-101).
    FollowersTruncateToTheHighWatermark,
    /// A leader that lacks the epoch of a follower's last record compares only the end offsets (KIP-279).
    OnlyEndOffsetsAreCompared,
    /// A leader serves fetches that name another leader epoch (KIP-320).
    LeaderEpochsAreNotChecked,
    /// The high watermark doesn't wait for a follower that the leader has proposed for the ISR (KIP-497).
    ProposedFollowersDoNotCount,
    /// A leader commits records while fewer replicas are in sync than `min.insync.replicas` demands (KIP-966).
    TooFewReplicasCommit,
    /// A leader takes the refusal of a change of the ISR for final, although a late copy of its request may pass.
    RefusedIsrChangesAreForgotten,
    /// A late copy of a marker ends the producer's next transaction.
    LateMarkersCount,
    /// The late registration of a dead process replaces that of its successor.
    LateRegistrationsCount,
    /// A follower is taken into the ISR without a new fetch.
    SilentFollowersRejoin,
    /// A leader whose log has moved to another directory doesn't learn how far its idle followers have got.
    MovedLogsForgetFollowers,
    /// The controller changes an ISR for an earlier leader epoch, or for a broker that doesn't lead.
    FormerLeadersAlter,
    /// The controller changes an ISR although the request is based on an earlier state of the partition.
    OutdatedAlterationsCount,
    /// The controller takes a fenced broker into an ISR.
    FencedBrokersJoin,
    /// The controller takes a broker into an ISR that has registered again since it fetched (KIP-903).
    RestartedBrokersJoin,
    /// A controller answers heartbeats without asking a majority, so a node that was frozen gives itself a lease.
    WokenControllersGiveLeases,
    /// Produce asks a partition twice, and acknowledges a batch whose leader has changed in between.
    DecidedBatchesAreAcknowledged,
    /// A request that registers for its acknowledgement doesn't look at the partition again.
    WaitersCheckOnce,
    /// A higher high watermark wakes no request.
    CommitsWakeNobody,
}

#[cfg(feature = "planted")]
thread_local! {
    static PLANTED: std::cell::Cell<Option<Bug>> = const { std::cell::Cell::new(None) };
}

/// Returns whether `bug` is planted in this thread.
#[cfg(feature = "planted")]
pub fn is(bug: Bug) -> bool {
    PLANTED.get() == Some(bug)
}

/// Returns `false`, because this build has no planted bugs.
#[cfg(not(feature = "planted"))]
pub const fn is(_: Bug) -> bool {
    false
}

/// Runs `simulation` with `bug` planted in this thread.
#[cfg(feature = "planted")]
pub fn with<T>(bug: Bug, simulation: impl FnOnce() -> T) -> T {
    PLANTED.set(Some(bug));
    let outcome = simulation();
    PLANTED.set(None);
    outcome
}
