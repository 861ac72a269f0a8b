//! Authorization: principals, ACLs, and the decision whether a client may use an operation on a resource.
//!
//! A connection has one [`Principal`] at a time: the name that the client has proved, or `User:ANONYMOUS`. ACLs name
//! principals in the same form. An [`Authorizer`] decides like Apache Kafka's `StandardAuthorizer`:
//!
//! 1. Super users may do everything.
//! 2. If an ACL denies the operation, the client may not use it, whatever other ACLs allow.
//! 3. Otherwise one ACL must allow the operation. If no ACL at all names the resource, `allow.everyone.if.no.acl.found`
//!    decides.
//!
//! A decision allocates nothing, takes no lock, and names the ACL that has decided.
//!
//! The crate does no I/O. Crate `metadata` stores the ACLs, and crate `broker` asks for decisions.

#![forbid(unsafe_code)]

mod acl;
mod acl_filter;
mod acl_hosts;
mod acl_index;
mod acl_types;
mod authorizer;
mod by_resource;
mod client_identity;
mod principal;

pub use acl::{Acl, Resource};
pub use acl_filter::{AclFilter, PatternFilter};
pub use acl_hosts::AclHosts;
pub use acl_index::AclIndex;
pub use acl_types::{Operation, Pattern, Permission, ResourceType, UnknownAclValue};
pub use authorizer::{AuthorizationDecision, Authorizer, AuthorizerSettings};
pub use client_identity::Client;
pub use principal::Principal;
