//! Tests what the console shows of tiered topics, and what it asks before it reads or deletes their stored records.

use std::fs;

use serde_json::{Value, json};
use testkit::wait_until;

use crate::site::{Http, Site};

const QUESTION: &str = "Search the store";

/// Starts a node with the topic `clicks`. Only the store has its first three records, and only the disk the fourth.
fn site_with_both_tiers() -> Site {
    let site = Site::single_with(&["--set", "remote.log.manager.task.interval.ms=100"]);
    create_tiered(&site, "clicks");
    site.ottla(&["produce", "clicks"], b"click-old-1\nclick-old-2\nclick-old-3\n");
    wait_until("the records have left the disk", || {
        tiering(&site.http(), "clicks")["partitions"][0]["local_start_offset"] == 3
    });
    site.http().act("alter-topic", json!({"topic": "clicks", "unset": ["local.retention.ms"]})).ok();
    site.ottla(&["produce", "clicks"], b"click-new\n");
    site
}

fn create_tiered(site: &Site, topic: &str) {
    site.ottla(
        &["topic", "create", topic, "--config=remote.storage.enable=true", "--config=local.retention.ms=1"],
        b"",
    );
}

fn tiering(http: &Http, topic: &str) -> Value {
    http.json(&format!("/topics/{topic}"))["tiering"].take()
}

#[test]
fn the_overview_shows_both_tiers_their_faults_and_what_is_unknown() {
    let site = site_with_both_tiers();
    let (http, status) = (site.http(), site.json(&["tier", "status", "clicks"]).remove(0));
    let total = tiering(&http, "clicks")["total"].take();
    for figure in ["local_bytes", "remote_bytes", "pending_bytes", "oldest_pending_ms"] {
        assert!(total[figure] == status[figure] && total[figure].as_u64() > Some(0), "{figure}: {total}, {status}");
    }
    let card = |topic: &str| {
        http.get(&format!("/ui/topics/{topic}")).text.split_once("In the store").unwrap().1.to_lowercase()
    };
    let shown = card("clicks");
    assert!(shown.contains(&format!("{} b", total["remote_bytes"])) && !shown.contains("unknown"), "{shown}");
    let tones = |topic: &str| {
        let findings = http.json(&format!("/topics/{topic}"))["findings"].take();
        Vec::from_iter(findings.as_array().unwrap().iter().map(|finding| finding["tone"].clone()))
    };
    assert_eq!(tones("clicks"), ["good"]);

    fs::rename(site.nodes[0].data_dir().join("tier"), site.nodes[0].home().join("unmounted")).unwrap();
    wait_until("the page has the fault", || http.get("/ui/topics/clicks").text.contains("Tiered storage: node 1"));
    assert!(tones("clicks").iter().all(|tone| tone == "bad"));
    create_tiered(&site, "late");
    let unknown = json!([{"partition": 0, "local_start_offset": null, "figures": null}]);
    assert_eq!(tiering(&http, "late")["partitions"], unknown);
    assert!(tones("late").contains(&json!("unknown")));
    assert!(card("late").contains("unknown") && !card("late").contains("0 b"));
}

#[test]
fn a_search_of_a_page_asks_before_it_reads_the_store() {
    let site = site_with_both_tiers();
    let http = site.http();
    let page = |query: &str| http.get(&format!("/ui/topics/clicks/records?{query}")).text;
    let shown = |page: &str| {
        Vec::from_iter(["click-new", "click-old-1", QUESTION].into_iter().filter(|text| page.contains(text)))
    };
    let agree = |page: &str| {
        let link = page.split_once(QUESTION).unwrap().0.rsplit_once("href=\"").unwrap().1;
        http.get(&link.split_once('"').unwrap().0.replace("&amp;", "&")).text
    };
    let newest = page("contains=click");
    assert_eq!(shown(&newest), ["click-new", QUESTION]);
    assert!(newest.contains("Only the store has 3 offsets") && !newest.contains("data-continue"), "{newest}");
    assert_eq!(shown(&agree(&newest)), ["click-old-1"]);
    let oldest = page("contains=click&from=beginning");
    assert_eq!(shown(&oldest), [QUESTION]);
    assert!(!oldest.contains("No record matches"), "{oldest}");
    assert_eq!(shown(&page("contains=click&from=3")), ["click-new"]);
    // On a busy machine, a step may end between the tiers.
    for both in [agree(&oldest), page("from=beginning")] {
        assert!(both.contains("click-old-1") && !both.contains(QUESTION), "{both}");
    }
    assert_eq!(http.json("/topics/clicks/records?contains=old-1&from=beginning")["records"][0]["offset"], 0);
    assert_eq!(http.get("/api/v1/topics/clicks/export?contains=click").text.lines().count(), 4);
}

#[test]
fn previews_count_the_stored_records_that_a_change_deletes() {
    let site = site_with_both_tiers();
    let http = site.http();
    let warnings = |set: &[&str], unset: &[&str]| {
        let values = json!({"topic": "clicks", "set": set, "unset": unset, "preview": true});
        http.act("alter-topic", values).ok()["plan"]["warnings"].to_string()
    };
    let allow = "remote.log.delete.on.disable=true";
    assert_eq!(warnings(&[allow], &[]), "[]");
    for off in [warnings(&[allow, "remote.storage.enable=false"], &[]), warnings(&[allow], &["remote.storage.enable"])]
    {
        assert!(off.contains("only the store has: 3 records") && off.contains("ottla tier download clicks"), "{off}");
    }
    let total = tiering(&http, "clicks")["total"].take();
    let smaller = warnings(&[&format!("retention.bytes={}", total["local_bytes"])], &[]);
    assert!(smaller.contains(&format!("deletes up to {} B", total["remote_bytes"])), "{smaller}");
}
