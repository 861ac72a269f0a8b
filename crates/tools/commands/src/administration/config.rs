//! `ottla config`: shows and changes the configs of brokers, topics, groups and subscriptions to client metrics.

use std::borrow::Cow;
use std::io::{self, Write};

use admin::access::names::{self, NameKind, Reach};
use admin::config_keys::{ConfigKeyError, check_keys, check_unset};
use admin::dead_letters;
use admin::topics::rules;
use admin::topics::stray_survey::ROLLBACK_MARK;
use client::{Admin, BrokerId, Client, Config, ConfigOrigin, ConfigResource};
use serde_json::{Value, json};

use super::rollback_guards::check_acceptance;
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::input::key_value::SettingParser;
use crate::input::schema_loss::SchemaLossArgs;
use crate::output::{OutputFormat, table};

const EXAMPLES: &str = "\
Examples:
  ottla config describe                                     configs that were set for each broker
  ottla config describe --broker 1 --all                    also the defaults
  ottla config alter --broker-defaults --set log.retention.ms=86400000
  ottla config alter --broker-logger 1 --set ottla_broker=DEBUG";

/// Show and change the configs of brokers, topics, groups and client metrics
#[derive(clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum ConfigCommand {
    Describe(ConfigDescribeArgs),
    Alter(ConfigAlterArgs),
}

/// The resource whose configs are shown or changed. The options have the names of Kafka's `kafka-configs.sh`.
#[derive(Debug, clap::Args)]
#[group(multiple = false)]
struct ConfigResourceArgs {
    /// Configs of the broker with this id
    #[arg(long, value_name = "ID")]
    broker: Option<i32>,
    /// Configs of all brokers that have no value of their own
    #[arg(long)]
    broker_defaults: bool,
    /// Log levels of the broker with this id, one for each logger
    #[arg(long, value_name = "ID")]
    broker_logger: Option<i32>,
    /// Configs of the topic with this name
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// Configs of the group with this name
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
    /// Configs of the client metrics subscription with this name
    #[arg(long, value_name = "NAME")]
    client_metrics: Option<String>,
}

/// Show the configs that were set, with the source of each value
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla config describe
  ottla config describe --broker 1 log.retention.ms log.segment.bytes
  ottla config describe --group readers --all
  ottla config describe --all --json | jq -r 'select(.read_only | not) | .key'")]
pub struct ConfigDescribeArgs {
    /// Show only these keys, whether they were set or not
    #[arg(value_name = "KEY")]
    keys: Vec<String>,
    #[command(flatten)]
    of: ConfigResourceArgs,
    /// Also show the defaults of configs that were not set
    #[arg(short, long)]
    all: bool,
}

/// Change configs at once; if one change is refused, none is made
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  ottla config alter --broker 1 --set log.retention.ms=86400000
  ottla config alter --broker-defaults --unset log.retention.ms
  ottla config alter --group readers --set consumer.session.timeout.ms=60000
  ottla config alter --group workers --set share.delivery.count.limit=3")]
pub struct ConfigAlterArgs {
    #[command(flatten)]
    of: ConfigResourceArgs,
    /// Set a config, by Kafka's key
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = SettingParser, required_unless_present = "unset")]
    set: Vec<(String, String)>,
    /// Remove the value of a config, so that its default holds
    #[arg(short, long, value_name = "KEY")]
    unset: Vec<String>,
    /// Accept metadata that has lost changes although strays are not adopted, or nodes are down
    #[arg(long)]
    force: bool,
    /// Take a group's name that looks mistyped as it is, such as one with a comma or `*`
    #[arg(long)]
    verbatim: bool,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

impl ConfigResourceArgs {
    /// Returns the resource that the options name, such as a broker; `None` if no such option is given.
    fn named(&self) -> Option<ConfigResource> {
        let broker = self.broker.map(|id| ConfigResource::Broker(BrokerId(id)));
        broker
            .or_else(|| self.broker_defaults.then_some(ConfigResource::AllBrokers))
            .or_else(|| self.broker_logger.map(|id| ConfigResource::BrokerLogger(BrokerId(id))))
            .or_else(|| self.topic.clone().map(ConfigResource::Topic))
            .or_else(|| self.group.clone().map(ConfigResource::Group))
            .or_else(|| self.client_metrics.clone().map(ConfigResource::ClientMetrics))
    }
}

/// Runs a subcommand of `ottla config`.
pub async fn run(command: ConfigCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let client = connect.client().await?;
    match command {
        ConfigCommand::Describe(args) => describe(&args, &client.admin(), output).await,
        ConfigCommand::Alter(args) => alter(args, &client, output).await,
    }
}

async fn describe(args: &ConfigDescribeArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let resources = match args.of.named() {
        Some(resource) => vec![resource],
        None => {
            admin.describe_cluster().await?.brokers.iter().map(|broker| ConfigResource::Broker(broker.id)).collect()
        }
    };
    for resource in &resources {
        let mut configs = admin.describe_configs(resource).await?;
        check_keys(resource, &args.keys, &configs)?;
        // Every logger has a level, even if none was set.
        let all = args.all || matches!(resource, ConfigResource::BrokerLogger(_));
        let is_set = |config: &Config| all || config.origin != ConfigOrigin::Default;
        configs.retain(|config| if args.keys.is_empty() { is_set(config) } else { args.keys.contains(&config.key) });
        show(resource, &configs, output)?;
    }
    Ok(())
}

