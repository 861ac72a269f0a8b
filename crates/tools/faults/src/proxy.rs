//! The connection between one client and one node. Frames pass unchanged unless a request meets a fault.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;

use net::relay::{FrameStream, FrameWriter, FramedConnection, SIZE_LEN};
use parking_lot::Mutex;
use wire::messages::metadata::MetadataResponse;
use wire::{ApiKey, ErrorCode, RequestHeader};

use crate::ledger::{Ledger, Met};
use crate::operations::Operator;
use crate::requests::{self, Refusal, Subjects};

/// The size of the largest request. It lies below the size that the first bytes of TLS or HTTP would mean.
const REQUEST_BYTES_MAX: usize = 256 << 20;

/// A request whose response needs a look.
struct Awaited {
    api: ApiKey,
    version: i16,
    correlation_id: i32,
    met: Option<Met>,
    /// The frame of the client's request if it is refused; otherwise empty.
    request: Vec<u8>,
}

/// The work that comes before a request goes to the node.
enum Preparation {
    None,
    /// The node gets this frame in its place.
    Substitute(Vec<u8>),
    /// The node gets this frame in its place, and none of the later requests.
    LastSubstitute(Vec<u8>),
    /// The member is removed from the group, and the witness told of `fault`.
    Expire {
        group: String,
        member: String,
        fault: String,
    },
    /// The member is removed from the group, and the node gets `substitute` in place of the request.
    Disown {
        group: String,
        member: String,
        substitute: Vec<u8>,
    },
}

/// The state of one connection.
struct Relay<'a> {
    ledger: &'a Mutex<Ledger>,
    operator: &'a Operator,
    /// In the order of the requests, which is that of the responses.
    awaited: Mutex<VecDeque<Awaited>>,
}

/// Relays between `client` and the node at `node` until either closes the connection, or a fault does.
pub async fn relay(
    client: FramedConnection,
    node: SocketAddr,
    ledger: &Mutex<Ledger>,
    operator: &Operator,
) -> io::Result<()> {
    let node = FramedConnection::open(node).await?;
    let relay = Relay { ledger, operator, awaited: Mutex::default() };
    let requests = async {
        relay.pass_requests(client.incoming, node.outgoing).await?;
        // The node still takes the requests that are under way, and then closes its side.
        std::future::pending().await
    };
    tokio::select! {
        ended = requests => ended,
        ended = relay.pass_responses(node.incoming, client.outgoing) => ended,
    }
}

