//! Tests of the console behind a proxy with a prefix, which spreads the requests over all nodes.

mod nginx;
mod single_sign_on;

use std::net::Ipv4Addr;

use harness::{signal, unused_address};
use rustix::process::Signal;

use crate::browser::Browser;
use crate::site::{ACLS, ADMIN, Http, Site, password_of};
use nginx::Nginx;

const BEHIND_NGINX: [&str; 4] = [
    "--set=ottla.console.path.prefix=/kafka",
    "--set=ottla.console.trusted.proxies=127.0.0.9",
    "--set=ottla.console.cluster.name=Production",
    "--set=ottla.console.cluster.color=red",
];
const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");
const HOST: (&str, &str) = ("X-Forwarded-Host", "localhost:1");

/// Returns the statuses of three requests in a row, which the proxy gives to three nodes.
fn statuses(browser: &mut Browser, path: &str) -> [u64; 3] {
    [(); 3]
        .map(|()| browser.evaluate(&format!("fetch('{path}').then((response) => response.status)")).as_u64().unwrap())
}

fn create_topic(browser: &mut Browser, name: &str) {
    browser.click("Create topic");
    browser.fill("Name", name);
    browser.apply("Create topic");
    browser.sees(&format!("Created topic {name}"));
}

#[test(needs_tools)]
fn a_login_through_nginx_works_on_each_node() {
    let (site, address) = (Site::with_logins(3, &[&ACLS[..], &BEHIND_NGINX].concat()), unused_address());
    let (nginx, mut browser) =
        (Nginx::start(&site, &address, "$http_host"), Browser::new(&format!("http://{address}")));
    browser.open("/kafka/ui/topics");
    browser.fill("User", ADMIN);
    browser.fill("Password", &password_of(ADMIN));
    browser.click("Log in");
    assert_eq!(browser.path(), "/kafka/ui/topics");
    assert_eq!(statuses(&mut browser, "/kafka/api/v1/topics"), [200; 3]);
    testkit::wait_until("each node has served the user", || {
        assert_eq!(statuses(&mut browser, "/kafka/api/v1/topics"), [200; 3]);
        (0..3).all(|at| nginx.has_got("/kafka/api/v1/topics", &site.url_of(at)))
    });
    create_topic(&mut browser, "orders");
    browser.click("Records");
    browser.click("Live");
    site.ottla(&["produce", "orders"], b"through the proxy\n");
    browser.sees("through the proxy");
    assert_eq!(browser.count("[href^='/']:not([href^='/kafka/'])"), 0);
    browser.open("/kafka/");
    assert_eq!(browser.evaluate("document.title"), "Production: Overview · Ottla");
    browser.look("named cluster");
    browser.click("Log out");
    assert_eq!(statuses(&mut browser, "/kafka/api/v1/topics"), [401; 3]);
}

#[test(needs_tools)]
fn forms_work_without_a_login_and_a_host_without_its_port_gets_advice() {
    let (mut site, [right, wrong]) = (Site::single_with(&BEHIND_NGINX), [unused_address(), unused_address()]);
    site.add_node(&BEHIND_NGINX);
    let _proxies = [Nginx::start(&site, &right, "$http_host"), Nginx::start(&site, &wrong, "$host")];
    let mut browser = Browser::new(&format!("http://{right}"));
    browser.open("/kafka/ui/topics");
    create_topic(&mut browser, "orders");
    let mut browser = Browser::new(&format!("http://{wrong}"));
    browser.open("/kafka/ui/actions/create-topic");
    browser.fill("Name", "other");
    browser.sees("$http_host");
}

#[test]
fn a_logout_at_any_node_ends_the_session_at_all() {
    let site = Site::with_logins(3, &BEHIND_NGINX);
    [false, true].into_iter().for_each(|is_frozen| log_in_and_out(&site, is_frozen));
}

/// Logs in at the first node, which `is_frozen` during the logout at the third.
fn log_in_and_out(site: &Site, is_frozen: bool) {
    let at = |node| Http::new(&site.url_of(node)).with_source(nginx::SOURCE.parse().unwrap());
    let login = at(0).send(
        "POST",
        "/ui/login",
        &[HOST, FORM],
        format!("user=admin&password={}", password_of(ADMIN)).as_bytes(),
    );
    let cookie = ("Cookie", login.header("set-cookie").unwrap().split(';').next().unwrap());
    let statuses = || [0, 1, 2].map(|node| at(node).send("GET", "/api/v1/topics", &[HOST, cookie], b"").status);
    assert_eq!(statuses(), [200; 3]);
    let page = at(1).send("GET", "/kafka/ui/topics", &[HOST, cookie], b"").text;
    let token = page.split(r#"name="token" value=""#).nth(1).unwrap().split('"').next().unwrap();
    is_frozen.then(|| signal(&site.nodes[0], Signal::STOP));
    let logout = at(2).send("POST", "/ui/logout", &[HOST, FORM, cookie], format!("token={token}").as_bytes());
    signal(&site.nodes[0], Signal::CONT);
    assert_eq!(logout.status, 303, "{}", logout.text);
    assert!(is_frozen || statuses() == [401; 3]);
    assert_eventually!(statuses() == [401; 3], "the session has outlasted its logout");
}

#[test]
fn only_the_headers_of_a_trusted_proxy_count() {
    let site = Site::with_logins(1, &[&ACLS[..], &BEHIND_NGINX].concat());
    site.add_user("alice");
    site.ottla(&["acl", "add", "--user", "alice", "--do", "describe", "--cluster", "--host", "192.0.2.7"], b"");
    let status = |source: u8, headers: &[(&str, &str)]| {
        site.http_as("alice")
            .with_source(Ipv4Addr::new(127, 0, 0, source))
            .send("GET", "/api/v1/acls", headers, b"")
            .status
    };
    let (allowed, made_up) = (("X-Forwarded-For", "192.0.2.7"), ("X-Forwarded-For", "192.0.2.7, 192.0.2.8"));
    assert_eq!([status(9, &[allowed]), status(8, &[allowed]), status(9, &[made_up])], [200, 403, 403]);
    let unknown_host = ("X-Forwarded-Host", "other.example");
    assert_eq!(status(9, &[allowed, unknown_host]), 403);
    assert_eq!(site.http().send("GET", "/api/v1/acls", &[unknown_host], b"").status, 200);
}
