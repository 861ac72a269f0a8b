//! The page of refusals: whose logins, handshakes and requests the nodes have refused, why, and how to let them in.

use std::net::IpAddr;
use std::time::Duration;

use admin::access::acls::short_principal;
use admin::clients::{self, RefusalFilter};
use client::{RefusedAttempt, RefusedStep};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::grants::{self, Grant};
use super::shared::{self, DEADLINE, GROUP, HOST, NODE, NODE_TIMEOUT, TOPIC, USER, UnknownClientsNode};
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, Param, ParamKind, Problem, Url, within};

const KIND: Param = Param::new(
    "kind",
    "Kind",
    ParamKind::Choice(&[("request", "Denied requests"), ("login", "Refused logins"), ("handshake", "TLS handshakes")]),
    "Only refusals of this kind.",
);
const FILTERS: [Param; 6] = [KIND, USER, HOST, TOPIC, GROUP, NODE];

/// The latest refused logins, failed TLS handshakes and denied requests of all nodes.
#[derive(Serialize, JsonSchema)]
pub struct RefusalsView {
    /// The refusals on this page of the list, the latest first.
    refusals: Vec<RefusalRow>,
    /// The place of this page in the list.
    paging: Paging,
    /// The nodes whose refusals are unknown.
    unknown_nodes: Vec<UnknownClientsNode>,
    /// A sentence for each node that had no room for all its refusals.
    notes: Vec<String>,
    #[serde(skip)]
    knows_nothing: bool,
}

/// An attempt that one node has refused, with its repeats.
#[derive(Serialize, JsonSchema)]
struct RefusalRow {
    /// The node that has refused.
    node: i32,
    /// `request`, `login` or `handshake`.
    kind: &'static str,
    /// The IP address from which the client has connected.
    host: IpAddr,
    /// The user of a denied request, or the name that the client has claimed in a login.
    user: Option<String>,
    /// The listener of a login or a handshake.
    listener: Option<String>,
    /// The content of a denied request.
    request: Option<DeniedRequestFacts>,
    /// The reason for the latest repeat, in words.
    reason: String,
    /// `true` if the node has kept only the first 255 bytes of the user's or the resource's name.
    is_cut: bool,
    /// The number of times that the node has refused the same.
    count: u64,
    /// The time of the first refusal.
    first_ms: i64,
    /// The time of the latest refusal.
    last_ms: i64,
}

/// An operation that ACLs have denied.
#[derive(Serialize, JsonSchema)]
struct DeniedRequestFacts {
    /// The API of the request, such as `Produce`.
    api: String,
    /// The operation that the request needs, such as `write`.
    operation: &'static str,
    /// The type of the resource, such as `topic`.
    resource_type: &'static str,
    /// The name of the resource.
    resource: String,
}

impl View for RefusalsView {
    const PATH: &'static str = "/refusals";
    const SUMMARY: &'static str = "The latest refused logins, failed TLS handshakes and denied requests of all nodes.";
    const SECTION: Section = Section::Clients;
    const PARAMS: &'static [Param] = &[KIND, USER, HOST, TOPIC, GROUP, NODE, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<RefusalsView, Problem> {
        let text = |param: &Param| call.text(param).map(str::to_owned);
        let (user, host, node) = (shared::user(call), shared::host(call)?, shared::node(call)?);
        let filter = RefusalFilter { kind: text(&KIND), user, host, node, topic: text(&TOPIC), group: text(&GROUP) };
        let mut all = within(DEADLINE, call.admin().describe_refusals(NODE_TIMEOUT)).await?;
        let unknown =
            all.unknown.iter().map(|(node, error)| UnknownClientsNode { node: node.0, problem: error.into() });
        let (unknown_nodes, knows_nothing): (Vec<_>, _) = (unknown.collect(), all.forgotten.is_empty());
        shared::check_any_known(&unknown_nodes, !knows_nothing)?;
        all.attempts.retain(|attempt| filter.matches(attempt));
        let notes = all.forgotten.iter().filter_map(|(node, count)| clients::forgotten(*node, *count)).collect();
        let (attempts, paging) = ui::paged(call, all.attempts)?;
        let refusals = attempts.into_iter().map(RefusalRow::of).collect();
        Ok(RefusalsView { refusals, paging, unknown_nodes, notes, knows_nothing })
    }

    fn page(&self, call: &Call) -> Page {
        let has_filter = FILTERS.iter().any(|param| call.text(param).is_some());
        // Without the rarely used last field, the filters fit on one line.
        let fields = if call.text(&NODE).is_some() { &FILTERS[..] } else { &FILTERS[..FILTERS.len() - 1] };
        let body = html! {
            @if self.knows_nothing {
                (ui::empty("This cluster doesn't keep its refusals", html! {
                    p { "Apache Kafka only logs them: see kafka-authorizer.log." }
                    (ui::button("Check access", links::access_check()))
                }))
            } @else {
                @if has_filter || !self.refusals.is_empty() { (ui::filters(call, fields, "Filter")) }
                (shared::unknown_nodes("refusals", &self.unknown_nodes))
                @if !self.refusals.is_empty() {
                    (self.list(call))
                } @else if has_filter || !self.unknown_nodes.is_empty() {
                    (ui::empty("No known refusal matches", ui::button("Show all", links::refusals())))
                } @else {
                    (ui::empty("Nobody was refused", html! {
                        p { "Refused logins, failed TLS handshakes and denied requests appear here, with reasons." }
                        (ui::button("Show who may do what", links::acls()))
                    }))
                }
                (ui::note(html! {
                    "Each node keeps its latest refusals until it restarts. The audit log keeps them for longer."
                    @for note in &self.notes { " The list is incomplete: " (note) "." }
                }))
            }
        };
        let command = shared::command(call).flag("--refused", true);
        let page = Page::new("Clients", body).tabs(shared::tabs("Refusals")).command(command);
        let page = page.subtitle(html! { "Who was refused, and why" });
        if self.knows_nothing { page } else { page.refreshing(Duration::from_secs(10)) }
    }
}

