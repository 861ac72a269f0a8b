//! The page of connections: who is connected, what each client does, and which ones have errors.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use admin::clients;
use admin::formatting::plural;
use client::{ClientConnection, ClientFilter, NodeCoverage, TopicUse, UnknownClients};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::shared::{self, CLIENT_ID, DEADLINE, GROUP, HOST, NODE, NODE_TIMEOUT, TOPIC, USER, UnknownClientsNode};
use super::traffic::{self, SORT, TrafficSum};
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem, within};

/// The time for which the choices with closed connections list them.
const CLOSED_WITHIN: Duration = Duration::from_secs(60 * 60);
/// The most written topics, read topics or groups in one row of the table. The JSON has all.
const NAMES_MAX: usize = 2;

const SHOW: Param = Param::new(
    "show",
    "Show",
    ParamKind::Choice(&[
        ("open", "Open connections"),
        ("recent", "Also closed ones"),
        ("errors", "Only with errors"),
        ("internal", "Also nodes and consoles"),
    ]),
    "The connections in the list. `recent` and `errors` include those that were closed in the last hour.",
)
.default("open");
const RATES: Param = Param::new(
    "rates",
    "Rates",
    ParamKind::Choice(&[("average", "Since connected"), ("1s", "Measure for 1 s"), ("5s", "Measure for 5 s")]),
    "The time that the rates are about. The response waits for the end of a measurement.",
)
.default("average");
/// The fields of the form, which keeps the order that a column has chosen.
const FILTERS: [Param; 9] =
    [USER, CLIENT_ID, HOST, TOPIC, GROUP, NODE, SHOW, RATES, Param { kind: ParamKind::Fixed, default: None, ..SORT }];

/// The connections of clients to all nodes.
#[derive(Serialize, JsonSchema)]
pub struct ClientsView {
    /// The traffic of each client over all its connections. Averages leave closed connections out.
    clients: Vec<TrafficSum>,
    /// The traffic of each user, summed up in the same way.
    users: Vec<TrafficSum>,
    /// The connections on this page of the list, by default the busiest first.
    connections: Vec<ClientConnectionRow>,
    /// The place of this page in the list.
    paging: Paging,
    /// The time for which the rates were measured; null if they are averages since each connection began.
    measured_ms: Option<u64>,
    /// The nodes whose clients are unknown.
    unknown_nodes: Vec<UnknownClientsNode>,
    /// A sentence for each node that had no room for all its connections.
    notes: Vec<String>,
    #[serde(skip)]
    knows_nothing: bool,
}

/// One connection of a client to a node.
#[derive(Serialize, JsonSchema)]
struct ClientConnectionRow {
    /// The node that has the connection.
    node: i32,
    /// The name of the listener that has accepted the connection.
    listener: String,
    /// The IP address from which the client has connected.
    host: IpAddr,
    /// The port from which the client has connected; 0 for a user of a node's console.
    port: u16,
    /// The user as whom the client has logged in; `ANONYMOUS` without a login.
    user: String,
    /// The user whom the client has named in a login that was refused.
    refused_user: Option<String>,
    /// The first 255 bytes of the client id.
    client_id: String,
    /// The name of the client's software; empty if the client hasn't sent it.
    software_name: String,
    /// The version of the client's software; empty if the client hasn't sent it.
    software_version: String,
    /// `true` if a node of the cluster has opened the connection.
    is_node: bool,
    /// The time at which the connection began.
    opened_ms: i64,
    /// The time at which the connection ended; null while it is open.
    closed_ms: Option<i64>,
    /// The reason why the connection ended; null while it is open.
    close_reason: Option<String>,
    /// The number of requests since the connection began.
    requests: u64,
    /// The bytes of all requests since the connection began.
    in_bytes: u64,
    /// The bytes of all responses since the connection began.
    out_bytes: u64,
    /// The number of requests that had an error.
    errors: u64,
    /// The requests in each second.
    requests_per_second: f64,
    /// The bytes of requests in each second.
    bytes_in_per_second: f64,
    /// The bytes of responses in each second.
    bytes_out_per_second: f64,
    /// The share of the time in which the client had to pause because of a quota, from 0 to 1.
    throttled_share: f64,
    /// The latest error that the client has got.
    last_error: Option<ClientLastError>,
    /// The groups for which the client uses the connection.
    groups: Vec<String>,
    /// `true` if the connection only fetches, and belongs to one of `groups` by its user, client id and address.
    groups_inferred: bool,
    /// The 100 busiest topics that the client has written to or read from.
    topics: Vec<ClientTopicUse>,
    /// `true` if the client has used more topics than `topics` has.
    more_topics: bool,
}

