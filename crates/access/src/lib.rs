//! Identities of clients, as access rules name them.
//!
//! A connection has one [`Principal`] at a time: the name that the client has proved, or `User:ANONYMOUS`. Access rules (ACLs) name
//! principals in the same form. An [`Authorizer`] decides like Apache Kafka's `StandardAuthorizer`:
//!
//! 1. Super users may do everything.
//! 2. If a rule denies the operation, the client may not use it, whatever other rules allow.
//! 3. Otherwise one rule must allow the operation. If no rule at all names the resource, `allow.everyone.if.no.acl.found` decides.
//!
//! A decision allocates nothing, takes no lock, and names the rule that has decided.
//!
//! The crate does no I/O. Crate `metadata` stores the rules, and crate `broker` asks for decisions.

#![forbid(unsafe_code)]

mod acl;
mod acl_filter;
mod acl_hosts;
mod acl_index;
mod acl_types;
mod authorizer;
mod client_identity;
mod principal;

pub use acl::{Acl, Resource};
pub use acl_filter::{AclFilter, PatternFilter};
pub use acl_hosts::Hosts;
pub use acl_index::Rules;
pub use acl_types::{Operation, Pattern, Permission, ResourceType, UnknownWord};
pub use authorizer::{Authorizer, Decision, Settings};
pub use client_identity::Client;
pub use principal::Principal;
