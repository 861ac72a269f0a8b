//! The connection between one client and one node. Frames pass unchanged unless a request meets a fault.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use net::relay::{FrameStream, FrameWriter, FramedConnection, SIZE_LEN};
use parking_lot::Mutex;
use wire::ApiKey;
use wire::messages::metadata::MetadataResponse;

use crate::fault::Effect;
use crate::ledger::{Ledger, Met};
use crate::operations::Operator;
use crate::requests::{self, Refusal};

/// The size of the largest request. It lies below the size that the first bytes of TLS or HTTP would mean.
const REQUEST_BYTES_MAX: usize = 256 << 20;

/// The fate of the response to a request.
enum Treatment {
    /// The response gets an error. Has the frame of the client's request.
    Refuse(Refusal, Vec<u8>),
    Delay(Duration),
    Lose,
    Pass,
}

/// A request whose response needs a look.
struct Awaited {
    api: ApiKey,
    version: i16,
    correlation_id: i32,
    treatment: Treatment,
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
        while let Some(frame) = client.next(REQUEST_BYTES_MAX).await? {
            let (substitute, expiring) = self.inspect(&frame);
            if let Some((group, member)) = expiring {
                // The member may be gone already.
                let _ = self.operator.remove_member(&group, member).await;
            }
            node.send(substitute.as_ref().unwrap_or(&frame)).await?;
        }
        Ok(())
    }

    /// Lets a request meet a fault. Returns the frame that the node gets in its place, and the group and the member
    /// whose session shall end first.
    fn inspect(&self, frame: &[u8]) -> (Option<Vec<u8>>, Option<(String, String)>) {
        // The tokens of an old login have no header, and the node knows how to refuse all else.
        let Ok((header, body)) = wire::decode_request_header(&frame[SIZE_LEN..]) else { return (None, None) };
        let (api, mut ledger) = (ApiKey(header.api_key), self.ledger.lock());
        let request = ledger.has_waiting().then(|| requests::decode(header, body)).flatten();
        let subjects = request.as_ref().map(|request| request.subjects());
        let (mut substitute, mut expiring) = (None, None);
        let treatment = match ledger.meet(api, subjects.as_ref()) {
            Some(Met::Refusal(refusal)) => {
                substitute = request.map(|request| request.substitute(&refusal));
                Treatment::Refuse(refusal, frame.to_vec())
            }
            Some(Met::Other(Effect::Delay(delay))) => Treatment::Delay(delay),
            Some(Met::Other(Effect::LoseResponse)) => Treatment::Lose,
            Some(Met::Other(_)) => {
                expiring = subjects.map(|subjects| (subjects.groups.concat(), subjects.member.to_owned()));
                Treatment::Pass
            }
            None if api == ApiKey::METADATA => Treatment::Pass,
            None => return (None, None),
        };
        let (version, correlation_id) = (header.api_version, header.correlation_id);
        self.awaited.lock().push_back(Awaited { api, version, correlation_id, treatment });
        (substitute, expiring)
    }

    async fn pass_responses(&self, mut node: FrameStream, mut client: FrameWriter) -> io::Result<()> {
        while let Some(mut frame) = node.next(usize::MAX).await? {
            let is_answered =
                |awaited: &mut Awaited| frame[SIZE_LEN..].starts_with(&awaited.correlation_id.to_be_bytes());
            let awaited = self.awaited.lock().pop_front_if(is_answered);
            if let Some(Awaited { api, version, treatment, .. }) = awaited {
                if api == ApiKey::METADATA {
                    self.learn_topics(&frame[SIZE_LEN..], version).map_err(io::Error::other)?;
                }
                match treatment {
                    Treatment::Refuse(refusal, request) => {
                        frame = refused(&request, &refusal, &frame).map_err(io::Error::other)?;
                    }
                    Treatment::Delay(delay) => tokio::time::sleep(delay).await,
                    Treatment::Lose => return Ok(()),
                    Treatment::Pass => {}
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
