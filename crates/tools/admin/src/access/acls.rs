//! Turns the users, operations and resources that a person names into ACLs, and ACLs into JSON.

use std::net::IpAddr;

use access::{AclHosts, Resource};
use client::{
    Acl, AclFilter, Admin, ErrorCode, Operation, Pattern, PatternFilter, Permission, RequestError, ResourceType,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::names::{self, NameKind, Reach};
use crate::invalid_input::InvalidInput;

/// The principal in ACLs that are about all clients.
pub const EVERYBODY: &str = "User:*";
/// The only name of the resource type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = Resource::CLUSTER.name;
/// The advice for a cluster without an authorizer.
pub const HOW_TO_SWITCH_ON: &str =
    "start the nodes with authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// One ACL. The fields are the parameters of the action `remove-acl`.
#[derive(Serialize, JsonSchema)]
pub struct AclRow {
    /// The principal, such as `User:alice`; `User:*` stands for everybody.
    pub principal: String,
    /// `allow` or `deny`.
    pub permission: &'static str,
    /// The operation, such as `read`; `all` stands for all operations.
    pub operation: &'static str,
    /// The type of the resources, such as `topic`.
    pub resource_type: &'static str,
    /// The name of the resource, or the beginning of names; `*` stands for all resources of the type.
    pub resource: String,
    /// `literal` if `resource` is a whole name, and `prefixed` if it is the beginning of names.
    pub pattern: &'static str,
    /// The address from which the client connects: an IP address, a range, or `*` for any.
    pub host: String,
    /// The ACL that the fields describe.
    #[serde(skip)]
    pub acl: Acl,
}

impl AclRow {
    /// Creates the row of `acl`.
    pub fn of(acl: Acl) -> AclRow {
        AclRow {
            principal: acl.principal.to_string(),
            permission: acl.permission.name(),
            operation: acl.operation.name(),
            resource_type: acl.resource_type.name(),
            resource: acl.resource_name.to_string(),
            pattern: acl.pattern.name(),
            host: acl.host.to_string(),
            acl,
        }
    }
}

/// The ACLs that a person asks for: one for each principal, operation and resource.
pub struct WantedAcls<'a> {
    /// The principals, such as `User:alice`.
    pub principals: &'a [String],
    /// The operations. Each applies to those resources on which it exists.
    pub operations: &'a [Operation],
    /// The type and the name of each resource.
    pub resources: &'a [(ResourceType, &'a str)],
    /// The meaning of the names. The cluster has no prefix.
    pub pattern: Pattern,
    /// The effect of the ACLs.
    pub permission: Permission,
    /// The host of the ACLs, which [`hosts`] has checked.
    pub host: &'a str,
}

impl WantedAcls<'_> {
    /// Returns the ACLs.
    ///
    /// # Errors
    /// Those of [`combine`].
    pub fn acls(&self) -> Result<Vec<Acl>, InvalidInput> {
        let on = combine(self.resources, self.operations)?;
        let acl = |principal: &str, &(kind, name, operation): &(ResourceType, &str, Operation)| Acl {
            resource_type: kind,
            pattern: if kind == ResourceType::Cluster { Pattern::Literal } else { self.pattern },
            resource_name: name.into(),
            principal: principal.into(),
            host: self.host.into(),
            operation,
            permission: self.permission,
        };
        let pairs = self.principals.iter().flat_map(|principal| on.iter().map(move |one| (principal, one)));
        Ok(pairs.map(|(principal, one)| acl(principal, one)).collect())
    }
}

/// Parses the name of a user or a whole principal.
///
/// # Errors
/// The text is empty.
pub fn principal(text: &str) -> Result<String, InvalidInput> {
    match text {
        "" => Err(InvalidInput::new("expected the name of a user")),
        text => Ok(format!("User:{}", names::user_name(text))),
    }
}

/// Returns the shortest text from which [`principal`] makes `whole`; `None` if `whole` is of another type than `User`.
pub fn short_principal(whole: &str) -> Option<&str> {
    let name = whole.strip_prefix("User:")?;
    Some(if name.is_empty() || name.starts_with("User:") { whole } else { name })
}

/// Checks that an ACL with this host can ever apply.
///
/// # Errors
/// The text is no IP address, no range and not `*`.
pub fn hosts(text: &str) -> Result<String, InvalidInput> {
    match AclHosts::parse(text) {
        AclHosts::None => {
            let meant = meant_hosts(text).map(|meant| format!("; you probably mean `{meant}`")).unwrap_or_default();
            Err(InvalidInput::new(format!("expected an IP address, a range such as 10.0.0.0/8, or `*`{meant}")))
        }
        AclHosts::Any | AclHosts::Range { .. } => Ok(text.to_owned()),
    }
}

/// Returns the hosts that somebody means by `10.0.*.*`, or by an address with white space around it.
fn meant_hosts(text: &str) -> Option<String> {
    let bare = names::trimmed(text);
    let numbers: Vec<&str> = bare.split('.').take_while(|part| *part != "*").collect();
    let meant = match numbers.len() {
        count @ 1..4 if bare.ends_with(".*") => {
            format!("{}{}/{}", numbers.join("."), ".0".repeat(4 - count), count * 8)
        }
        _ => bare.to_owned(),
    };
    (AclHosts::parse(&meant) != AclHosts::None).then_some(meant)
}

/// Checks the names in a new ACL.
///
/// # Errors
/// The principal, the resource or the host can never match, or is plainly mistyped.
pub fn check_new(acl: &Acl) -> Result<(), InvalidInput> {
    check_principal(&acl.principal)?;
    check_resource(acl)?;
    check_host(&acl.host)
}

