//! The parameters that choose records. They have the names and meanings of the options of `ottla consume`.

use admin::datetime;
use admin::records::expression::{Expression, ExpressionFailures};
use admin::records::hex;
use admin::records::start_position::{StartPosition, read_from};
use admin::records::undecodable::Undecodable;
use client::{Isolation, JsonField, Offset, PartitionIndex, RecordFilter, Start};

use crate::records::{Decoding, RangeEnd, ReadOrder, RecordQuery};
use crate::web::{Call, Command, Param, ParamKind, Problem, Url};

pub(super) const TOPIC: Param = Param::new("topic", "Topic", ParamKind::Fixed, "The name of the topic.").required();
pub(super) const CONTAINS: Param = Param::new(
    "contains",
    "Text",
    ParamKind::Text,
    "A text that the key, the value or the value of a header contains.",
);
pub(super) const IGNORE_CASE: Param =
    Param::new("ignore_case", "Ignore case", ParamKind::Flag, "Treats upper and lower case of the text as equal.");
pub(super) const KEY: Param = Param::new("key", "Key", ParamKind::Text, "The whole key of a record.");
pub(super) const KEY_HEX: Param =
    Param::new("key_hex", "Key in hex", ParamKind::Text, "The whole key of a record, in hexadecimal digits.");
pub(super) const HEADER: Param =
    Param::new("header", "Header", ParamKind::Text, "A header that a record has: NAME, or NAME=VALUE.")
        .example("name=value");
