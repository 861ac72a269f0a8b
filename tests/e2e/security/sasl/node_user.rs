//! Tests that nobody changes or removes the user as whom a node logs in, and that the steps in the refusal work.

use client::{Client, ClientConfig, ErrorCode, Mechanism, Password, Sasl, ScramHash};
use harness::Broker;
use harness::tools::run;

use super::{ADMIN, ADMIN_PASSWORD, ottla_as, password_file};
use crate::replication::SETTINGS;

const NODE: (&str, &str) = (ADMIN, ADMIN_PASSWORD);
const SECOND: (&str, &str) = ("node-b", "s3cret-of-b");

/// Returns the options of a node that logs in as `user`, with a password file in `home`.
fn options(home: &tempfile::TempDir, (user, password): (&str, &str), more: &[&str]) -> Vec<String> {
    let file = password_file(home.path(), user, password).display().to_string();
    let settings = SETTINGS.iter().flat_map(|setting| ["--set", setting]);
    let login = ["--login", "--as", user, "--password-file", &file];
    settings.chain(login).chain(more.iter().copied()).map(str::to_owned).collect()
}

fn start(options: &[String]) -> Broker {
    Broker::own(&options.iter().map(String::as_str).collect::<Vec<_>>())
}

fn restart(node: &mut Broker, options: Vec<String>) {
    assert!(node.stop().success());
    node.set_options(options);
    node.start_again();
}

/// Runs a command as `user`, and returns what it has printed, as an error if it has failed.
fn attempt(node: &Broker, user: (&str, &str), words: &str, input: &str) -> Result<String, String> {
    let mut command = ottla_as(user, node, &words.split(' ').collect::<Vec<_>>());
    let ended = run(command.env("OTHER", "s3cret-other").env("OWN", ADMIN_PASSWORD), input.as_bytes());
    let printed = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
    if ended.status.success() { Ok(printed) } else { Err(printed) }
}

#[track_caller]
fn assert_refused(result: Result<String, String>, node: i32) {
    let error = result.unwrap_err();
    assert!(error.contains(&format!("node {node} logs in as this user")) && error.contains("(2) restart"), "{error}");
}

#[test]
fn no_route_changes_the_user_of_a_single_node_and_a_restart_does() {
    let home = tempfile::tempdir().unwrap();
    let mut node = start(&options(&home, NODE, &[]));
    attempt(&node, NODE, "user add alice", "s3cret-of-alice").unwrap();
    let file = |entry: &str| format!("topics: [{{name: new}}]\nusers: [{{name: admin, {entry}}}]");
    // At first only the node's settings have the user, and then the cluster stores it too.
    for _ in 0..2 {
        let before = attempt(&node, NODE, "export", "");
        assert_refused(attempt(&node, NODE, "user add admin", "s3cret-other"), 1);
        assert_refused(attempt(&node, NODE, "user remove alice admin", ""), 1);
        assert_refused(attempt(&node, NODE, "apply - --set-passwords", &file("password: {env: OTHER}")), 1);
        assert_refused(attempt(&node, NODE, "apply - --allow deletion,lockout", &file("delete: true")), 1);
        assert_eq!(attempt(&node, NODE, "export", ""), before);
        attempt(&node, NODE, "apply - --set-passwords", "users: [{name: admin, password: {env: OWN}}]").unwrap();
    }

    // The broker itself refuses, so Kafka's tools get the same error.
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let login = Sasl::with_password(Mechanism::Scram(ScramHash::Sha512), ADMIN.into(), Password::new(NODE.1));
        let admin = Client::connect_as(node.bootstrap(), ClientConfig::default(), login, None).await.unwrap().admin();
        let mut of_backup = admin.export_scram_credentials().await.unwrap();
        of_backup.retain(|credential| credential.user == "alice");
        of_backup.iter_mut().for_each(|credential| credential.user = ADMIN.to_owned());
        for result in [
            admin.set_scram_password(ADMIN, &[ScramHash::Sha256], &Password::new("s3cret-other")).await,
            admin.remove_scram_credentials(ADMIN, &[ScramHash::Sha256]).await,
            admin.import_scram_credentials(&of_backup, true).await,
        ] {
            assert_eq!(result.unwrap_err().code(), Some(ErrorCode::POLICY_VIOLATION));
        }
    });

    let rotated = (ADMIN, "s3cret-other");
    restart(&mut node, options(&home, rotated, &[]));
    attempt(&node, rotated, "user add admin", rotated.1).unwrap();
    assert!(attempt(&node, NODE, "topic list", "").unwrap_err().contains("invalid credentials"));
}

#[test]
fn a_user_stays_until_the_last_node_logs_in_as_another() {
    let home = tempfile::tempdir().unwrap();
    let first = start(&options(&home, NODE, &[]));
    for (user, password) in [NODE, SECOND] {
        attempt(&first, NODE, &format!("user add {user}"), password).unwrap();
    }
    let join = ["--join", first.bootstrap(), "--set", "process.roles=broker"];
    let mut second = start(&options(&home, NODE, &join));
    restart(&mut second, options(&home, SECOND, &join));
    // The controller knows this user only from the connections of node 2.
    for node in [&first, &second] {
        assert_refused(attempt(node, NODE, "user remove node-b", ""), 2);
        assert_refused(attempt(node, NODE, "user add node-b", "s3cret-other"), 2);
        assert_refused(attempt(node, NODE, "user remove admin", ""), 1);
    }

    restart(&mut second, options(&home, NODE, &join));
    attempt(&second, NODE, "user remove node-b", "").unwrap();
    for node in [&first, &second] {
        assert_eventually!(attempt(node, SECOND, "topic list", "").is_err(), "the old password is still valid");
    }
}