/// Checks the principal in a new ACL. Other types than `User` pass, because plugins of Apache Kafka have them.
///
/// # Errors
/// The principal is plainly mistyped.
pub fn check_principal(principal: &str) -> Result<(), InvalidInput> {
    check_whole_principal(principal, Reach::OneOrAll)
}

fn check_whole_principal(principal: &str, reach: Reach) -> Result<(), InvalidInput> {
    let (kind, name) = principal.split_once(':').unwrap_or(("", principal));
    let bare = names::trimmed(kind);
    let meant = if bare.is_empty() || bare.eq_ignore_ascii_case("User") { "User" } else { bare };
    if kind != meant {
        return Err(names::mistyped("principal", principal, &format!("{meant}:{}", names::trimmed(name))));
    }
    names::check(NameKind::User, name, reach)
}

/// Checks the name of the resource in a new ACL.
///
/// # Errors
/// No resource can have the name, or it is plainly mistyped.
pub fn check_resource(acl: &Acl) -> Result<(), InvalidInput> {
    let (name, is_prefix) = (&*acl.resource_name, acl.pattern == Pattern::Prefixed);
    let reach = if is_prefix { Reach::Prefix } else { Reach::Literal };
    let kind = match acl.resource_type {
        ResourceType::Cluster => return Ok(()),
        ResourceType::Topic => NameKind::Topic,
        ResourceType::Group => NameKind::Group,
        ResourceType::TransactionalId => NameKind::TransactionalId,
        ResourceType::DelegationToken => NameKind::DelegationToken,
        ResourceType::User if name == "*" || is_prefix && "User".starts_with(name) => NameKind::User,
        // A resource has no wildcard but `*` alone.
        ResourceType::User if name == EVERYBODY && !is_prefix => return Err(names::mistyped("resource", name, "*")),
        ResourceType::User => return check_whole_principal(name, reach),
    };
    names::check(kind, name, reach)
}

/// Checks the host in a new ACL, which [`hosts`] has accepted.
///
/// # Errors
/// The host is the address that means all for a listener. No client has it.
pub fn check_host(host: &str) -> Result<(), InvalidInput> {
    match host.parse::<IpAddr>() {
        Ok(address) if address.is_unspecified() => Err(names::mistyped("host", host, "*")),
        _ => Ok(()),
    }
}

/// Returns each resource with each of the operations that exist on it.
///
/// # Errors
/// A resource has no name, or an operation exists on no resource.
pub fn combine<'a>(
    resources: &[(ResourceType, &'a str)],
    operations: &[Operation],
) -> Result<Vec<(ResourceType, &'a str, Operation)>, InvalidInput> {
    // The cluster would refuse the ACLs for this resource, and take the others.
    if let Some((kind, _)) = resources.iter().find(|(_, name)| name.is_empty()) {
        return Err(InvalidInput::new(format!("the name of a {kind} must not be empty")));
    }
    let exists = |kind: ResourceType, operation: Operation| {
        operation == Operation::All || kind.operations().contains(&operation)
    };
    if let Some(operation) = operations.iter().find(|one| !resources.iter().any(|(kind, _)| exists(*kind, **one)))
        && let Some((kind, _)) = resources.first()
    {
        let known: Vec<&str> = kind.operations().iter().map(|operation| operation.name()).collect();
        let known = known.join(", ");
        return Err(InvalidInput::new(format!("`{operation}` doesn't exist for a {kind}; these do: all, {known}")));
    }
    let each = resources.iter().flat_map(|(kind, name)| operations.iter().map(|one| (*kind, *name, *one)));
    Ok(each.filter(|(kind, _, operation)| exists(*kind, *operation)).collect())
}

/// Returns the filter for the ACLs that apply to a resource: by its name, by a prefix, or by `*`.
pub fn applying_to(kind: ResourceType, name: &str) -> AclFilter {
    let resource_name = Some(name.to_owned());
    AclFilter { resource_type: Some(kind), resource_name, pattern: PatternFilter::Match, ..AclFilter::default() }
}

/// Returns the filter that matches `acl` and no other ACL.
pub fn exactly(acl: &Acl) -> AclFilter {
    AclFilter {
        resource_type: Some(acl.resource_type),
        resource_name: Some(acl.resource_name.to_string()),
        pattern: PatternFilter::Kind(acl.pattern),
        principal: Some(acl.principal.to_string()),
        host: Some(acl.host.to_string()),
        operation: Some(acl.operation),
        permission: Some(acl.permission),
    }
}

/// Returns the option of `ottla acl` that names a resource of the type `kind`.
pub fn option_for(kind: ResourceType) -> &'static str {
    match kind {
        ResourceType::Topic => "--topic",
        ResourceType::Group => "--group",
        ResourceType::Cluster => "--cluster",
        ResourceType::TransactionalId => "--transactional-id",
        ResourceType::DelegationToken => "--delegation-token",
        ResourceType::User => "--user-principal",
    }
}

/// Returns the ACLs that match `filter`; `None` if the cluster has no authorizer, so that everybody may do everything.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn list(admin: &Admin, filter: &AclFilter) -> Result<Option<Vec<Acl>>, RequestError> {
    match admin.describe_acls(filter).await {
        Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => Ok(None),
        listed => listed.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_short_form_of_a_principal_stands_for_the_same_principal() {
        for whole in ["User:alice", "User:*", "User:", "User:User:alice", "User:Group:a"] {
            assert_eq!(principal(short_principal(whole).unwrap()).as_deref(), Ok(whole));
        }
        assert_eq!([short_principal("User:alice"), short_principal("Group:a")], [Some("alice"), None]);
    }
}
