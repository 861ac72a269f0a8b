//! The console is as closed as the broker. Tests take the routes from the OpenAPI description, so they cover new ones.

mod operations;
mod schema;

use std::io::Write as _;
use std::net::{Ipv4Addr, TcpStream};

use serde_json::{Value, json};

use crate::site::{ACLS, ADMIN, Http, Response, Site, password_of};
use operations::{NAMED, Operation, operations};

/// A word in all names and records that no request mentions, so that no response can have it as an echo.
const CLASSIFIED: &str = "classified";
const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");

/// Creates topics, groups, records and schemas: some with the name that the requests use, and some classified ones.
fn fill(site: &Site) {
    for topic in [NAMED, "classified-topic", "classified-deleted"] {
        site.ottla(&["topic", "create", topic], b"");
    }
    site.ottla(&["topic", "delete", "classified-deleted", "--yes"], b"");
    site.ottla(&["produce", NAMED], b"classified-record\nclassified-record\n");
    for group in [NAMED, "classified-group"] {
        site.ottla(&["group", "reset", group, "--topic", NAMED, "--to-offset", "1", "--execute"], b"");
    }
    let client = site.client();
    for (subject, title) in [(NAMED, "classified-schema"), (NAMED, "classified-next"), ("classified-subject", "other")]
    {
        let body = json!({"schemaType": "JSON", "schema": json!({"title": title}).to_string()}).to_string();
        let target = format!("/subjects/{subject}/versions");
        assert_eq!(site.block_on(client.schema_registry("POST", &target, body.as_bytes())).unwrap().status, 200);
    }
}

/// Creates users, an ACL and a quota, as [`fill`] creates topics.
fn fill_access(site: &Site) {
    for user in ["nobody", NAMED, "classified-user"] {
        site.add_user(user);
    }
    site.ottla(&["acl", "add", "--user", "classified-user", "--do", "write", "--topic", "classified-topic"], b"");
    site.ottla(&["quota", "set", "--client-id", "classified-client", "producer_byte_rate=1000000"], b"");
}

/// Returns all that an action could change, as the command line and the registry report it.
fn state(site: &Site) -> Vec<Vec<Value>> {
    let mut commands: Vec<&[&str]> =
        vec![&["topic", "list"], &["group", "list"], &["consume", NAMED], &["quota", "list"], &["config", "describe"]];
    if site.has_logins() {
        commands.extend([&["user", "list"][..], &["acl", "list"]]);
    }
    let of_registry = ["/schemas", "/config", "/mode", "/config/named", "/mode/named"];
    let of_registry = of_registry.map(|path| site.http().get(path).json()).to_vec();
    commands.into_iter().map(|command| site.json(command)).chain([of_registry]).collect()
}

/// Returns the value of a hidden field of the last form in `page`.
fn hidden_field(page: &Response, name: &str) -> Option<String> {
    let (_, rest) = page.text.rsplit_once(&format!("name=\"{name}\" value=\""))?;
    Some(rest.split_once('"')?.0.to_owned())
}

fn form_token(http: &Http, headers: &[(&str, &str)]) -> String {
    hidden_field(&http.send("GET", "/ui/actions/create-topic", headers, b""), "token").unwrap()
}

/// Posts the form of an action as a browser does, and returns the responses to its two buttons.
fn preview_and_apply(http: &Http, operation: &Operation, token: &str) -> [Response; 2] {
    let path = operation.page().unwrap();
    let post = |rest: String| {
        http.send("POST", &path, &[FORM], format!("token={token}&{}&{rest}", operation.fields).as_bytes())
    };
    let preview = post("step=preview".to_owned());
    let applied = post(format!("step=apply&previewed={}", hidden_field(&preview, "previewed").unwrap_or_default()));
    [preview, applied]
}

