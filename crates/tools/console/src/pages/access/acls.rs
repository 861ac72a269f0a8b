//! The page of ACLs: who may do what.

use admin::access::acls::{AclRow, EVERYBODY, short_principal};
use client::{Acl, AclFilter, PatternFilter};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::acl_table;
use super::fields::{self, ACL_OPERATIONS, PERMISSIONS, RESOURCE_TYPES};
use super::shared;
use crate::links;
use crate::route::View;
use crate::ui::{self, LIMIT, PAGE, Page, Paging, Section};
use crate::web::{Call, Command, Param, ParamKind, Problem, Url};

const USER: Param =
    Param::new("user", "User", ParamKind::Text, "Only the ACLs about this user, and those about everybody.");
const RESOURCE_TYPE: Param = Param::new(
    "resource_type",
    "Resource type",
    ParamKind::Choice(RESOURCE_TYPES),
    "Only the ACLs about resources of this type.",
);
const RESOURCE: Param = Param::new(
    "resource",
    "Resource",
    ParamKind::Text,
    "Only the ACLs that apply to a resource with this name, also by a prefix or by `*`.",
);
const OPERATION: Param =
    Param::new("operation", "Operation", ParamKind::Choice(ACL_OPERATIONS), "Only the ACLs that name this operation.");
const PERMISSION: Param =
    Param::new("permission", "Effect", ParamKind::Choice(PERMISSIONS), "Only the ACLs with this effect.");
const FILTERS: [Param; 5] = [USER, RESOURCE_TYPE, RESOURCE, OPERATION, PERMISSION];

/// The ACLs of the cluster.
#[derive(Serialize, JsonSchema)]
pub struct AclsView {
    /// `false` if the cluster has no authorizer, so that everybody may do everything.
    has_authorizer: bool,
    /// The ACLs on this page of the list, sorted by principal and resource.
    acls: Vec<AclRow>,
    /// The place of this page in the list.
    paging: Paging,
}

impl View for AclsView {
    const PATH: &'static str = "/acls";
    const SUMMARY: &'static str = "The ACLs, which say who may do what.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[USER, RESOURCE_TYPE, RESOURCE, OPERATION, PERMISSION, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<AclsView, Problem> {
        let principal = fields::principal(call, &USER)?;
        let filter = AclFilter {
            resource_type: call.text(&RESOURCE_TYPE).map(|text| fields::word(&RESOURCE_TYPE, text)).transpose()?,
            resource_name: fields::name(call, &RESOURCE)?.map(str::to_owned),
            pattern: PatternFilter::Match,
            operation: call.text(&OPERATION).map(|text| fields::word(&OPERATION, text)).transpose()?,
            permission: call.text(&PERMISSION).map(|text| fields::word(&PERMISSION, text)).transpose()?,
            ..AclFilter::default()
        };
        let listed = shared::list_acls(call, &filter).await?;
        let (has_authorizer, mut acls) = (listed.is_some(), listed.unwrap_or_default());
        if let Some(principal) = principal {
            acls.retain(|acl| [principal.as_str(), EVERYBODY].contains(&&*acl.principal));
        }
        acls.sort_unstable_by(|a: &Acl, b: &Acl| a.principal.cmp(&b.principal).then_with(|| a.cmp(b)));
        let (acls, paging) = ui::paged(call, acls)?;
        Ok(AclsView { has_authorizer, acls: acls.into_iter().map(AclRow::of).collect(), paging })
    }

    fn page(&self, call: &Call) -> Page {
        let question = "Who may do what";
        if !self.has_authorizer {
            let purpose = html! { p { "With an authorizer, each ACL allows or denies a user one operation." } };
            let body =
                html! { (shared::open_cluster(call, Some(false))) (ui::empty("ACLs are switched off", purpose)) };
            return shared::page("ACLs", question, body);
        }
        let has_filter = FILTERS.iter().any(|param| call.text(param).is_some());
        let body = html! {
            @if has_filter || !self.acls.is_empty() { (ui::filters(call, &FILTERS, "Filter")) }
            @if !self.acls.is_empty() {
                (acl_table::with_buttons("ACLs", &self.acls))
                (ui::pager(call, &self.paging))
                (ui::note("An ACL that denies wins over all that allow. To read, write, delete or alter includes to \
                    describe. The principals in super.users may do everything."))
            } @else if has_filter {
                (ui::empty("No ACL matches", ui::button("Show all", links::acls())))
            } @else {
                (ui::empty("There are no ACLs yet", first_acls()))
            }
        };
        let add = [USER, RESOURCE_TYPE, RESOURCE]
            .iter()
            .fold(Url::action("add-acl"), |url, param| url.with_some(param.name, call.text(param)));
        shared::page("ACLs", question, body).actions(ui::primary_button("Add ACL", add)).command(command(call))
    }
}

fn first_acls() -> Html {
    let add = |operation: &str| Url::action("add-acl").with(OPERATION.name, operation);
    html! {
        p { "Only the principals in super.users may do anything, unless allow.everyone.if.no.acl.found is true." }
        div.buttons { (ui::button("Allow a producer", add("write"))) (ui::button("Allow a consumer", add("read"))) }
    }
}

/// Returns `ottla acl list` with those filters that the command has.
fn command(call: &Call) -> Command {
    let user = call.text(&USER).map(|user| short_principal(user).unwrap_or(user));
    let command = call.command(&["acl", "list"]).option_some("--user", user);
    match (call.text(&RESOURCE_TYPE).and_then(|kind| kind.parse().ok()), call.text(&RESOURCE)) {
        (Some(kind), Some(name)) => fields::with_resource(command, kind, name),
        _ => command,
    }
}
