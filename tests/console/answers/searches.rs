//! Searches, their ranges and their exports.

use serde_json::Value;

use super::write_aged;
use crate::browser::Browser;
use crate::groups::fixtures::{column, topic_with};
use crate::site::Site;

#[test(needs_tools)]
fn a_search_finds_what_was_typed_and_only_that() {
    let site = Site::single();
    let mut browser = Browser::at(&site);
    mix_whole_and_decimal_numbers(&site, &mut browser);
    keep_the_range_in_both_orders(&site, &mut browser);
    show_columns_in_full(&site, &mut browser);
}

fn mix_whole_and_decimal_numbers(site: &Site, browser: &mut Browser) {
    let orders = [(450.0, 2.0), (450.5, 2.0), (400.0, 2.5), (400.5, 2.5), (1.0, 1.0)];
    let lines = String::from_iter(orders.map(|(price, qty)| format!("{{\"price\":{price},\"qty\":{qty}}}\n")));
    site.ottla(&["produce", "orders"], (lines + "{\"price\":9}\n").as_bytes());
    let filter = "value.price * value.qty > 800";
    browser.open("/ui/topics/orders/records");
    browser.fill("Expression", filter);
    assert_eq!(browser.download("Export JSON lines").split_inclusive(|byte| *byte == b'\n').count(), 4);
    browser.click("Search");
    browser.sees("4 records matched");
    browser.sees("The expression failed on 1 record");
    let said = site.shell(&format!("ottla consume orders --filter '{filter}' 2>&1"));
    assert!(said.matches("price").count() == 4 && said.contains("--filter failed on 1 record"), "{said}");

    for button in ["Search", "Export CSV"] {
        browser.open("/ui/topics/orders/records");
        browser.fill("Expression", "value.price >");
        browser.fill("Text", button);
        browser.click(button);
        let marked = "[...document.querySelectorAll('[aria-invalid=true], [name=contains]')].map((one) => one.value)";
        assert_eq!(browser.evaluate(marked), serde_json::json!([button, "value.price >"]));
    }
    browser.look("a mistyped filter");
    browser.open("/ui/events?since=yesterday");
    assert_eq!(browser.evaluate("document.querySelector('[aria-invalid=true]').value"), "yesterday");
}

fn keep_the_range_in_both_orders(site: &Site, browser: &mut Browser) {
    topic_with(site, "visits", 1, 0);
    write_aged(site, "visits", 0, &[("a", 180), ("b", 50), ("late", 120), ("c", 40), ("d", 1)]);
    for (query, oldest_first) in [("from=-1h", "bcd"), ("from=-1h&until=-30m", "bc"), ("from=3&until=3", "c")] {
        for (order, expected) in [("oldest", oldest_first.to_owned()), ("newest", oldest_first.chars().rev().collect())]
        {
            browser.open(&format!("/ui/topics/visits/records?{query}&order={order}"));
            assert_eq!(listed(browser), expected, "{query} {order}");
            let exported = browser.download("Export JSON lines");
            let records = serde_json::Deserializer::from_slice(&exported).into_iter::<Value>();
            let values = String::from_iter(records.map(|one| one.unwrap()["value"].as_str().unwrap().to_owned()));
            assert_eq!(values, oldest_first, "the export of {query} {order}");
        }
        let command = browser.texts("footer code").concat() + " --json";
        assert_eq!(site.shell(&command.replace("--format full", "")).lines().count(), oldest_first.len(), "{command}");
    }
    let first = site.http().json("/topics/visits/records?from=-1h&order=newest&limit=2");
    let cursor = first["cursor"].as_str().unwrap();
    let rest = site.http().json(&format!("/topics/visits/records?from=-1h&order=newest&cursor={cursor}"));
    assert_eq!(column(&rest["records"], "value"), serde_json::json!(["b"]));
    browser.open("/ui/topics/visits/records/0/1");
    browser.click("Older records");
    assert_eq!(listed(browser), "ba");
}

/// Returns the values in the list, one after the other.
fn listed(browser: &mut Browser) -> String {
    browser.texts(".record summary .record-value").concat().replace("value ", "")
}

fn show_columns_in_full(site: &Site, browser: &mut Browser) {
    let value =
        r#"{"sum":1234567890123456.78,"a":"alphabetical","b":"bureaucratic","c":"cosmopolitan","d":"x","e":"y"}"#;
    site.ottla(&["produce", "sums"], value.as_bytes());
    browser.open("/ui/topics/sums/records?columns=value.sum,value.a,value.b,value.c,value.d,value.e");
    assert_eq!(browser.texts(".record .record-columns > *")[..2], ["sum 1234567890123456.78", "a alphabetical"]);
    let cut = "[...document.querySelectorAll('.record .record-columns > *')]\
               .filter((one) => one.scrollWidth > one.clientWidth || one.clientWidth < 80).length";
    assert_eq!(browser.evaluate(cut), 0);
    browser.look("six columns");
}

#[test]
fn a_record_from_a_wrong_clock_does_not_end_a_range_of_times() {
    let site = Site::single();
    // The wrong time comes far before the end of the range in one topic, and close to it in the other.
    for (topic, within) in [("far", 2500), ("close", 5)] {
        topic_with(&site, topic, 1, 0);
        write_aged(&site, topic, 0, &[("within", 50), ("wrong", 0)]);
        write_aged(&site, topic, 0, &[vec![("within", 40); within], vec![("last", 30)]].concat());
        write_aged(&site, topic, 0, &[("later", 5); 3000]);
        for order in ["oldest", "newest"] {
            let found =
                site.http().json(&format!("/topics/{topic}/records?from=-1h&until=-10m&order={order}&contains=la"));
            assert_eq!(column(&found["records"], "value"), serde_json::json!(["last"]), "{topic} {order}");
        }
    }
}

#[test]
fn whole_numbers_that_come_from_no_field_divide_as_in_cel() {
    let site = Site::single();
    site.ottla(&["produce", "texts"], b"plain\n");
    for filter in ["(offset >= 0 ? 7 : 9) / 2 == 3", "[7][0] / 2 == 3"] {
        assert_eq!(site.ottla(&["consume", "texts", "--filter", filter], b""), "plain\n", "{filter}");
    }
    let said = site.shell("ottla consume texts --filter 'value.price > 1' 2>&1");
    assert!(said.contains("a field of something that is no object"), "{said}");
    let page = site.http().get("/ui/topics/texts/records?columns=value.a/value.b").text;
    assert!(page.contains("<span>value.a/value.b</span>"), "{page}");
}
