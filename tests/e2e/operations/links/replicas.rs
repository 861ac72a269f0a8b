//! Links between clusters of several nodes, which fail.

use std::sync::Arc;

use ottla_client::links::{LinkAlteration, action};

use super::{CREATE, Profiles, bounds, catch_up, commit, committed, on, records, status, transact, until_shown, write};
use crate::client_library::{block_on, connect};
use crate::operations::http::{address_in, scrape};
use crate::replication::Nodes;

#[test(long)]
fn a_link_outlives_each_node_of_both_clusters_and_its_failover_needs_no_command() {
    let mut source = Nodes::start(3);
    let profiles = Profiles::with_old(&source.addresses());
    let mut target = Nodes::start_with(3, &["--set", &profiles.setting(), "--metrics", "127.0.0.1:0"]);
    let topic = source.create("table", &["-p", "6", "-c", "cleanup.policy=compact"]);
    on(target.running(), CREATE);
    // Aborted records leave gaps, which the followers of a compacted topic otherwise take for missed tombstones.
    target.until_in_sync(&topic);
    transact(source.running(), &topic, &["committed", "aborted", "committed", "aborted"]);
    catch_up(target.running());
    for id in 1..=3 {
        let metrics = scrape(&address_in(&target.node(id).stderr()).unwrap());
        assert_eq!(metrics.value("ottla_follower_new_copies_total", &[]), Some(0.0));
    }
    let words: Vec<String> = (0..60).map(|key| format!("{key}:value")).collect();
    for id in 1..=3 {
        [&mut source, &mut target].into_iter().for_each(|nodes| nodes.node_mut(id).kill());
        write(source.running(), &format!("{topic} -K"), &words.join(" "));
        transact(source.running(), &topic, &["aborted"]);
        commit(source.running(), "readers", &topic, id.into());
        catch_up(target.running());
        assert_eq!(committed(target.running(), "readers", &topic), Some(id.into()));
        for nodes in [&mut source, &mut target] {
            nodes.node_mut(id).start_again_there();
            [&topic, "__consumer_offsets"].into_iter().for_each(|topic| nodes.until_in_sync(topic));
        }
        source.until_in_sync("__transaction_state");
    }
    target.assert_equal_logs(&topic);

    let coordinator = status(target.running())["coordinator"].as_i64().unwrap() as i32;
    let request = LinkAlteration { name: Arc::from("old"), action: action::FAIL_OVER, gap: 7, ..Default::default() };
    block_on(async { connect(&target.addresses()).await.admin().alter_link(&request).await.unwrap() });
    target.node_mut(coordinator).kill();
    until_shown(target.running(), r#""state":"failed-over""#);
    assert_eq!(records(target.running(), &topic), records(source.running(), &topic));
    for index in 0..6 {
        assert_eq!(bounds(target.running(), &topic, index)[1], bounds(source.running(), &topic, index)[1] + 7);
    }
    write(target.running(), &format!("{topic} -K"), &words.join(" "));
}
