//! The parts that all pages and actions about access share: tabs, the notice on an open cluster, checks and warnings.

use std::time::Duration;

use admin::access::acls::{self, HOW_TO_SWITCH_ON};
use client::{Acl, AclFilter, Operation, RequestError};
use maud::{Html, html};

use crate::links;
use crate::route::wait_until_visible;
use crate::ui::{self, Page, Tab, Tone};
use crate::web::{Call, PART_DEADLINE, Problem, within};

/// The time for which the response to a change is awaited.
pub const CHANGE_DEADLINE: Duration = Duration::from_secs(15);

/// Returns a page of the section, whose tab has the label `tab`.
pub fn page(tab: &str, question: &str, body: Html) -> Page {
    let tabs = [
        ("Users", links::users()),
        ("ACLs", links::acls()),
        ("Quotas", links::quotas()),
        ("Access check", links::access_check()),
    ];
    let tabs = tabs.into_iter().map(|(label, url)| Tab { label, url, is_current: label == tab });
    Page::new("Access", body).subtitle(html! { (question) }).tabs(tabs.collect())
}

/// Returns the ACLs that match `filter`; `None` if the cluster has no authorizer.
pub async fn list_acls(call: &Call, filter: &AclFilter) -> Result<Option<Vec<Acl>>, Problem> {
    let acls = within(PART_DEADLINE, acls::list(&call.admin(), filter)).await;
    acls.map_err(|problem| problem.needing("Describe on the cluster"))
}

/// Returns the notice that everybody may do everything, with the way to change that; nothing for a cluster that has an
/// authorizer, or of which that is unknown.
pub fn open_cluster(call: &Call, has_authorizer: Option<bool>) -> Html {
    if has_authorizer != Some(false) {
        return Html::default();
    }
    let authorizer = "--set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let (message, advice, options) = match call.user() {
        Some(user) => (
            "Everybody who can log in may do everything, because the cluster has no authorizer.",
            "Restart all nodes with these options. The user of the nodes must be among the super users too.",
            format!("{authorizer} \\\n--set 'super.users=User:{}'", user.replace('\'', r"'\''")),
        ),
        None => (
            "Everybody who can connect may do everything: there is no login here, and no authorizer.",
            "Write a password into admin.txt, and restart all nodes with these options.",
            format!(
                "--tls --login --as admin --password-file admin.txt \\\n{authorizer} \\\n--set super.users=User:admin"
            ),
        ),
    };
    let how = html! {
        details { summary { "How to change that" } div.stack { p { (advice) } (ui::code_block(&options)) } }
    };
    ui::callout(Tone::Warning, message, Some(how))
}

/// Returns the problem of a change of ACLs on a cluster without an authorizer.
pub fn no_authorizer() -> Problem {
    Problem::new(409, "The cluster has no authorizer, so it takes no ACLs and everybody may do everything.")
        .advice(format!("To change that, {HOW_TO_SWITCH_ON}, and name the administrators in super.users."))
}

/// Checks that the user may change users and ACLs, so that a preview doesn't promise what the cluster would deny.
pub async fn check_may_alter(call: &Call) -> Result<(), Problem> {
    if !within(PART_DEADLINE, call.admin().is_unauthorized_on_cluster(Operation::Alter)).await? {
        return Ok(());
    }
    let denied = Problem::new(403, "You may not change users or ACLs.")
        .advice("Ask an administrator for the Alter permission on the cluster.");
    Err(Problem { code: Some("CLUSTER_AUTHORIZATION_FAILED".to_owned()), ..denied })
}

/// Returns the warnings that `search` finds, or one that says why they are unknown.
pub async fn found_warnings(search: impl Future<Output = Result<Vec<String>, RequestError>>) -> Vec<String> {
    let unknown = |problem: Problem| vec![format!("Whether this locks somebody out is unknown. {}", problem.message)];
    within(PART_DEADLINE, search).await.unwrap_or_else(unknown)
}

/// Returns a message for each of the warnings of a plan.
pub fn warnings(warnings: &[String]) -> Html {
    html! { @for warning in warnings { (ui::callout(Tone::Warning, ui::text(warning), None)) } }
}

/// Waits a moment until `is_visible` returns `true` or fails, so that the page after an action shows its effect.
pub async fn until_visible(is_visible: impl AsyncFn() -> Result<bool, RequestError>) {
    wait_until_visible(async || is_visible().await.unwrap_or(true)).await;
}
