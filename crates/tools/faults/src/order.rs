//! [`FaultOrder`]: a fault as a test asks for it, in JSON.

use std::time::Duration;

use client::{BrokerId, PartitionIndex, TopicPartition};
use serde::{Deserialize, Serialize};
use wire::{ApiKey, ErrorCode};

use crate::error::FaultError;
use crate::fault::{Effect, Fault, Operation, RequestFault, Selector};
use crate::requests::{KINDS, Kind};

/// A fault as a test asks for it. `docs/reference/faults-on-request.md` describes each kind.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum FaultOrder {
    /// The next requests get an error, and are not carried out.
    Error {
        /// Kafka's name of the error.
        error: String,
        /// The requests that meet the fault.
        #[serde(flatten)]
        requests: RequestFilter,
    },
    /// The responses to the next requests come late.
    Delay {
        /// The delay in milliseconds.
        ms: u32,
        /// The requests that meet the fault.
        #[serde(flatten)]
        requests: RequestFilter,
    },
    /// The next requests are carried out, and their connection closes in place of the response.
    LoseResponse {
        /// The requests that meet the fault.
        #[serde(flatten)]
        requests: RequestFilter,
    },
    /// The connections of clients close.
    CutConnections {
        /// The node whose connections close; `None` for all.
        node: Option<i32>,
    },
    /// A node stops.
    StopNode {
        /// The id of the node.
        node: i32,
    },
    /// A stopped node starts again.
    StartNode {
        /// The id of the node.
        node: i32,
    },
    /// Another replica takes the lead of a partition.
    MoveLeader {
        /// The name of the topic.
        topic: String,
        /// The partition; `None` for 0.
        partition: Option<i32>,
        /// The new leader; `None` for the next replica.
        node: Option<i32>,
    },
    /// A group loses a member, as if its session had timed out.
    Rebalance {
        /// The name of the group.
        group: String,
    },
}

/// The requests that meet a fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RequestFilter {
    /// Kafka's name of their API, such as `Produce`.
    pub request: Option<String>,
    /// A topic that they name.
    pub topic: Option<String>,
    /// A group that they name.
    pub group: Option<String>,
    /// The number of the requests; `None` for 1.
    pub count: Option<u32>,
}

impl FaultOrder {
    /// Returns the fault, unless no request could ever meet it.
    pub(crate) fn checked(self) -> Result<Fault, FaultError> {
        let operation = match self {
            FaultOrder::Error { error, requests } => return requests.with(Effect::Refuse(error_named(&error)?)),
            FaultOrder::Delay { ms, requests } => {
                return requests.with(Effect::Delay(Duration::from_millis(ms.into())));
            }
            FaultOrder::LoseResponse { requests } => return requests.with(Effect::LoseResponse),
            FaultOrder::CutConnections { node } => Operation::CutConnections(node.map(BrokerId)),
            FaultOrder::StopNode { node } => Operation::StopNode(BrokerId(node)),
            FaultOrder::StartNode { node } => Operation::StartNode(BrokerId(node)),
            FaultOrder::MoveLeader { topic, partition, node } => {
                let partition = TopicPartition { topic, partition: PartitionIndex(partition.unwrap_or(0)) };
                Operation::MoveLeader(partition, node.map(BrokerId))
            }
            FaultOrder::Rebalance { group } => Operation::Rebalance(group),
        };
        Ok(Fault::Now(operation))
    }
}

impl RequestFilter {
    fn with(self, effect: Effect) -> Result<Fault, FaultError> {
        let RequestFilter { request, topic, group, count } = self;
        let api = request.as_deref().map(api_named).transpose()?;
        let selector = Selector { api, topic, group };
        if api.is_none() && selector.topic.is_none() && selector.group.is_none() {
            return Err(FaultError::Invalid("name a kind of request, a topic or a group".to_owned()));
        }
        let needs_content = selector.topic.is_some() || selector.group.is_some() || matches!(effect, Effect::Refuse(_));
        let fits = |kind: &&Kind| {
            (kind.names_topics || selector.topic.is_none()) && (kind.names_groups || selector.group.is_none())
        };
        let fitting: Vec<ApiKey> = KINDS.iter().filter(fits).map(|kind| kind.api).collect();
        if let Some(api) = api.filter(|api| needs_content && !fitting.contains(api)) {
            let names: Vec<String> = fitting.iter().map(ApiKey::to_string).collect();
            return Err(FaultError::Invalid(format!("{api} can't meet this fault; these can: {}", names.join(", "))));
        }
        match count.unwrap_or(1) {
            0 => Err(FaultError::Invalid("the count must be at least 1".to_owned())),
            count => Ok(Fault::OnRequests(RequestFault { selector, effect, count })),
        }
    }
}

fn api_named(name: &str) -> Result<ApiKey, FaultError> {
    let mut apis = (0..).map(ApiKey).map_while(|api| Some((api, api.name()?)));
    let found = apis.find(|(api, known)| known.eq_ignore_ascii_case(name) && api.versions().is_some());
    let unknown = || format!("Kafka has no request `{name}`; examples are Produce, Fetch and OffsetCommit");
    found.map(|(api, _)| api).ok_or_else(|| FaultError::Invalid(unknown()))
}

fn error_named(name: &str) -> Result<ErrorCode, FaultError> {
    let found = ErrorCode::all().find(|code| !code.is_none() && code.name().eq_ignore_ascii_case(name));
    let unknown = || format!("Kafka has no error `{name}`; examples are NOT_ENOUGH_REPLICAS and NOT_COORDINATOR");
    found.ok_or_else(|| FaultError::Invalid(unknown()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome(json: &str) -> String {
        let order = serde_json::from_str::<FaultOrder>(json).map_err(|error| error.to_string());
        let fault = order.and_then(|order| order.checked().map_err(|error| error.to_string()));
        fault.map_or_else(|error| error, |fault| fault.to_string())
    }

    #[test]
    fn an_order_is_described_or_refused_with_the_cause() {
        for (json, expected) in [
            (
                r#"{"kind":"error","error":"not_enough_replicas","request":"produce","topic":"t","count":2}"#,
                "answer 2 Produce requests for topic t with NOT_ENOUGH_REPLICAS",
            ),
            (
                r#"{"kind":"delay","ms":50,"request":"CreateTopics","group":null}"#,
                "answer 1 CreateTopics request 50 ms",
            ),
            (r#"{"kind":"lose-response","group":"g"}"#, "lose the response to 1 request for group g"),
            (r#"{"kind":"lose-response"}"#, "name a kind of request"),
            (r#"{"kind":"lose-response","request":"Produce","topics":"t"}"#, "unknown field `topics`"),
            (r#"{"kind":"lose-response","request":"Produce","count":0}"#, "at least 1"),
            (r#"{"kind":"lose-response","request":"Produce","group":"g"}"#, "Produce can't meet this fault"),
            (r#"{"kind":"error","error":"NONE","topic":"t"}"#, "Kafka has no error `NONE`"),
            (r#"{"kind":"error","error":"NOT_CONTROLLER","request":"CreateTopics"}"#, "these can: Produce, Fetch"),
            (r#"{"kind":"delay","ms":1,"request":"LeaderAndIsr"}"#, "Kafka has no request"),
        ] {
            assert!(outcome(json).contains(expected), "{json}: {}", outcome(json));
        }
    }
}
