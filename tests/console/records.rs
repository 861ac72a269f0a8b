//! The records of a topic: reading, searching, following, exporting and producing, compared with the command line.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::FileExt;
use std::path::Path;

use client::{
    ConsumerConfig, DeleteBefore, Isolation, Offset, PartitionIndex, ProducerRecord, Start, Timestamp, TopicPartition,
    TransactionConfig,
};
use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::{PATIENCE, unique};
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::site::{Http, Site};

const MARKUP: &str = r#"<img src=x onerror="alert(1)"><script>alert(2)</script>"#;

fn create(site: &Site, partitions: &str) -> String {
    let topic = unique("orders");
    site.ottla(&["topic", "create", &topic, "--partitions", partitions], b"");
    topic
}

fn produce(site: &Site, topic: &str, records: &[Value]) {
    // Small batches, so that a read needs several fetches.
    let command = ["produce", topic, "--input", "json", "--keep-partitions", "--batch-bytes", "400"];
    site.ottla(&command, json!(records).to_string().as_bytes());
}

/// Returns orders that go to three partitions in turn, each a second after the one before.
fn orders(site: &Site, count: i64) -> (String, i64) {
    let (topic, first_time) = (create(site, "3"), host::Clock::real().now_ms() - 1000 * count);
    let order = |id: i64| {
        let city = ["Zürich", "Oslo", "Berlin", "Rome", "Lisbon"][id as usize % 5];
        let value = json!({"id": 9_007_199_254_740_000 + id, "customer": {"city": city}, "total": 12.5 + id as f64});
        let (key, headers) =
            (format!("order-{}", id % 20), json!({"source": if id % 4 == 0 { "shop" } else { "app" }}));
        let time = first_time + 1000 * id;
        json!({"partition": id % 3, "timestamp": time, "key": key, "value": value, "headers": headers})
    };
    produce(site, &topic, &(0..count).map(order).collect::<Vec<_>>());
    (topic, first_time)
}

/// Returns records for partition 0 whose bytes could break a page, a form, a shell or a spreadsheet.
fn hostile() -> Vec<Value> {
    let mut records = vec![
        json!({"key": MARKUP, "value": MARKUP, "headers": [{"key": "</dd><b>", "value": MARKUP}]}),
        json!({"key": "=1+1", "value": "a\u{1b}[2J\r\n\u{0}\u{202e}it's $HOME 100%\\n\n", "headers": {"h": null}}),
        json!({"key_hex": "ff00", "value_hex": "00ff80414243c3", "headers": [{"key": "h", "value_hex": "fe"}]}),
        json!({"key": "", "value": "", "headers": {"h": ""}}),
        json!({"key": "gone", "value": null}),
    ];
    records.iter_mut().for_each(|record| record["partition"] = json!(0));
    records
}

fn content(record: &Value) -> Value {
    json!(["key", "key_base64", "value", "value_base64", "headers"].map(|field| record.get(field)))
}

fn by_time(mut records: Vec<Value>) -> Vec<Value> {
    records.sort_by_key(|record| record["timestamp"].as_i64());
    records
}

/// Reads with cursors until nothing is left, and returns the records and the number of steps.
fn read_all(http: &Http, topic: &str, query: &str) -> (Vec<Value>, usize) {
    let (mut records, mut cursor) = (Vec::new(), String::new());
    for steps in 1..200 {
        let step = http.json(&format!("/topics/{topic}/records?{query}&cursor={cursor}"));
        records.extend_from_slice(step["records"].as_array().unwrap());
        if step["is_complete"] == true {
            return (records, steps);
        }
        cursor = step["cursor"].as_str().unwrap().to_owned();
    }
    panic!("the read of {query} doesn't end");
}

fn values(records: &[Value]) -> Vec<&str> {
    records.iter().map(|record| record["value"].as_str().unwrap()).collect()
}

