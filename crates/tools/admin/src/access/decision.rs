//! Finds out whether a user may do something, also on a cluster whose brokers don't answer that question.

use std::net::Ipv4Addr;
use std::sync::Arc;

use access::{AuthorizationDecision, Authorizer, AuthorizerSettings, Client, Resource};
use client::{AccessDecision, AccessQuestion, Acl, Admin, Operation, Permission, RequestError, ResourceType};

use super::acls::{self, CLUSTER_NAME, EVERYBODY};

/// The answer to an [`AccessQuestion`].
pub struct Verdict {
    /// The decision with its reason.
    pub decision: AccessDecision,
    /// `true` if the decision follows from the ACLs alone, because the broker is Apache Kafka's. Its settings
    /// `super.users` and `allow.everyone.if.no.acl.found` may allow more.
    pub is_from_acls_alone: bool,
    /// The ACLs about the principal or everybody that apply to the resource; `None` without an authorizer.
    pub acls: Option<Vec<Acl>>,
}

/// Returns the answer to `question`, which names a resource.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn decide(admin: &Admin, question: &AccessQuestion) -> Result<Verdict, RequestError> {
    let filter = acls::applying_to(question.resource_type, question.resource_name.as_deref().unwrap_or_default());
    let Some(mut acls) = acls::list(admin, &filter).await? else {
        let decision = AccessDecision { is_allowed: true, reason: AuthorizationDecision::NoAuthorizer.to_string() };
        return Ok(Verdict { decision, is_from_acls_alone: false, acls: None });
    };
    acls.retain(|acl| *acl.principal == *question.principal || *acl.principal == *EVERYBODY);
    // A client that has got the ACLs may describe the cluster, so each node of Ottla tells it its status.
    let is_ottla = admin.describe_node_briefly().await?.status.is_some();
    let reported = if is_ottla { admin.check_access(std::slice::from_ref(question)).await?.pop() } else { None };
    let is_from_acls_alone = reported.is_none();
    let decision = reported.unwrap_or_else(|| by_acls(acls.iter().filter(|acl| applies_in_kafka(acl)), question));
    Ok(Verdict { decision, is_from_acls_alone, acls: Some(acls) })
}

/// Returns whether `super.users` of the responding broker has `user`; `false` for Apache Kafka, which doesn't tell.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn is_super_user(admin: &Admin, user: &str) -> Result<bool, RequestError> {
    let question = AccessQuestion {
        principal: format!("User:{user}"),
        host: Ipv4Addr::LOCALHOST.into(),
        operation: Operation::Alter,
        resource_type: ResourceType::Cluster,
        resource_name: Some(CLUSTER_NAME.to_owned()),
    };
    Ok(decide(admin, &question).await?.decision.reason == AuthorizationDecision::SuperUser.to_string())
}

/// Returns the decision on `question` of a broker that has `acls`, no super users, and allows nothing without an ACL.
pub(super) fn by_acls<'a>(acls: impl Iterator<Item = &'a Acl>, question: &AccessQuestion) -> AccessDecision {
    let authorizer = Authorizer::new(AuthorizerSettings::default(), acls.cloned().map(Arc::new).collect::<Vec<_>>());
    let client = Client { principal: &question.principal, host: question.host.to_canonical() };
    let name = question.resource_name.as_deref().unwrap_or_default();
    let decision = authorizer.decide(&client, question.operation, Resource { kind: question.resource_type, name });
    AccessDecision { is_allowed: decision.is_allowed(), reason: decision.to_string() }
}

/// Returns whether Apache Kafka ever applies `acl`. It compares hosts as texts, so ranges and short IPv6 addresses
/// match no client.
fn applies_in_kafka(acl: &Acl) -> bool {
    !acl.host.contains('/') && !acl.host.contains("::")
}

/// Returns one of `acls` that denies what `allowing` allows, at least from some hosts.
pub fn overriding<'a>(acls: &'a [Acl], allowing: &Acl) -> Option<&'a Acl> {
    let on_resource = acls::applying_to(allowing.resource_type, &allowing.resource_name);
    acls.iter().filter(|_| allowing.permission == Permission::Allow).find(|acl| {
        acl.permission == Permission::Deny
            && on_resource.matches(acl)
            && (acl.principal == allowing.principal || *acl.principal == *EVERYBODY)
            && (acl.operation == allowing.operation || [acl.operation, allowing.operation].contains(&Operation::All))
    })
}