impl RefusalsView {
    fn list(&self, call: &Call) -> Html {
        let columns = [
            Column::text("Last"),
            Column::text("Refusal"),
            Column::text("User"),
            Column::text("Tried"),
            Column::text("Reason"),
            Column::number("Times"),
            Column::buttons(),
        ];
        html! {
            (ui::table("Refusals", &columns, self.refusals.iter().map(|row| row.cells(call)).collect()))
            (ui::pager(call, &self.paging))
        }
    }
}

impl RefusalRow {
    fn of(attempt: RefusedAttempt) -> RefusalRow {
        let kind = clients::kind(&attempt.step);
        let (listener, request) = match attempt.step {
            RefusedStep::Handshake { listener } | RefusedStep::Login { listener } => (Some(listener), None),
            RefusedStep::Request { api, operation, resource_type, resource_name: resource } => {
                let (operation, resource_type) = (operation.name(), resource_type.name());
                (None, Some(DeniedRequestFacts { api, operation, resource_type, resource }))
            }
        };
        RefusalRow {
            node: attempt.node.0,
            kind,
            host: attempt.host,
            user: attempt.user,
            listener,
            request,
            reason: attempt.reason,
            is_cut: attempt.is_cut,
            count: attempt.count,
            first_ms: attempt.first.0,
            last_ms: attempt.last.0,
        }
    }

    fn cells(&self, call: &Call) -> Vec<Html> {
        let now_ms = call.now().0;
        let of_user = |user: &str| ui::link(user, call.url().without(PAGE.name).with(USER.name, user));
        let (badge, verb) = match self.kind {
            "request" => (ui::badge(Tone::Warning, "Denied"), ""),
            "login" => (ui::badge(Tone::Bad, "Login"), "log in"),
            _ => (ui::badge(Tone::Bad, "TLS"), "connect by TLS"),
        };
        let at_node = html! { span.figure { "at node " (self.node) } };
        let tried = html! {
            @if let Some(request) = &self.request {
                (request.operation) " " span.muted { (request.resource_type) }
                @if request.resource_type != "cluster" { " " (ui::name(&request.resource)) }
                (ui::note(html! { (request.api) " " (at_node) }))
            } @else {
                (verb)
                (ui::note(html! { (ui::name(self.listener.as_deref().unwrap_or_default())) " " (at_node) }))
            }
        };
        vec![
            html! {
                (ui::ago(now_ms, self.last_ms))
                @if self.count > 1 { (ui::note(html! { span.figure { "first " (ui::ago(now_ms, self.first_ms)) } })) }
            },
            badge,
            html! {
                (ui::optional(self.user.as_deref(), of_user))
                (ui::note(html! { span.figure { (self.host.to_string()) } }))
            },
            tried,
            ui::text(&self.reason),
            ui::count(self.count),
            self.remedies(),
        ]
    }

    /// Returns the buttons that lead to the cause of the refusal, and to its cure.
    fn remedies(&self) -> Html {
        let Some(user) = self.user.as_deref().filter(|_| !self.is_cut) else { return Html::default() };
        let Some(request) = &self.request else {
            return ui::button("Find user", links::users().with("search", user));
        };
        let principal = format!("User:{user}");
        let with_user = |url: Url| url.with_some("user", short_principal(&principal));
        let with_request = |url: Url| {
            with_user(url)
                .with("operation", request.operation)
                .with("resource_type", request.resource_type)
                .with_some("resource", (request.resource_type != "cluster").then_some(&request.resource))
        };
        let allow = |grant: &Grant| {
            let form = match grant.other_type {
                Some(kind) => with_user(Url::action("add-acl")).with("resource_type", kind),
                None => with_request(Url::action("add-acl")),
            };
            form.with("operation", grant.operation)
        };
        // The client chooses these names, and in an ACL `*` stands for all users or all resources.
        let has_exact_acl = user != "*" && !matches!(request.resource.as_str(), "*" | "");
        html! {
            (ui::button("Check", with_request(links::access_check()).with("host", self.host)))
            @if has_exact_acl {
                @for grant in grants::after_denial(&request.api, request.operation, request.resource_type) {
                    (ui::button(grant.label, allow(&grant)))
                }
            }
        }
    }
}