/// Cuts the log in `directory` as a power failure may.
fn keep_only_first_batch(directory: &Path) {
    let segment = directory.join("00000000000000000000.log");
    let first_batch_len = 12 + u32::from_be_bytes(std::fs::read(&segment).unwrap()[8..12].try_into().unwrap());
    std::fs::OpenOptions::new().write(true).open(segment).unwrap().set_len(first_batch_len.into()).unwrap();
}

/// Returns the name, id and data of the next event of a stream.
pub fn next_event(lines: &mut impl Iterator<Item = String>) -> (String, String, Value) {
    let fields: Vec<String> =
        lines.skip_while(|line| !line.starts_with("event")).take_while(|line| !line.is_empty()).collect();
    let field = |name| fields.iter().find_map(|line| line.strip_prefix(name)).unwrap_or_default().to_owned();
    (field("event: "), field("id: "), serde_json::from_str(&field("data: ")).unwrap())
}

#[test]
fn pages_and_searches_find_what_the_command_finds() {
    let site = Site::single();
    let ((topic, first_time), http) = (orders(&site, 60), site.http());
    let consume = |options: &[&str]| by_time(site.json(&[&["consume", &topic], options].concat()));
    let all = consume(&[]);
    let reversed = |records: &[Value]| records.iter().rev().cloned().collect::<Vec<_>>();
    assert_eq!(read_all(&http, &topic, "limit=25"), (reversed(&all), 3));
    assert_eq!(read_all(&http, &topic, "limit=25&order=oldest"), (all.clone(), 3));
    let time = format!("from=@{}", first_time + 40_000);
    assert_eq!(read_all(&http, &topic, &time).0, all[40..]);
    assert_eq!(read_all(&http, &topic, &format!("{time}&order=newest")).0, reversed(&all[40..]));
    assert_eq!(read_all(&http, &topic, "from=1&order=newest").0, reversed(&all[3..]));
    assert_eq!(read_all(&http, &topic, "until=1").0, reversed(&all[..6]));
    assert_eq!(read_all(&http, &topic, "from=-2").0, all[54..]);
    let searches: [(&str, &[&str], usize); 5] = [
        ("key=order-7", &["--key", "order-7"], 3),
        ("header=source%3Dshop&contains=Oslo", &["-H", "source=shop", "--contains", "Oslo"], 3),
        ("contains=Z%C3%9CRICH&ignore_case=true", &["--contains", "ZÜRICH", "-i"], 12),
        ("field=*.city%3DRome&partition=0", &["--field", "*.city=Rome", "--partition", "0"], 4),
        ("field=id%3D9007199254740017", &["--field", "id=9007199254740017"], 1),
    ];
    for (query, options, count) in searches {
        let (found, steps) = read_all(&http, &topic, &format!("{query}&budget_bytes=1&limit=3"));
        assert_eq!((found.len(), &found), (count, &reversed(&consume(options))), "{query}");
        assert!(steps > 1, "{query}");
    }
    let only_match = format!("/topics/{topic}/records?field=id%3D9007199254740017&order=oldest");
    let cursor = http.json(&format!("{only_match}&limit=1"))["cursor"].take();
    let rest = http.get(&format!("/ui{only_match}&cursor={}", cursor.as_str().unwrap()));
    assert!(rest.text.contains("No further record matches"), "{}", rest.text);

    let step = http.json(&format!("/topics/{topic}/records?partition=1&from=17&limit=2"));
    assert_eq!((&step["records"], &step["next_offset"]), (&json!([all[52], all[55]]), &json!(19)));
    let status = |path: &str| http.get(&format!("/api/v1/topics/{topic}/records{path}")).status;
    for wrong in ["?limit=0", "?limit=1001", "?from=soon", "?field=a..b", "?key_hex=f", "?cursor=AQ", "/0/x"] {
        assert_eq!(status(wrong), 400, "{wrong}");
    }
    for missing in
        ["?partition=3", "?partition=-1", "?partition=1&from=21", "/0/20", "/0/-1", "/0/9223372036854775807", "/3/0"]
    {
        assert_eq!(status(missing), 404, "{missing}");
    }
    assert_eq!([status("?partition=1&from=20"), status("?from=21")], [200, 200]);
    site.block_on(site.client().admin().delete_topics(&[&topic])).unwrap();
    site.ottla(&["topic", "create", &topic, "--partitions", "3"], b"");
    assert_eq!(status(&format!("?partition=1&from=17&cursor={}", step["cursor"].as_str().unwrap())), 409);
}

