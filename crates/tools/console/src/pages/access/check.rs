//! The access check: may this user do that from there, and which rule decides.

use std::net::IpAddr;

use admin::access::acls::{self, AclRow};
use admin::access::decision;
use client::{AccessQuestion, AclFilter, Operation, ResourceType};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::acl_table;
use super::fields::{self, REQUEST_OPERATIONS, RESOURCE_TYPE};
use super::shared;
use crate::links;
use crate::route::View;
use crate::ui::{self, Page, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Problem, Url, within};

const USER: Param =
    Param::new("user", "User", ParamKind::Text, "The user who would do it. Clients without a login are ANONYMOUS.");
const OPERATION: Param =
    Param::new("operation", "Operation", ParamKind::Choice(REQUEST_OPERATIONS), "The operation to check.")
        .default("read");
const RESOURCE: Param =
    Param::new("resource", "Resource", ParamKind::Text, "The name of the resource. The cluster has none.");
const HOST: Param = Param::new("host", "From", ParamKind::Text, "The IP address from which the user would connect.")
    .default("127.0.0.1");

/// The decision on one operation of one user.
#[derive(Serialize, JsonSchema)]
pub struct AccessCheckView {
    /// `false` if the cluster has no authorizer, so that everybody may do everything.
    has_authorizer: bool,
    /// The answer; null if the request lacks the user or the name of the resource.
    answer: Option<AccessAnswer>,
}

/// The answer to the question whether a user may use an operation.
#[derive(Serialize, JsonSchema)]
struct AccessAnswer {
    /// `true` if the user may use the operation.
    allowed: bool,
    /// The ACL that decides, or another reason, in words.
    reason: String,
    /// `true` if the answer follows from the ACLs alone, as on Apache Kafka. The settings `super.users` and
    /// `allow.everyone.if.no.acl.found` of the brokers may then allow more.
    from_acls_alone: bool,
    /// The ACLs about the user or everybody that apply to the resource.
    acls: Vec<AclRow>,
    #[serde(skip)]
    question: AccessQuestion,
}

impl View for AccessCheckView {
    const PATH: &'static str = "/access-check";
    const SUMMARY: &'static str = "Whether a user may use an operation on a resource, and the rule that decides.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[USER, OPERATION, RESOURCE_TYPE, RESOURCE, HOST];

    async fn load(call: &Call) -> Result<AccessCheckView, Problem> {
        let Some(question) = question(call)? else {
            let of_cluster = AclFilter { resource_type: Some(ResourceType::Cluster), ..AclFilter::default() };
            let has_authorizer = shared::list_acls(call, &of_cluster).await?.is_some();
            return Ok(AccessCheckView { has_authorizer, answer: None });
        };
        let verdict = within(PART_DEADLINE, decision::decide(&call.admin(), &question)).await?;
        let has_authorizer = verdict.acls.is_some();
        let answer = AccessAnswer {
            allowed: verdict.decision.is_allowed,
            reason: verdict.decision.reason,
            from_acls_alone: verdict.is_from_acls_alone,
            acls: verdict.acls.into_iter().flatten().map(AclRow::of).collect(),
            question,
        };
        Ok(AccessCheckView { has_authorizer, answer: Some(answer) })
    }

    fn page(&self, call: &Call) -> Page {
        let body = html! {
            (ui::filters(call, Self::PARAMS, "Check"))
            @if let Some(answer) = &self.answer {
                (answer.verdict(call))
                @if !answer.acls.is_empty() {
                    (ui::card("ACLs of this user on this resource", acl_table::with_buttons("ACLs", &answer.acls)))
                }
            } @else if self.has_authorizer {
                (ui::empty("Name a user and a resource", html! {
                    p { "The check shows what the cluster would decide now, and by which rule. It changes nothing." }
                    (ui::button("Start from a denied request", links::refusals()))
                }))
            }
            (shared::open_cluster(call, Some(self.has_authorizer)))
        };
        let page = shared::page("Access check", "May this user do that, and which rule decides", body);
        // The command fails on a cluster that has no authorizer, or that doesn't answer such questions.
        let Some(answer) = self.answer.as_ref().filter(|answer| self.has_authorizer && !answer.from_acls_alone) else {
            return page;
        };
        let AccessQuestion { operation, resource_type, resource_name, host, .. } = &answer.question;
        let command = call.command(&["acl", "check"]).option_some("--user", call.text(&USER)).option("--do", operation);
        let command = fields::with_resource(command, *resource_type, resource_name.as_deref().unwrap_or_default());
        page.command(command.option("--host", host))
    }
}

impl AccessAnswer {
    fn verdict(&self, call: &Call) -> Html {
        let AccessQuestion { operation, resource_type: kind, resource_name, host, .. } = &self.question;
        let message = html! {
            strong { @if self.allowed { "Allowed: " } @else { "Denied: " } }
            (ui::name(call.text(&USER).unwrap_or_default()))
            @if self.allowed { " may " } @else { " may not " }
            (operation.name())
            @if *kind == ResourceType::Cluster {
                " the cluster"
            } @else {
                " " (kind.name()) " " (ui::name(resource_name.as_deref().unwrap_or_default()))
            }
            " from " (host.to_string()) "."
        };
        let is_denied_by_acl = !self.allowed && self.acls.iter().any(|row| row.acl.to_string() == self.reason);
        let add = [USER, OPERATION, RESOURCE_TYPE, RESOURCE]
            .iter()
            .fold(Url::action("add-acl"), |url, param| url.with_some(param.name, call.text(param)));
        let advice = html! {
            p { "The reason: " (ui::text(&self.reason)) "." }
            @if self.from_acls_alone {
                p {
                    "Apache Kafka doesn't answer this question, so the answer follows from its ACLs alone. The \
                     settings super.users and allow.everyone.if.no.acl.found may allow more."
                }
            }
            @if is_denied_by_acl {
                p { "An ACL that denies wins over all that allow. To allow the operation, remove it below." }
            } @else if !self.allowed {
                (ui::button("Allow", add))
            }
        };
        ui::callout(if self.allowed { Tone::Good } else { Tone::Bad }, message, Some(advice))
    }
}

/// Returns the question in the form; `None` while the form lacks the user or the name of the resource.
fn question(call: &Call) -> Result<Option<AccessQuestion>, Problem> {
    let has_resource = call.text(&RESOURCE).is_some() || call.required(&RESOURCE_TYPE) == ResourceType::Cluster.name();
    let Some(principal) = fields::principal(call, &USER)?.filter(|_| has_resource) else { return Ok(None) };
    let (resource_type, name) = fields::resource(call, &RESOURCE)?;
    let operation: Operation = fields::word(&OPERATION, call.required(&OPERATION))?;
    acls::combine(&[(resource_type, name)], &[operation]).map_err(|error| fields::invalid(&OPERATION, &error))?;
    let host = call.required(&HOST).trim().parse::<IpAddr>();
    let host = host.map_err(|_| Problem::invalid(&HOST, "Enter an IP address, such as 10.0.0.7."))?.to_canonical();
    Ok(Some(AccessQuestion { principal, host, operation, resource_type, resource_name: Some(name.to_owned()) }))
}
