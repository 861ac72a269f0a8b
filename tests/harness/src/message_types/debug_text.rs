//! Changes the debug output of `wire` and of `kafka-protocol`, so that equal messages have equal text.

use std::fmt::Debug;

use record::Uuid;
use wire::ErrorCode;

/// Returns the text of a message of `wire`, for the comparison with `kafka-protocol`. Record data and other bytes
/// become byte strings.
pub fn ours(value: &impl Debug) -> String {
    let text = OUR_FIELDS.iter().fold(format!("{value:?}"), |text, field| text.replace(field, ""));
    let of_message = |text: String, (message, field): &(&str, &str)| match text.starts_with(message) {
        true => text.replace(field, ""),
        false => text,
    };
    let text = OUR_FIELDS_OF_MESSAGES.iter().fold(text, of_message);
    // The oracle still has the type of version 0, in which the records could be null.
    let text = match text.starts_with("ShareFetchResponse") {
        true => map(&text, " records: Bytes([", "])", |list| format!(" records: Some(Bytes([{list}]))")),
        false => text,
    };
    let text = BYTES.iter().fold(text, |text, field| map_bytes(&text, field));
    map(&text, "Bytes([", "])", |list| {
        let numbers = list.split(", ").filter(|number| !number.is_empty());
        let bytes: Vec<u8> = numbers.map(|number| number.parse().unwrap()).collect();
        format!("{:?}", bytes::Bytes::from(bytes))
    })
}

/// The fields that only `wire` has and not `kafka-protocol`, with their defaults. The comparison omits these
/// extensions of Ottla.
const OUR_FIELDS: [&str; 19] = [
    ", wants_dropping_count: false",
    ", dropping_delivery_count: 0",
    ", is_doubted: false",
    ", log_epoch: -1",
    ", continued_broker_epoch: -1, applied_metadata: \"\"",
    ", include_status: false, is_brief: false",
    ", is_copy: false, is_repair: false",
    ", is_final: false",
    ", chooses_replication_factor: false",
    ", last_own_api_key: 0",
    ", status: NodeStatus { node_id: -1, is_starting: false, active_controller_id: -1, metadata_age_ms: 0, voters: [], \
     cordoned_brokers: [], former_brokers: [], offline_replicas: 0, overridden_settings: [], \
     exempts_adding_replicas: false, clock_jump_ms: 0, clock_ahead_ms: 0, losses: [], quorum_epoch: 0, \
     hung_log_dirs: [], listener_mistakes: [], topic_count: 0, stalled_disks: [], stray_logs: 0, \
     unlisted_brokers: [], observing_controllers: [], quarantines: 0, is_metadata_rolled_back: false, strays: [], \
     failed_log_dirs: [], topics_in_transactions: [], has_hidden_transactions: false, denied_transaction_checks: 0, \
     tiering_problems: [], damaged_segments: 0, unchecked_logs: 0, metadata_offset: 0, dropped_jobs: [] }",
    ", clock_ms: -9223372036854775808",
    ", majority_clock_ms: -9223372036854775808, later_clock_ms: -9223372036854775808, metadata_end_offset: -1",
    ", include_cache: false",
    ", include_followers: false",
    ", cache: LogCache { cached_bytes: -1, hot_from: -1, fetched_bytes: -1, cold_bytes: -1 }",
    ", followers: []",
    ", include_compaction: false",
    ", compaction: LogCompaction { dirty_bytes: -1, compacted_at_ms: -1, is_uncleanable: false }",
];

/// More fields that only `wire` has, each after the beginning of the names of its messages, because other messages have
/// fields of the same name.
const OUR_FIELDS_OF_MESSAGES: [(&str, &str); 11] = [
    ("CreateTopicsRequest", ", user: \"\""),
    ("AllocateProducerIdsRequest", ", schema_id: -1"),
    ("AllocateProducerIdsResponse", ", previous_schema_id: -1"),
    ("WriteTxnMarkersRequest", ", base_timestamp: -1"),
    ("WriteTxnMarkersRequest", ", seen_ends: []"),
    ("ApiVersionsRequest", ", include_metadata_end: false"),
    ("ApiVersionsResponse", ", metadata_end_offset: -1"),
    ("InitializeShareGroupStateRequest", ", seen_offset: -1"),
    ("DeleteShareGroupStateRequest", ", seen_offset: -1"),
    ("ReadShareGroupStateSummaryRequest", ", include_log_end: false"),
    ("ReadShareGroupStateSummaryResponse", ", log_end_offset: -1"),
];

