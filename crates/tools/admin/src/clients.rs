//! Sentences about the connections and the refusals of clients, and about the gaps in both.

use std::net::IpAddr;

use access::Resource;
use client::{BrokerId, ClientActivity, ConnectionFailure, NodeCoverage, RefusedAttempt, RefusedStep, ResourceType};

use crate::formatting::plural;

/// Returns whether no broker has described its clients.
pub fn knows_nothing(activity: &ClientActivity) -> bool {
    activity.nodes.iter().all(|coverage| coverage.unknown.is_some())
}

/// Returns the sentence that says why the clients of a broker are unknown; `None` if they are known.
pub fn unknown(coverage: &NodeCoverage) -> Option<String> {
    Some(format!("the clients of node {} are unknown: {}", coverage.node, coverage.unknown.as_ref()?))
}

/// Returns the sentence that says what the description of a broker lacks; `None` if it is whole.
pub fn missing(coverage: &NodeCoverage) -> Option<String> {
    let parts = [(coverage.missing_connections, "connection"), (coverage.missing_topics, "topic")];
    let parts: Vec<String> = parts.iter().filter(|(count, _)| *count > 0).map(|(n, noun)| plural(*n, noun)).collect();
    (!parts.is_empty()).then(|| format!("node {} has left out {}", coverage.node, parts.join(" and ")))
}

/// Returns an error of a connection in words, such as `Produce (orders): MESSAGE_TOO_LARGE`. The text may contain
/// control characters.
pub fn failure(failure: &ConnectionFailure) -> String {
    let topic = failure.topic.as_ref().map(|topic| format!(" ({topic})")).unwrap_or_default();
    match (&failure.api, failure.code) {
        (Some(api), Some(code)) => format!("{api}{topic}: {}", code.name()),
        _ => failure.message.as_deref().unwrap_or("the connection was closed").to_owned(),
    }
}

/// The conditions that a refusal must meet, all together. The default matches all refusals.
#[derive(Default)]
pub struct RefusalFilter {
    /// The kind of the refusal, as [`kind`] names it.
    pub kind: Option<String>,
    /// The user as whom the client has logged in, or tried to.
    pub user: Option<String>,
    /// The address from which the client has connected.
    pub host: Option<IpAddr>,
    /// The broker that has refused.
    pub node: Option<BrokerId>,
    /// The topic on which an operation was denied.
    pub topic: Option<String>,
    /// The group on which an operation was denied.
    pub group: Option<String>,
}

impl RefusalFilter {
    /// Returns whether `attempt` meets all conditions.
    pub fn matches(&self, attempt: &RefusedAttempt) -> bool {
        let is_on = |wanted: ResourceType, name: &str| {
            matches!(&attempt.step, RefusedStep::Request { resource_type, resource_name, .. }
                if *resource_type == wanted && resource_name == name)
        };
        self.kind.as_deref().is_none_or(|wanted| wanted == kind(&attempt.step))
            && self.user.as_ref().is_none_or(|user| attempt.user.as_ref() == Some(user))
            && self.host.is_none_or(|host| host.to_canonical() == attempt.host)
            && self.includes(attempt.node)
            && self.topic.as_deref().is_none_or(|name| is_on(ResourceType::Topic, name))
            && self.group.as_deref().is_none_or(|name| is_on(ResourceType::Group, name))
    }

    /// Returns whether refusals of the broker `node` can match.
    pub fn includes(&self, node: BrokerId) -> bool {
        self.node.is_none_or(|wanted| wanted == node)
    }
}

/// Returns the word for the kind of a refusal in JSON: `handshake`, `login` or `request`.
pub fn kind(step: &RefusedStep) -> &'static str {
    match step {
        RefusedStep::Handshake { .. } => "handshake",
        RefusedStep::Login { .. } => "login",
        RefusedStep::Request { .. } => "request",
    }
}

/// Returns what a client has tried, such as ``write on topic `orders` (Produce)``. The text may contain control
/// characters.
pub fn tried(step: &RefusedStep) -> String {
    match step {
        RefusedStep::Handshake { listener } => format!("TLS handshake at {listener}"),
        RefusedStep::Login { listener } => format!("login at {listener}"),
        RefusedStep::Request { api, operation, resource_type, resource_name } => {
            format!("{operation} on {} ({api})", Resource { kind: *resource_type, name: resource_name })
        }
    }
}

/// Returns the sentence that says how many refusals the broker `node` no longer has; `None` if it has all.
pub fn forgotten(node: BrokerId, count: u64) -> Option<String> {
    (count > 0).then(|| format!("node {node} had no room for {} since its start", plural(count, "further refusal")))
}
