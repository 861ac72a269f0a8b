//! [`Authorizer`]: decides what clients may do.

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use crate::acl::{Acl, Resource};
use crate::acl_index::AclIndex;
use crate::acl_types::{Operation, Permission, ResourceType};
use crate::client_identity::Client;
use crate::principal::Principal;

/// A name that no resource should have. Apache Kafka asks for it to learn what a client may do without any ACL.
const UNUSED_RESOURCE_NAME: &str = "hardcode";

/// The settings of an authorizer, which the operator sets for each node.
#[derive(Debug, Clone, Default)]
pub struct AuthorizerSettings {
    /// The principals that may do everything (`super.users`).
    pub super_users: HashSet<Principal>,
    /// `true` if everybody may use a resource that no ACL is about (`allow.everyone.if.no.acl.found`).
    pub allows_everyone_without_acl: bool,
}

/// The settings of a node together with the ACLs of its cluster. Clones share all ACLs that neither of them changes.
#[derive(Debug, Clone, Default)]
pub struct Authorizer {
    settings: Arc<AuthorizerSettings>,
    acls: AclIndex,
}

/// A decision, with its reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthorizationDecision<'r> {
    /// The client may do everything (`super.users`).
    SuperUser,
    /// The ACL in the field allows or denies the operation.
    Acl(&'r Acl),
    /// No ACL is about the resource, and everybody may use such resources (`allow.everyone.if.no.acl.found`).
    NoAcl,
    /// No ACL allows the operation.
    NotAllowed,
    /// There is no authorizer, so everybody may do everything.
    NoAuthorizer,
}

impl Authorizer {
    /// Creates the authorizer of a node, which decides by `acls`.
    pub fn new(settings: AuthorizerSettings, acls: impl IntoIterator<Item = Arc<Acl>>) -> Authorizer {
        Authorizer { settings: Arc::new(settings), acls: acls.into_iter().collect() }
    }

    /// Returns an authorizer with the same settings that decides by `acls`.
    pub fn with_acls(&self, acls: impl IntoIterator<Item = Arc<Acl>>) -> Authorizer {
        Authorizer { settings: Arc::clone(&self.settings), acls: acls.into_iter().collect() }
    }

    /// Adds an ACL, even if an equal one exists.
    pub fn add(&mut self, acl: Arc<Acl>) {
        self.acls.add(acl);
    }

    /// Undoes one call of [`Authorizer::add`].
    pub fn remove(&mut self, acl: &Acl) {
        self.acls.remove(acl);
    }

    /// Decides whether the client may use `operation` on `resource`.
    pub fn decide(
        &self,
        client: &Client<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> AuthorizationDecision<'_> {
        // First: as in Kafka, not even a denying ACL binds a super user.
        if self.settings.super_users.contains(client.principal) {
            return AuthorizationDecision::SuperUser;
        }
        match self.acls.decide(client, operation, resource) {
            Some(acl) => AuthorizationDecision::Acl(acl),
            // An ACL for any principal on the resource ends the default for all.
            None if self.settings.allows_everyone_without_acl && !self.acls.has_any_for(resource) => {
                AuthorizationDecision::NoAcl
            }
            None => AuthorizationDecision::NotAllowed,
        }
    }

    /// Decides whether the client may use `operation` on at least one resource of the type `kind`, whatever its name.
    pub fn decide_any(
        &self,
        client: &Client<'_>,
        operation: Operation,
        kind: ResourceType,
    ) -> AuthorizationDecision<'_> {
        let without_acl = self.decide(client, operation, Resource { kind, name: UNUSED_RESOURCE_NAME });
        if without_acl.is_allowed() {
            return without_acl;
        }
        self.acls
            .decide_any(client, operation, kind)
            .map_or(AuthorizationDecision::NotAllowed, AuthorizationDecision::Acl)
    }
}

impl AuthorizationDecision<'_> {
    /// Returns whether the client may use the operation.
    pub fn is_allowed(&self) -> bool {
        match self {
            AuthorizationDecision::SuperUser | AuthorizationDecision::NoAcl | AuthorizationDecision::NoAuthorizer => {
                true
            }
            AuthorizationDecision::Acl(acl) => acl.permission == Permission::Allow,
            AuthorizationDecision::NotAllowed => false,
        }
    }
}

/// Writes the reason for the decision.
impl fmt::Display for AuthorizationDecision<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AuthorizationDecision::SuperUser => f.write_str("super.users has the principal"),
            AuthorizationDecision::Acl(acl) => write!(f, "{acl}"),
            AuthorizationDecision::NoAcl => {
                f.write_str("no ACL is about the resource, and allow.everyone.if.no.acl.found is true")
            }
            AuthorizationDecision::NotAllowed => f.write_str("no ACL allows it"),
            AuthorizationDecision::NoAuthorizer => f.write_str("there is no authorizer"),
        }
    }
}
