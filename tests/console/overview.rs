//! Tests of the overview, of the history that nodes keep, and of the pages and actions for nodes and moves.

use client::{BrokerId, Client, ClientConfig, ErrorCode, Mechanism, Password, Sasl, ScramHash, TopicPartition};
use harness::{signal, unique};
use rustix::process::Signal;
use serde_json::{Value, json};
use testkit::{wait_for, wait_until};

use crate::browser::Browser;
use crate::site::{Http, Site, password_of};

/// Drives the overview, the pages of the cluster and of a node, and the switches of the balancer.
pub fn tour(site: &Site, browser: &mut Browser) {
    let topic = unique("overview");
    fill(site, &topic, 20);
    browser.open("/ui/");
    browser.sees("The cluster is healthy");
    browser.sees("Produce latency");
    browser.click("Node 1");
    browser.sees("Changed settings");
    browser.open("/ui/cluster");
    browser.sees("metadata.version");
    browser.click("Links");
    browser.sees("This cluster has no links");
    browser.click("Events");
    browser.sees("node 1 has registered");
    browser.open(&format!("/ui/events?topic={topic}&since=1h"));
    browser.sees(&format!("created topics: {topic}"));
    browser.open("/ui/cluster");
    let balancer = || site.json(&["cluster"])[0]["balancer"].clone();

    browser.click("Set mode");
    browser.fill("Balance", "off");
    browser.apply("Set mode");
    assert_eq!(balancer()["mode"], "off");
    browser.click("Pause balancer");
    browser.apply("Pause balancer");
    assert_eq!(balancer()["paused_by_operator"], true);
    browser.click("Resume");
    browser.apply("Resume balancer");
    assert_eq!(balancer()["paused_by_operator"], false);
    browser.open("/ui/actions/cancel-moves");
    browser.apply("Cancel moves");
    assert_eq!(balancer()["paused_by_operator"], true);
    site.ottla(&["cluster", "balance", "--resume"], b"");

    // The topic has a replica on each node.
    browser.open("/ui/actions/drain-node?node=1");
    browser.sees("can't keep all its replicas");
    browser.open("/ui/actions/cancel-drain?node=1");
    browser.apply("Cancel drain");
    browser.sees("can get new partitions again");

    site.ottla(&["cluster", "balance", "--apply"], b"");
    browser.open("/ui/cluster");
    browser.click("Balance");
    browser.sees("Preferred leaders");
    browser.open("/ui/actions/elect-preferred-leaders");
    browser.apply("Elect preferred leaders");
    assert_eq!(site.json(&["cluster", "balance"])[0]["elections"], 0);
}

/// The tours can't do this, because their topics have a replica on each node.
#[test(needs_tools)]
fn a_node_is_drained_in_the_browser() {
    let mut site = Site::single();
    site.add_node(&[]);
    site.ottla(&["topic", "create", "orders", "-p", "2", "-r", "1"], b"");
    let mut browser = Browser::at(&site);
    browser.open("/ui/actions/drain-node?node=2");
    browser.sees("1 partition will leave node 2");
    browser.apply("Drain node");
    wait_until("node 1 leads all partitions", || {
        let described = site.json(&["topic", "describe", "orders"]);
        described[0]["partitions"].as_array().unwrap().iter().all(|partition| partition["leader"] == 1)
    });
}

