//! The kinds of requests whose content a fault can look at: their topics and groups, and their responses with an error.
//!
//! The node gets a request for each one of the client, so responses stay in order. A request that only reads reaches
//! the node whole. Of any other, the node gets the parts that are not refused, or else an ApiVersions request.

mod commits;
mod lookups;
mod records;
mod whole;

use record::Uuid;
use wire::messages::api_versions::ApiVersionsRequest;
use wire::messages::*;
use wire::{Api, ApiKey, ErrorCode, Message, Reader, Request, RequestHeader, Response};

/// A topic as a request names it: by name in older versions, and by id in newer ones.
#[derive(Clone, Copy, Debug)]
pub struct TopicName<'a>(&'a str, Uuid);

impl<'a> TopicName<'a> {
    fn only(name: &'a str) -> TopicName<'a> {
        TopicName(name, Uuid::default())
    }

    /// Returns whether this is the topic with this name and id.
    pub fn is(self, name: &str, id: Option<&Uuid>) -> bool {
        self.0 == name || id == Some(&self.1)
    }
}

/// The properties of a request that a fault can know.
#[derive(Debug)]
pub struct Subjects<'a> {
    /// The topics that the request names.
    pub topics: Vec<TopicName<'a>>,
    /// The groups that the request names.
    pub groups: Vec<&'a str>,
    /// The member of the group that sends the request; empty for none.
    pub member: &'a str,
    /// `false` for a request without a response.
    pub is_answered: bool,
    /// `false` if the response has no place for an error.
    pub can_be_refused: bool,
}

impl<'a> Subjects<'a> {
    fn of_groups(groups: impl IntoIterator<Item = &'a str>) -> Subjects<'a> {
        let groups = groups.into_iter().collect();
        Subjects { topics: Vec::new(), groups, member: "", is_answered: true, can_be_refused: true }
    }

    /// Returns the subjects of a request whose errors stand at its topics.
    fn of_topics(topics: impl IntoIterator<Item = TopicName<'a>>) -> Subjects<'a> {
        let topics: Vec<_> = topics.into_iter().collect();
        Subjects { can_be_refused: !topics.is_empty(), topics, ..Subjects::of_groups([]) }
    }
}

/// An error, and the parts of a request that get it.
#[derive(Debug)]
pub struct Refusal {
    /// The error.
    pub code: ErrorCode,
    /// The id and the name of the only topic that gets it; `None` for all.
    pub topic: Option<(Option<Uuid>, String)>,
    /// The only group that gets it; `None` for all.
    pub group: Option<String>,
    /// `true` if the connection closes after the response.
    pub closes: bool,
}

impl Refusal {
    fn covers(&self, topic: TopicName<'_>) -> bool {
        self.topic.as_ref().is_none_or(|(id, name)| topic.is(name, id.as_ref()))
    }

    fn covers_group(&self, group: &str) -> bool {
        self.group.as_ref().is_none_or(|name| name == group)
    }
}

/// A kind of request that can get an error.
trait Refusable<'a>: Request + Message<'a> {
    type Response: Response + Message<'a> + Default;
    const NAMES_TOPICS: bool;
    const NAMES_GROUPS: bool;

    fn subjects(&self) -> Subjects<'a>;

    /// Returns the part of the request that the node gets; `None` for nothing.
    fn rest(&self, refusal: &Refusal) -> Option<Self>;

    /// Puts the error into `response`, which is the node's to the rest, or else empty.
    fn refuse(&self, refusal: &Refusal, response: &mut Self::Response);
}

/// A decoded request of any kind that can get an error.
pub trait KnownRequest<'a> {
    /// Returns what a fault can know of the request.
    fn subjects(&self) -> Subjects<'a>;

    /// Returns the frame that the node gets in place of the refused request.
    fn substitute(&self, refusal: &Refusal) -> Vec<u8>;

    /// Returns the frame of the response, given the node's `response` to the substitute without its size.
    fn response(&self, refusal: &Refusal, response: &'a [u8]) -> Result<Vec<u8>, wire::DecodeError>;
}

impl<'a, R: Refusable<'a>> KnownRequest<'a> for (RequestHeader<'a>, R) {
    fn subjects(&self) -> Subjects<'a> {
        self.1.subjects()
    }

    fn substitute(&self, refusal: &Refusal) -> Vec<u8> {
        let (header, request) = self;
        let (id, client, mut frame) = (header.correlation_id, header.client_id.map(wire::Text::to_str), Vec::new());
        match request.rest(refusal) {
            Some(rest) => wire::encode_request(&mut frame, id, client.as_deref(), header.api_version, &rest),
            None => wire::encode_request(&mut frame, id, client.as_deref(), 0, &ApiVersionsRequest::default()),
        }
        frame
    }

    fn response(&self, refusal: &Refusal, response: &'a [u8]) -> Result<Vec<u8>, wire::DecodeError> {
        let (RequestHeader { correlation_id, api_version: version, .. }, request) = self;
        let mut response = match request.rest(refusal) {
            Some(_) => wire::decode_body(wire::decode_response_header(response, R::API_KEY, *version)?.1, *version)?,
            None => R::Response::default(),
        };
        request.refuse(refusal, &mut response);
        let mut frame = Vec::new();
        wire::encode_response(&mut frame, &mut Vec::new(), *correlation_id, *version, &response);
        Ok(frame)
    }
}

