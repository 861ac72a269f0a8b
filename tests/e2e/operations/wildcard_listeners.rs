//! Tests of listeners on all interfaces. Kafka's take IPv4 and IPv6, also with the host 0.0.0.0, because Java binds
//! each wildcard address as `::`.

use std::net::{TcpListener, TcpStream};

use harness::broker_process::{BrokerProcess, wrapped};
use harness::connection::Connection;
use harness::tools::{output_of, require, run};
use harness::{Broker, PATIENCE, serve};

use super::http::{address_in, get};
use super::small_batch;
use crate::cli::ottla;

/// A Python program that runs its arguments as on a kernel without IPv6. Its seccomp filter fails `socket(AF_INET6)`
/// with `EAFNOSUPPORT`.
const WITHOUT_IPV6: &str = r#"
import ctypes, errno, os, socket, struct, sys
LOAD, SKIP_UNLESS, RETURN, SOCKET = 0x20, 0x15, 0x06, {"x86_64": 41, "aarch64": 198}[os.uname().machine]
steps = [(LOAD, 0, 0, 0), (SKIP_UNLESS, 0, 3, SOCKET), (LOAD, 0, 0, 16), (SKIP_UNLESS, 0, 1, socket.AF_INET6),
         (RETURN, 0, 0, 0x50000 | errno.EAFNOSUPPORT), (RETURN, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
prctl, NO_NEW_PRIVS, SECCOMP, FILTER = ctypes.CDLL(None).prctl, 38, 22, 2
assert prctl(NO_NEW_PRIVS, 1, 0, 0, 0) == 0
assert prctl(SECCOMP, FILTER, struct.pack("HP", len(steps), ctypes.addressof(code))) == 0
os.execv(sys.argv[1], sys.argv[1:])
"#;

/// Returns a socket on a free port of `::1`. Ends the test as not run if the machine lacks IPv6.
fn require_ipv6() -> TcpListener {
    TcpListener::bind("[::1]:0").unwrap_or_else(|error| testkit::cannot_run(format!("no IPv6: {error}")))
}

/// Returns `host` with the port of `address`.
fn at(host: &str, address: &str) -> String {
    format!("{host}:{}", address.rsplit_once(':').unwrap().1)
}

#[test]
fn listeners_on_all_interfaces_take_ipv4_and_ipv6() {
    require_ipv6();
    for (host, reported) in [("", "0.0.0.0:"), ("0.0.0.0", "0.0.0.0:"), ("[::]", "[::]:")] {
        let node = Broker::own(&["--set", &format!("listeners=PLAINTEXT://{host}:0"), "--metrics", "0.0.0.0:0"]);
        let metrics = address_in(&node.stderr()).unwrap();
        assert!(node.bootstrap().starts_with(reported) && metrics.starts_with("0.0.0.0:"), "{}", node.ready_line());
        for client in ["127.0.0.1", "[::1]"] {
            assert!(!Connection::to(&at(client, node.bootstrap())).api_versions().is_empty());
            assert_eq!(get(&at(client, &metrics), "/health").0, 200);
        }
    }
}

#[test]
fn a_client_of_ipv4_keeps_its_address_in_acls_limits_and_the_log() {
    require_ipv6();
    let port = harness::unused_port();
    let settings = [
        format!("listeners=PLAINTEXT://:{port}"),
        format!("advertised.listeners=PLAINTEXT://[::1]:{port}"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned(),
        "allow.everyone.if.no.acl.found=true".to_owned(),
    ];
    let node = Broker::own(&settings.iter().flat_map(|setting| ["--set", setting]).collect::<Vec<_>>());
    let [by_ipv4, by_ipv6] = ["127.0.0.1", "[::1]"].map(|host| at(host, node.bootstrap()));
    let on = |line: &str| output_of(&mut ottla(&node, &line.split(' ').collect::<Vec<_>>()), b"");
    on("topic create orders --partitions 1");
    on("acl add --user ANONYMOUS --do write --topic orders --host 127.0.0.1");
    let produce = |address| Connection::to(address).produce("orders", 0, small_batch());
    assert_eq!(produce(&by_ipv4), Ok(0));
    assert_eq!(produce(&by_ipv6), Err("TopicAuthorizationFailed".to_owned()));

    Connection::to(&by_ipv4).send(&[0xff; 8]).unwrap();
    assert_eventually!(node.stderr().contains("peer=127.0.0.1:"), "{}", node.stderr());
    assert!(!node.stderr().contains("::ffff:"), "{}", node.stderr());

    on("config alter --broker 1 --set max.connections.per.ip.overrides=127.0.0.1:0");
    assert_eventually!(Connection::to(&by_ipv4).closes_within(PATIENCE / 10), "the limit doesn't hold");
    assert!(!Connection::to(&by_ipv6).api_versions().is_empty());
}

#[test]
fn a_port_that_is_taken_in_ipv6_stops_the_start() {
    let (taken, home) = (require_ipv6(), tempfile::tempdir().unwrap());
    let port = taken.local_addr().unwrap().port();
    let refused = run(&mut serve(&home.path().join("data"), &["--listen", &format!("0.0.0.0:{port}")]), b"");
    let message = String::from_utf8(refused.stderr).unwrap();
    assert!(refused.status.code() == Some(1) && message.contains(&format!("port {port} is taken")), "{message}");
}

#[test(needs_tools)]
fn listeners_on_all_interfaces_open_on_a_machine_without_ipv6() {
    require("python3", &["--version"]);
    let home = tempfile::tempdir().unwrap();
    let command = serve(&home.path().join("data"), &["--set", "listeners=PLAINTEXT://:0", "--metrics", "0.0.0.0:0"]);
    let log = home.path().join("log");
    let node = BrokerProcess::spawn(&mut wrapped(&["python3", "-c", WITHOUT_IPV6], command), &log).unwrap();
    let address = node.wait_until_ready(PATIENCE).unwrap().address;
    assert!(!Connection::to(&at("127.0.0.1", &address)).api_versions().is_empty());
    assert!(TcpStream::connect(at("[::1]", &address)).is_err(), "the filter has no effect");
    let metrics = address_in(&std::fs::read_to_string(log).unwrap()).unwrap();
    assert_eq!(get(&at("127.0.0.1", &metrics), "/health").0, 200);
}