/// The latest error of a connection.
#[derive(Serialize, JsonSchema)]
struct ClientLastError {
    /// The time of the error.
    time_ms: i64,
    /// Kafka's name of the error; null if the node has closed the connection instead of a response.
    code: Option<String>,
    /// The request, the topic and the error in words.
    message: String,
    #[serde(skip)]
    is_refusal: bool,
}

/// The use of one topic by one connection.
#[derive(Serialize, JsonSchema)]
struct ClientTopicUse {
    /// The name of the topic.
    topic: String,
    /// `true` if the client has sent batches for the topic.
    writes: bool,
    /// `true` if the client has fetched from the topic.
    reads: bool,
    /// The bytes of batches that the client has sent since the connection began.
    written_bytes: u64,
    /// The bytes of batches that the client has got since the connection began.
    read_bytes: u64,
}

impl View for ClientsView {
    const PATH: &'static str = "/clients";
    const SUMMARY: &'static str = "The connections of clients to all nodes, with their traffic and their last errors.";
    const SECTION: Section = Section::Clients;
    const PARAMS: &'static [Param] = &[USER, CLIENT_ID, HOST, TOPIC, GROUP, NODE, SHOW, RATES, SORT, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<ClientsView, Problem> {
        let (admin, filter) = (call.admin(), filter(call)?);
        let measured_ms = match call.required(&RATES) {
            "1s" => Some(1000),
            "5s" => Some(5000),
            _ => None,
        };
        let mut monitor = admin.client_monitor().with_patience(NODE_TIMEOUT);
        let mut activity = match measured_ms.map(Duration::from_millis) {
            Some(window) => within(DEADLINE + window, monitor.measure(&filter, window)).await?,
            None => within(DEADLINE, monitor.snapshot(&filter)).await?,
        };
        let unknown_nodes: Vec<UnknownClientsNode> = activity.nodes.iter().filter_map(unknown_node).collect();
        let knows_nothing = clients::knows_nothing(&activity);
        shared::check_any_known(&unknown_nodes, !knows_nothing)?;
        if !filter.include_nodes && filter.client_id.is_none() {
            // Each page opens connections of its own, which would bury those of a small cluster.
            activity.connections.retain(|one| one.client.client_id != admin.client_id() || !one.topics.is_empty());
        }
        let notes = activity.nodes.iter().filter_map(clients::missing).collect();
        // The averages of connections that have followed each other don't add up.
        let at_once = activity.connections.iter().filter(|one| one.closed.is_none() || measured_ms.is_some());
        let [clients, users] = traffic::sums(call, at_once);
        traffic::sort(call, &mut activity.connections);
        let (connections, paging) = ui::paged(call, activity.connections)?;
        let connections = connections.into_iter().map(ClientConnectionRow::of).collect();
        Ok(ClientsView { clients, users, connections, paging, measured_ms, unknown_nodes, notes, knows_nothing })
    }

    fn page(&self, call: &Call) -> Page {
        let body = html! {
            @if self.knows_nothing {
                (ui::empty("This cluster doesn't describe its connections", html! {
                    p { "Only Ottla does. Each group lists the hosts of its members." }
                    (ui::button("Show groups", links::groups()))
                }))
            } @else {
                (ui::filters(call, &FILTERS, "Filter"))
                (shared::unknown_nodes("clients", &self.unknown_nodes))
                @if self.connections.is_empty() { (nobody(call)) } @else { (self.list(call)) }
                @for note in &self.notes { (ui::note(html! { "The list is incomplete: " (note) ". Use a filter." })) }
            }
        };
        let page = Page::new("Clients", body).tabs(shared::tabs("Connections")).command(command(call));
        if self.knows_nothing {
            page
        } else {
            page.subtitle(html! { (plural(self.paging.total as u64, "connection")) })
        }
    }
}

