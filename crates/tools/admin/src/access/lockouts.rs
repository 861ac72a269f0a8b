//! Warns before a change takes away a permission that its author or the nodes need. Nobody might be able to undo it.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use access::AuthorizationDecision;
use client::{
    AccessDecision, AccessQuestion, Acl, AclFilter, Admin, ClientConnection, ClientFilter, Operation, Permission,
    RequestError, ResourceType,
};

use super::acls::{self, CLUSTER_NAME};
use super::decision::by_acls;

/// The time for which a broker's list of its connections is awaited.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A change of ACLs.
#[derive(Default)]
pub struct AclChange<'a> {
    /// The ACLs that the change adds.
    pub added: &'a [Acl],
    /// The filters of the ACLs that the change removes.
    pub removed: &'a [AclFilter],
}

/// The users who are connected to a cluster.
pub(super) struct Connected {
    /// The open connections of clients and nodes; `None` if the brokers don't describe them, as Apache Kafka's.
    connections: Option<Vec<ClientConnection>>,
    /// The user and the address of the client that makes the change; `None` if the user is unknown.
    pub author: Option<(String, IpAddr)>,
}

impl Connected {
    /// Asks the brokers who is connected. `user` is the user of `admin`, if the caller knows it.
    pub async fn ask(admin: &Admin, user: Option<&str>) -> Result<Connected, RequestError> {
        let everybody = ClientFilter { include_nodes: true, ..ClientFilter::default() };
        let connections = match admin.describe_node_briefly().await?.status {
            Some(_) => Some(admin.client_monitor().with_patience(TIMEOUT).snapshot(&everybody).await?.connections),
            None => None,
        };
        // The snapshot has just opened its own connections, which show the user and the address as brokers see them.
        let own = connections.iter().flatten().filter(|connection| {
            connection.client.client_id == admin.client_id() && user.is_none_or(|user| user == connection.client.user)
        });
        let seen = own.min_by_key(|connection| connection.age).map(|own| (own.client.user.clone(), own.client.host));
        let author = seen.or_else(|| Some((user?.to_owned(), IpAddr::V4(Ipv4Addr::UNSPECIFIED))));
        Ok(Connected { connections, author })
    }

    /// Returns the users and the addresses with which nodes are connected to each other.
    fn nodes(&self) -> BTreeSet<(&str, IpAddr)> {
        let of_nodes = self.connections.iter().flatten().filter(|connection| connection.is_node);
        of_nodes.map(|connection| (connection.client.user.as_str(), connection.client.host)).collect()
    }

    /// Returns a question for each permission on the cluster that the author or a node needs.
    fn needs(&self) -> Vec<AccessQuestion> {
        let question = |user: &str, host: IpAddr, operation: Operation| AccessQuestion {
            principal: format!("User:{user}"),
            host,
            operation,
            resource_type: ResourceType::Cluster,
            resource_name: Some(CLUSTER_NAME.to_owned()),
        };
        let mut needs = Vec::new();
        if let Some((user, host)) = &self.author {
            needs.extend([Operation::Alter, Operation::Describe].map(|operation| question(user, *host, operation)));
        }
        needs.extend(self.nodes().into_iter().map(|(user, host)| question(user, host, Operation::ClusterAction)));
        needs
    }
}

/// Returns a sentence for each permission on the cluster that `change` takes from its author or from the nodes. `user`
/// is the user of `admin`, if the caller knows it. Sends no request if the change is about other resources.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn of_acls(admin: &Admin, user: Option<&str>, change: &AclChange<'_>) -> Result<Vec<String>, RequestError> {
    let on_cluster = acls::applying_to(ResourceType::Cluster, CLUSTER_NAME);
    let may_remove = |filter: &AclFilter| filter.resource_type.is_none_or(|kind| kind == ResourceType::Cluster);
    if !change.added.iter().any(|acl| on_cluster.matches(acl)) && !change.removed.iter().any(may_remove) {
        return Ok(Vec::new());
    }
    let Some(before) = acls::list(admin, &on_cluster).await? else { return Ok(Vec::new()) };
    let kept = before.iter().filter(|acl| !change.removed.iter().any(|filter| filter.matches(acl)));
    let after: Vec<Acl> = kept.chain(change.added.iter().filter(|acl| on_cluster.matches(acl))).cloned().collect();
    if after == before {
        return Ok(Vec::new());
    }
    let connected = Connected::ask(admin, user).await?;
    let needs = connected.needs();
    if connected.connections.is_some() {
        return Ok(losses(&needs, &admin.check_access(&needs).await?, &after));
    }
    let now: Vec<AccessDecision> = needs.iter().map(|need| by_acls(before.iter(), need)).collect();
    let mut warnings = losses(&needs, &now, &after);
    warnings.extend(losses_of_unknown_nodes(&before, &after));
    Ok(warnings.into_iter().map(|warning| warning + " This doesn't apply to a principal in super.users.").collect())
}