#[test]
fn a_new_cluster_says_how_to_begin_and_then_shows_its_traffic_and_lag() {
    let site = Site::single();
    let (http, admin) = (site.http(), site.client().admin());
    assert_eq!(http.json("/")["health"]["tone"], "good");
    assert!(http.get("/ui/").text.contains("ottla topic create greetings"));

    fill(&site, "orders", 100);
    commit(&site, "readers", "orders", 40);
    site.ottla(&["consume", "orders"], b"");
    let history = wait_for("the history has the lag and the read", || {
        let history = site.block_on(admin.describe_history(BrokerId(1), &["readers", "missing"])).unwrap();
        let has_read = history.steps.iter().any(|step| step.bytes_out > 0);
        (has_read && history.steps.last()?.lag == Some(60)).then_some(history)
    });
    let sum = |count: fn(&client::HistoryStep) -> u64| history.steps.iter().map(count).sum::<u64>();
    assert_eq!(sum(|step| step.records_in), 100, "the records of __consumer_offsets don't count");
    assert_eq!(sum(|step| step.bytes_out), sum(|step| step.bytes_in));
    assert_eq!(history.groups[0].1.as_ref().unwrap().last().unwrap().1, Some(60));
    assert_eq!(history.groups[1].1, Ok(Vec::new()));
    let too_many = site.block_on(admin.describe_history(BrokerId(1), &["readers"; 101]));
    assert_eq!(too_many.unwrap_err().code(), Some(ErrorCode::INVALID_REQUEST));

    let overview = http.json("/");
    assert_eq!((&overview["topics"]["count"], &overview["groups"]), (&json!(1), &json!(1)));
    assert!(points(&overview).iter().any(|point| point["produce_p99_ms"].as_f64() > Some(0.0)), "{overview}");
    assert!(overview["disks"][0]["log_dirs"][0]["free_bytes"].as_u64() > Some(0), "{overview}");
    assert!(!http.get("/ui/").text.contains("greetings"));
    let settings = http.json("/nodes/1")["settings"].to_string();
    assert!(settings.contains("offsets.topic.num.partitions") && !settings.contains("log.segment.bytes"), "{settings}");
    assert_eq!([http.get("/api/v1/nodes/9").status, http.get("/api/v1/nodes/x").status], [404, 400]);
}

#[test]
fn a_node_that_measures_no_lag_shows_none() {
    let site = Site::single_with(&["--set", "ottla.metrics.lag.max.series=0"]);
    fill(&site, "orders", 3);
    commit(&site, "readers", "orders", 1);
    let point = wait_for("there is a point", || points(&site.http().json("/")).pop());
    assert_eq!(point["lag"], Value::Null);
    let refused = site.block_on(site.client().admin().lag_history("readers")).unwrap_err();
    assert!(refused.to_string().contains("ottla.metrics.lag.max.series"), "{refused}");
}

#[test(long)]
fn users_see_what_they_may_and_failed_nodes_are_unknown() {
    let mut site = Site::three_with_logins();
    // Three partitions, so that the coordinator has to ask other leaders.
    for (topic, committed) in [("orders", 1), ("salaries", 0)] {
        site.ottla(&["topic", "create", topic, "-p", "3", "-r", "3"], b"");
        for partition in ["0", "1", "2"] {
            site.ottla(&["produce", topic, "--partition", partition], b"a\nb\n");
        }
        commit(&site, "readers", topic, committed);
    }
    let http = site.http();
    wait_until("the sum has the lag", || points(&http.json("/")).last().is_some_and(|point| point["lag"] == 9));
    check_rights(&site);

    let frozen = &site.nodes[2];
    signal(frozen, Signal::STOP);
    let overview = wait_for("the frozen node is named", || {
        Some(http.json("/")).filter(|overview| overview["health"]["problems"][0]["node"] == 3)
    });
    assert_eq!(overview["history"]["unknown_nodes"][0]["node"], 3, "{overview}");
    assert!(points(&overview).iter().all(|point| point["missing_nodes"].as_array().unwrap().contains(&json!(3))));
    assert_eq!(overview["disks"][2]["log_dirs"]["unknown"]["status"], 503, "{overview}");

    site.nodes[1].kill();
    site.nodes[2].kill();
    let overview = wait_for("the loss of the quorum is known", || {
        Some(http.json("/")).filter(|overview| overview["health"]["summary"] == "The cluster has no quorum.")
    });
    assert!(overview["health"]["problems"][0]["advice"].as_str().unwrap().contains("2 of 3 controllers must run"));
    assert_eq!(
        (&overview["topics"]["unknown"]["status"], &overview["nodes"][0]["leaders"]),
        (&json!(503), &json!(null))
    );
    assert!(!points(&overview).is_empty(), "the remaining node tells its history: {overview}");
    assert_eq!(http.act("pause-balancer", json!({})).status, 503);
}

