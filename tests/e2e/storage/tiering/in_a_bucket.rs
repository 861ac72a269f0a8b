//! A tiered topic in a real S3 server, behind a proxy that causes faults.

use std::collections::HashSet;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, RwLock};

use harness::http_proxy::{self, ProxiedRequest, response};
use harness::s3_server::{S3Server, SECRET};

use super::*;

/// Starts a proxy that loses the first response to each write, and spoils some reads of records. All requests hang
/// while `gate` is locked. Returns the proxy's URL.
fn start_proxy(server: &S3Server, gate: Arc<RwLock<()>>) -> String {
    let (seen, reads) = (Mutex::new(HashSet::new()), AtomicUsize::new(0));
    http_proxy::start(server.port, move |request| {
        drop(gate.read());
        let (mut whole, line) = (request.forward(), request.head.lines().next().unwrap().to_owned());
        if request.is("GET", ".log ") {
            match reads.fetch_add(1, Relaxed) % 4 {
                0 => whole = response(503, "<Error><Code>SlowDown</Code></Error>"),
                2 => whole.truncate(whole.len() - 9),
                _ => {}
            }
        } else if !request.is("GET", "") && seen.lock().unwrap().insert((line, request.body)) {
            whole.clear();
        }
        whole
    })
}

fn start_broker(server: &S3Server, proxy_url: String) -> Broker {
    let variables = server.variables().into_iter().chain([("AWS_ENDPOINT_URL", proxy_url)]);
    let mut broker = Broker::unstarted(Default::default());
    broker.set_environment(variables.map(|(name, value)| (name, value.into())).collect());
    broker.set_options(options("s3://backups/tier", &[]));
    broker.start_again();
    broker
}

fn listing(server: &S3Server) -> String {
    String::from_utf8(server.request("GET", "?list-type=2&prefix=tier/", b"").unwrap()).unwrap()
}

#[test(needs_tools)]
fn a_topic_outlasts_lost_responses_and_a_hanging_store_and_leaves_no_object() {
    let (server, gate) = (S3Server::start(), Arc::new(RwLock::new(())));
    let mut broker = start_broker(&server, start_proxy(&server, gate.clone()));
    Connection::open(&broker).create_topic_with("t", 1, &TIERED);
    write(&broker, "t", 0..3);
    await_status(&broker, "t", "earliest_local", 3);

    let closed = gate.write().unwrap();
    write(&broker, "t", 3..5);
    await_report(&broker, 1, "s3://backups/tier");
    assert!(broker.stop().success());
    broker.start_again();
    write(&broker, "t", 5..6);
    assert_reads(&broker, "t --from 3", 3..6);
    drop(closed);
    await_status(&broker, "t", "earliest_local", 6);
    assert_reads(&broker, "t", 0..6);

    succeed(&broker, "topic fork t copy");
    succeed(&broker, "topic delete --now t");
    await_status(&broker, "copy", "borrowed_bytes", 0);
    succeed(&broker, "tier download copy");
    assert_eventually!(
        listing(&server).matches("<Key>").count() == 2,
        "more than marker and claim is left: {}",
        listing(&server)
    );
    assert_reads(&broker, "copy", 0..6);
    assert!(!broker.stderr().contains(SECRET));
}

#[test(needs_tools)]
fn a_download_that_breaks_off_continues_where_it_was() {
    let server = S3Server::start();
    let proxy = http_proxy::start(server.port, |request| {
        let mut whole = request.forward();
        whole.truncate(300_000);
        whole
    });
    let broker = start_broker(&server, proxy);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    connection.produce("t", 0, batch::encode(Identity::NONE, &[Record::of("0".repeat(900_000) + "7")])).unwrap();
    move_to_store(&broker, "t");
    assert_reads(&broker, "t", [7]);
}

#[test(needs_tools)]
fn an_upload_that_outlasts_the_cleanup_of_its_topic_is_removed() {
    let (server, steps) = (S3Server::start(), Arc::new(AtomicUsize::new(0)));
    let of_proxy = Arc::clone(&steps);
    let proxy = http_proxy::start(server.port, move |request| {
        if !request.is("PUT", ".log ") {
            return request.forward();
        }
        of_proxy.fetch_max(1, Relaxed);
        testkit::wait_until("the cleanup has ended", || of_proxy.load(Relaxed) >= 2);
        let response = request.forward();
        of_proxy.store(3, Relaxed);
        response
    });
    let broker = start_broker(&server, proxy);
    Connection::open(&broker).create_topic_with("t", 1, &TIERED);
    write(&broker, "t", 0..1);
    testkit::wait_until("the upload has begun", || steps.load(Relaxed) == 1);
    succeed(&broker, "topic delete --now t");
    testkit::wait_until("the cleanup", || broker.stderr().contains("deleted the records in tiered storage"));
    steps.store(2, Relaxed);
    testkit::wait_until("the upload has arrived", || steps.load(Relaxed) == 3);
    assert_eventually!(!listing(&server).contains("/0/"), "objects are left: {}", listing(&server));
}

#[test(needs_tools)]
fn a_store_may_want_etags_without_quotes_as_ceph_does() {
    let server = S3Server::start();
    let like_ceph =
        |one: ProxiedRequest| if one.head.contains("if-match: \"") { response(412, "") } else { one.forward() };
    let broker = start_broker(&server, http_proxy::start(server.port, like_ceph));
    Connection::open(&broker).create_topic_with("t", 1, &TIERED);
    write(&broker, "t", 0..3);
    await_status(&broker, "t", "earliest_local", 3);
    assert_reads(&broker, "t", 0..3);
}

/// Each change of the manifest seems to have lost a race, which is no error by itself.
#[test(needs_tools)]
fn uploads_that_make_no_progress_are_a_finding() {
    let (server, gate, reads) = (S3Server::start(), Arc::new(AtomicUsize::new(0)), AtomicUsize::new(0));
    let is_racing = Arc::clone(&gate);
    let proxy =
        http_proxy::start(server.port, move |one| match is_racing.load(Relaxed) > 0 && one.is("", "manifest") {
            true if one.is("PUT", "") => response(412, ""),
            true => {
                let mut whole = one.forward();
                let tag = whole.windows(7).position(|bytes| bytes.eq_ignore_ascii_case(b"etag: \"")).unwrap() + 7;
                whole[tag..tag + 8].copy_from_slice(format!("{:08}", reads.fetch_add(1, Relaxed)).as_bytes());
                whole
            }
            false => one.forward(),
        });
    let broker = start_broker(&server, proxy);
    Connection::open(&broker).create_topic_with("t", 1, &TIERED);
    write(&broker, "t", 0..1);
    await_status(&broker, "t", "earliest_local", 1);
    gate.store(1, Relaxed);
    write(&broker, "t", 1..3);
    await_report(&broker, 1, "each attempt ends before the manifest lists them");
    gate.store(0, Relaxed);
    await_status(&broker, "t", "earliest_local", 3);
    await_report(&broker, 0, "");
}
