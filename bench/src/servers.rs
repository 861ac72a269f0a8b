//! The measured servers: Ottla, Apache Kafka and the floor. These modules start them and read their CPU time and
//! memory.

pub mod apache_kafka;
pub mod broker_process;
pub mod control_groups;
pub mod floor;
pub mod measured_server;
pub mod nodes;
pub mod split_cores;
pub mod thread_times;
