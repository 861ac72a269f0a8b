//! The load generator that the programs share: workloads, producers, consumers, and the meter of a run.

pub mod consumer;
pub mod cpu_meter;
pub mod end_to_end_latency;
pub mod http_connection;
pub mod java_clients;
pub mod librdkafka;
pub mod multiplexed_connections;
pub mod orders;
pub mod producer;
pub mod rate_step;
pub mod record_values;
pub mod setup_requests;
pub mod tls_certificate;
pub mod tls_connection;
pub mod topic_fill;
pub mod warm_memory;
pub mod workload;
