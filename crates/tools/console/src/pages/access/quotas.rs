//! The page of quotas: how much clients may use.

use admin::access::quotas::{self, CLIENT_ID, DEFAULT, IP, USER};
use client::{AclFilter, QuotaOwner, ResourceType};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::shared;
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section};
use crate::web::{Call, PART_DEADLINE, Param, Problem, Url, within};

/// The names of the quotas, each with what it limits.
pub const QUOTAS: &[(&str, &str)] = &[
    ("producer_byte_rate", "Produced bytes per second"),
    ("consumer_byte_rate", "Consumed bytes per second"),
    ("request_percentage", "Request time, in percent of a core"),
    ("controller_mutation_rate", "Created or deleted partitions per second"),
    ("connection_creation_rate", "New connections per second"),
];

/// The quotas of the cluster.
#[derive(Serialize, JsonSchema)]
pub struct QuotasView {
    /// `false` if the cluster has no authorizer, so that everybody may remove quotas; null if that is unknown.
    has_authorizer: Option<bool>,
    /// The quotas on this page of the list, sorted by their clients.
    quotas: Vec<QuotaRow>,
    /// The place of this page in the list.
    paging: Paging,
}

/// One quota of some clients. `*` stands for each user, client id or address without a quota of its own.
#[derive(Serialize, JsonSchema)]
struct QuotaRow {
    /// The user of the clients; null for any.
    user: Option<String>,
    /// The client id of the clients; null for any.
    client_id: Option<String>,
    /// The IP address of the clients; null for any.
    ip: Option<String>,
    /// The name of the quota, such as `producer_byte_rate`.
    quota: String,
    /// The limit, in the unit of the quota.
    limit: f64,
    #[serde(skip)]
    owner: QuotaOwner,
}

impl View for QuotasView {
    const PATH: &'static str = "/quotas";
    const SUMMARY: &'static str = "The quotas, which limit what clients may use.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[PAGE, LIMIT];

    async fn load(call: &Call) -> Result<QuotasView, Problem> {
        let admin = call.admin();
        let of_cluster = AclFilter { resource_type: Some(ResourceType::Cluster), ..AclFilter::default() };
        let (listed, acls) =
            tokio::join!(within(PART_DEADLINE, admin.list_quotas()), shared::list_acls(call, &of_cluster));
        let mut rows = Vec::new();
        for of_owner in listed.map_err(|problem| problem.needing("DescribeConfigs on the cluster"))? {
            let property = |kind: &str| quotas::property(&of_owner.owner, kind).map(str::to_owned);
            rows.extend(of_owner.limits.iter().map(|(quota, limit)| QuotaRow {
                user: property(USER),
                client_id: property(CLIENT_ID),
                ip: property(IP),
                quota: quota.clone(),
                limit: *limit,
                owner: of_owner.owner.clone(),
            }));
        }
        let has_authorizer =
            acls.map_or_else(|problem| problem.is_denied().then_some(true), |acls| Some(acls.is_some()));
        let (quotas, paging) = ui::paged(call, rows)?;
        Ok(QuotasView { has_authorizer, quotas, paging })
    }

    fn page(&self, call: &Call) -> Page {
        let columns = [Column::text("Clients"), Column::text("Quota"), Column::number("Limit"), Column::buttons()];
        let set = Url::action("set-quota");
        let body = html! {
            (shared::open_cluster(call, self.has_authorizer))
            @if self.quotas.is_empty() {
                (ui::empty("No client has a limit", html! {
                    p { "A quota keeps one client from using up a node. A client that exceeds it is throttled." }
                    div.buttons {
                        (ui::button("Limit each user", set.clone().with("user", DEFAULT)))
                        (ui::button("Find the busiest clients", links::clients()))
                    }
                }))
            } @else {
                (ui::table("Quotas", &columns, self.quotas.iter().map(QuotaRow::cells).collect()))
                (ui::pager(call, &self.paging))
                (ui::note(html! {
                    "Limits apply on each node. The most specific quota of a client decides. "
                    (ui::link("The connections", links::clients())) " show who is throttled."
                }))
            }
        };
        let page = shared::page("Quotas", "How much clients may use", body);
        page.actions(ui::primary_button("Set quota", set)).command(call.command(&["quota", "list"]))
    }
}

impl QuotaRow {
    fn cells(&self) -> Vec<Html> {
        let action = |name: &str| {
            let url = Url::action(name).with_some("user", self.user.as_ref());
            url.with_some("client_id", self.client_id.as_ref())
                .with_some("ip", self.ip.as_ref())
                .with("quota", &self.quota)
        };
        // In a form, such a name would stand for other clients.
        let has_reserved_name =
            self.owner.properties.iter().any(|(_, name)| matches!(name.as_deref(), Some(DEFAULT | "")));
        vec![
            ui::name(&quotas::describe(&self.owner)),
            html! { (ui::text(label(&self.quota))) (ui::note(ui::text(&self.quota))) },
            limit(&self.quota, self.limit),
            html! {
                @if !has_reserved_name {
                    (ui::button("Change", action("set-quota").with("limit", self.limit)))
                    (ui::danger_button("Remove", action("remove-quota")))
                }
            },
        ]
    }
}

/// Returns what the quota `name` limits, in words.
pub fn label(name: &str) -> &str {
    QUOTAS.iter().find(|(known, _)| *known == name).map_or(name, |(_, label)| *label)
}

/// Returns the limit of the quota `name` with its unit.
pub fn limit(name: &str, limit: f64) -> Html {
    match name {
        "producer_byte_rate" | "consumer_byte_rate" => ui::rate(limit),
        "request_percentage" => html! { span.figure { (limit.to_string()) "%" } },
        _ => html! { span.figure { (limit.to_string()) "/s" } },
    }
}