fn show(resource: &ConfigResource, configs: &[Config], output: OutputFormat) -> Result<(), CommandError> {
    if output.json {
        return Ok(configs.iter().try_for_each(|config| output.line("", &described(resource, config)))?);
    }
    if configs.is_empty() {
        return Ok(output.line(&format!("{resource}: no config is set; --all shows the defaults"), &Value::Null)?);
    }
    output.line(&resource.to_string(), &Value::Null)?;
    let mut table = table(&["  CONFIG", "VALUE", "FROM", "CHANGES"], &[]);
    for config in configs {
        let value = match &config.value {
            Some(value) => Cow::from(value),
            None if config.is_sensitive => "(secret)".into(),
            None => "-".into(),
        };
        let changes = if config.is_read_only { "at a restart" } else { "at once" };
        table.add_row([&format!("  {}", config.key), &*value, &config.origin.to_string(), changes]);
    }
    Ok(output.table(&table)?)
}

fn described(resource: &ConfigResource, config: &Config) -> Value {
    let mut described = json!({
        "key": config.key,
        "value": config.value,
        "from": config.origin.to_string(),
        "read_only": config.is_read_only,
        "sensitive": config.is_sensitive,
    });
    let (kind, name) = kind(resource);
    described[kind] = name;
    described
}

/// Returns the JSON field that names a resource, such as `broker`, and its value.
fn kind(resource: &ConfigResource) -> (&'static str, Value) {
    match resource {
        ConfigResource::Broker(id) => ("broker", id.0.into()),
        ConfigResource::AllBrokers => ("broker_defaults", true.into()),
        ConfigResource::BrokerLogger(id) => ("broker_logger", id.0.into()),
        ConfigResource::Topic(name) => ("topic", name.as_str().into()),
        ConfigResource::Group(name) => ("group", name.as_str().into()),
        ConfigResource::ClientMetrics(name) => ("client_metrics", name.as_str().into()),
        other => ("resource", other.to_string().into()),
    }
}

async fn alter(args: ConfigAlterArgs, client: &Client, output: OutputFormat) -> Result<(), CommandError> {
    let admin = &client.admin();
    let resource = args.of.named().ok_or_else(|| CommandError::usage("choose a resource, such as --broker 1"))?;
    check_unset(&resource, &args.unset, admin).await?;
    check_names(&args, admin).await?;
    let set = args.set.into_iter().map(|(key, value)| (key, Some(value)));
    let changes: Vec<_> = set.chain(args.unset.into_iter().map(|key| (key, None))).collect();
    if let ConfigResource::Topic(topic) = &resource {
        args.schemas.check_changes(&changes, topic, admin).await?;
    }
    if !args.force && changes.iter().any(|(key, value)| key == ROLLBACK_MARK && value.is_none()) {
        check_acceptance(client).await?;
    }
    admin.alter_configs(&resource, &changes).await?;
    if let Some((_, Some(topic))) = changes.iter().find(|(key, _)| key == dead_letters::TOPIC_KEY)
        && let Some(warning) = dead_letters::topic_warning(topic, admin).await
    {
        // A closed stderr must not fail the command.
        let _ = writeln!(io::stderr(), "warning: {warning}");
    }
    let (kind, name) = kind(&resource);
    Ok(output.line(&format!("altered {resource}"), &json!({kind: name, "altered": altered(changes)}))?)
}

/// Refuses the first configs of a group whose name is plainly mistyped, and exclusions and rules that can never match.
async fn check_names(args: &ConfigAlterArgs, admin: &Admin) -> Result<(), CommandError> {
    for (key, condition) in &args.set {
        if let Some(name) = key.strip_prefix(rules::PREFIX).filter(|name| !name.ends_with(rules::MESSAGE_SUFFIX)) {
            rules::check_new(name, condition).map_err(CommandError::failed)?;
        }
    }
    for (_, list) in args.set.iter().filter(|(key, _)| key == "ottla.balance.exclude.topics") {
        names::check_excluded_topics(list).map_err(CommandError::usage)?;
    }
    let Some(group) = args.of.group.as_ref().filter(|_| !args.verbatim && !args.set.is_empty()) else { return Ok(()) };
    let Err(error) = names::check(NameKind::Group, group, Reach::One) else { return Ok(()) };
    let configs = admin.describe_configs(&ConfigResource::Group(group.clone())).await.unwrap_or_default();
    if configs.iter().any(|config| config.origin == ConfigOrigin::Group) {
        Ok(())
    } else {
        Err(CommandError::usage(error))
    }
}

/// Returns the JSON object with the changed configs. It hides passwords, because scripts write such objects into logs.
fn altered(changes: Vec<(String, Option<String>)>) -> serde_json::Map<String, Value> {
    let shown = |key: &str, value: String| if ::config::is_password(key) { "[hidden]".to_owned() } else { value };
    changes.into_iter().map(|(key, value)| (key.clone(), value.map(|value| shown(&key, value)).into())).collect()
}

impl From<ConfigKeyError> for CommandError {
    fn from(error: ConfigKeyError) -> CommandError {
        match error {
            ConfigKeyError::Request(error) => error.into(),
            unknown => CommandError::failed(unknown),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_output_hides_passwords() {
        let set = |key: &str| (key.to_owned(), Some("hunter2".to_owned()));
        let changes = vec![set("listener.name.ssl.ssl.key.password"), set("log.dirs"), ("a".to_owned(), None)];
        let expected = json!({"listener.name.ssl.ssl.key.password": "[hidden]", "log.dirs": "hunter2", "a": null});
        assert_eq!(Value::Object(altered(changes)), expected);
    }
}
