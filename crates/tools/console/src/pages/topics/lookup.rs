//! Finds the topic that a page or an action is about.

use admin::topics::deletion::{KeptTopicError, find_kept};
use admin::topics::internal::InternalTopicChange;
use client::{Admin, DeletedTopic, ErrorCode, Operation, ResourceType, Topic, TopicConfig, TopicId};

use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Problem, Url, sentence, within};

/// The parameter with the name of an existing or a deleted topic.
pub const TOPIC: Param = Param::new("topic", "Topic", ParamKind::Fixed, "The name of the topic.").required();
/// The parameter that ties an action to one topic of a name.
pub const ID: Param = Param::new(
    "id",
    "Topic id",
    ParamKind::Fixed,
    "The id of the topic, as a preview returns it. With it, the action is refused for another topic of the same name.",
);

/// The length of the longest topic name in Kafka.
const NAME_BYTES_MAX: usize = 249;

/// Returns the address of the form of the action `name` for the topic that has the name `topic` and the id `id`.
pub fn action_url(name: &str, topic: &str, id: &str) -> Url {
    Url::action(name).with(TOPIC.name, topic).with(ID.name, id)
}

/// Returns the topic name in `param`; an empty text without one. Refuses a name that is too long for a request. The
/// broker checks the other rules.
pub fn name<'c>(call: &'c Call, param: &Param) -> Result<&'c str, Problem> {
    let name = call.text(param).unwrap_or_default();
    if name.len() > NAME_BYTES_MAX {
        return Err(Problem::invalid(param, format!("A topic name has at most {NAME_BYTES_MAX} characters.")));
    }
    Ok(name)
}

fn id(call: &Call) -> Result<Option<TopicId>, Problem> {
    let text = call.text(&ID).filter(|text| !text.is_empty());
    text.map(str::parse).transpose().map_err(|_| Problem::invalid(&ID, "A topic id has 22 characters of base64."))
}

/// Returns the metadata of the topic in [`TOPIC`].
pub async fn topic(call: &Call) -> Result<Topic, Problem> {
    let (name, admin) = (name(call, &TOPIC)?, call.admin());
    match within(PART_DEADLINE, admin.describe_topics(&[name])).await?.pop() {
        Some((_, Ok(topic))) => Ok(topic),
        Some((_, Err(refusal))) if refusal.code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Err(refusal.into()),
        _ => Err(Problem {
            code: Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.name().to_owned()),
            ..Problem::not_found(format!("There is no topic `{name}`."))
                .advice("If it was deleted a short time ago, the list of deleted topics may still have it.")
        }),
    }
}

/// Returns the metadata of the topic in [`TOPIC`], unless [`ID`] has the id of another topic.
pub async fn previewed_topic(call: &Call) -> Result<Topic, Problem> {
    let (id, topic) = (id(call)?, topic(call).await?);
    if id.is_some_and(|id| id != topic.id) {
        let message = format!("The topic `{}` was deleted and re-created, so nothing was changed.", topic.name);
        return Err(Problem::new(409, message).advice("Open the page of the new topic, and begin again there."));
    }
    Ok(topic)
}

/// Refuses a topic in which the brokers keep their state, and whose partitions they find by their number.
pub fn refuse_internal(topic: &Topic, change: InternalTopicChange) -> Result<(), Problem> {
    change.refuse(&topic.name).map_err(|error| Problem::new(400, sentence(&error.to_string())))
}

/// Returns the id of the topic in [`TOPIC`] as a value for a form; no value if there is no such topic.
pub async fn prefilled_id(call: &Call) -> Vec<(&'static str, String)> {
    topic(call).await.into_iter().map(|topic| (ID.name, topic.id.to_string())).collect()
}

/// Returns the only deleted topic that has the name in [`TOPIC`] and, if given, the id in [`ID`].
pub async fn deleted_topic(call: &Call) -> Result<DeletedTopic, Problem> {
    within(PART_DEADLINE, find_kept(&call.admin(), name(call, &TOPIC)?, id(call)?)).await
}

/// Returns the id of the deleted topic in [`TOPIC`] as a value for a form; no value unless exactly one had the name.
pub async fn prefilled_deleted_id(call: &Call) -> Vec<(&'static str, String)> {
    deleted_topic(call).await.into_iter().map(|topic| (ID.name, topic.id.to_string())).collect()
}

impl From<KeptTopicError> for Problem {
    fn from(error: KeptTopicError) -> Problem {
        let message = sentence(&error.to_string());
        match error {
            KeptTopicError::Request(error) => error.into(),
            KeptTopicError::Missing(_) => {
                Problem::not_found(message).advice("It may have expired, or somebody has undeleted or discarded it.")
            }
            KeptTopicError::Several { .. } => {
                Problem::new(409, message).advice("Choose one in the list of deleted topics, or give its `id`.")
            }
        }
    }
}

/// Returns the configs of the topic `name`.
pub async fn configs(call: &Call, name: &str) -> Result<Vec<TopicConfig>, Problem> {
    call.check_allowed(Operation::DescribeConfigs, ResourceType::Topic, name)?;
    let described = within(PART_DEADLINE, call.admin().describe_topic_configs(&[name])).await?.pop();
    let (_, configs) = described.ok_or_else(left_out)?;
    configs.map_err(unknown_configs)
}

/// Returns the problem of a topic whose configs the broker has refused.
pub fn unknown_configs(refusal: client::Refusal) -> Problem {
    Problem::from(refusal).needing("DescribeConfigs on the topic")
}

/// Returns the problem of a response without the topic that the request has named.
pub fn left_out() -> Problem {
    Problem::new(502, "The broker has left the topic out of its response.")
}

/// Returns the metadata of the topic `name`; `None` if the responding node doesn't know the topic.
pub async fn visible_topic(admin: &Admin, name: &str) -> Option<Topic> {
    admin.describe_topics(&[name]).await.ok()?.pop()?.1.ok()
}
