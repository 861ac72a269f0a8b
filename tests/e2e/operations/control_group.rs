//! A node takes its threads and memory budgets from the limits of its control group.

use harness::tools::require;
use harness::{Broker, BrokerPlacement, ottla_binary, repository_path};

use crate::cluster::ended;

fn start_limited(settings: &[&str]) -> Broker {
    require("unshare", &["--mount", "true"]);
    let mut node = Broker::unstarted(BrokerPlacement::default());
    node.set_binary(repository_path("tests/e2e/operations/control_group.sh"));
    node.set_environment(vec![("LIMITED_BINARY", ottla_binary().into())]);
    node.set_options(settings.iter().flat_map(|setting| ["--set", setting]).map(str::to_owned).collect());
    node.start_again();
    node
}

#[track_caller]
fn assert_sizes(node: &Broker, loops: usize, request_bytes: u64, cleaner_bytes: u64) {
    let running = || node.threads().iter().filter(|thread| thread.name.starts_with("loop-")).count();
    assert_eventually!(running() == loops, "the node has another number of event loops");
    let (_, configs) = ended(node, &["config", "describe", "--broker", "1", "--all"]);
    for (key, bytes) in [("queued.max.request.bytes", request_bytes), ("log.cleaner.dedupe.buffer.size", cleaner_bytes)]
    {
        let value = configs.lines().find_map(|line| line.trim_start().strip_prefix(key)?.split_whitespace().next());
        assert_eq!(value, Some(&*bytes.to_string()), "{key}: {configs}");
    }
}

#[test(needs_root)]
fn threads_and_budgets_follow_the_limits_unless_they_are_set() {
    assert_sizes(&start_limited(&[]), 1, 64 << 20, 32 << 20);
    let set =
        ["num.network.threads=3", "queued.max.request.bytes=300000000", "log.cleaner.dedupe.buffer.size=200000000"];
    assert_sizes(&start_limited(&set), 3, 300_000_000, 200_000_000);
}
