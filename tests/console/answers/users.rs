//! Users, their clients and their refusals.

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;

use crate::browser::Browser;
use crate::groups::fixtures::{column, commit, fill_queue, open_transaction, topic_with};
use crate::site::{ACLS, Site, password_of};

#[test(needs_tools)]
fn the_client_that_writes_most_comes_first_over_all_its_connections() {
    let site = Site::single();
    let mut browser = Browser::at(&site);
    topic_with(&site, "orders", 1, 0);
    let mut connections = ["spread", "spread", "spread", "single"].map(|id| Connection::open(&site.nodes[0]).named(id));
    // An average since its start would favor the younger connection.
    connections.iter_mut().for_each(|connection| connection.produce("orders", 0, of_size(1)).map(drop).unwrap());
    testkit::pass_time(std::time::Duration::from_secs(1), "the connections are about equally old");
    for (connection, size) in connections.iter_mut().zip([200_000, 200_000, 200_000, 300_000]) {
        connection.produce("orders", 0, of_size(size)).unwrap();
    }
    let names = "[aria-label='By client'] tbody td:first-child";
    browser.open("/ui/clients?topic=orders");
    browser.click("In");
    assert_eq!(browser.texts(names), ["spread", "single"]);
    browser.look("clients");
    browser.click("Client");
    assert_eq!(browser.texts(names), ["single", "spread"]);
    assert_eq!(column(&site.http().json("/clients?topic=orders")["users"], "connections"), serde_json::json!([4]));
}

fn of_size(bytes: usize) -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of("x".repeat(bytes))])
}

#[test(needs_tools)]
fn users_get_the_rights_that_they_need_and_cause_no_refusals_by_looking() {
    let site = Site::with_logins(1, &[&ACLS[..3], &["super.users=User:admin;User:root"]].concat());
    let mut browser = Browser::at(&site);
    browser.open("/ui/actions/add-user?user=root");
    browser.fill("Password", "s3cret-s3cret");
    browser.sees("The user may do everything");

    site.add_user("shop");
    topic_with(&site, "orders", 1, 0);
    let produce = format!("echo x | OTTLA_USER=shop OTTLA_PASSWORD={} ottla produce orders 2>&1", password_of("shop"));
    site.shell(&format!("! {produce}"));
    browser.open("/ui/refusals?user=shop");
    browser.click("Allow writing");
    browser.apply("Add ACL");
    site.shell(&produce);

    visit_with_rights_on_a_prefix(&site, &mut browser);
}

fn visit_with_rights_on_a_prefix(site: &Site, browser: &mut Browser) {
    site.add_user("hanna");
    fill_queue(site, "hr-workers", "hr-jobs");
    topic_with(site, "hr-staff", 2, 3);
    commit(site, "hr-payroll", "hr-staff", 1);
    open_transaction(site, "other", "hr-staff");
    let rights = "acl add --user hanna --do read --do write --prefix --topic hr- --group hr-";
    site.ottla(&Vec::from_iter(rights.split(' ')), b"");
    browser.click("Log out");
    browser.log_in("hanna", &password_of("hanna"));
    let topic = ["", "/partitions", "/records", "/records/0/1", "/clients"].map(|tab| format!("topics/hr-staff{tab}"));
    let others =
        ["", "topics", "groups", "group?id=hr-payroll", "queues", "queue?id=hr-workers", "transactions", "schemas"];
    for page in others.into_iter().chain(topic.iter().map(String::as_str)) {
        browser.open(&format!("/ui/{page}"));
        assert_eq!(site.http_as("hanna").get(&format!("/ui/{page}")).status, 200, "{page}");
        let banners = browser.texts(".callout").concat();
        assert!(!banners.contains("permission") && !banners.contains("uthoriz"), "{page}: {banners}");
        let refusals = site.http().json("/refusals?user=hanna").to_string();
        assert!(!refusals.contains("hanna"), "{page}: {refusals}");
    }
    // These pages say that they need a permission.
    for page in ["cluster", "links"] {
        assert_ne!(site.http_as("hanna").get(&format!("/ui/{page}")).status, 404, "{page}");
        let refusals = site.http().json("/refusals?user=hanna").to_string();
        assert!(!refusals.contains("hanna"), "{page}: {refusals}");
    }
}