/// A kind of request that can get an error.
pub struct Kind {
    /// The API of the request.
    pub api: ApiKey,
    /// `true` if a fault can select it by a topic.
    pub names_topics: bool,
    /// `true` if a fault can select it by a group.
    pub names_groups: bool,
}

macro_rules! kinds {
    ($($request:ty),* $(,)?) => {
        /// All kinds of requests that can get an error.
        pub const KINDS: &[Kind] = &[$(Kind {
            api: <$request>::API_KEY,
            names_topics: <$request>::NAMES_TOPICS,
            names_groups: <$request>::NAMES_GROUPS,
        }),*];

        /// Decodes a request; `None` if it is malformed, or of none of the [`KINDS`].
        pub fn decode<'a>(header: RequestHeader<'a>, body: Reader<'a>) -> Option<Box<dyn KnownRequest<'a> + 'a>> {
            $(if header.api_key == <$request>::API_KEY.0 {
                return Some(Box::new((header, wire::decode_request::<$request>(body, header.api_version).ok()?)));
            })*
            None
        }
    };
}

kinds![
    produce::ProduceRequest<'_>,
    fetch::FetchRequest<'_>,
    list_offsets::ListOffsetsRequest<'_>,
    metadata::MetadataRequest<'_>,
    offset_commit::OffsetCommitRequest<'_>,
    offset_fetch::OffsetFetchRequest<'_>,
    find_coordinator::FindCoordinatorRequest<'_>,
    join_group::JoinGroupRequest<'_>,
    heartbeat::HeartbeatRequest<'_>,
    leave_group::LeaveGroupRequest<'_>,
    sync_group::SyncGroupRequest<'_>,
    init_producer_id::InitProducerIdRequest<'_>,
    add_partitions_to_txn::AddPartitionsToTxnRequest<'_>,
    add_offsets_to_txn::AddOffsetsToTxnRequest<'_>,
    end_txn::EndTxnRequest<'_>,
    txn_offset_commit::TxnOffsetCommitRequest<'_>,
    consumer_group_heartbeat::ConsumerGroupHeartbeatRequest<'_>,
    share_group_heartbeat::ShareGroupHeartbeatRequest<'_>,
    share_acknowledge::ShareAcknowledgeRequest<'_>,
];

/// Changes each element of an array in a message.
fn edit<'a, T: wire::Field<'a> + Clone>(array: &mut wire::Array<'a, T>, change: impl FnMut(&mut T)) {
    let mut elements = array.to_vec();
    elements.iter_mut().for_each(change);
    *array = elements.into();
}

#[cfg(test)]
mod tests {
    use wire::messages::produce::{
        PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
        TopicProduceResponse,
    };

    use super::*;

    #[test]
    fn the_node_gets_the_other_topics_of_a_batch_and_the_client_a_result_for_each() {
        let version = 12;
        let partition_data = || vec![PartitionProduceData { index: 4, records: Some(b"x"[..].into()) }].into();
        let topic = |name| TopicProduceData { name, partition_data: partition_data(), ..Default::default() };
        let request =
            ProduceRequest { acks: -1, topic_data: vec![topic("a"), topic("b")].into(), ..Default::default() };
        let refusal = Refusal {
            code: ErrorCode::INVALID_RECORD,
            topic: Some((None, "a".to_owned())),
            group: None,
            closes: false,
        };
        let stored = PartitionProduceResponse { index: 4, base_offset: 9, ..Default::default() };
        let stored = TopicProduceResponse { name: "b", partition_responses: vec![stored].into(), ..Default::default() };
        let (mut asked, mut answered) = (Vec::new(), Vec::new());
        wire::encode_request(&mut asked, 7, None, version, &request);
        let response = ProduceResponse { responses: vec![stored].into(), ..Default::default() };
        wire::encode_response(&mut answered, &mut Vec::new(), 7, version, &response);

        let (header, body) = wire::decode_request_header(&asked[4..]).unwrap();
        let known = decode(header, body).unwrap();
        let (substitute, response) = (known.substitute(&refusal), known.response(&refusal, &answered[4..]).unwrap());

        let body = wire::decode_request_header(&substitute[4..]).unwrap().1;
        assert_eq!(wire::decode_body::<ProduceRequest<'_>>(body, version).unwrap().topic_data.to_vec(), [topic("b")]);
        let (id, body) = wire::decode_response_header(&response[4..], ApiKey::PRODUCE, version).unwrap();
        let results = wire::decode_body::<ProduceResponse<'_>>(body, version).unwrap().responses.into_iter();
        let results = results.flat_map(|topic| {
            topic
                .partition_responses
                .into_iter()
                .map(move |one| (topic.name, one.index, one.error_code, one.base_offset))
        });
        assert_eq!((id, results.collect()), (7, vec![("b", 4, ErrorCode::NONE, 9), ("a", 4, refusal.code, -1)]));
    }
}
