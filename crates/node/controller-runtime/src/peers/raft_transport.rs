//! Carries the messages between the controllers that decide together. Messages to one member leave in order, several in
//! one request.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use metadata::Voter;
use net::outgoing::{Address, Link, LinkOptions};
use parking_lot::Mutex;
use quorum::MemberId;
use record::{BrokerId, Uuid};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use wire::messages::quorum_messages::{Member, QuorumMessagesRequest, QuorumMessagesResponse};

use crate::control::{MetadataControlHandle, RaftDeliveryReport};
use crate::membership::peer_addresses::addresses;

/// The version of the messages of the consensus engine that this software speaks.
pub const PROTOCOL_VERSION: i16 = 0;

/// The largest number of messages that wait for one member. Further ones are dropped and reported; the quorum repeats
/// what is needed.
const QUEUED_MAX: usize = 256;

/// The node that sends messages, as its transport needs it.
#[derive(Clone)]
pub struct RaftSenderContext {
    /// The id of the cluster to which the node belongs.
    pub(super) cluster: Uuid,
    /// The name of the listener at which this node connects to others, where they have it.
    pub(super) listener: Arc<str>,
    /// The handle to the node's own controller, which learns the fate of its messages.
    pub(super) control: Arc<OnceLock<MetadataControlHandle>>,
}

impl RaftSenderContext {
    fn report(&self, report: RaftDeliveryReport) {
        self.control.get().expect("the control handle is set before the first connection").report(report);
    }
}

/// The connections that carry the messages of the quorum to other nodes.
pub struct RaftTransport {
    sender: RaftSenderContext,
    runtime: Handle,
    options: LinkOptions,
    members: Mutex<BTreeMap<MemberId, RaftPeerSendQueue>>,
}

struct RaftPeerSendQueue {
    link: Arc<Link>,
    addresses: Vec<Address>,
    messages: mpsc::Sender<quorum::RaftMessage>,
}

impl RaftTransport {
    pub(super) fn new(sender: RaftSenderContext, runtime: Handle, options: LinkOptions) -> RaftTransport {
        RaftTransport { sender, runtime, options, members: Mutex::default() }
    }

    /// Queues messages for their receivers.
    pub(super) fn send(&self, messages: Vec<quorum::RaftMessage>) {
        let mut members = self.members.lock();
        for message in messages {
            let to = MemberId::from(message.to());
            let addresses = addresses(&message.to().endpoints, &self.sender.listener);
            let queue = members.entry(to).or_insert_with(|| self.begin(to, addresses.clone()));
            if queue.addresses != addresses && !addresses.is_empty() {
                queue.link.set_addresses(addresses.clone());
                queue.addresses = addresses;
            }
            let is_snapshot = message.is_snapshot();
            // The thread `controller` calls this, and must not wait for one slow member.
            if queue.messages.try_send(message).is_err() {
                self.sender.report(RaftDeliveryReport { to, is_snapshot, has_arrived: false });
            }
        }
    }

    /// Connects to other members, so that they connect to this node, too. They may have tried for so long that they
    /// make long pauses.
    pub(super) fn greet<'m>(&self, others: impl Iterator<Item = &'m Voter>) {
        let mut members = self.members.lock();
        for member in others {
            let to = MemberId::from(member);
            let addresses = addresses(&member.endpoints, &self.sender.listener);
            let link = Arc::clone(&members.entry(to).or_insert_with(|| self.begin(to, addresses)).link);
            // The link logs why there is no connection.
            self.runtime.spawn(async move { link.connection().await.map(drop) });
        }
    }

    /// Connects to the node `node` at once when there is a message for it, also after failed attempts.
    pub(super) fn retry(&self, node: BrokerId) {
        let members = self.members.lock();
        members.iter().filter(|(member, _)| member.node == node).for_each(|(_, queue)| queue.link.retry());
    }

    fn begin(&self, to: MemberId, addresses: Vec<Address>) -> RaftPeerSendQueue {
        let link = Link::new(&self.runtime, Some(to.node.0), addresses.clone(), self.options.clone());
        let (link, (messages, queued)) = (Arc::new(link), mpsc::channel(QUEUED_MAX));
        self.runtime.spawn(deliver(self.sender.clone(), to, Arc::clone(&link), queued));
        RaftPeerSendQueue { link, addresses, messages }
    }
}

/// Delivers the queued messages for one member, until the transport is dropped.
async fn deliver(
    sender: RaftSenderContext,
    to: MemberId,
    link: Arc<Link>,
    mut queued: mpsc::Receiver<quorum::RaftMessage>,
) {
    while let Some(first) = queued.recv().await {
        let mut messages = vec![first];
        while let Ok(next) = queued.try_recv() {
            messages.push(next);
        }
        quorum::RaftMessage::drop_superseded(&mut messages);
        let has_arrived = deliver_together(&sender, to, &link, &messages).await;
        let snapshots = messages.iter().filter(|message| message.is_snapshot()).count();
        // Each snapshot needs a report, or the quorum sends that member nothing more. Other messages need one only if
        // lost.
        let reports = snapshots.max(usize::from(!has_arrived));
        for _ in 0..reports {
            sender.report(RaftDeliveryReport { to, is_snapshot: snapshots > 0, has_arrived });
        }
    }
}

async fn deliver_together(
    sender: &RaftSenderContext,
    to: MemberId,
    link: &Link,
    messages: &[quorum::RaftMessage],
) -> bool {
    let member = |id: MemberId| Member { node_id: id.node.0, directory_id: id.directory };
    let encoded: Vec<Vec<u8>> = messages.iter().map(quorum::RaftMessage::encode).collect();
    let request = QuorumMessagesRequest {
        cluster_id: sender.cluster,
        protocol_version: PROTOCOL_VERSION,
        sender: member(MemberId::from(messages[0].from())),
        receiver: member(to),
        messages: encoded.iter().map(Vec::as_slice).collect(),
    };
    // The link logs why it has no connection.
    let Ok(connection) = link.connection().await else { return false };
    let response = match connection.call_unlisted(&request).await {
        Ok(response) => response,
        Err(error) => {
            tracing::debug!(node = to.node.0, %error, "messages to another controller were lost");
            return false;
        }
    };
    match response.read::<QuorumMessagesResponse<'_>>() {
        Ok(response) if response.error_code.is_none() => true,
        Ok(response) => {
            let reason = response.error_message.unwrap_or_default();
            tracing::warn!(node = to.node.0, reason, "another controller refused messages of this one");
            false
        }
        Err(error) => {
            tracing::warn!(node = to.node.0, %error, "another controller sent an unreadable response");
            false
        }
    }
}
