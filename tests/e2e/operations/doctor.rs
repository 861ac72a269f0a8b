//! Tests that `ottla doctor` finds problems, such as a port in use or damaged data, and suggests solutions. The command
//! must change nothing.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use harness::tools::run;
use harness::{Broker, ottla_binary};
use serde_json::Value;

/// Runs `ottla doctor --json` with `options`, and returns its exit code and its findings.
fn doctor(options: &[&str]) -> (i32, Vec<Value>) {
    let ended = run(Command::new(ottla_binary()).args(["doctor", "--json"]).args(options), b"");
    let out = String::from_utf8(ended.stdout).unwrap();
    (ended.status.code().unwrap(), out.lines().map(|line| serde_json::from_str(line).expect(line)).collect())
}

/// Returns the texts of the findings of `ottla doctor` with this severity and subject, one a line.
fn texts(findings: &[Value], severity: &str, subject: &str) -> String {
    let of = findings.iter().filter(|finding| finding["severity"] == severity && finding["subject"] == subject);
    of.map(|finding| format!("{}\n", finding["text"].as_str().unwrap())).collect()
}

#[test]
fn a_machine_without_problems_passes() {
    let home = tempfile::tempdir().unwrap();
    let data = home.path().join("data");
    let (code, findings) = doctor(&["--data", data.to_str().unwrap(), "--listen", "127.0.0.1:0"]);
    assert_eq!(code, 0, "{findings:?}");
    for subject in ["config", "data", "room", "listener", "clock"] {
        assert!(!texts(&findings, "OK", subject).is_empty(), "{subject}: {findings:?}");
    }
    assert!(!data.exists(), "the doctor must not create the log directory");
    let ended = run(Command::new(ottla_binary()).args(["doctor", "--listen", "127.0.0.1:0", "--data"]).arg(&data), b"");
    assert!(String::from_utf8(ended.stdout).unwrap().starts_with("OK    config: "), "output without --json");
}

#[test]
fn a_running_broker_is_reported() {
    let mut broker = Broker::own(&[]);
    let data = broker.data_dir();
    let listen = broker.bootstrap().to_owned();
    let (code, findings) = doctor(&["--data", data.to_str().unwrap(), "--listen", &listen]);
    assert_eq!(code, 0, "{findings:?}");
    let process = format!("process {}", broker.pid());
    assert!(texts(&findings, "WARN", "lock").starts_with(&process), "{findings:?}");
    assert!(texts(&findings, "OK", "listener").contains(&process), "{findings:?}");
    broker.kill();
    let (_, findings) = doctor(&["--data", data.to_str().unwrap(), "--listen", &listen]);
    assert!(texts(&findings, "OK", "shutdown").contains("did not shut down gracefully"), "{findings:?}");
    assert!(texts(&findings, "OK", "listener").contains("free"), "{findings:?}");
}

#[test]
fn a_port_in_use_is_reported_with_its_process() {
    let home = tempfile::tempdir().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (code, findings) = doctor(&["--data", home.path().to_str().unwrap(), "--listen", &address]);
    let text = texts(&findings, "FAIL", "listener");
    assert!(code == 1 && text.contains(&format!("used by process {}", std::process::id())), "{findings:?}");
}

#[test]
fn invalid_values_and_unknown_keys_are_reported() {
    let home = tempfile::tempdir().unwrap();
    let data = home.path().to_str().unwrap();
    let (code, findings) = doctor(&["--data", data, "--set", "num.partitions=many"]);
    assert!(code == 1 && texts(&findings, "FAIL", "config").contains("num.partitions=many"), "{findings:?}");
    let (code, findings) = doctor(&["--data", data, "--listen", "127.0.0.1:0", "--set", "no.such.key=1"]);
    assert!(code == 0 && texts(&findings, "WARN", "config").contains("no.such.key"), "{findings:?}");
    let (code, findings) = doctor(&["--config", "/no/such/file"]);
    assert!(code == 1 && texts(&findings, "FAIL", "config").contains("/no/such/file"), "{findings:?}");
}

#[test]
fn an_unresolvable_advertised_address_is_reported() {
    let home = tempfile::tempdir().unwrap();
    let advertised = "advertised.listeners=PLAINTEXT://no-such-host.invalid:9092";
    let options = ["--data", home.path().to_str().unwrap(), "--listen", "127.0.0.1:0", "--set", advertised];
    let (code, findings) = doctor(&options);
    assert!(code == 1 && texts(&findings, "FAIL", "advertised").contains("no-such-host.invalid"), "{findings:?}");
}

