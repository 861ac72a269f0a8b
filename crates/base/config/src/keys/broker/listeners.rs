//! Lists the configuration keys of listeners, connections and requests.

use super::value_parsers::{by_listeners, limits_of_ips, max_idle, protocol, request_budget};
use crate::definition::key::{ConfigKey, ConfigUpdateMode, int, list, long, text};
use crate::definition::unsupported_reasons::{
    NO_PURGATORY, OWN_CONNECTIONS, PARTITION_LIMIT, SYSTEM_BACKLOG, SYSTEM_BUFFERS, TELEMETRY,
};
use crate::definition::value_parsers::{millis, number, put};
use crate::settings::connection_limits;
use crate::settings::{Config, default_request_budget};

/// All configuration keys of listeners, connections and requests, with Kafka's defaults.
pub const KEYS: &[ConfigKey<Config>] = &[
    list("listeners")
        .default("PLAINTEXT://:9092")
        .own_default(|| "PLAINTEXT://127.0.0.1:9092".to_owned())
        .scope(ConfigUpdateMode::PerBroker)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.listeners.listeners, Ok(Some(v.to_owned()))))
        .doc(
            "The addresses on which the node listens: NAME://HOST:PORT entries. Port 0 stands for any free \
             port.",
        ),
    list("advertised.listeners")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.listeners.advertised, Ok(Some(v.to_owned()))))
        .doc("The addresses that clients get to connect to, each with the name of its listener."),
    text("listener.security.protocol.map")
        .default("SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT")
        .scope(ConfigUpdateMode::PerBroker)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.listeners.protocol_map, Ok(Some(v.to_owned()))))
        .doc("The security protocol of each listener name."),
    list("controller.listener.names")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.listeners.controller_names, Ok(Some(v.to_owned()))))
        .doc(
            "The listeners that serve only nodes and tools for controllers. Without such a listener, those for \
             clients serve nodes, too.",
        ),
    text("inter.broker.listener.name")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.naming.listener_between_brokers, Ok(Some(v.to_owned()))))
        .doc("The name of the listener at which brokers connect to each other."),
    text("security.inter.broker.protocol")
        .default("PLAINTEXT")
        .one_of(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"])
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.naming.protocol_between_brokers, protocol(v)))
        .doc(
            "The security protocol between brokers, which selects the listener for them if inter.broker.listener.name \
             isn't set.",
        ),
    int("connection.failed.authentication.delay.ms")
        .default("100")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.failed_login_delay, millis(v)))
        .doc("The delay before the broker closes a connection whose authentication failed."),
    long("connections.max.idle.ms")
        .default("600000")
        .obeyed(|c: &mut Config, v| put(&mut c.connections_max_idle, max_idle(v)))
        .doc("The time without a request after which the broker closes a connection."),
    long("connections.max.reauth.ms")
        .default("0")
        .obeyed(by_listeners)
        .doc("The time after which a client must authenticate again; 0 for never."),
    int(connection_limits::MAX)
        .default("2147483647")
        .own_default(|| "10000".to_owned())
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.connections.max, number(v)))
        .doc("The largest number of open connections."),
    int(connection_limits::OF_EACH_ADDRESS)
        .default("2147483647")
        .own_default(|| "10000".to_owned())
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.connections.max_per_ip, number(v)))
        .doc("The largest number of open connections from one address."),
    text(connection_limits::OF_ADDRESSES)
        .default("")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.connections.max_of_ip, limits_of_ips(v)))
        .doc("Other limits than max.connections.per.ip for single addresses."),
    int(connection_limits::RATE)
        .default("2147483647")
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.connections.rate, number(v)))
        .doc("The largest number of new connections per second."),
    long("queued.max.request.bytes")
        .default("-1")
        .own_default(|| default_request_budget().to_string())
        .obeyed(|c: &mut Config, v| put(&mut c.request_budget_bytes, request_budget(v)))
        .doc("The memory that all partly received requests share. Ottla always limits it."),
    int("socket.request.max.bytes")
        .default("104857600")
        .at_least(1)
        .obeyed(|c: &mut Config, v| put(&mut c.max_request_bytes, number(v)))
        .doc("The size of the largest request."),
    int("socket.receive.buffer.bytes")
        .default("102400")
        .no_effect(SYSTEM_BUFFERS)
        .doc("The size of a socket's receive buffer."),
    int("socket.send.buffer.bytes")
        .default("102400")
        .no_effect(SYSTEM_BUFFERS)
        .doc("The size of a socket's send buffer."),
    int("socket.listen.backlog.size")
        .default("50")
        .at_least(1)
        .no_effect(SYSTEM_BACKLOG)
        .doc("The largest number of connections that wait to be accepted."),
    long("socket.connection.setup.timeout.ms")
        .default("10000")
        .no_effect(OWN_CONNECTIONS)
        .doc("The longest time for the first attempt to connect to another node."),
    long("socket.connection.setup.timeout.max.ms")
        .default("30000")
        .no_effect(OWN_CONNECTIONS)
        .doc("The longest time for any attempt to connect to another node."),
    int("fetch.max.bytes")
        .default("57671680")
        .at_least(1024)
        .obeyed(|c: &mut Config, v| put(&mut c.fetch_max_bytes, number(v)))
        .doc("The size of the largest Fetch response."),
    int("fetch.purgatory.purge.interval.requests")
        .default("1000")
        .no_effect(NO_PURGATORY)
        .doc("The number of waiting Fetch requests after which completed ones are purged."),
    int("producer.purgatory.purge.interval.requests")
        .default("1000")
        .no_effect(NO_PURGATORY)
        .doc("The number of waiting Produce requests after which completed ones are purged."),
    int("delete.records.purgatory.purge.interval.requests")
        .default("1")
        .no_effect(NO_PURGATORY)
        .doc("The number of waiting DeleteRecords requests after which completed ones are purged."),
    int("max.incremental.fetch.session.cache.slots")
        .default("1000")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.fetch_sessions_max, number(v)))
        .doc("The largest number of fetch sessions."),
    int("max.request.partition.size.limit")
        .default("2000")
        .at_least(1)
        .no_effect(PARTITION_LIMIT)
        .doc("The largest number of partitions in one DescribeTopicPartitions response."),
    int("telemetry.max.bytes")
        .default("1048576")
        .at_least(1)
        .no_effect(TELEMETRY)
        .doc("The size of the largest push of metrics by a client."),
];
