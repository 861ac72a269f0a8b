//! Lists the configuration keys that only Ottla has. Their names begin with `ottla.`, so that no later key of Kafka has
//! the same one.

use config_types::keys::{AUTO_MIN_IN_SYNC, ROLLBACK_NOTICED_MS, balance};

use crate::definition::key::{ConfigKey, ConfigUpdateMode, flag, int, list, long, password, text};
use crate::definition::value_parsers::{boolean, millis, number, put};
use crate::error::InvalidConfigValue;
use crate::settings::console::{ClusterLabel, ConsoleAddress, ConsoleConfig, ConsoleIngress};
use crate::settings::registry::RegistryConfig;
use crate::settings::replication::REASSIGNMENT_RATE;
use crate::settings::{Config, LINK_PROFILES_DIR};

/// The name of the configuration key for the time in which each old segment is checked once.
pub const SCRUB_INTERVAL: &str = "ottla.scrub.interval.ms";

/// All configuration keys that only Ottla has. They are internal, so that clients get the same list of configs as from
/// Kafka, unless somebody has set them.
pub const KEYS: &[ConfigKey<Config>] = &[
    text("ottla.audit.log")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| {
            put(&mut c.audit.file, Ok(Some(v.trim()).filter(|v| !v.is_empty()).map(Into::into)))
        })
        .doc(
            "The file with the audit log: a line of JSON for each login, each denied operation and each change of the \
             cluster. Empty: there is none.",
        ),
    long("ottla.audit.log.max.bytes")
        .default("1073741824")
        .at_least(1024)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.audit.max_bytes, number(v)))
        .doc("The largest size of the audit log, together with the file before it, whose name ends with .1."),
    text("ottla.audit.topic")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.audit.topic, topic_name(v)))
        .doc(
            "The topic with the audit log, to which all nodes write. If it doesn't exist, they create it with the \
             defaults for new topics. Empty: there is none.",
        ),
    // `effective_settings::flag` reads the value.
    flag(AUTO_MIN_IN_SYNC).default("true").scope(ConfigUpdateMode::ClusterWide).internal().obeyed(|_, _| Ok(())).doc(
        "Gives a topic min.insync.replicas=2 as its default when it is created with three or more replicas, \
             grows to three, or gets them from ottla topic replicas, unless somebody has set that key for the topic \
             or for the brokers. Setting min.insync.replicas=1 for all brokers at run time turns this off.",
    ),
    balancer(text(balance::MODE)).one_of(&["off", "join", "continuous"]).doc(
        "When the controller moves replicas and leaders to balance the cluster: never, after a node has joined or \
             was drained, or whenever the cluster is uneven. Without a value: join in a cluster that was \
             created with the balancer, otherwise off.",
    ),
    balancer(int(balance::DISK_PERCENT)).default("75").between(1, 100).doc(
        "The share of a node's disks, in percent, up to which the balancer fills them. Replicas leave disks that \
             are 10 points fuller.",
    ),
    balancer(list(balance::EXCLUDED_TOPICS))
        .default("")
        .doc("The topics whose replicas the balancer moves only to drain a node. A name that ends with * is a prefix."),
    balancer(int(balance::INTERVAL))
        .default("60000")
        .at_least(100)
        .doc("The time between two plans of the balancer while nothing moves."),
    balancer(int(balance::JOIN_DELAY)).default("10000").at_least(0).doc(
        "The time for which all nodes must have been in service before a new node gets its share of the replicas.",
    ),
    balancer(int(balance::MOVES_PER_NODE)).default("2").between(1, 100).doc(
        "The number of the balancer's moves in which a node takes part at a time. Eight replicas below 1 MiB count \
             as one.",
    ),
    balancer(int(balance::REPLACE_AFTER)).default("0").at_least(0).doc(
        "The time after which the balancer moves the replicas of a node that is down to others, if no second node \
             is down and ottla.balance is not off. 0 turns this off.",
    ),
    balancer(int(balance::REST))
        .default("3600000")
        .at_least(0)
        .doc("The time in which the balancer moves a partition again only for a node that joins or leaves."),
    balancer(int(balance::RESTART_DELAY)).default("300000").at_least(0).doc(
        "The time for which ottla.balance=continuous begins no moves after a node has returned or the active \
             controller has changed.",
    ),
    balancer(int(balance::STALL_TIMEOUT))
        .default("600000")
        .at_least(100)
        .doc("The time after which the balancer cancels a move of its own whose lag has not shrunk."),
    text(ConsoleConfig::ADDRESS)
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.address, ConsoleAddress::parse(v)))
        .doc(
            "The address of the web console: HOST:PORT, a port on 127.0.0.1, or off. Empty: the value of the variable \
             OTTLA_CONSOLE, or else 127.0.0.1:9080 if a listener for clients is on loopback, and otherwise off.",
        ),
    flag(ConsoleConfig::ALLOW_INSECURE)
        .default("false")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.allows_insecure, boolean(v)))
        .doc("Lets the console serve a network address although its listener lacks TLS or a login."),
    text("ottla.console.cluster.color")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.label.color, ClusterLabel::parse_color(v)))
        .doc("The color that marks all pages of the console: red, orange, green, blue, purple or gray."),
    text("ottla.console.cluster.name")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.label.name, Ok(v.trim().to_owned())))
        .doc("The name of the cluster on all pages of the console, such as Production."),
    list(ConsoleConfig::HOST_NAMES)
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.host_names, ConsoleConfig::parse_host_names(v)))
        .doc(
            "Further host names under which browsers reach the console, such as that of a proxy. The console always \
             accepts localhost and IP addresses, and on a network address the advertised name of its listener.",
        ),
    text(ConsoleConfig::LISTENER)
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| {
            put(&mut c.console.listener, Ok(Some(v.trim().to_ascii_uppercase()).filter(|name| !name.is_empty())))
        })
        .doc(
            "The listener whose users may log in at the console, and whose certificate the console presents. Empty: \
             the node chooses one that fits the console's address.",
        ),
    text("ottla.console.oidc.ca.file")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.oidc.ca_file, Ok(v.trim().to_owned())))
        .doc("A PEM file with the CAs of the identity provider's certificate, in place of those of the system."),
    text("ottla.console.oidc.client.id")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.oidc.client_id, Ok(v.trim().to_owned())))
        .doc("The id under which the identity provider knows the console."),
    password("ottla.console.oidc.client.secret")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.oidc.client_secret, Ok(v.trim().to_owned())))
        .doc("The secret of the console at the identity provider. A public client has none."),
    text("ottla.console.oidc.issuer")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.oidc.issuer, Ok(v.trim().to_owned())))
        .doc(
            "The URL of an OpenID Connect provider, for single sign-on (SSO/OIDC) at the console. The console's \
             listener checks the tokens, so it needs OAUTHBEARER.",
        ),
    text("ottla.console.oidc.parameters")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.oidc.parameters, Ok(v.trim().to_owned())))
        .doc("Further parameters of the request to the identity provider, as in a URL, such as audience=kafka."),
    text("ottla.console.oidc.scopes")
        .default("openid")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.oidc.scopes, Ok(v.trim().replace(',', " "))))
        .doc(
            "The scopes that the console requests, separated by spaces. Some providers renew tokens only with \
             offline_access.",
        ),
    flag("ottla.console.oidc.use.id.token")
        .default("false")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.oidc.uses_id_token, boolean(v)))
        .doc("Has the ID token checked in place of the access token, for a provider whose access tokens are no JWTs."),
    text("ottla.console.path.prefix")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.ingress.path_prefix, ConsoleIngress::parse_prefix(v)))
        .doc("The path under which a proxy serves the console, such as /kafka. The proxy may remove it or pass it on."),
    flag(ConsoleConfig::READ_ONLY)
        .default("false")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.is_read_only, boolean(v)))
        .doc("Makes the console refuse all actions, and all records that are produced over HTTP."),
    list("ottla.console.trusted.proxies")
        .default("")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.console.ingress.trusted_proxies, ConsoleIngress::parse_proxies(v)))
        .doc(
            "The IP addresses or networks of the proxies whose X-Forwarded-For, X-Forwarded-Host and X-Forwarded-Proto \
             the console trusts.",
        ),
    long(ROLLBACK_NOTICED_MS)
        .scope(ConfigUpdateMode::ClusterWide)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.reports_rollback, Ok(!v.trim().is_empty())))
        .doc(
            "The time at which the controller noticed that the cluster's metadata has lost changes. Retention, \
             compaction and the creation of topics wait until an operator removes it from the defaults of \
             all brokers. A broker that starts with any value for this key makes the controller set it.",
        ),
    long("ottla.metrics.lag.max.series")
        .default("2000")
        .between(0, 1_000_000)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.lag_series_max, number(v)))
        .doc(
            "The largest number of pairs of a group and a topic whose lag the metrics of this node show. Those with \
             the worst lag are kept. 0 turns the lag metrics off.",
        ),
    flag("ottla.metrics.show.names")
        .default("false")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.metrics_show_names, boolean(v)))
        .doc(
            "Lets the metrics of a node with logins, mTLS or ACLs name topics and groups, to everybody who reaches \
             their port. Otherwise such a node serves sums over all topics and groups.",
        ),
    long("ottla.produce.gather.ms")
        .default("0")
        .between(0, 1000)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.gathering_time, millis(v)))
        .doc(
            "The time for which small Produce requests gather, so that one round of replication or one sync covers \
             many. It applies only to a producer that sends ahead and lingers at least twice as long. 0 turns this \
             off.",
        ),
    text("ottla.link.profiles.dir")
        .default(LINK_PROFILES_DIR)
        .internal()
        .obeyed(|c: &mut Config, v| {
            put(&mut c.link_profiles_dir, Ok(Some(v.trim()).filter(|dir| !dir.is_empty()).map(Into::into)))
        })
        .doc(
            "The directory with one file for each cluster that links may copy: NAME.properties with the properties of \
             a Kafka client, or NAME.json from ottla profile add. With the empty value, the broker takes part in no link.",
        ),
    long(REASSIGNMENT_RATE)
        .default("33554432")
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.replication.rates.reassignment, number(v)))
        .doc(
            "The number of bytes per second that a broker copies for all replicas that are being added to it, on top \
             of what producers write to them meanwhile. Replicas with a throttle of Kafka obey only that. 0 turns this \
             off.",
        ),
    flag(RegistryConfig::ENABLE)
        .default("true")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.registry.is_enabled, boolean(v)))
        .doc("Serves the schema registry. It needs no topic, thread or memory until its first request."),
    text(RegistryConfig::OTHER_GROUP)
        .default(RegistryConfig::DEFAULT_OTHER_GROUP)
        .internal()
        .obeyed(|c: &mut Config, v| {
            put(&mut c.registry.other_group, Ok(Some(v.trim().to_owned()).filter(|name| !name.is_empty())))
        })
        .doc(
            "The group of another schema registry that may write to the topic of this one. While the group has \
             members, this registry is read-only. Empty: the node doesn't look for another registry.",
        ),
    text(RegistryConfig::TOPIC)
        .default(RegistryConfig::DEFAULT_TOPIC)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.registry.topic, required_topic_name(v)))
        .doc("The topic in which the schema registry stores its schemas. The first change creates it."),
    long(SCRUB_INTERVAL)
        .default("1209600000")
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.scrub_interval, millis(v)))
        .doc(
            "The time in which the broker reads each old segment once from the disk and checks it for damage. 0 turns \
             these checks off, and the repair of damaged segments with them.",
        ),
    long("ottla.slow.disk.ms")
        .default("20")
        .at_least(0)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.slow_disk, millis(v)))
        .doc(
            "After an operation on a log has taken this long, requests that write to its log directory are served by \
             other threads for 5 seconds, so that they delay no other clients. With 0 they always are.",
        ),
    long("ottla.tier.cache.bytes")
        .default("1073741824")
        .at_least(16 << 20)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.cache_bytes, number(v)))
        .doc("The disk space for records that consumers are reading from tiered storage."),
    text("ottla.tier.url")
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.url, crate::settings::tiering::url(v)))
        .doc(
            "The store for tiered topics, the same on all brokers: s3://BUCKET/PREFIX or file:///PATH. Without it, a \
             single node uses the directory tier in its first log directory.",
        ),
];

/// Completes a key of the balancer. `BalanceSettings::read` reads its value.
const fn balancer(key: ConfigKey<Config>) -> ConfigKey<Config> {
    key.scope(ConfigUpdateMode::ClusterWide).internal().obeyed(|_, _| Ok(()))
}

/// Reads the name of a topic that isn't internal; an empty text stands for none.
fn topic_name(value: &str) -> Result<Option<String>, InvalidConfigValue> {
    let name = value.trim();
    match record::topic_name::check_topic_name(name) {
        _ if name.is_empty() => Ok(None),
        Ok(()) if name.starts_with("__") => {
            Err(InvalidConfigValue::new("The topics whose names begin with __ are internal"))
        }
        Ok(()) => Ok(Some(name.to_owned())),
        Err(error) => Err(InvalidConfigValue::new(error.kafka_message(name))),
    }
}

/// Reads the name of a topic that isn't internal, and rejects an empty text.
fn required_topic_name(value: &str) -> Result<String, InvalidConfigValue> {
    topic_name(value)?.ok_or_else(|| InvalidConfigValue::new("expected the name of a topic"))
}
