//! The handlers for logins, users, ACLs, delegation tokens and the certificates of nodes.

mod acl_request_checks;
pub mod alter_user_scram_credentials;
pub mod check_access;
pub mod console_session;
pub mod create_acls;
pub mod create_delegation_token;
mod delegation_token_changes;
pub mod delete_acls;
pub mod describe_acls;
pub mod describe_delegation_token;
pub mod describe_user_scram_credentials;
pub mod expire_delegation_token;
pub mod export_scram_credentials;
pub mod impersonate;
pub mod import_scram_credentials;
pub mod node_certificate;
mod node_users;
pub mod renew_delegation_token;
pub mod sasl_authenticate;
pub mod sasl_handshake;