/// The names of the fields that contain bytes other than record data, such as `metadata`.
const BYTES: [&str; 13] = [
    "request_data",
    "request_principal",
    "client_host_address",
    "response_data",
    "metrics",
    "salt",
    "salted_password",
    "auth_bytes",
    "hmac",
    "metadata",
    "assignment",
    "member_metadata",
    "member_assignment",
];

/// Changes the value of `field` in the text of a message from a list of bytes, which may be optional, to a byte string.
fn map_bytes(text: &str, field: &str) -> String {
    let text = map(text, &format!(" {field}: ["), "]", |list| format!(" {field}: Bytes([{list}])"));
    map(&text, &format!(" {field}: Some(["), "])", |list| format!(" {field}: Some(Bytes([{list}]))"))
}

/// The fields of InitProducerId version 6 that only `kafka-protocol` has (KIP-939), with their defaults. The comparison
/// omits them.
const NEWER_FIELDS: [&str; 2] =
    [", enable_2_pc: false, keep_prepared_txn: false", ", ongoing_txn_producer_id: -1, ongoing_txn_producer_epoch: -1"];

/// Returns the text of a message of `kafka-protocol`, for the comparison with `wire`. Omits unknown tagged fields and
/// newer fields. Ids become base64, error codes become names.
pub fn theirs(value: &impl Debug) -> String {
    let text = NEWER_FIELDS.iter().fold(format!("{value:?}"), |text, field| text.replace(field, ""));
    let text = map_field(&text, "error_code", |code| format!("{:?}", ErrorCode(code.parse().unwrap())));
    // Only version 0 of ShareFetch has this field.
    let text = text.replace("partition_max_bytes: 0, acknowledgement_batches", "acknowledgement_batches");
    let text = match text.starts_with("TxnOffsetCommitRequest") {
        true => text.replace("generation_id_or_member_epoch", "generation_id"),
        false => text,
    };
    let text = text.replace("_match: ", "match: ");
    let text = text.replace("k_raft_version", "kraft_version");
    without_unknown_tags(&map_ids(&text))
}

/// Replaces each id in the text of a message, such as `00000000-0000-0000-0000-000000000001`, by the text that `wire`
/// has for it. An id in a string, such as that of a group's member, stays.
fn map_ids(text: &str) -> String {
    let (mut done, mut rest) = (String::new(), text);
    while let Some(hyphen) = rest.find('-') {
        let start = rest.floor_char_boundary(hyphen.saturating_sub(8));
        let before = text[..text.len() - rest.len() + start].chars().next_back();
        let id = rest.get(start..start + 36).filter(|id| is_id(id) && !matches!(before, Some('-' | '"')));
        let (end, changed) = id.map_or((hyphen + 1, rest[start..=hyphen].to_owned()), |id| (start + 36, uuid(id)));
        done = done + &rest[..start] + &changed;
        rest = &rest[end..];
    }
    done + rest
}

fn is_id(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && text.bytes().all(|b| b == b'-' || b.is_ascii_hexdigit())
}

fn uuid(hyphenated: &str) -> String {
    let hex = hyphenated.replace('-', "");
    let byte = |index: usize| u8::from_str_radix(&hex[2 * index..2 * index + 2], 16).unwrap();
    format!("{:?}", Uuid(std::array::from_fn(byte)))
}

/// Replaces the value of each `field` in the text of a message by the result of `change`. A comma or a space ends the
/// value, because numbers and ids contain neither.
fn map_field(text: &str, field: &str, change: impl Fn(&str) -> String) -> String {
    let start = format!("{field}: ");
    let mut parts = text.split(&start);
    let first = parts.next().unwrap().to_owned();
    parts.fold(first, |done, part| {
        let (value, rest) = part.split_at(part.find([',', ' ']).unwrap());
        done + &start + &change(value) + rest
    })
}

/// Replaces the text between each `start` and `end` by the result of `change`.
fn map(text: &str, start: &str, end: &str, change: impl Fn(&str) -> String) -> String {
    let mut parts = text.split(start);
    let first = parts.next().unwrap().to_owned();
    parts.fold(first, |done, part| {
        let (value, rest) = part.split_once(end).unwrap();
        done + &change(value) + rest
    })
}

/// Removes the maps of unknown tagged fields from the text of a message. A brace in a quoted byte string doesn't end a
/// map.
fn without_unknown_tags(text: &str) -> String {
    let mut parts = text.split(", unknown_tagged_fields: {");
    let first = parts.next().unwrap().to_owned();
    parts.fold(first, |done, part| {
        let (mut quoted, mut escaped) = (false, false);
        let end = part.find(|c| {
            let ends = c == '}' && !quoted;
            quoted ^= c == '"' && !escaped;
            escaped = c == '\\' && !escaped;
            ends
        });
        done + &part[end.unwrap() + 1..]
    })
}