impl ClientsView {
    fn list(&self, call: &Call) -> Html {
        let (names, rates) = traffic::columns(call);
        let columns = Vec::from_iter(names.into_iter().chain(["Address", "Activity"].map(Column::text)).chain(rates));
        let connections = html! {
            (ui::table("Connections", &columns, self.connections.iter().map(|row| row.cells(call)).collect()))
            (ui::pager(call, &self.paging))
        };
        html! {
            @if !self.clients.is_empty() { (traffic::card(call, "By client", &self.clients)) }
            @if self.users.len() > 1 { (traffic::card(call, "By user", &self.users)) }
            (ui::card("Connections", connections))
            (ui::note(match self.measured_ms {
                Some(ms) => format!("Rates were measured for {} s. Totals are below them.", ms / 1000),
                None => "Rates are averages since each connection began. Totals are below them.".to_owned(),
            }))
        }
    }
}

impl ClientConnectionRow {
    fn of(connection: ClientConnection) -> ClientConnectionRow {
        let ClientConnection { client, total, rates, closed, .. } = connection;
        let topic = |used: TopicUse| ClientTopicUse {
            topic: used.topic,
            writes: used.is_written,
            reads: used.is_read,
            written_bytes: used.bytes_written,
            read_bytes: used.bytes_read,
        };
        let last_error = connection.last_error.map(|failure| ClientLastError {
            time_ms: failure.time.0,
            code: failure.code.map(|code| code.name().to_owned()),
            message: clients::failure(&failure),
            is_refusal: connection.refused_user.is_some()
                || failure.code.is_some_and(|code| code.name().ends_with("_AUTHORIZATION_FAILED")),
        });
        ClientConnectionRow {
            node: connection.node.0,
            listener: connection.listener,
            host: client.host,
            port: connection.port,
            user: client.user,
            refused_user: connection.refused_user,
            client_id: client.client_id,
            software_name: connection.software_name,
            software_version: connection.software_version,
            is_node: connection.is_node,
            opened_ms: connection.opened.0,
            closed_ms: closed.as_ref().map(|closed| closed.time.0),
            close_reason: closed.map(|closed| closed.reason),
            requests: total.requests,
            in_bytes: total.bytes_in,
            out_bytes: total.bytes_out,
            errors: total.errors,
            requests_per_second: rates.requests,
            bytes_in_per_second: rates.bytes_in,
            bytes_out_per_second: rates.bytes_out,
            throttled_share: rates.throttled,
            last_error,
            groups: connection.groups,
            groups_inferred: connection.are_groups_inferred,
            topics: connection.topics.into_iter().map(topic).collect(),
            more_topics: connection.has_more_topics,
        }
    }

    fn cells(&self, call: &Call) -> Vec<Html> {
        let now_ms = call.now().0;
        let only = |param: &Param, value: &str| traffic::only(call, param, value);
        let software = format!("{} {}", self.software_name, self.software_version);
        let activity = html! { (self.purposes()) (self.problems(now_ms)) }.into_string();
        // The connections of a node's console have the address of the browser, and no port.
        let address =
            if self.port == 0 { self.host.to_string() } else { SocketAddr::new(self.host, self.port).to_string() };
        vec![
            html! {
                (only(&CLIENT_ID, &self.client_id))
                @if self.is_node { " " (ui::badge(Tone::Neutral, "Node")) }
                @if !self.software_name.is_empty() { (ui::note(ui::name(software.trim()))) }
            },
            html! {
                (only(&USER, self.refused_user.as_deref().unwrap_or(&self.user)))
                @if self.refused_user.is_some() { " " (ui::badge(Tone::Bad, "Refused")) }
                (ui::note(html! { (ui::name(&self.listener)) " " span.figure { "at node " (self.node) } }))
            },
            html! {
                span.figure { (address) }
                (ui::note(html! {
                    span.figure {
                        @match self.closed_ms {
                            Some(closed_ms) => { "closed " (ui::ago(now_ms, closed_ms)) }
                            None => { "opened " (ui::ago(now_ms, self.opened_ms)) }
                        }
                    }
                }))
            },
            if activity.is_empty() { ui::dash() } else { Html::from_already_escaped(activity) },
            html! { (ui::rate(self.bytes_in_per_second)) (ui::note(ui::size(self.in_bytes))) },
            html! { (ui::rate(self.bytes_out_per_second)) (ui::note(ui::size(self.out_bytes))) },
            html! { (traffic::request_rate(self.requests_per_second)) (ui::note(ui::count(self.requests))) },
        ]
    }

