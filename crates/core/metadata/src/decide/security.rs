//! Decisions on ACLs, SCRAM credentials, delegation tokens and quotas.

pub(super) mod acls;
pub(super) mod delegation_tokens;
pub(super) mod linked_acls;
pub(super) mod quotas;
pub(super) mod scram;
