//! Ottla's own groups and topics, and those that only it writes to.

use serde_json::json;

use crate::browser::Browser;
use crate::groups::fixtures::{fill_queue, topic_with};
use crate::site::Site;

#[test(needs_tools)]
fn own_groups_and_topics_are_marked_and_guarded() {
    let site = Site::single();
    let mut browser = Browser::at(&site);
    guard_the_progress_of_redrives(&site, &mut browser);

    site.shell(r#"echo '"string"' > name.avsc && ottla schema register names-value name.avsc"#);
    browser.open("/ui/topics/_schemas");
    browser.sees("This is Ottla's own topic");
    browser.open("/ui/actions/produce?topic=_schemas&key=any&tombstone=true");
    browser.sees("may replace or delete a schema permanently");
    assert_eq!(browser.count(".preview"), 0);
    for action in ["delete-topic", "add-partitions"] {
        let values = json!({"topic": "__consumer_offsets", "partitions": (action == "add-partitions").then_some(9)});
        let values = values.as_object().unwrap().iter().filter(|(_, value)| !value.is_null());
        let refused = site.http().act(action, values.map(|(name, value)| (name, value.clone())).collect());
        assert!(refused.status == 400 && refused.text.contains("brokers keep groups"), "{}", refused.text);
    }

    site.ottla(&["config", "alter", "--group", "workers", "--set", "errors.deadletterqueue.topic.name=failed"], b"");
    browser.open("/ui/queue?id=workers");
    browser.sees("Mend the dead-letter topic first");
    assert!(!browser.text().contains("Start a worker"));
    site.ottla(&["config", "alter", "--group", "workers", "--set", "errors.deadletterqueue.topic.name=dlq.jobs"], b"");
    site.ottla(&["topic", "alter", "dlq.jobs", "--set", "max.message.bytes=100"], b"");
    browser.open("/ui/queue?id=workers");
    browser.sees("into which no letter fits");
}

fn guard_the_progress_of_redrives(site: &Site, browser: &mut Browser) {
    let group = "ottla-redrive.workers";
    fill_queue(site, "workers", "jobs");
    site.http().act("redrive", json!({"group": "workers"})).ok();
    // A later letter is no lag of that group.
    site.ottla(&["consume", "jobs", "--queue", "workers", "--ack", "reject", "--max", "1"], b"");
    browser.open("/ui/groups");
    browser.sees(&format!("{group} Internal"));
    browser.click(group);
    browser.sees("This is Ottla's own group.");
    assert_eq!(browser.count("main [href*='delete-group'], main .callout.warning"), 0);
    browser.open(&format!("/ui/actions/delete-group?group={group}"));
    browser.sees("runs their finished jobs again");
    for command in ["delete GROUP", "delete-offsets GROUP --topic dlq.jobs", "reset GROUP --to-earliest --execute"] {
        let said = site.shell(&format!("! ottla group {} 2>&1", command.replace("GROUP", group)));
        assert!(said.contains("--lose-progress"), "{command}: {said}");
    }
    browser.fill("Lose progress", "true");
    assert!(browser.apply("Delete group").contains("--lose-progress"));
}

#[test(needs_tools)]
fn a_mirror_says_so_and_a_source_that_is_away_is_an_event() {
    let (mut source, profiles) = (Site::single(), tempfile::tempdir().unwrap());
    let profile = format!("bootstrap.servers={}", source.nodes[0].bootstrap());
    std::fs::write(profiles.path().join("old.properties"), profile).unwrap();
    let site = Site::single_with(&["--set", &format!("ottla.link.profiles.dir={}", profiles.path().display())]);
    topic_with(&source, "orders", 1, 3);
    site.json(&["link", "create", "old", "--topics", ".*", "--checkpoint-interval", "200ms"]);
    site.json(&["link", "wait", "old"]);
    source.nodes[0].kill();
    let mut browser = Browser::at(&site);
    browser.open("/ui/topics/orders");
    browser.sees("This topic is a read-only mirror");
    browser.open("/ui/actions/produce?topic=orders&value=x");
    browser.sees("This topic is a read-only mirror");
    assert_eq!(browser.count(".preview"), 0);
    assert_eventually!(site.http().json("/events").to_string().contains("link old is held up"), "no event");
    browser.open("/ui/events");
    browser.sees("old is held up");
}
