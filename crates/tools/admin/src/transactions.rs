//! Open transactions: which transactional id each belongs to, and which ones are hanging (KIP-664).
//!
//! A partition knows only the producer id of an open transaction. The transaction is hanging if no coordinator has a
//! running transaction of that producer in that partition. The partitions are asked before the coordinators, so that a
//! transaction that begins in between is not seen. They are asked again afterwards, because a coordinator also forgets
//! a transaction that has just ended.
//!
//! Coordinators silently leave out the transactional ids that a client may not describe. So only a client that may
//! describe all of them can tell that a transaction is hanging.

use std::collections::HashMap;
use std::time::Duration;

use client::{
    Acl, AclFilter, Admin, Client, ErrorCode, NodeStatus, Offset, OpenTransaction, Pattern, RequestError, ResourceType,
    Topic, TopicPartition, TransactionDescription,
};

use crate::access::acls;

const STATE_TOPIC: &str = "__transaction_state";
/// A transactional id, or the end of one, that no ACL is expected to name.
const UNNAMED_ID: &str = "(any transactional id)";
/// The number of transactional ids in one question about permissions. It bounds the denials that a check causes.
const IDS_PER_QUESTION: usize = 100;

/// The transactional ids with a running transaction, by their producer ids.
pub struct TransactionOwners<'a>(HashMap<i64, &'a (String, TransactionDescription)>);

impl<'a> TransactionOwners<'a> {
    /// Indexes the running transactions that the coordinators have reported.
    pub fn new(running: &'a [(String, TransactionDescription)]) -> TransactionOwners<'a> {
        TransactionOwners(running.iter().map(|running| (running.1.producer_id, running)).collect())
    }

    /// Returns the transactional id to which `open` belongs; `None` if no coordinator has reported the transaction.
    pub fn of(&self, open: &OpenTransaction) -> Option<&'a str> {
        let (id, transaction) = *self.0.get(&open.producer_id)?;
        transaction.partitions.contains(&open.partition).then_some(id.as_str())
    }
}

/// Returns whether `open` is among `later`, the open transactions of a later request.
pub fn is_still_open(open: &OpenTransaction, later: &[OpenTransaction]) -> bool {
    let identity = (&open.partition, open.producer_id, open.start_offset);
    later.iter().any(|later| (&later.partition, later.producer_id, later.start_offset) == identity)
}

