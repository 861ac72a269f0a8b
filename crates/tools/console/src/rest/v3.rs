//! Version 3 of the REST proxy: concatenated records, each with its own formats, and the list of clusters.

use admin::invalid_input::InvalidInput;
use admin::{datetime, formatting};
use client::{Delivered, Timestamp};
use futures_util::future::LocalBoxFuture;
use http::Method;
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;

use super::delivery::{self, METADATA_DEADLINE, NotFoundCodes};
use super::error::RestError;
use super::json_object::JsonObject;
use super::new_record::{
    Format, JsonHeader, NO_SCHEMAS, NewRecord, RECORDS_MAX, check_count, decode_headers, invalid_record,
    parse_partition,
};
use crate::route::Endpoint;
use crate::web::{Call, Param, ParamKind, Problem, Reply, within};

const MEDIA_TYPE: &str = "application/json";
const NOT_FOUND: NotFoundCodes = NotFoundCodes { topic: 40403, partition: 40403 };
const FORMATS: [(&str, Format); 3] = [("JSON", Format::Json), ("BINARY", Format::Binary), ("STRING", Format::Text)];

const CLUSTER: Param = Param::new("cluster_id", "Cluster", ParamKind::Fixed, "The id of the cluster.").required();
const TOPIC: Param = Param::new("topic", "Topic", ParamKind::Fixed, "The name of the topic.").required();

/// Returns the routes that list the cluster and that produce.
pub fn endpoints() -> [Endpoint; 2] {
    let list = Endpoint {
        method: Method::GET,
        path: "/v3/clusters",
        summary: "Returns the id of the cluster.",
        params: &[],
        media_type: MEDIA_TYPE,
        handle: |call| Box::pin(list_clusters(call)),
    };
    let post = Endpoint {
        method: Method::POST,
        path: "/v3/clusters/{cluster_id}/topics/{topic}/records",
        summary: "Produces records.",
        params: &[CLUSTER, TOPIC],
        media_type: MEDIA_TYPE,
        handle: handle_records,
    };
    [list, post]
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JsonRecord<'a> {
    #[serde(borrow)]
    partition_id: Option<&'a RawValue>,
    headers: Option<Vec<JsonObject<JsonHeader>>>,
    #[serde(borrow)]
    key: Option<JsonObject<JsonData<'a>>>,
    #[serde(borrow)]
    value: Option<JsonObject<JsonData<'a>>>,
    timestamp: Option<String>,
}

/// A key or a value. All fields but `type` and `data` choose a schema.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JsonData<'a> {
    #[serde(rename = "type")]
    format: Option<String>,
    #[serde(borrow)]
    data: Option<&'a RawValue>,
    subject: Option<String>,
    subject_name_strategy: Option<String>,
    schema: Option<String>,
    schema_id: Option<i64>,
    schema_version: Option<i64>,
}

/// The `type` and the `size` of the key and of the value of a record, as its report repeats them.
type Sizes = [Option<(&'static str, usize)>; 2];

/// The response for a record that is stored.
#[derive(Serialize)]
struct Report<'a> {
    error_code: u16,
    cluster_id: &'a str,
    topic_name: &'a str,
    partition_id: i32,
    #[serde(skip_serializing_if = "Option::is_none")]
    offset: Option<i64>,
    timestamp: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<DataReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<DataReport>,
}

#[derive(Serialize)]
struct DataReport {
    #[serde(rename = "type")]
    format: &'static str,
    size: usize,
}

async fn cluster_id(call: &Call) -> Result<String, Problem> {
    Ok(within(METADATA_DEADLINE, call.admin().describe_cluster()).await?.id)
}

async fn list_clusters(call: &Call) -> Result<Reply, Problem> {
    let id = cluster_id(call).await?;
    let path = format!("/v3/clusters/{id}");
    let metadata = json!({ "self": path, "resource_name": format!("crn:///kafka={id}") });
    let mut cluster = json!({ "kind": "KafkaCluster", "metadata": metadata, "cluster_id": id });
    // Generated clients demand these links, although only the route for records is served.
    for (name, below) in [
        ("acls", "acls"),
        ("brokers", "brokers"),
        ("broker_configs", "broker-configs"),
        ("consumer_groups", "consumer-groups"),
        ("topics", "topics"),
        ("partition_reassignments", "topics/-/partitions/-/reassignment"),
    ] {
        cluster[name] = json!({ "related": format!("{path}/{below}") });
    }
    let metadata = json!({ "self": "/v3/clusters", "next": null });
    Ok(Reply::json(200, &json!({ "kind": "KafkaClusterList", "metadata": metadata, "data": [cluster] })))
}

fn handle_records(call: &Call) -> LocalBoxFuture<'_, Result<Reply, Problem>> {
    Box::pin(async move { Ok(produce(call).await.unwrap_or_else(RestError::reply)) })
}