    /// Returns the topics and the groups for which the client uses the connection.
    fn purposes(&self) -> Html {
        let topics = |is_meant: fn(&&ClientTopicUse) -> bool| -> Vec<Html> {
            self.topics.iter().filter(is_meant).map(|used| ui::link(&used.topic, links::topic(&used.topic))).collect()
        };
        let is_ambiguous = self.groups_inferred && self.groups.len() > 1;
        let groups = self.groups.iter().filter(|_| !is_ambiguous).map(|group| ui::link(group, links::group(group)));
        let lines =
            [("writes", topics(|used| used.writes)), ("reads", topics(|used| used.reads)), ("group", groups.collect())];
        html! {
            @for (verb, names) in &lines {
                @for name in names.iter().take(NAMES_MAX) { p { span.figure { span.muted { (verb) " " } (name) } } }
                @if names.len() > NAMES_MAX { (ui::note(html! { "and " (names.len() - NAMES_MAX) " more" })) }
            }
            @if is_ambiguous { (ui::note(html! { span.figure { "one of " (self.groups.len()) " groups" } })) }
        }
    }

    /// Returns the throttling and the last error, each with a link to its cause.
    fn problems(&self, now_ms: i64) -> Html {
        html! {
            @if self.throttled_share > 0.0 {
                div {
                    (ui::badge(Tone::Warning, &format!("Throttled {:.0}%", (self.throttled_share * 100.0).ceil())))
                    " " (ui::link("Quotas", links::quotas()))
                }
            }
            @if let Some(error) = &self.last_error {
                div { (ui::badge(Tone::Bad, "Error")) " " (ui::text(&error.message)) }
                (ui::note(html! {
                    (ui::ago(now_ms, error.time_ms))
                    @if self.errors > 1 { ", " (plural(self.errors, "error")) " in all" }
                    @if error.is_refusal { " · " (ui::link("Why?", links::refusals().with(HOST.name, self.host))) }
                }))
            }
        }
    }
}

fn filter(call: &Call) -> Result<ClientFilter, Problem> {
    let (show, text) = (call.required(&SHOW), |param: &Param| call.text(param).map(str::to_owned));
    Ok(ClientFilter {
        topic: text(&TOPIC),
        group: text(&GROUP),
        user: shared::user(call),
        client_id: text(&CLIENT_ID),
        host: shared::host(call)?,
        node: shared::node(call)?,
        only_with_errors: show == "errors",
        include_nodes: show == "internal",
        closed_within: if matches!(show, "recent" | "errors") { CLOSED_WITHIN } else { Duration::ZERO },
        ..ClientFilter::default()
    })
}

fn command(call: &Call) -> Command {
    let (show, rates) = (call.required(&SHOW), call.required(&RATES));
    shared::command(call)
        .option_some("--client-id", call.text(&CLIENT_ID))
        .flag("--errors", show == "errors")
        .flag("--include-nodes", show == "internal")
        .option_some("--closed", matches!(show, "recent" | "errors").then_some("1h"))
        .option_some("--interval", (rates == "5s").then_some(rates))
}

fn unknown_node(coverage: &NodeCoverage) -> Option<UnknownClientsNode> {
    let problem = match coverage.unknown.as_ref()? {
        UnknownClients::Request(error) => Problem::from(error),
        UnknownClients::OtherSoftware => Problem::only_ottla("its connections"),
    };
    Some(UnknownClientsNode { node: coverage.node.0, problem })
}

/// Returns the message for an empty list.
fn nobody(call: &Call) -> Html {
    let has_filter = [USER, CLIENT_ID, HOST, TOPIC, GROUP, NODE].iter().any(|param| call.text(param).is_some());
    let show = call.required(&SHOW);
    let with_closed = html! {
        @if show == "open" { (ui::button("Show closed connections", call.url().with(SHOW.name, "recent"))) }
    };
    if has_filter || show == "errors" {
        return ui::empty("No connection matches", html! { p { "Names must match exactly." } (with_closed) });
    }
    let begin = html! {
        p { "Producers and consumers appear here while they are connected. This one waits for records:" }
        (ui::command(&call.command(&["consume", "TOPIC"])))
        (with_closed)
    };
    ui::empty("No client is connected", begin)
}
