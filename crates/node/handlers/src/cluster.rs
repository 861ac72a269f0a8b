//! The handlers for the nodes of the cluster: joining, registrations, heartbeats, features and forwarded requests.

pub mod broker_heartbeat;
pub mod broker_registration;
pub mod check_links;
pub mod controller_registration;
pub mod describe_cluster;
pub mod describe_events;
pub mod describe_history;
pub mod envelope;
pub mod join_cluster;
pub mod node_state;
pub mod node_status;
mod replica_survey;
pub mod unregister_broker;
pub mod unregister_controller;
pub mod update_features;