/// Returns a sentence for each of `needs` that is allowed `now`, and that the ACLs `after` the change don't allow.
fn losses(needs: &[AccessQuestion], now: &[AccessDecision], after: &[Acl]) -> Vec<String> {
    let of_super_user = AuthorizationDecision::SuperUser.to_string();
    let mut warnings = Vec::new();
    for (need, now) in needs.iter().zip(now) {
        if !now.is_allowed || now.reason == of_super_user || by_acls(after.iter(), need).is_allowed {
            continue;
        }
        let principal = &need.principal;
        let warning = match need.operation {
            Operation::Alter => format!(
                "You lock yourself out: no ACL will allow {principal} to alter the cluster, so you can't undo this or \
                 change any other ACL or user."
            ),
            Operation::Describe => {
                format!(
                    "No ACL will allow {principal} to describe the cluster, so you won't see ACLs, users or clients."
                )
            }
            _ => format!(
                "You lock the nodes out: they connect as {principal}, and no ACL will allow them cluster-action. They \
                 could neither join the cluster nor copy partitions."
            ),
        };
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    warnings
}

/// Returns a sentence for each principal that may lose cluster-action, for a cluster whose nodes have unknown users.
fn losses_of_unknown_nodes(before: &[Acl], after: &[Acl]) -> BTreeSet<String> {
    let removed = before.iter().filter(|acl| acl.permission == Permission::Allow && !after.contains(acl));
    let added = after.iter().filter(|acl| acl.permission == Permission::Deny && !before.contains(acl));
    let of_nodes =
        removed.chain(added).filter(|acl| matches!(acl.operation, Operation::All | Operation::ClusterAction));
    let warning = |acl: &Acl| {
        format!(
            "If nodes connect as {}, you may lock them out: they need cluster-action on the cluster.",
            acl.principal
        )
    };
    of_nodes.map(warning).collect()
}

#[cfg(test)]
mod tests {
    use client::Pattern;

    use super::*;

    fn acl(permission: Permission, user: &str, operation: Operation) -> Acl {
        let (resource_name, principal, host) = (CLUSTER_NAME.into(), format!("User:{user}").into(), "*".into());
        let (resource_type, pattern) = (ResourceType::Cluster, Pattern::Literal);
        Acl { resource_type, pattern, resource_name, principal, host, operation, permission }
    }

    #[test]
    fn only_a_right_that_is_lost_gives_a_warning() {
        let author = Some(("alice".to_owned(), IpAddr::from([10, 0, 0, 7])));
        let needs = Connected { connections: None, author }.needs();
        let count = |now: AuthorizationDecision<'_>, after: &[Acl]| {
            let now = AccessDecision { is_allowed: now.is_allowed(), reason: now.to_string() };
            losses(&needs, &[now.clone(), now], after).len()
        };
        let (own, of_bob) =
            (acl(Permission::Allow, "alice", Operation::All), acl(Permission::Allow, "bob", Operation::All));
        assert_eq!(count(AuthorizationDecision::Acl(&own), &[]), 2);
        assert_eq!(count(AuthorizationDecision::Acl(&own), &[acl(Permission::Allow, "*", Operation::Alter)]), 0);
        assert_eq!(
            count(AuthorizationDecision::Acl(&own), &[own.clone(), acl(Permission::Deny, "*", Operation::Alter)]),
            1
        );
        assert_eq!(count(AuthorizationDecision::NoAcl, &[of_bob]), 2, "the first ACL ends the default for all");
        assert_eq!(
            [count(AuthorizationDecision::SuperUser, &[]), count(AuthorizationDecision::NotAllowed, &[])],
            [0, 0]
        );
    }

    #[test]
    fn nodes_at_several_addresses_that_lose_cluster_action_give_one_warning() {
        let need = |host: [u8; 4]| AccessQuestion {
            principal: "User:node".to_owned(),
            host: host.into(),
            operation: Operation::ClusterAction,
            resource_type: ResourceType::Cluster,
            resource_name: Some(CLUSTER_NAME.to_owned()),
        };
        let (needs, own) = ([[10, 0, 0, 1], [10, 0, 0, 2]].map(need), [acl(Permission::Allow, "node", Operation::All)]);
        let now = needs.each_ref().map(|need| by_acls(own.iter(), need));
        assert!(losses(&needs, &now, &own).is_empty());
        assert!(matches!(&losses(&needs, &now, &[])[..], [only] if only.starts_with("You lock the nodes out")));
    }

    #[test]
    fn unknown_nodes_may_be_any_principal_that_loses_cluster_action() {
        let before =
            [acl(Permission::Allow, "node", Operation::ClusterAction), acl(Permission::Allow, "a", Operation::Alter)];
        assert_eq!(losses_of_unknown_nodes(&before, &before[..1]).len(), 0);
        assert_eq!(losses_of_unknown_nodes(&before, &[acl(Permission::Deny, "*", Operation::All)]).len(), 2);
    }
}