/// Returns whether the client is known to have the permission to describe every transactional id. That takes the
/// permission to list the ACLs, because each of them may hide some ids.
///
/// # Errors
/// A broker did not respond.
pub async fn sees_all_ids(admin: &Admin) -> Result<bool, RequestError> {
    if !admin.may_describe_transactions(&[UNNAMED_ID.to_owned()]).await? {
        return Ok(false);
    }
    let filter = AclFilter { resource_type: Some(ResourceType::TransactionalId), ..AclFilter::default() };
    let listed = match acls::list(admin, &filter).await {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => return Ok(false),
        listed => listed?.unwrap_or_default(),
    };
    // The same ACLs apply to any transactional id as to one of these examples.
    let mut examples: Vec<String> = listed.iter().map(example_id).collect();
    examples.dedup();
    for ids in examples.chunks(IDS_PER_QUESTION) {
        if !admin.may_describe_transactions(ids).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns a transactional id to which `acl` applies, and no ACL with a narrower pattern.
fn example_id(acl: &Acl) -> String {
    format!("{}{}", acl.resource_name, if acl.pattern == Pattern::Literal { "" } else { UNNAMED_ID })
}

/// Returns the open transactions of a topic, each with its transactional id. Those without one are hanging, if
/// [`sees_all_ids`] holds. Each coordinator has the time `time_limit` to respond.
///
/// # Errors
/// A broker refused or did not respond. Without a coordinator's answer, its transactions would seem to be hanging.
pub async fn open_in_topic(
    topic: &str,
    client: &Client,
    time_limit: Duration,
) -> Result<Vec<(OpenTransaction, Option<String>)>, RequestError> {
    let topic = client.admin().describe_topics(&[topic]).await?.remove(0).1?;
    open_in_topics(&[&topic], client, time_limit).await
}

/// Returns the open transactions of several topics, like [`open_in_topic`].
pub(crate) async fn open_in_topics(
    topics: &[&Topic],
    client: &Client,
    time_limit: Duration,
) -> Result<Vec<(OpenTransaction, Option<String>)>, RequestError> {
    let before = open_now(topics, &client.admin()).await?;
    if before.is_empty() {
        return Ok(Vec::new());
    }
    let mut survey = client.survey(time_limit);
    let running = survey.running_transactions().await?;
    let owners = TransactionOwners::new(&running);
    let with_owner = |open: OpenTransaction| {
        let id = owners.of(&open).map(str::to_owned);
        (open, id)
    };
    let mut found: Vec<_> = before.into_iter().map(with_owner).collect();
    if found.iter().any(|(_, id)| id.is_none()) {
        if let Some(gap) = survey.into_gaps().pop() {
            return Err(gap.error);
        }
        let after = open_now(topics, &client.admin()).await?;
        found.retain(|(open, id)| id.is_some() || is_still_open(open, &after));
    }
    Ok(found)
}

async fn open_now(topics: &[&Topic], admin: &Admin) -> Result<Vec<OpenTransaction>, RequestError> {
    let mut open = Vec::new();
    for topic in topics {
        open.extend(admin.open_transactions(topic).await?);
    }
    Ok(open)
}

/// The reason why a transaction can't be aborted as a hanging one.
#[derive(Debug, thiserror::Error)]
pub enum NotHanging {
    /// A broker refused a request, or did not respond.
    #[error(transparent)]
    Request(#[from] RequestError),
    /// No open transaction begins at this offset of this partition.
    #[error("no open transaction begins at offset {1} of {0}")]
    NotOpen(TopicPartition, Offset),
    /// The transaction belongs to this transactional id. An abort in only one partition would tear it apart.
    #[error("the transaction isn't hanging, it belongs to `{0}`")]
    Owned(String),
    /// The client may not describe all transactional ids, or may not list the ACLs that would tell.
    #[error(
        "the transaction may belong to a transactional id that you may not describe: only a user with Describe on all \
         transactional ids and on the cluster can tell that it is hanging"
    )]
    MaybeHidden,
    /// A node keeps the state of transactions as a stray. Its adoption may bring back a commit.
    #[error("the state of the transaction may be in a stray log: run `ottla topic adopt {STATE_TOPIC}` first")]
    StateIsStray,
}

/// Returns the hanging transaction that begins at the offset `start` of `partition`.
///
/// # Errors
/// No transaction begins there, a coordinator knows it or may hide it, or a broker did not respond within `time_limit`.
pub async fn hanging_at(
    partition: &TopicPartition,
    start: Offset,
    client: &Client,
    time_limit: Duration,
) -> Result<OpenTransaction, NotHanging> {
    let all = open_in_topic(&partition.topic, client, time_limit).await?;
    match all.into_iter().find(|(open, _)| open.partition == *partition && open.start_offset == start) {
        None => Err(NotHanging::NotOpen(partition.clone(), start)),
        Some((_, Some(id))) => Err(NotHanging::Owned(id)),
        Some(_) if is_state_stray(&client.admin()).await? => Err(NotHanging::StateIsStray),
        Some((open, None)) => sees_all_ids(&client.admin()).await?.then_some(open).ok_or(NotHanging::MaybeHidden),
    }
}

/// Returns whether the node of `status` keeps the state of transactions in a stray.
pub(crate) fn has_stray_state(status: &NodeStatus) -> bool {
    status.strays.iter().any(|stray| stray.topic == STATE_TOPIC)
}

async fn is_state_stray(admin: &Admin) -> Result<bool, RequestError> {
    for broker in admin.describe_cluster().await?.brokers {
        if admin.at(&broker.address).describe_node_briefly().await?.status.as_ref().is_some_and(has_stray_state) {
            return Ok(true);
        }
    }
    Ok(false)
}