#[test]
fn insecure_listeners_are_reported_with_the_settings_that_secure_them() {
    let home = tempfile::tempdir().unwrap();
    let password = home.path().join("password");
    std::fs::write(&password, "s3cret\n").unwrap();
    let login = ["--login", "--as", "admin", "--password-file", password.to_str().unwrap()];
    let authorizer = ["--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"];
    let warnings = |listen: &str, options: &[&str]| {
        let data = home.path().join("data").display().to_string();
        let (code, findings) = doctor(&[&["--data", &data, "--listen", listen], options].concat());
        assert_eq!(code, 0, "{findings:?}");
        ["login", "rights"].map(|subject| texts(&findings, "WARN", subject))
    };
    let (here, network) = ("127.0.0.1:0", "0.0.0.0:0");
    assert_eq!(warnings(here, &[]), ["", ""]);
    let [login_warning, rights] = warnings(network, &[]);
    assert!(login_warning.contains("can connect without a login") && rights.is_empty(), "{login_warning}{rights}");
    assert_eq!(warnings(network, &["--tls"])[0], "", "clients need a certificate");
    assert!(warnings(network, &["--tls", "--tls-anyone"])[0].contains("can connect without a login"));
    assert!(warnings(network, &login)[0].contains("can read what clients send"));
    assert!(warnings(here, &login)[1].contains("every user may do everything"));
    assert_eq!(warnings(here, &[&login[..], &authorizer].concat()), ["", ""]);
}

#[test]
fn foreign_data_and_damage_are_reported() {
    let home = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = home.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(Path::new("/"))).unwrap();
        std::fs::write(path, text).unwrap();
    };
    write("meta.properties", "version=1\nnode.id=7\ncluster.id=abc\n");
    let data = home.path().to_str().unwrap().to_owned();
    let (code, findings) = doctor(&["--data", &data, "--listen", "127.0.0.1:0"]);
    assert!(
        code == 1 && texts(&findings, "FAIL", "identity").contains("Apache Kafka broker with cluster.id=abc"),
        "{findings:?}"
    );
    write("cluster-metadata/x", "");
    write("t-0/00000000000000000000.damage", "");
    let (code, findings) = doctor(&["--data", &data, "--listen", "127.0.0.1:0"]);
    assert!(code == 1 && texts(&findings, "FAIL", "identity").contains("node.id=7"), "{findings:?}");
    assert!(texts(&findings, "WARN", "damage").contains("t-0/00000000000000000000.damage"), "{findings:?}");
}

#[test]
fn a_directory_is_tested_as_a_store_and_keeps_its_files() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("mine"), b"mine").unwrap();
    for (place, code, text) in
        [(".", 0, "OK    conditions"), ("missing", 1, "FAIL  directory"), ("gs://a", 1, "gs:// is not supported")]
    {
        let mut command = Command::new(ottla_binary());
        let ended = run(command.current_dir(&dir).args(["doctor", "--store", place]), b"");
        assert!(
            ended.status.code() == Some(code) && String::from_utf8_lossy(&ended.stdout).contains(text),
            "{ended:?}"
        );
    }
    let left: Vec<_> = crate::storage::kafka_logs::tree(dir.path()).into_keys().collect();
    assert_eq!(left, [".lock", "mine"].map(|name| dir.path().join(name)));
}

/// Runs `ottla doctor` for a new node whose tiered topics go to the directory `store`.
fn doctor_with_store(store: &Path) -> (i32, Vec<Value>) {
    let (data, url) = (tempfile::tempdir().unwrap(), format!("ottla.tier.url=file://{}", store.display()));
    doctor(&["--data", data.path().to_str().unwrap(), "--listen", "127.0.0.1:0", "--set", &url])
}

#[test]
fn the_store_of_tiered_topics_is_tested() {
    let store = tempfile::tempdir().unwrap();
    let (code, findings) = doctor_with_store(store.path());
    assert!(code == 0 && texts(&findings, "OK", "tier").contains("can rely on conditional writes"), "{findings:?}");
    let (code, findings) = doctor_with_store(&store.path().join("unmounted"));
    assert!(code == 1 && texts(&findings, "FAIL", "tier").starts_with("directory: "), "{findings:?}");
    let left: Vec<_> = store.path().read_dir().unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert!(left.iter().all(|name| name == ".lock"), "{left:?}");
}

#[test(needs_root)]
fn root_leaves_nothing_in_the_store_of_another_user() {
    let store = tempfile::tempdir().unwrap();
    std::os::unix::fs::chown(store.path(), Some(10001), None).unwrap();
    let (_, findings) = doctor_with_store(store.path());
    assert!(texts(&findings, "WARN", "tier").contains("not tested as root"), "{findings:?}");
    assert_eq!(store.path().read_dir().unwrap().count(), 0);
}