#[test]
fn without_a_login_every_route_refuses() {
    let site = Site::with_logins(1, &[]);
    let (stranger, operations) = (Http::new(&site.url()), operations(&site.http()));
    for operation in &operations {
        let response = operation.send(&stranger, &[]);
        assert_eq!((response.status, response.header("WWW-Authenticate")), (401, Some("Basic realm=\"ottla\"")));
        if let Some(page) = operation.page() {
            let response = stranger.send(&operation.method, &page, &[("Cookie", "ottla-80=guess")], b"");
            assert!(response.header("Location").is_some_and(|to| to.starts_with("/ui/login")), "{page}");
        }
    }
    assert_eq!(stranger.get("/api/v1/openapi.json").status, 401);
    for path in ["/v3/clusters", "/subjects"] {
        assert_eq!(stranger.get(path).json()["error_code"], 40101);
    }
    // The body never comes, so a console that waited for it would respond with 408.
    assert_eq!(stranger.send("POST", "/topics/t", &[("Content-Length", "1000")], b"").status, 401);
}

#[test(long)]
fn a_user_without_permissions_sees_and_changes_nothing() {
    let site = Site::with_logins(1, &ACLS);
    fill(&site);
    fill_access(&site);
    let (before, nobody) = (state(&site), site.http_as("nobody"));
    let token = form_token(&nobody, &[]);
    for operation in operations(&nobody) {
        let mut responses = vec![operation.send(&nobody, &[])];
        responses.extend(operation.page().map(|page| nobody.get(&page)));
        if operation.method != "GET" {
            assert!(matches!(responses[0].status, 400..500), "{}: {}", operation.path, responses[0].text);
            responses.extend(operation.page().into_iter().flat_map(|_| preview_and_apply(&nobody, &operation, &token)));
        }
        for response in responses {
            let is_closed = !response.text.contains(CLASSIFIED) && response.status != 303 && response.status < 500;
            assert!(is_closed, "{}: {response:?}", operation.path);
        }
    }
    assert_eq!(state(&site), before);
    each_view_fits_its_schema(&site);
}

/// Checks the JSON of each view against the description. The admin sees all that the user without permissions did not.
fn each_view_fits_its_schema(site: &Site) {
    let (admin, mut seen) = (site.http(), String::new());
    let description = admin.json("/openapi.json");
    for operation in operations(&admin).iter().filter(|operation| operation.method == "GET") {
        let Some(schema) = &operation.response_schema else { continue };
        for http in [&admin, &site.http_as("nobody")] {
            let response = operation.send(http, &[]);
            let schema = if response.status == 200 { schema } else { &operation.error_schema };
            assert_eq!(schema::mismatch(&description, schema, &response.json()), None, "{}", operation.path);
            seen += &response.text;
        }
    }
    for kind in ["topic", "deleted", "record", "group", "user", "client", "subject", "schema"] {
        assert!(seen.contains(&format!("{CLASSIFIED}-{kind}")), "no view shows the {kind}");
    }
}

#[test(long)]
fn a_read_only_console_changes_nothing_and_still_previews() {
    let site = Site::single_with(&["--console-read-only"]);
    fill(&site);
    let (before, http) = (state(&site), site.http());
    let token = form_token(&http, &[]);
    for operation in operations(&http).iter().filter(|operation| operation.is_change) {
        let mut refusals = vec![operation.send(&http, &[])];
        refusals.extend(operation.page().and_then(|_| preview_and_apply(&http, operation, &token).into_iter().last()));
        for refusal in refusals {
            assert!(refusal.status == 403 && refusal.text.contains("read-only"), "{}: {refusal:?}", operation.path);
        }
    }
    let preview = http.act("create-topic", json!({"topic": "planned", "preview": true})).ok();
    assert_eq!(preview["applied"], false);
    assert!(preview["command"].as_str().unwrap().starts_with("ottla topic create planned"));
    assert_eq!(state(&site), before);
}

