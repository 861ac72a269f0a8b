//! Writes `docs/reference/configs.md`, the page with all configuration keys.

#[cfg(test)]
mod tests;

use std::fmt::Write;

use crate::definition::key::{ConfigKey, ConfigKeyInfo, ConfigUpdateMode};
use crate::keys;
use crate::keys::{client_metrics, group, topic};

const HEAD: &str = "\
# Configuration keys

`ottla config-docs` writes this page from the tables in `crates/base/config/src/keys`; a test fails when the page is
out of date.

Ottla has the keys, values and defaults of Apache Kafka 4.4. Only Ottla has the keys that begin with `ottla.`. The last
column gives the effect of each key:

- **obeyed**: Ottla does what Kafka does.
- **no effect**: every valid value is accepted and changes nothing. The broker logs a warning with the reason at
  startup.
- **other values are refused**: the broker does not start with another value than Kafka's default, because ignoring it
  would break a promise, such as encryption.

`cluster-wide` keys can be changed at run time for one broker or for all, `per-broker` keys for one broker, and
`read-only` keys at startup only. At run time, keystores and truststores can be changed for single listeners:
`listener.name.NAME.ssl.keystore.location`. Where Ottla has another default than Kafka, Kafka's follows in brackets.

A single node starts with every value of `min.insync.replicas`, `offsets.topic.replication.factor` and similar keys:
they never count more replicas than a topic has, or more brokers than there are.

DescribeConfigs and `ottla config describe` list a key that begins with `ottla.` only if it is set, so that tools get
the same list as from Kafka. The active controller checks the configs of topics and groups: while that is a node of
Kafka, it refuses the keys that its version lacks, and all that begin with `ottla.`.
";

/// Returns the text of `docs/reference/configs.md`, the page with all configuration keys.
pub fn markdown() -> String {
    let mut out = HEAD.to_owned();
    section(&mut out, "Topics", topic::KEYS.iter().map(row));
    let mut brokers: Vec<_> = keys::all().collect();
    brokers.sort_by_key(|key| key.info().name);
    let broker = |key: &keys::BrokerConfigKey| {
        let at_startup = if key.is_read_at_start() && key.info().is_dynamic() { "; read at startup only" } else { "" };
        line(&key.info(), &format!("{}{at_startup}", key.support_text()), &key.doc())
    };
    section(&mut out, "Brokers", brokers.iter().map(broker));
    section(&mut out, "Groups", group::KEYS.iter().map(row));
    section(&mut out, "Subscriptions to client metrics", client_metrics::KEYS.iter().map(row));
    out
}

fn row<C>(key: &ConfigKey<C>) -> String {
    line(&key.info, &key.support.text(), key.info.doc)
}

fn section(out: &mut String, title: &str, lines: impl Iterator<Item = String>) {
    let head =
        "| key | type | default | valid values | scope, or the broker key with the default | description | in Ottla |";
    let _ = write!(out, "\n## {title}\n\n{head}\n|---|---|---|---|---|---|---|\n");
    lines.for_each(|line| out.push_str(&line));
}

fn line(info: &ConfigKeyInfo, support: &str, doc: &str) -> String {
    let kafkas = match info.default {
        Some("") => "empty".to_owned(),
        Some(default) => format!("`{default}`"),
        None => String::new(),
    };
    // The page must not depend on the cores and the memory of the machine that writes it.
    let default = match info.own_default {
        Some(_) if info.name.ends_with("threads") || info.name.contains(".threads.") => {
            format!("one per core ({kafkas})")
        }
        Some(_) if matches!(info.name, "queued.max.request.bytes" | "log.cleaner.dedupe.buffer.size") => {
            format!("[by the memory limit](node.md#cpu-and-memory-limits) ({kafkas})")
        }
        Some(own_default) if kafkas.is_empty() => format!("`{}`", own_default()),
        Some(own_default) => format!("`{}` ({kafkas})", own_default()),
        None => kafkas,
    };
    let scope = match info.scope {
        ConfigUpdateMode::ReadOnly => "read-only",
        ConfigUpdateMode::PerBroker => "per-broker",
        ConfigUpdateMode::ClusterWide | ConfigUpdateMode::RunTime if !info.synonym.is_empty() => info.synonym,
        ConfigUpdateMode::ClusterWide => "cluster-wide",
        ConfigUpdateMode::RunTime => "run time",
    };
    let kind = info.kind.name().to_ascii_lowercase();
    let (name, valid) = (info.name, info.valid.text());
    format!("| `{name}` | {kind} | {default} | {valid} | {scope} | {doc} | {support} |\n")
}