pub(super) const FIELD: Param = Param::new(
    "field",
    "JSON field",
    ParamKind::Text,
    "A field that the value has: PATH, or PATH=VALUE. A step of the path is a name, an index, or * for any.",
)
.example("customer.id=17");
pub(super) const FILTER: Param = Param::new(
    "filter",
    "Expression",
    ParamKind::Text,
    "A condition in CEL, with the variables key, value, headers, offset and timestamp.",
)
.example(r#"value.status == "paid" && value.total > 800"#);
pub(super) const UNDECODABLE: Param = Param::new(
    "undecodable",
    "Doesn't decode",
    ParamKind::Choice(&[
        ("", "Any record"),
        ("value", "Value by schema"),
        ("key", "Key by schema"),
        ("json", "Value as JSON"),
    ]),
    "Finds the records whose value or key doesn't decode by a registered schema, or whose value isn't JSON either.",
);
pub(super) const PARTITION: Param =
    Param::new("partition", "Partition", ParamKind::Integer, "The only partition to read. Without it, all are read.");
pub(super) const FROM: Param = Param::new(
    "from",
    "From",
    ParamKind::Text,
    "The oldest record, in both orders: an offset, a time such as 2026-11-21 14:00 +01:00 or -1h, @ and milliseconds \
     since 1970, -N for N offsets before the end of each partition, beginning, or end.",
)
.taking_time()
.example("offset, time or -1h");
pub(super) const UNTIL: Param = Param::new(
    "until",
    "Until",
    ParamKind::Text,
    "The newest record: an offset, or a time such as 2026-11-21 15:00 +01:00 or -30m, before whose first later \
     record each partition ends.",
)
.taking_time()
.example("offset, time or -30m");
pub(super) const ORDER: Param = Param::new(
    "order",
    "Order",
    ParamKind::Choice(&[("newest", "Newest first"), ("oldest", "Oldest first")]),
    "The direction of the read. The default is oldest first with `from`, and newest first without.",
);
pub(super) const UNCOMMITTED: Param = Param::new(
    "uncommitted",
    "Uncommitted too",
    ParamKind::Flag,
    "Also reads records of open and aborted transactions.",
);
pub(super) const CURSOR: Param = Param::new(
    "cursor",
    "Cursor",
    // Only this kind may be as long as the cursor for thousands of partitions.
    ParamKind::Multiline,
    "The cursor of an earlier response, to continue behind it. The other parameters must be repeated.",
);
/// The partition of a single record.
pub(super) const ITS_PARTITION: Param =
    Param::new("partition", "Partition", ParamKind::Fixed, "The partition of the record.").required();
pub(super) const OFFSET: Param =
    Param::new("offset", "Offset", ParamKind::Fixed, "The offset of the record.").required();

/// The parameters that decide whether a record matches, wherever a read begins.
pub(super) const CONDITIONS: [Param; 10] =
    [CONTAINS, IGNORE_CASE, KEY, KEY_HEX, HEADER, FIELD, FILTER, UNDECODABLE, PARTITION, UNCOMMITTED];

/// Returns the query of a request that has the parameter [`ORDER`].
pub(super) fn query(call: &Call) -> Result<RecordQuery, Problem> {
    Ok(RecordQuery { until: until(call)?, ..query_from(call, order(call), Start::Beginning)? })
}

fn until(call: &Call) -> Result<Option<RangeEnd>, Problem> {
    let Some(text) = call.text(&UNTIL).map(str::trim) else { return Ok(None) };
    if let Some(last) = text.parse().ok().filter(|last| *last >= 0) {
        return Ok(Some(RangeEnd::Offset(Offset(last))));
    }
    let time = datetime::parse_time(text).map_err(|why| invalid(&UNTIL, &why))?;
    Ok(Some(RangeEnd::Time(time)))
}

/// Returns the query of a stream, which begins with the next new record unless the request says otherwise.
pub(super) fn stream_query(call: &Call) -> Result<RecordQuery, Problem> {
    let query = query_from(call, ReadOrder::Oldest, Start::End)?;
    // A browser that connects again repeats the URL, whose cursor is the older one.
    let last_event = call.header("last-event-id").filter(|id| !id.is_empty()).map(str::to_owned);
    Ok(RecordQuery { cursor: last_event.or(query.cursor), ..query })
}

pub(super) fn order(call: &Call) -> ReadOrder {
    match (call.text(&ORDER), call.text(&FROM)) {
        (Some("newest"), _) | (None, None) => ReadOrder::Newest,
        _ => ReadOrder::Oldest,
    }
}

fn query_from(call: &Call, order: ReadOrder, start: Start) -> Result<RecordQuery, Problem> {
    let from = call.text(&FROM).map(|text| read_from(text.trim())).transpose();
    let failures = ExpressionFailures::default();
    Ok(RecordQuery {
        topic: call.required(&TOPIC).to_owned(),
        partition: call.number(&PARTITION)?.map(PartitionIndex),
        order,
        from: from.map_err(|why| invalid(&FROM, &why))?.unwrap_or(StartPosition::At(start)),
        until: None,
        cursor: call.text(&CURSOR).map(str::to_owned),
        isolation: if call.flag(&UNCOMMITTED) { Isolation::ReadUncommitted } else { Isolation::ReadCommitted },
        filter: filter(call, &failures)?,
        failures,
        decoding: Decoding::of(call),
        is_local_only: false,
    })
}

fn filter(call: &Call, failures: &ExpressionFailures) -> Result<RecordFilter, Problem> {
    let mut filter = RecordFilter::default();
    if let Some(key) = call.text(&KEY) {
        filter = filter.key(key);
    }
    if let Some(digits) = call.text(&KEY_HEX) {
        filter = filter.key(hex::decode(digits).map_err(|why| invalid(&KEY_HEX, &why))?);
    }
    if let Some(header) = call.text(&HEADER) {
        let (name, value) = split_header(header);
        filter = filter.header(name, value.map(Into::into));
    }
    if let Some(field) = call.text(&FIELD) {
        filter = filter.json_field(field.parse::<JsonField>().map_err(|why| invalid(&FIELD, &why))?);
    }
    if let Some(text) = call.text(&FILTER) {
        let added = Expression::parse(text, call.required(&TOPIC)).and_then(|one| one.added_to(filter, failures));
        filter = added.map_err(|why| invalid(&FILTER, &why))?;
    }
    if let Some(what) = Undecodable::ALL.into_iter().find(|what| call.text(&UNDECODABLE) == Some(what.name())) {
        filter = what.added_to(filter);
    }
    Ok(match call.text(&CONTAINS) {
        Some(text) if call.flag(&IGNORE_CASE) => filter.text_in_any_case(text),
        Some(text) => filter.text(text),
        None => filter,
    })
}

/// Returns whether the request has a condition on the content of records.
pub(super) fn is_search(call: &Call) -> bool {
    [CONTAINS, KEY, KEY_HEX, HEADER, FIELD, FILTER, UNDECODABLE].iter().any(|param| call.text(param).is_some())
}

/// Splits `NAME=VALUE` or `NAME`.
pub(super) fn split_header(header: &str) -> (&str, Option<&str>) {
    header.split_once('=').map_or((header, None), |(name, value)| (name, Some(value)))
}

/// Returns the problem for a value of `param` that a parser has refused because of `reason`.
pub(super) fn invalid(param: &Param, reason: &dyn std::fmt::Display) -> Problem {
    Problem::invalid(param, format!("{}: {reason}.", param.label))
}

/// Returns the topic, partition and offset of the single record that a request names.
pub(super) fn place(call: &Call) -> Result<(&str, PartitionIndex, Offset), Problem> {
    let (partition, offset) = (call.number(&ITS_PARTITION)?, call.number(&OFFSET)?);
    Ok((call.required(&TOPIC), PartitionIndex(partition.unwrap_or(0)), Offset(offset.unwrap_or(0))))
}

/// Returns `url` with the values that the request has for `params`.
pub(super) fn carry(call: &Call, params: &[Param], url: Url) -> Url {
    params.iter().fold(url, |url, param| match param.kind {
        ParamKind::Flag => url.with_some(param.name, call.flag(param).then_some("true")),
        _ => url.with_some(param.name, call.text(param)),
    })
}

/// Returns the `ottla consume` that finds the records of a list. The command reads only forwards, so for the newest
/// records it begins `limit` before the end of each partition, and for a search at the beginning.
pub(super) fn command(call: &Call, limit: usize) -> Command {
    let is_forward = order(call) == ReadOrder::Oldest;
    let from = match call.text(&FROM) {
        None if !is_forward && !is_search(call) && call.text(&UNTIL).is_none() => Some(format!("-{limit}")),
        from => from.map(|from| from.trim().to_owned()),
    };
    // The command ends only at a time, so its expression leaves out later offsets.
    let (until, filter) = match (until(call), call.text(&FILTER)) {
        (Ok(Some(RangeEnd::Offset(last))), Some(filter)) => (None, Some(format!("offset <= {last} && ({filter})"))),
        (Ok(Some(RangeEnd::Offset(last))), None) => (None, Some(format!("offset <= {last}"))),
        (_, filter) => (call.text(&UNTIL).map(str::trim), filter.map(str::to_owned)),
    };
    call.schema_command(&["consume"])
        .arg(call.required(&TOPIC))
        .option_some("--partition", call.text(&PARTITION))
        .option_some("--from", from)
        .option_some("--until", until)
        .option_some("--key", call.text(&KEY))
        .option_some("--key-hex", call.text(&KEY_HEX))
        .option_some("--header", call.text(&HEADER))
        .option_some("--field", call.text(&FIELD))
        .option_some("--filter", filter)
        .option_some("--contains", call.text(&CONTAINS))
        .flag("--ignore-case", call.flag(&IGNORE_CASE) && call.text(&CONTAINS).is_some())
        .flag(
            &format!("--undecodable={}", call.text(&UNDECODABLE).unwrap_or_default()),
            call.text(&UNDECODABLE).is_some(),
        )
        .flag("--read-uncommitted", call.flag(&UNCOMMITTED))
        .option("--format", "full")
}