/// Checks what a user without permissions sees, and one who may describe the group `readers` and one of its topics.
fn check_rights(site: &Site) {
    let nobody = site.http_as("nobody");
    let overview = nobody.json("/");
    assert_eq!(overview["health"]["tone"], "unknown", "{overview}");
    for part in [&overview["history"], &overview["disks"], &nobody.json("/cluster")["moves"]] {
        assert_eq!(part["unknown"]["status"], 403, "{part}");
    }
    assert_eq!(overview["nodes"][0]["replicas"], Value::Null);
    assert_eq!(nobody.act("drain-node", json!({"node": 2})).status, 403);

    let login =
        Sasl::with_password(Mechanism::Scram(ScramHash::Sha512), "nobody".into(), Password::new(password_of("nobody")));
    let client = Client::unconnected(site.nodes[0].bootstrap(), ClientConfig::default(), Some(login), None);
    let admin = client.unwrap().admin();
    let refused = site.block_on(admin.describe_history(BrokerId(1), &[])).unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
    let lag = || site.block_on(admin.lag_history("readers"));
    assert_eq!(lag().unwrap_err().code(), Some(ErrorCode::GROUP_AUTHORIZATION_FAILED));
    site.ottla(&["acl", "add", "--user", "nobody", "--do", "describe", "--topic", "orders", "--group", "readers"], b"");
    let (_, of_orders) = wait_for("the ACLs apply", || lag().ok()?.pop());
    assert_eq!(of_orders, Some(3));
}

#[test]
fn actions_and_their_commands_move_replicas_and_leaders() {
    // Otherwise the controller itself elects a new node where it is preferred, 2 s after it has joined.
    let no_failback = ["--set", "auto.leader.rebalance.enable=false"];
    let mut site = Site::single_with(&no_failback);
    site.add_node(&no_failback);
    let http = site.http();
    let balancer = || http.json("/cluster")["balancer"].clone();
    http.act("set-balancer-mode", json!({"mode": "continuous"})).ok();
    assert_eq!(balancer()["mode"], "continuous");
    run_shown(&site, &http, "set-balancer-mode", json!({"mode": "off"}));
    assert_eq!(balancer()["mode"], "off");
    assert_eq!(http.act("set-balancer-mode", json!({"mode": "always"})).status, 400);
    check_elections(&site, &http);

    // At this rate no move ends.
    site.ottla(&["config", "alter", "--broker-defaults", "--set", "ottla.reassignment.bytes.per.second=1"], b"");
    site.ottla(&["topic", "create", "large", "-p", "2", "-r", "1"], b"");
    for partition in ["0", "1"] {
        site.ottla(&["produce", "large", "--partition", partition], (" ".repeat(600_000) + "\n").repeat(6).as_bytes());
    }
    let moves = || http.json("/cluster")["moves"].clone();
    let node = json!({"node": 2});
    assert_eq!(http.act("drain-node", json!({"node": 7})).status, 404);
    http.act("drain-node", node.clone()).ok();
    let moving = wait_for("the move has a size", || {
        Some(moves()["partitions"][0].clone()).filter(|moving| moving["total_bytes"].as_u64() > Some(3_600_000))
    });
    assert_eq!((&moving["topic"], &moving["from"], &moving["to"]), (&json!("large"), &json!([2]), &json!([1])));
    assert_eq!(http.act("elect-preferred-leaders", json!({})).status, 409);

    run_shown(&site, &http, "cancel-moves", json!({}));
    wait_until("the move has ended", || moves()["total"] == 0);
    assert_eq!(http.act("drain-node", node.clone()).status, 409, "the balancer is paused");
    run_shown(&site, &http, "cancel-drain", node.clone());
    run_shown(&site, &http, "resume-balancer", json!({}));
    assert_eq!((&balancer()["draining"], &balancer()["is_paused_by_operator"]), (&json!([]), &json!(false)));
    run_shown(&site, &http, "drain-node", node.clone());
    wait_until("the move runs again", || moves()["total"] == 1);
    http.act("cancel-drain", node).ok();
    wait_until("the drain has ended", || moves()["total"] == 0 && http.json("/nodes/2")["is_cordoned"] == false);
    run_shown(&site, &http, "pause-balancer", json!({}));
    assert_eq!(balancer()["is_paused_by_operator"], true);
}