#[test]
fn foreign_hosts_and_origins_are_refused_without_a_login() {
    let site = Site::single_with(&["--console-host-name", "kafka.example"]);
    let http = site.http();
    let foreign = [("Host", "rebound.example"), ("Origin", "http://127.0.0.1:1"), ("Sec-Fetch-Site", "same-site")];
    for operation in operations(&http) {
        for header in foreign {
            assert_eq!(operation.send(&http, &[header]).status, 403, "{} with {header:?}", operation.path);
            let page = operation.page().unwrap_or_else(|| "/ui/login".to_owned());
            assert_eq!(http.send(&operation.method, &page, &[header], b"").status, 403, "{page} with {header:?}");
        }
    }
    let own = http.send("GET", "/ui/topics", &[("Host", "kafka.example"), ("Origin", "https://kafka.example")], b"");
    assert_eq!((own.status, own.header("Access-Control-Allow-Origin")), (200, None));
    assert!(own.header("Content-Security-Policy").unwrap().contains("frame-ancestors 'none'"));
    assert_eq!(
        [own.header("Cache-Control"), own.header("X-Content-Type-Options")],
        [Some("no-store"), Some("nosniff")]
    );
    // A page of another site can send these two without a preflight, and an old browser adds no Origin.
    let create = |path: &str, media_type, body: &str| http.send("POST", path, &[media_type], body.as_bytes()).status;
    assert_eq!(create("/api/v1/actions/create-topic", ("Content-Type", "text/plain"), r#"{"topic": "t"}"#), 415);
    assert_eq!(create("/ui/actions/create-topic", FORM, "topic=t&step=apply"), 403);
    assert_eq!(site.json(&["topic", "list"]), Vec::<Value>::new());
}

#[test]
fn a_form_applies_only_previewed_values_and_its_notice_shows_once() {
    let site = Site::single();
    let http = site.http();
    let opened = http.get("/ui/actions/create-topic?topic=first");
    let [token, previewed] = ["token", "previewed"].map(|name| hidden_field(&opened, name).unwrap());
    let apply = |topic: &str| {
        let body = format!("token={token}&previewed={previewed}&step=apply&topic={topic}");
        http.send("POST", "/ui/actions/create-topic", &[FORM], body.as_bytes())
    };
    assert_eq!(apply("second").status, 409);
    let applied = apply("first");
    let next = applied.header("Location").unwrap();
    let notice = ("Cookie", applied.header("Set-Cookie").unwrap().split(';').next().unwrap());
    let shown = http.send("GET", next, &[notice], b"");
    assert!(shown.header("Set-Cookie").unwrap().contains("-notice=; Max-Age=0"));
    assert!(shown.text.contains("Created topic") && !http.get(next).text.contains("Created topic"));
    let json = [("Content-Type", "application/json")];
    assert_eq!(http.send("POST", "/api/v1/actions/create-topic?preview=true", &json, br#"{"topic": "t"}"#).status, 400);
    assert_eq!(site.json(&["topic", "list"]).len(), 1);
}

fn log_in(http: &Http, query: &str, password: &str) -> Response {
    http.send("POST", &format!("/ui/login{query}"), &[FORM], format!("user={ADMIN}&password={password}").as_bytes())
}

#[test]
fn a_session_lasts_until_the_logout_and_guesses_are_limited() {
    let site = Site::with_logins(1, &[]);
    site.ottla(&["topic", "create", "t"], b"");
    let (browser, password) = (Http::new(&site.url()), password_of(ADMIN));
    assert_eq!(log_in(&browser, "?next=//example.com/ui/", &password).header("Location"), Some("/ui/"));
    let entered = log_in(&browser, "?next=/ui/topics", &password);
    assert_eq!(entered.header("Location"), Some("/ui/topics"));
    let (cookie, attributes) = entered.header("Set-Cookie").unwrap().split_once("; ").unwrap();
    assert_eq!(attributes, "Path=/; HttpOnly; SameSite=Strict");
    let cookie = ("Cookie", cookie);

    let statuses: Vec<u16> = (0..21).map(|number| log_in(&browser, "", &format!("guess-{number}")).status).collect();
    assert_eq!(statuses, [[401; 10].as_slice(), &[429; 11]].concat());
    assert_eq!(log_in(&browser, "", &password).status, 429);
    assert_eq!(log_in(&browser.clone().with_source(Ipv4Addr::new(127, 0, 0, 2)), "", &password).status, 303);

    let events = browser.lines("/api/v1/topics/t/events", &[cookie]);
    let log_out =
        |token: &str| browser.send("POST", "/ui/logout", &[cookie, FORM], format!("token={token}").as_bytes());
    assert_eq!(log_out("guess").status, 403);
    assert_eq!(log_out(&form_token(&browser, &[cookie])).status, 303);
    assert_eq!(browser.send("GET", "/api/v1/topics", &[cookie], b"").status, 401);
    let lines: Vec<String> = events.take(16).collect();
    assert!(lines.len() < 16, "the stream ends with its session");
    assert!(lines.windows(2).any(|pair| pair[0] == "event: end" && pair[1].contains("401")), "{lines:?}");
}

#[test(long)]
fn limits_get_clear_refusals_and_the_port_of_the_metrics_has_no_console() {
    let site = Site::single_with(&["--metrics", "127.0.0.1:0"]);
    site.ottla(&["topic", "create", "t"], b"");
    let http = site.http();
    let large = http.send("POST", "/api/v1/actions/produce", &[], &vec![b' '; (8 << 20) + 1]);
    assert_eq!(large.json()["error"]["status"], 413);
    assert_eq!(http.send("GET", "/ui/", &[("X-Large", &"x".repeat(64 << 10))], b"").status, 431);

    let mut old = TcpStream::connect(site.url().replace("http://", "")).unwrap();
    old.write_all(b"GET /api/v1/topics/t/export HTTP/1.0\r\nHost: localhost\r\n\r\n").unwrap();
    assert!(std::io::read_to_string(old).unwrap().starts_with("HTTP/1.0 505"), "a failure would pass for the end");

    let streams: Vec<_> = (0..8).map(|_| http.lines("/api/v1/topics/t/events", &[])).collect();
    assert_eq!(http.get("/api/v1/topics/t/events").status, 429);
    assert_eq!(http.get("/ui/topics").status, 200, "streams hold no place of a page");
    drop(http.clone().with_source(Ipv4Addr::new(127, 0, 0, 2)).lines("/api/v1/topics/t/events", &[]));
    drop(streams);
    testkit::wait_until("the streams have ended", || {
        http.send("HEAD", "/api/v1/topics/t/events", &[], b"").status == 200
    });

    assert!(http.get("/ui/nothing").text.contains("<h1>Not found</h1>"));
    assert_eq!(http.send("DELETE", "/api/v1/topics/t", &[], b"").header("Allow"), Some("GET, HEAD"));
    assert_eq!(http.get("/api/v1/topics?misspelled=1").status, 400);
    assert_eq!(http.get(&format!("/api/v1/group?id={}", "x".repeat(1 << 15))).status, 400);
    let tag = http.get("/ui/assets/console.css").header("ETag").unwrap().to_owned();
    assert_eq!(http.send("GET", "/ui/assets/console.css", &[("If-None-Match", &tag)], b"").status, 304);

    let log = site.nodes[0].stderr();
    let metrics = Http::new(log.split_once("health checks on ").unwrap().1);
    assert_eq!([metrics.get("/metrics").status, http.get("/metrics").status], [200, 404]);
    for operation in operations(&http) {
        assert_eq!(operation.send(&metrics, &[]).status, if operation.method == "GET" { 404 } else { 405 });
        assert_eq!(metrics.get(&operation.page().unwrap_or_else(|| "/".to_owned())).status, 404);
    }
}
