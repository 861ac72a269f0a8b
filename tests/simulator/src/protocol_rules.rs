//! The rules that keep a cluster correct. A test breaks one of them and shows that the simulator notices.

use std::cell::Cell;

/// A rule that nodes follow. Each one is needed: without it, some seed ends with a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProtocolRule {
    /// A node syncs votes, decisions and records before it promises them to others.
    PromisesAreOnDisk,
    /// A decision is answered when a majority has it, not when the active controller has taken it.
    AnswersFollowTheCommit,
    /// Only the active controller, which has applied all earlier decisions, serves the metadata log.
    OnlyTheActiveControllerServesTheLog,
    /// A node judges its logs only by metadata that include the registration of its present process.
    LogsAreJudgedAfterTheOwnRegistration,
    /// Each process has an incarnation id of its own, so that its registration is a new one.
    EachProcessRegistersAnew,
    /// A controller that has lost its directory has forgotten its votes, so it comes back as another member of the
    /// quorum.
    ALostDirectoryMakesANewMember,
    /// A silent broker is fenced, so that clients don't wait for it.
    SilentBrokersAreFenced,
    /// A broker that the controllers have forgotten registers again.
    ForgottenBrokersRegisterAgain,
    /// A leader acknowledges a record when all replicas in sync have it, not when it has the record itself.
    AcknowledgementsWaitForReplicas,
    /// A replica whose process has not shut down gracefully may lack records, so it can't lead until it is in sync
    /// again (KIP-966).
    CrashedReplicasAreNotEligible,
    /// The clock of the quorum ticks however many requests wait.
    TicksWaitForNoRequest,
}

impl ProtocolRule {
    /// All rules, in the order in which they are described.
    pub const ALL: [ProtocolRule; 11] = [
        ProtocolRule::PromisesAreOnDisk,
        ProtocolRule::AnswersFollowTheCommit,
        ProtocolRule::OnlyTheActiveControllerServesTheLog,
        ProtocolRule::LogsAreJudgedAfterTheOwnRegistration,
        ProtocolRule::EachProcessRegistersAnew,
        ProtocolRule::ALostDirectoryMakesANewMember,
        ProtocolRule::SilentBrokersAreFenced,
        ProtocolRule::ForgottenBrokersRegisterAgain,
        ProtocolRule::AcknowledgementsWaitForReplicas,
        ProtocolRule::CrashedReplicasAreNotEligible,
        ProtocolRule::TicksWaitForNoRequest,
    ];
}

thread_local! {
    static BROKEN: Cell<Option<ProtocolRule>> = const { Cell::new(None) };
}

pub(crate) fn is_broken(rule: ProtocolRule) -> bool {
    BROKEN.get() == Some(rule)
}

/// Runs `simulation` in this thread while its nodes break `rule`.
pub fn without<T>(rule: ProtocolRule, simulation: impl FnOnce() -> T) -> T {
    BROKEN.set(Some(rule));
    let outcome = simulation();
    BROKEN.set(None);
    outcome
}