async fn produce(call: &Call) -> Result<Reply, RestError> {
    if call.media_type() != MEDIA_TYPE {
        return Err(RestError::new(415, "The media type must be application/json."));
    }
    let (records, sizes) = parse(call.body())?;
    let (cluster, topic) = (call.required(&CLUSTER), call.required(&TOPIC));
    if cluster != cluster_id(call).await.map_err(delivery::failure_of_lookup)? {
        return Err(RestError::new(404, format!("There is no cluster `{cluster}`. GET /v3/clusters returns the id.")));
    }
    let results = delivery::store(call, topic, &records, &NOT_FOUND).await?;
    let mut reports = Vec::new();
    for (result, sizes) in results.into_iter().zip(sizes) {
        let written = match result {
            Ok(stored) => serde_json::to_writer(&mut reports, &Report::new(cluster, topic, stored, sizes)),
            Err(error) => serde_json::to_writer(&mut reports, &error),
        };
        written.expect("a report has only numbers and strings");
        reports.extend(b"\r\n");
    }
    Ok(Reply::bytes(200, MEDIA_TYPE, reports))
}

fn parse(body: &[u8]) -> Result<(Vec<NewRecord>, Vec<Sizes>), RestError> {
    let given = serde_json::Deserializer::from_slice(body).into_iter::<JsonObject<JsonRecord<'_>>>();
    let (mut records, mut all_sizes) = (Vec::new(), Vec::new());
    for (index, given) in given.take(RECORDS_MAX + 1).enumerate() {
        let parsed = given.map_err(InvalidInput::new).and_then(|JsonObject(given)| record(given));
        let (record, sizes) = parsed.map_err(|reason| invalid_record(400, index, &reason))?;
        records.push(record);
        all_sizes.push(sizes);
    }
    check_count(records.len())?;
    Ok((records, all_sizes))
}

fn record(given: JsonRecord<'_>) -> Result<(NewRecord, Sizes), InvalidInput> {
    let (key, value) = (decode("the key", given.key)?, decode("the value", given.value)?);
    let sizes = [&key, &value].map(|data| data.as_ref().map(|(format, bytes)| (*format, bytes.len())));
    let record = NewRecord {
        partition: given.partition_id.map(parse_partition).transpose()?,
        key: key.map(|(_, bytes)| bytes),
        value: value.map(|(_, bytes)| bytes),
        headers: decode_headers(given.headers)?,
        timestamp: given.timestamp.as_deref().map(timestamp).transpose()?,
    };
    Ok((record, sizes))
}

/// Returns the name of the format and the bytes of a key or a value; `None` for null.
fn decode(
    field: &str,
    given: Option<JsonObject<JsonData<'_>>>,
) -> Result<Option<(&'static str, Vec<u8>)>, InvalidInput> {
    let Some(JsonObject(given)) = given else { return Ok(None) };
    let has_schema = given.subject.or(given.subject_name_strategy).or(given.schema).is_some()
        || given.schema_id.or(given.schema_version).is_some()
        || matches!(given.format.as_deref(), Some("AVRO" | "PROTOBUF" | "JSONSCHEMA"));
    if has_schema {
        return Err(InvalidInput::new(NO_SCHEMAS));
    }
    if given.format.is_none() && given.data.is_none() {
        return Ok(None);
    }
    // In the REST proxy, data without a type is serialized with the latest schema of the topic.
    let found = FORMATS.into_iter().find(|(name, _)| given.format.as_deref() == Some(*name));
    let (name, format) =
        found.ok_or_else(|| InvalidInput::new(format!("{field} needs the type JSON, BINARY or STRING")))?;
    given.data.map(|data| Ok((name, format.decode(field, data)?))).transpose()
}

fn timestamp(text: &str) -> Result<Timestamp, InvalidInput> {
    if text.starts_with('@') {
        datetime::parse_time(text)?;
    }
    // The parser turns earlier times into 0.
    let ms = datetime::parse(text).ok().filter(|&ms| ms > 0 || text.starts_with("1970-01-01"));
    ms.map(Timestamp)
        .ok_or_else(|| InvalidInput::new("the timestamp is no time since 1970, such as 2026-11-21T14:02:00Z"))
}

impl<'a> Report<'a> {
    fn new(cluster_id: &'a str, topic_name: &'a str, stored: Delivered, sizes: Sizes) -> Report<'a> {
        let [key, value] = sizes.map(|data| data.map(|(format, size)| DataReport { format, size }));
        let (partition_id, offset) = (stored.partition.0, stored.offset.map(|offset| offset.0));
        let timestamp = formatting::time(stored.timestamp);
        Report { error_code: 200, cluster_id, topic_name, partition_id, offset, timestamp, key, value }
    }
}
