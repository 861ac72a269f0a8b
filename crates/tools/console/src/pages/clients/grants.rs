//! The permission with which a refused client can go on. A client is first denied Describe, or IdempotentWrite, and
//! with only that it would fail at its next request.

/// An ACL that a button offers.
#[derive(Debug, PartialEq, Eq)]
pub struct Grant {
    /// The label of the button.
    pub label: &'static str,
    /// The operation of the ACL.
    pub operation: &'static str,
    /// The type of the resource, if it isn't that of the denied request. The user then has to name the resource.
    pub other_type: Option<&'static str>,
}

/// Returns the ACL for a client whose request of `api` was denied `operation` on a resource of the type `kind`. Returns
/// two if producers and consumers both send that request.
pub fn after_denial(api: &str, operation: &'static str, kind: &str) -> Vec<Grant> {
    let grant = |label, operation| Grant { label, operation, other_type: None };
    match (operation, kind, api) {
        ("idempotent-write", ..) => vec![Grant { other_type: Some("topic"), ..grant("Allow", "write") }],
        ("describe", "topic", "Metadata") => vec![grant("Allow writing", "write"), grant("Allow reading", "read")],
        ("describe", "topic", "ListOffsets" | "OffsetFetch" | "OffsetForLeaderEpoch")
        | ("describe", "group", "FindCoordinator" | "OffsetFetch") => vec![grant("Allow", "read")],
        ("describe", "topic", _) if api.ends_with("GroupHeartbeat") => vec![grant("Allow", "read")],
        ("describe", "transactional-id", "FindCoordinator") => vec![grant("Allow", "write")],
        _ => vec![grant("Allow", operation)],
    }
}