impl Relay<'_> {
    async fn pass_requests(&self, mut client: FrameStream, mut node: FrameWriter) -> io::Result<()> {
        while let Some(mut frame) = client.next(REQUEST_BYTES_MAX).await? {
            match self.inspect(&frame) {
                Preparation::None => {}
                Preparation::Substitute(substitute) => frame = substitute,
                Preparation::LastSubstitute(substitute) => {
                    node.send(&substitute).await?;
                    // Unread bytes would turn the close into a reset, which may destroy the response.
                    while client.next(REQUEST_BYTES_MAX).await?.is_some() {}
                    break;
                }
                // The member may be gone already, or be of a kind of group that can't remove one.
                Preparation::Expire { group, member, fault } => {
                    if self.operator.remove_member(&group, member).await.is_ok() {
                        self.ledger.lock().tell(&fault);
                    }
                }
                Preparation::Disown { group, member, substitute } => {
                    if let Err(error) = self.operator.remove_member(&group, member).await {
                        tracing::debug!(%error, "a member that gets UNKNOWN_MEMBER_ID was not removed");
                    }
                    frame = substitute;
                }
            }
            node.send(&frame).await?;
        }
        Ok(())
    }

    /// Lets a request meet a fault.
    fn inspect(&self, frame: &[u8]) -> Preparation {
        // The tokens of an old login have no header, and the node knows how to refuse all else.
        let Ok((header, body)) = wire::decode_request_header(&frame[SIZE_LEN..]) else { return Preparation::None };
        let (api, mut ledger, mut awaited) = (ApiKey(header.api_key), self.ledger.lock(), self.awaited.lock());
        // The client will never see the response, so the faults wait for its next attempt.
        if awaited.back().is_some_and(|last| matches!(last.met, Some(Met::LostResponse))) {
            return Preparation::None;
        }
        let known = ledger.has_waiting().then(|| requests::decode(header, body)).flatten();
        let subjects = known.as_ref().map(|request| request.subjects());
        let met = ledger.meet(api, subjects.as_ref());
        let preparation = match (&met, known.zip(subjects)) {
            (Some(Met::Refusal(refusal)), Some((known, _))) if refusal.closes => {
                Preparation::LastSubstitute(known.substitute(refusal))
            }
            // The client joins again under a new id, and the group would wait for the old one until its session ends.
            (Some(Met::Refusal(refusal)), Some((known, Subjects { groups, member, .. })))
                if refusal.code == ErrorCode::UNKNOWN_MEMBER_ID && !member.is_empty() =>
            {
                let substitute = known.substitute(refusal);
                Preparation::Disown { group: groups.concat(), member: member.to_owned(), substitute }
            }
            (Some(Met::Refusal(refusal)), Some((known, _))) => Preparation::Substitute(known.substitute(refusal)),
            (Some(Met::Expiry(fault)), Some((_, Subjects { groups, member, .. }))) => {
                Preparation::Expire { group: groups.concat(), member: member.to_owned(), fault: fault.clone() }
            }
            _ => Preparation::None,
        };
        if met.is_some() || api == ApiKey::METADATA {
            let request = if matches!(met, Some(Met::Refusal(_))) { frame.to_vec() } else { Vec::new() };
            let RequestHeader { api_version: version, correlation_id, .. } = header;
            awaited.push_back(Awaited { api, version, correlation_id, met, request });
        }
        preparation
    }

    async fn pass_responses(&self, mut node: FrameStream, mut client: FrameWriter) -> io::Result<()> {
        while let Some(mut frame) = node.next(usize::MAX).await? {
            let is_answered =
                |awaited: &mut Awaited| frame[SIZE_LEN..].starts_with(&awaited.correlation_id.to_be_bytes());
            let awaited = self.awaited.lock().pop_front_if(is_answered);
            if let Some(Awaited { api, version, met, request, .. }) = awaited {
                if api == ApiKey::METADATA {
                    self.learn_topics(&frame[SIZE_LEN..], version).map_err(io::Error::other)?;
                }
                match met {
                    Some(Met::Refusal(refusal)) => {
                        frame = refused(&request, &refusal, &frame).map_err(io::Error::other)?;
                        if refusal.closes {
                            return client.send(&frame).await;
                        }
                    }
                    Some(Met::Delay(delay, mut cleared)) => _ = tokio::time::timeout(delay, cleared.changed()).await,
                    Some(Met::LostResponse) => return Ok(()),
                    Some(Met::Expiry(_)) | None => {}
                }
            }
            client.send(&frame).await?;
        }
        Ok(())
    }

    fn learn_topics(&self, response: &[u8], version: i16) -> Result<(), wire::DecodeError> {
        let (_, body) = wire::decode_response_header(response, ApiKey::METADATA, version)?;
        let mut ledger = self.ledger.lock();
        for topic in wire::decode_body::<MetadataResponse<'_>>(body, version)?.topics {
            ledger.learn_topic(topic.name.unwrap_or_default(), topic.topic_id);
        }
        Ok(())
    }
}

/// Returns the frame that answers the refused `request`, given the node's `response` to its substitute.
fn refused(request: &[u8], refusal: &Refusal, response: &[u8]) -> Result<Vec<u8>, wire::DecodeError> {
    let (header, body) = wire::decode_request_header(&request[SIZE_LEN..])?;
    requests::decode(header, body).expect("the request was decoded before").response(refusal, &response[SIZE_LEN..])
}