/// Elects preferred leaders by the action and by its command, in a topic that is deleted afterwards.
fn check_elections(site: &Site, http: &Http) {
    let admin = site.client().admin();
    site.ottla(&["topic", "create", "led", "-p", "2", "-r", "2"], b"");
    let elections = || http.json("/cluster/balance")["elections"].clone();
    for by_command in [false, true] {
        let topic = site.block_on(admin.describe_topics(&["led"])).unwrap().remove(0).1.unwrap();
        let follower_first = |one: &client::Partition| {
            let partition = TopicPartition { topic: "led".to_owned(), partition: one.index };
            (partition, vec![BrokerId(3 - one.leader.0), one.leader])
        };
        site.block_on(admin.reassign(&topic.partitions.iter().map(follower_first).collect::<Vec<_>>())).unwrap();
        wait_until("both leaders are not the preferred ones", || elections() == 2);
        match by_command {
            true => run_shown(site, http, "elect-preferred-leaders", json!({})),
            false => assert_eq!(http.act("elect-preferred-leaders", json!({})).ok()["plan"]["elections"], 2),
        }
        wait_until("both leaders are the preferred ones", || elections() == 0);
        for address in site.client().bootstrap() {
            wait_until("each node knows the new leaders", || {
                let told = site.block_on(admin.at(address).describe_topics(&["led"])).unwrap().remove(0).1.unwrap();
                told.partitions.iter().all(|one| one.leader == one.replicas[0])
            });
        }
    }
    let refused = http.act("drain-node", json!({"node": 2}));
    assert!(refused.status == 409 && refused.text.contains("can't keep all its replicas"), "{}", refused.text);
    site.block_on(admin.delete_topics(&["led"])).unwrap();
}

#[test(needs_tools)]
fn the_page_of_links_shows_lag_and_accidents() {
    let (source, profiles) = (Site::single(), tempfile::tempdir().unwrap());
    let profile = format!("bootstrap.servers={}", source.nodes[0].bootstrap());
    std::fs::write(profiles.path().join("old.properties"), profile).unwrap();
    let site = Site::single_with(&["--set", &format!("ottla.link.profiles.dir={}", profiles.path().display())]);
    ["orders", "payments"].into_iter().for_each(|topic| fill(&source, topic, 3));
    site.json(&["link", "create", "old", "--topics", ".*", "--checkpoint-interval", "200ms"]);
    site.json(&["link", "wait", "old"]);
    let link = || site.http().json("/links")["links"][0].clone();
    assert_eq!(link()["lag_records"], 0);
    source.json(&["topic", "delete", "payments"]);
    wait_until("the mirror stops", || link()["mirrors"][1]["stopped"] == "deleted");
    assert_eq!(link()["lag_records"], Value::Null);
    let mut browser = Browser::at(&site);
    browser.open("/ui/links");
    browser.sees("the source no longer has the topic");
    browser.look("links");
    browser.click("orders");
    assert_eq!(browser.path(), "/ui/topics/orders");
}

/// Runs the command that the preview of an action shows.
fn run_shown(site: &Site, http: &Http, action: &str, mut values: Value) {
    values["preview"] = true.into();
    site.shell(http.act(action, values).ok()["command"].as_str().unwrap());
}

/// Creates a topic with one partition and a replica on each node, and writes `records` to it.
fn fill(site: &Site, topic: &str, records: usize) {
    site.ottla(&["topic", "create", topic, "-p", "1", "-r", &site.nodes.len().to_string()], b"");
    site.ottla(&["produce", topic], "record\n".repeat(records).as_bytes());
}

fn commit(site: &Site, group: &str, topic: &str, offset: i64) {
    site.ottla(&["group", "reset", group, "--topic", topic, "--to-offset", &offset.to_string(), "--execute"], b"");
}

fn points(overview: &Value) -> Vec<Value> {
    overview["history"]["points"].as_array().cloned().unwrap_or_default()
}