#[test]
fn transactions_deleted_records_and_damage_are_told_apart() {
    let site = Site::single();
    let (topic, http, client) = (create(&site, "1"), site.http(), site.client());
    site.block_on(async {
        let mut producer = client.transactional_producer("writer", TransactionConfig::default()).await.unwrap();
        for value in ["first", "aborted", "second", "open"] {
            let transaction = producer.begin().await.unwrap();
            transaction.send(ProducerRecord::to(&topic).value(value.as_bytes())).await.unwrap().await.unwrap();
            match value {
                "aborted" => transaction.abort().await.unwrap(),
                "open" => {}
                _ => transaction.commit().await.unwrap(),
            }
        }
    });
    assert_eq!(values(&read_all(&http, &topic, "limit=1").0), ["second", "first"]);
    assert_eq!(values(&read_all(&http, &topic, "limit=1&order=oldest").0), ["first", "second"]);
    assert_eq!(values(&read_all(&http, &topic, "uncommitted=true").0), ["open", "second", "aborted", "first"]);
    assert!(read_all(&http, &topic, "from=7").0.is_empty(), "an offset in an open transaction is not beyond the end");
    let is_committed = |offset| http.json(&format!("/topics/{topic}/records/0/{offset}"))["is_committed"].clone();
    assert_eq!([0, 2, 6].map(is_committed), [true, false, false]);
    assert!(http.get(&format!("/api/v1/topics/{topic}/records/0/1")).text.contains("transaction marker"));

    let partition = TopicPartition { topic: topic.clone(), partition: PartitionIndex(0) };
    site.block_on(client.admin().delete_records(&partition, DeleteBefore::Offset(Offset(2)))).unwrap();
    let step = http.json(&format!("/topics/{topic}/records?from=0"));
    assert_eq!(step["deleted"], json!([{"partition": 0, "first_offset": 0, "last_offset": 1}]));
    assert_eq!(values(step["records"].as_array().unwrap()), ["second"]);
    let mut lines = http.lines(&format!("/api/v1/topics/{topic}/events?from=0"), &[]);
    let (name, _, data) =
        std::iter::repeat_with(|| next_event(&mut lines)).find(|event| event.0 != "position").unwrap();
    assert_eq!((name.as_str(), &data), ("deleted", &step["deleted"][0]));

    let at = site.nodes[0].segment(&topic, 0).windows(6).position(|bytes| bytes == b"second").unwrap();
    let segment = site.nodes[0].partition_dir(&topic, 0).join("00000000000000000000.log");
    std::fs::OpenOptions::new().write(true).open(segment).unwrap().write_all_at(b"S", at as u64).unwrap();
    let step = http.json(&format!("/topics/{topic}/records?uncommitted=true"));
    assert_eq!((values(step["records"].as_array().unwrap()), &step["is_complete"]), (vec!["open"], &json!(false)));
    assert_eq!(step["unread"][0]["problem"]["code"], "CORRUPT_MESSAGE");
    assert_eq!(http.get(&format!("/api/v1/topics/{topic}/records?from=4")).status, 502);
    assert!(http.get(&format!("/ui/topics/{topic}/records?contains=x")).text.contains("wrong checksum"));

    let address = site.url().replace("http://", "");
    let mut socket = TcpStream::connect(&address).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    let request = format!("GET /api/v1/topics/{topic}/export HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    socket.write_all(request.as_bytes()).unwrap();
    let mut response = Vec::new();
    // The connection may also end with a reset.
    let _ = socket.read_to_end(&mut response);
    assert!(!response.ends_with(b"0\r\n\r\n"), "a failed export passes for whole: {}", response.escape_ascii());
}

#[test]
fn a_read_from_a_time_skips_older_records_behind_an_open_transaction() {
    let site = Site::single();
    let (topic, http, client) = (create(&site, "1"), site.http(), site.client());
    let mut producer = site.block_on(client.transactional_producer("writer", TransactionConfig::default())).unwrap();
    let transaction = site.block_on(producer.begin()).unwrap();
    let open = ProducerRecord { timestamp: Some(Timestamp(1000)), ..ProducerRecord::to(&topic).value(b"open") };
    site.block_on(async { transaction.send(open).await.unwrap().await.unwrap() });
    let at = |time: i64, value: &str| json!({"partition": 0, "timestamp": time, "value": value});
    produce(&site, &topic, &[at(2000, "old"), at(4000, "new")]);

    // One time has a record behind the transaction, and the other one has none yet.
    let paths = [3000, 5000].map(|time| format!("/topics/{topic}/records?from=@{time}"));
    let cursors = paths.each_ref().map(|path| http.json(path)["cursor"].as_str().unwrap().to_owned());
    let config = ConsumerConfig { isolation: Isolation::ReadCommitted, until_end: false, ..ConsumerConfig::default() };
    let mut consumer = site.block_on(async { client.consumer(config) });
    site.block_on(consumer.assign(&topic, None, Start::Timestamp(Timestamp(3000)))).unwrap();
    produce(&site, &topic, &[at(6000, "newest")]);
    site.block_on(transaction.commit()).unwrap();

    assert_eq!(site.block_on(consumer.next()).unwrap().unwrap().offset, Offset(2));
    for ((path, cursor), expected) in paths.iter().zip(cursors).zip([&["new", "newest"][..], &["newest"]]) {
        let step = http.json(&format!("{path}&cursor={cursor}"));
        assert_eq!(values(step["records"].as_array().unwrap()), expected, "{path}");
    }
}

#[test]
fn a_cursor_notices_a_truncation_whose_traces_a_compaction_has_removed() {
    let mut site = Site::single_with(&["--set", "log.cleaner.backoff.ms=50"]);
    let topic = create(&site, "1");
    // Without a producer id, because a compaction keeps the last batch of each producer, if only as an empty one.
    let put = |site: &Site, key: &str| {
        let record = Record { key: Some(key.as_bytes().to_vec()), ..Record::of(key) };
        Connection::open(&site.nodes[0]).produce(&topic, 0, batch::encode(Identity::NONE, &[record])).unwrap();
    };
    ["kept", "lost", "lost"].into_iter().for_each(|key| put(&site, key));
    let path = format!("/topics/{topic}/records?order=oldest");
    let cursor = site.http().json(&path)["cursor"].as_str().unwrap().to_owned();
    site.nodes[0].kill();
    keep_only_first_batch(&site.nodes[0].partition_dir(&topic, 0));
    site.nodes[0].start_again_there();
    Connection::open(&site.nodes[0]).await_leader(&topic, 0);

    ["unread", "twice", "twice"].into_iter().for_each(|key| put(&site, key));
    let settings = ["cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0"];
    site.ottla(&[&["topic", "alter", &topic][..], &settings.map(|one| ["--set", one]).concat()].concat(), b"");
    testkit::wait_until("a compaction removes the record before the cursor", || {
        put(&site, "filler");
        site.http().get(&format!("/api/v1/topics/{topic}/records/0/2")).status == 404
    });
    let continued = site.http().get(&format!("/api/v1{path}&cursor={cursor}"));
    assert_eq!(continued.json()["error"]["code"], "OFFSET_OUT_OF_RANGE", "{}", continued.text);
}

#[test]
fn events_resume_without_a_loss_and_end_with_their_reader() {
    let site = Site::single();
    let (topic, http) = (create(&site, "2"), site.http());
    let send = |values: &[(i32, &str)]| {
        let record = |(partition, value): &(i32, &str)| json!({"partition": partition, "value": value});
        produce(&site, &topic, &values.iter().map(record).collect::<Vec<_>>());
    };
    let path = format!("/api/v1/topics/{topic}/events?contains=paid");
    send(&[(0, "paid before")]);
    let (name, first_id, _) = next_event(&mut http.lines(&path, &[]));
    assert_eq!(name, "position");
    send(&[(0, "paid 1"), (0, "open"), (0, "paid\n2")]);
    let next_record = |mut lines: &mut dyn Iterator<Item = String>| {
        let (_, id, record) =
            std::iter::repeat_with(|| next_event(&mut lines)).find(|event| event.0 == "record").unwrap();
        (record["value"].as_str().unwrap().to_owned(), id)
    };
    let (value, id) = next_record(&mut http.lines(&path, &[("Last-Event-ID", &first_id)]));
    assert_eq!(value, "paid 1");
    let mut lines = http.lines(&path, &[("Last-Event-ID", &id)]);
    assert_eq!(next_record(&mut lines).0, "paid\n2");
    send(&[(1, "paid 3")]);
    assert_eq!(next_record(&mut lines).0, "paid 3");
    assert_eq!(next_record(&mut http.lines(&format!("{path}&from=beginning"), &[])).0, "paid before");
    assert_eq!(http.get("/api/v1/topics/missing/events").status, 404);

    let readers = || site.nodes[0].threads().iter().filter(|thread| thread.name == "console-records").count();
    assert!(readers() > 0);
    drop(lines);
    testkit::wait_until("the threads of the streams have ended", || readers() == 0);
}

#[test]
fn reads_in_a_row_share_a_thread_that_sees_a_topic_anew() {
    let site = Site::single();
    let (topic, http) = (create(&site, "1"), site.http());
    let read = |value: &str| {
        site.ottla(&["produce", &topic], value.as_bytes());
        assert_eq!(http.get(&format!("/api/v1/topics/{topic}/records/0/0/value")).text, value);
        let threads = site.nodes[0].threads().into_iter().filter(|thread| thread.name == "console-records");
        threads.map(|thread| thread.id).min().expect("the thread waits for the next read")
    };
    let first = read("old");
    site.ottla(&["topic", "delete", &topic, "--yes", "--now"], b"");
    site.ottla(&["topic", "create", &topic], b"");
    assert_eq!(read("new"), first);
}

#[test]
fn exports_actions_and_their_commands_keep_every_byte() {
    let site = Site::single();
    let ((topic, copy), http) = ((create(&site, "1"), create(&site, "1")), site.http());
    produce(&site, &topic, &hostile());
    let stored = site.json(&["consume", &topic]);
    assert_eq!(read_all(&http, &topic, "order=oldest").0, stored);
    let export = http.get(&format!("/api/v1/topics/{topic}/export"));
    assert_eq!(export.text, site.ottla(&["consume", &topic, "--json"], b""));
    let csv = http.get(&format!("/api/v1/topics/{topic}/export?format=csv&from=1")).text;
    let cells: Vec<_> = csv.lines().skip(1).map(|line| line.splitn(4, ',').last().unwrap()).collect();
    let controls = r#""'=1+1","a\u{1b}[2J\r\n\u{0}\u{202e}it's $HOME 100%\n\n","h""#;
    assert_eq!(cells, [controls, r#""'\xff\u{0}","'\u{0}\xff\x80ABC\xc3","h=\xfe""#, r#""'","'","h=""#, r#""gone",,"#]);
    let value = http.get(&format!("/api/v1/topics/{topic}/records/0/0/value"));
    assert!(value.text == MARKUP && value.header("content-disposition").unwrap().starts_with("attachment"));

    let mut expected = Vec::new();
    let mut act = |name: &str, values: Value, record: Value| {
        site.shell(http.act(name, values).ok()["command"].as_str().unwrap());
        expected.extend([record.clone(), record]);
    };
    for (offset, record) in stored.iter().enumerate() {
        act(
            "produce-again",
            json!({"topic": topic, "partition": 0, "offset": offset, "to_topic": copy}),
            content(record),
        );
    }
    let mut binary = json!({"topic": copy, "key": "/wA=", "value": "00ff80 414243c3", "headers": ["h=fe"]});
    for (field, encoding) in [("key_encoding", "base64"), ("value_encoding", "hex"), ("headers_encoding", "hex")] {
        binary[field] = json!(encoding);
    }
    act("produce", binary, content(&stored[2]));
    act("produce", json!({"topic": copy, "key": "gone", "tombstone": true}), content(&stored[4]));
    for (values, status) in [
        (json!({"topic": "missing"}), 404),
        (json!({"topic": copy, "partition": 1}), 400),
        (json!({"topic": copy, "value": "x", "tombstone": true}), 400),
        (json!({"topic": copy, "value": "x", "value_encoding": "hex"}), 400),
    ] {
        assert_eq!(http.act("produce", values.clone()).status, status, "{values}");
    }
    assert_eq!(site.json(&["consume", &copy]).iter().map(content).collect::<Vec<_>>(), expected);
}

#[test(long)]
fn records_need_the_right_to_read_and_a_dead_partition_is_named() {
    let mut site = Site::three_with_logins();
    let topic = unique("orders");
    site.ottla(&["topic", "create", &topic, "--partitions", "3", "--replication-factor", "1"], b"");
    produce(&site, &topic, &[0, 1, 2].map(|partition| json!({"partition": partition, "value": "secret"})));
    site.ottla(&["acl", "add", "--user", "nobody", "--do", "describe", "--topic", &topic], b"");
    let (http, nobody) = (site.http(), site.http_as("nobody"));
    testkit::wait_until("the ACL is in force", || nobody.get(&format!("/api/v1/topics/{topic}")).status == 200);
    for path in ["records", "records?from=end", "records/0/0", "records/0/0/value", "events", "export"] {
        assert_eq!(nobody.get(&format!("/api/v1/topics/{topic}/{path}")).status, 403, "{path}");
    }
    assert_eq!(nobody.get(&format!("/ui/topics/{topic}/live")).status, 403);
    assert_eq!(nobody.act("produce", json!({"topic": topic, "preview": true})).status, 403);
    assert_eq!(nobody.act("produce-again", json!({"topic": topic, "partition": 0, "offset": 0})).status, 403);
    assert_eq!(read_all(&http, &topic, "limit=2").0.len(), 3);

    site.nodes[2].kill();
    let step = http.json(&format!("/topics/{topic}/records"));
    assert_eq!((step["records"].as_array().unwrap().len(), &step["is_complete"]), (2, &json!(false)), "{step}");
    let dead = &step["unread"][0]["partition"];
    assert!(dead.is_number() && step["records"].as_array().unwrap().iter().all(|one| one["partition"] != *dead));
    assert_eq!(http.get(&format!("/api/v1/topics/{topic}/records?partition={dead}")).status, 503);

    let events = format!("/api/v1/topics/{topic}/events");
    let mut lines = http.lines(&events, &[]);
    let (_, id, _) = std::iter::repeat_with(|| next_event(&mut lines)).find(|event| event.0 == "position").unwrap();
    site.nodes[2].start_again_there();
    produce(&site, &topic, &[json!({"partition": dead, "value": "late"})]);
    let mut resumed = http.lines(&events, &[("Last-Event-ID", &id)]);
    for lines in [&mut resumed, &mut lines] {
        let (.., record) =
            std::iter::repeat_with(|| next_event(&mut *lines)).find(|event| event.0 == "record").unwrap();
        assert_eq!(record["value"], "late", "a stream gets the new records of a partition that it reaches late");
    }

    drop(resumed);
    let forwards = format!("/topics/{topic}/records?partition={dead}&order=oldest");
    let continued = |step: Value| http.get(&format!("/api/v1{forwards}&cursor={}", step["cursor"].as_str().unwrap()));
    let (first, all) = (http.json(&format!("{forwards}&limit=1")), http.json(&forwards));
    site.nodes[2].kill();
    keep_only_first_batch(&site.nodes[2].partition_dir(&topic, dead.as_i64().unwrap() as _));
    site.nodes[2].start_again_there();
    produce(&site, &topic, &["other", "beyond"].map(|value| json!({"partition": dead, "value": value})));
    let is_verdict = |(name, _, data): &(String, String, Value)| {
        name == "record" || data["problem"]["message"].as_str().is_some_and(|text| text.contains("was truncated"))
    };
    let (name, _, data) = std::iter::repeat_with(|| next_event(&mut lines)).find(is_verdict).unwrap();
    assert_eq!(name, "unread", "a stream skips records of a log that was truncated and has grown again: {data}");
    assert_eq!(continued(all).json()["error"]["code"], "OFFSET_OUT_OF_RANGE");
    assert_eq!(values(continued(first).ok()["records"].as_array().unwrap()), ["other", "beyond"]);
}

#[test]
fn a_used_up_quota_is_not_taken_for_a_dead_node() {
    let site = Site::single();
    let (topic, http) = (create(&site, "1"), site.http());
    site.ottla(&["produce", &topic], &vec![b'x'; 500_000]);
    site.ottla(&["quota", "set", "--client-id", "*", "consumer_byte_rate=1024"], b"");
    let path = format!("/api/v1/topics/{topic}/records?contains=y");
    let refused = testkit::poll(PATIENCE, || Some(http.get(&path)).filter(|response| response.status != 200)).unwrap();
    assert_eq!(refused.status, 429, "{}", refused.text);
}

#[test]
fn a_quota_that_is_used_up_during_a_read_is_named() {
    let site = Site::single();
    let topic = create(&site, "1");
    for _ in 0..2 {
        site.ottla(&["produce", &topic], &vec![b'x'; 500_000]);
    }
    site.ottla(&["quota", "set", "--client-id", "*", "consumer_byte_rate=1024"], b"");
    let read = site.http().json(&format!("/topics/{topic}/records?from=0"));
    assert_eq!(read["records"].as_array().unwrap().len(), 1);
    assert_eq!(read["unread"][0]["problem"]["status"], 429, "{}", read["unread"]);
}

pub fn tour(site: &Site, browser: &mut Browser) {
    let (topic, _) = orders(site, 120);
    browser.open(&format!("/ui/topics/{topic}/records"));
    assert_eq!(browser.count(".record"), 50);
    browser.click("Older records");
    browser.sees("9007199254740069");
    browser.fill("JSON field", "customer.city=Rome");
    browser.fill("Header", "source=shop");
    browser.click("Search");
    assert_eq!(browser.count(".record"), 6);
    browser.evaluate("document.querySelector('.record summary').click()");
    browser.sees(r#""id": 9007199254740108"#);
    browser.look("records-search");
    assert_eq!(String::from_utf8(browser.download("Export JSON lines")).unwrap().lines().count(), 6);
    assert_eq!(String::from_utf8(browser.download("Export CSV")).unwrap().lines().count(), 7);
    // Each step ends after one fetch, so the script must take several.
    browser.open(&format!("/ui/topics/{topic}/records?key=order-3&budget_bytes=1"));
    browser.sees("Searched to the end");
    assert_eq!(browser.count(".record"), 6);
    tour_live(site, browser);
}

/// Watches hostile records arrive in an empty topic, and produces them again.
fn tour_live(site: &Site, browser: &mut Browser) {
    let topic = create(site, "1");
    // The leader may learn of the topic late. This command waits for it, while the page gives up after half a second.
    site.ottla(&["consume", &topic], b"");
    let list = format!("/ui/topics/{topic}/records");
    browser.open(&list);
    browser.sees("No records yet");
    browser.look("records-empty");
    browser.click("Live");
    produce(site, &topic, &hostile());
    for text in [MARKUP, r"a\u{1b}[2J\r\n\u{0}\u{202e}it's", "hex 00 ff 80", "empty", "tombstone"] {
        browser.sees(text);
    }
    assert_eq!(browser.count(".records :is(img, script, b)"), 0);
    browser.look("records-live");
    browser.click("Pause");
    produce(site, &topic, &vec![json!({"partition": 0, "value": "flood"}); 70]);
    assert_eq!(browser.count(".record"), 5);
    browser.click("Resume");
    browser.sees("Skipped 20 offsets");
    assert_eq!(browser.count(".record"), 55);

    let stored = site.json(&["consume", &topic, "--max", "5"]);
    let last = || content(&site.json(&["consume", &topic, "--from", "-1"])[0]);
    for (offset, button, action) in [
        (0, "Produce again", "Produce again"),
        (1, "Edit and produce", "Produce record"),
        (2, "Edit and produce", "Produce record"),
    ] {
        browser.open(&format!("{list}/0/{offset}"));
        assert_eq!(browser.count("main :is(img, script, b)"), 0);
        browser.click(button);
        browser.apply(action);
        assert_eq!(last(), content(&stored[offset]));
    }
    assert_eq!(browser.download("Download"), b"\x00\xff\x80ABC\xc3");
    browser.open(&list);
    browser.click("Produce");
    browser.fill("Value", "{\"typed\":\n1.10}");
    browser.fill("Headers", "a=1\nb");
    browser.apply("Produce record");
    let headers = json!([{"key": "a", "value": "1"}, {"key": "b", "value": null}]);
    assert_eq!(last(), content(&json!({"key": null, "value": "{\"typed\":\n1.10}", "headers": headers})));
    browser.sees(r#""typed": 1.10"#);
}

#[test]
fn a_table_has_the_present_value_of_each_key_on_pages() {
    let site = Site::single();
    let (topic, http) = (create(&site, "2"), site.http());
    let record =
        |key: usize, value: Option<&str>| json!({"partition": key % 2, "key": format!("k{key:03}"), "value": value});
    let old = (0..150).map(|key| record(key, Some("old")));
    produce(&site, &topic, &Vec::from_iter(old.chain([record(0, None), record(1, Some("{}"))])));
    let first = http.json(&format!("/topics/{topic}/table"));
    let second = http.json(&format!("/topics/{topic}/table?cursor={}", first["cursor"].as_str().unwrap()));
    let pair = |page: &Value| {
        json!([page["records"][0]["key"], page["records"][0]["value"], page["records"].as_array().unwrap().len()])
    };
    assert_eq!([pair(&first), pair(&second)], [json!(["k001", "{}", 100]), json!(["k101", "old", 49])]);
    assert_eq!(second["cursor"], Value::Null);
    assert_eq!(read_all(&http, &topic, "undecodable=json").0.len(), 150);
}

#[test(needs_tools)]
fn the_table_is_paged_in_a_browser() {
    let site = Site::single();
    let topic = create(&site, "1");
    let records = (0..101).map(|key| json!({"partition": 0, "key": format!("k{key:03}"), "value": MARKUP}));
    produce(&site, &topic, &Vec::from_iter(records));
    let mut browser = Browser::at(&site);
    browser.open(&format!("/ui/topics/{topic}/records"));
    browser.click("Table");
    browser.sees("k099");
    browser.click("Next keys");
    browser.sees("k100");
    assert_eq!((browser.count("details.record"), browser.count("main img")), (1, 0));
    browser.look("table");
}
