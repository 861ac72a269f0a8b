//! Reads the settings of the node at startup from the configuration file, the environment and the command line.

mod accidental_bootstrap_check;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::path::PathBuf;
use std::time::Duration;

use wire::SecurityProtocol;

use crate::definition::key_support_level::ConfigValueRejection;
use crate::definition::validator::ConfigType;
use crate::error::{ConfigError, HIDDEN};
use crate::keys;
use crate::keys::group_bounds::GroupBounds;
use crate::listeners::unused_security_settings;
use crate::settings::Config;
use crate::settings::cluster::joined;
use crate::settings::{authorization, console, cordoned_log_dirs};
use crate::sources::StartupConfigSources;
use crate::sources::merge::{MergedConfigValues, merge};
use crate::sources::{config_providers, environment};

/// The settings of a node from all sources, with warnings for the operator.
#[derive(Debug)]
pub struct LoadedConfig {
    /// The settings with which the node starts.
    pub config: Config,
    /// The warnings for the operator: one sentence for each key that is unknown or has no effect.
    pub warnings: Vec<String>,
}

impl Config {
    /// Reads all `sources` and returns the settings, with warnings for the operator.
    ///
    /// # Errors
    /// A value is invalid, contradicts another one, or asks for something that Ottla lacks.
    pub fn load(sources: &StartupConfigSources) -> Result<LoadedConfig, ConfigError> {
        let merged = merge(sources)?;
        // Values of config providers may be secrets, so they are removed from every error and warning.
        let provided = merged.provided.clone();
        let mut loaded = Config::combine(sources, merged).map_err(|error| provided.hide_in_error(error))?;
        loaded.warnings.iter_mut().for_each(|warning| provided.hide_in_warning(warning));
        loaded.config.listener_mistakes.iter_mut().for_each(|mistake| provided.hide_in_warning(mistake));
        loaded.config.provided = provided;
        Ok(loaded)
    }

    /// Applies the merged values of all keys and the options in `sources`, and checks that they fit each other.
    fn combine(sources: &StartupConfigSources, merged: MergedConfigValues) -> Result<LoadedConfig, ConfigError> {
        let MergedConfigValues { values, mut unreadable, warnings, has_own_listeners, login_file, first_users, .. } =
            merged;
        let config = Config { login_file, first_users, ..Config::default() };
        let mut loaded = LoadedConfig { config, warnings };
        // A key of TLS or SASL is wrong only if a listener uses it, which is known later.
        let mut doubtful = Vec::new();
        for (key, value) in values.iter() {
            loaded.config.originals.insert(key.clone(), value.clone());
            match unreadable.remove(key).map_or_else(|| loaded.set(key, value), Err) {
                Err(error) if unused_security_settings::is_protection(key) => doubtful.push((key.as_str(), error)),
                result => result?,
            }
        }
        loaded.warnings.extend(loaded.config.authorization.resolve(&loaded.config.originals)?);
        loaded.config.console.use_variable(sources.variable(console::VARIABLE))?;
        loaded.config.resolve_id()?;
        loaded.config.resolve_log_dirs();
        // After `resolve_id`, which must see only the names that the operator has set.
        loaded.config.copy_id_to_both_names();
        if !sources.data_dirs.is_empty() {
            loaded.replace_log_dirs(&sources.data_dirs);
        }
        // Both steps need the final directories, so they come after `--data`.
        loaded.config.resolve_metadata_dir();
        loaded.config.check_cordoned()?;
        if let Some(address) = &sources.listen {
            loaded.config.unresolved.listeners.replace(address);
            // DescribeConfigs reads `originals`, and must show what the option has put in force.
            loaded.config.originals.insert("listeners".to_owned(), format!("PLAINTEXT://{address}"));
        }
        if sources.durable {
            loaded.config.topic_defaults.flush_messages = 1;
            loaded.config.originals.insert("log.flush.interval.messages".to_owned(), "1".to_owned());
        }
        // The finest unit takes precedence whatever the order of the keys, so all must be read first.
        loaded.config.resolve_times();
        loaded.config.check_local_retention()?;
        loaded.config.limit_group_records();
        loaded.warnings.extend(GroupBounds::new(&loaded.config).check_defaults()?);
        // The listeners are resolved with the protection of the options, and all later checks need them.
        loaded.config.unresolved.listeners.encrypts_all = sources.encrypt;
        loaded.config.unresolved.listeners.authenticates_all = sources.authenticate;
        loaded.config.unresolved.listeners.is_without_clients = !loaded.config.cluster.roles.broker;
        loaded.config.listeners = loaded.config.unresolved.listeners.resolve()?;
        loaded.resolve_cluster(sources)?;
        loaded.config.expects_brokers = loaded.config.may_open_controller_listener(sources.is_container);
        loaded.config.check_protocol_between_brokers()?;
        loaded.config.check_unused(doubtful, has_own_listeners, &mut loaded.warnings)?;
        loaded.warnings.extend(loaded.config.zookeeper_warning());
        // Variables that aren't read must not leave a listener open which the operator believes protected.
        if !sources.obeys_variables() {
            loaded.warnings.extend(environment::check_unread(sources, &loaded.config)?);
        }
        Ok(loaded)
    }

    /// Takes the id of the node from `broker.id`, if that is set. Refuses two different ids, because the wrong one
    /// would give this node the data of another.
    fn resolve_id(&mut self) -> Result<(), ConfigError> {
        self.cluster.node_id = self.originals.contains_key("node.id").then_some(self.node_id);
        let Some(older) = self.unresolved.broker_id else {
            self.originals.remove("broker.id");
            return Ok(());
        };
        if self.originals.contains_key("node.id") && self.node_id != older {
            let reason =
                format!("node.id is {}, and both keys set the id of this node: remove one of them", self.node_id);
            return Err(ConfigError::invalid("broker.id", &older.to_string(), reason));
        }
        self.node_id = older;
        self.cluster.node_id = Some(older);
        Ok(())
    }

    /// Stores the id of the node in [`Config::originals`] under both of its names, `node.id` and `broker.id`, as
    /// DescribeConfigs lists both.
    fn copy_id_to_both_names(&mut self) {
        for (name, other) in [("node.id", "broker.id"), ("broker.id", "node.id")] {
            if let Some(id) = self.originals.get(name).cloned() {
                self.originals.entry(other.to_owned()).or_insert(id);
            }
        }
    }

    /// Takes the log directories from `log.dirs`, or from `log.dir` if that is not set.
    fn resolve_log_dirs(&mut self) {
        if let Some(dirs) = self.unresolved.log_dirs.take().or(self.unresolved.log_dir.take()) {
            self.log_dirs = dirs;
        }
    }

    fn resolve_metadata_dir(&mut self) {
        let first = self.log_dirs.first().expect("there is a default, and an empty list is refused");
        self.metadata_dir = self.unresolved.metadata_dir.take().unwrap_or_else(|| first.clone());
    }

    fn check_cordoned(&self) -> Result<(), ConfigError> {
        cordoned_log_dirs::check(&self.cordoned_log_dirs, &self.log_dirs)
            .map_err(|reason| ConfigError::invalid(cordoned_log_dirs::KEY, &self.cordoned_log_dirs.join(","), reason))
    }

    /// Refuses defaults for tiered topics that contradict each other, as Kafka does if tiered storage is on.
    fn check_local_retention(&self) -> Result<(), ConfigError> {
        let Some(url) = &self.tiering.url else { return Ok(()) };
        keys::topic::check_local_retention(&self.topic_defaults).map_err(|reason| {
            ConfigError::invalid(
                "ottla.tier.url",
                url,
                format!("log.local.retention.* exceeds log.retention.*: {reason}"),
            )
        })
    }

    /// Limits the size of the record that stores a consumer group: it must fit into a batch and into a segment of
    /// `__consumer_offsets`.
    fn limit_group_records(&mut self) {
        let segment_bytes = usize::try_from(self.groups.segment_bytes).unwrap_or(usize::MAX);
        self.groups.settings.record_bytes_max = segment_bytes.min(self.topic_defaults.max_message_bytes as usize);
    }

    fn resolve_times(&mut self) {
        let times = &self.unresolved.times;
        times.apply(&mut self.topic_defaults);
        let scheduled = times.flush_scheduler_ms.map(|ms| Duration::from_millis(ms.max(1).unsigned_abs()));
        self.tasks.flush_check = scheduled.map_or(self.tasks.flush_check, |every| every.min(self.tasks.flush_check));
    }
}

impl LoadedConfig {
    /// Combines the settings that concern other nodes: their addresses, and the listeners for them.
    fn resolve_cluster(&mut self, sources: &StartupConfigSources) -> Result<(), ConfigError> {
        let Config { unresolved, listeners, cluster, listener_mistakes, .. } = &mut self.config;
        let naming = &unresolved.naming;
        cluster.takes_nodes = sources.takes_nodes;
        cluster.named = if sources.join.is_empty() { naming.named() } else { joined(&sources.join)? };
        let controllers = unresolved.listeners.resolve_controllers();
        let with_first = controllers.and_then(|all| Ok((all, unresolved.listeners.first_controller()?)));
        let (controllers, first_controller) = match with_first {
            Ok(resolved) => resolved,
            // A single node needs no listener for controllers, so it starts without the one that Ottla can't open.
            Err(error) if cluster.named.len() < 2 && cluster.roles.broker => {
                self.warnings.push(format!("the listeners for controllers stay closed: {error}"));
                (Vec::new(), None)
            }
            Err(error) => return Err(error),
        };
        // A node that is only a broker connects to this listener of others, and doesn't open it.
        cluster.controller_listeners = if cluster.roles.controller { controllers } else { Vec::new() };
        if let Some(listener) = listeners.first().filter(|_| !cluster.roles.broker)
            && !cluster.controller_listeners.is_empty()
        {
            let reason = "this node is only a controller (process.roles), which has no listener for clients: name only those in \
                          controller.listener.names, and leave out --listen";
            return Err(ConfigError::invalid("listeners", &format!("{}://{}", listener.name, listener.bind), reason));
        }
        let between = naming.between_brokers(listeners).or(cluster.controller_listeners.first());
        let (name, protocol) = between
            .map_or(("PLAINTEXT", SecurityProtocol::Plaintext), |listener| (&listener.name, listener.protocol()));
        // Kafka's keys name controllers, whereas `--join` names listeners for brokers.
        let (named, protocol) = first_controller.filter(|_| sources.join.is_empty()).unwrap_or((name, protocol));
        (cluster.named_listener, cluster.named_protocol) = (named.to_ascii_uppercase(), protocol);
        if let Some(wanted) =
            naming.listener_between_brokers.as_ref().filter(|wanted| !wanted.eq_ignore_ascii_case(name))
            && cluster.roles.broker
        {
            listener_mistakes.push(format!("inter.broker.listener.name={wanted}: no listener has this name"));
        }
        listener_mistakes.extend(listeners.iter().chain(&cluster.controller_listeners).filter_map(|one| one.mistake()));
        cluster.listener_between_brokers = name.to_owned();
        self.warnings.extend(cluster.times.warning());
        self.warnings.extend(self.config.replication.limit_wait());
        if !sources.join.is_empty() {
            let names = sources.join.join(",");
            self.config.originals.insert("controller.quorum.bootstrap.servers".to_owned(), names);
        }
        Ok(())
    }

    /// Replaces `log.dirs` with the directories of `--data`. Warns if that changes the directories, because the node
    /// doesn't serve the data in the replaced ones.
    fn replace_log_dirs(&mut self, data_dirs: &[PathBuf]) {
        let names: Vec<String> = data_dirs.iter().map(|dir| dir.display().to_string()).collect();
        let names = names.join(",");
        let replaced = ["log.dirs", "log.dir"].into_iter().find_map(|key| Some((key, self.config.originals.get(key)?)));
        if let Some((key, dirs)) = replaced
            && self.config.log_dirs != data_dirs
        {
            self.warnings.push(format!("{key}={dirs} has no effect: --data sets the directories to {names}"));
        }
        self.config.log_dirs = data_dirs.to_vec();
        self.config.originals.insert("log.dirs".to_owned(), names);
    }

    /// Applies the value of one configuration key, and adds a warning if the key has no effect.
    fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        let Some(found) = keys::find_for_listener(key) else {
            return self.set_unknown(key, value);
        };
        let is_secret = keys::is_secret(key) || found.info().kind == ConfigType::Password;
        let shown = if is_secret { HIDDEN } else { value };
        let applied = match found.info().name == key {
            true => found.apply(&mut self.config, value),
            // The listener reads the value from `originals`. For the others, nothing changes.
            false => {
                found.apply(&mut Config::default(), value).map(|no_effect| no_effect.or(keys::common_reason(&found)))
            }
        };
        let no_effect = applied.map_err(|rejection| match rejection {
            ConfigValueRejection::Invalid { reason, .. } => ConfigError::invalid(key, shown, reason),
            ConfigValueRejection::Unsupported(reason) => {
                ConfigError::Unsupported { key: key.to_owned(), value: shown.to_owned(), reason }
            }
        })?;
        self.warnings.extend(no_effect.map(|reason| format!("{key} has no effect: {reason}")));
        Ok(())
    }

    /// Refuses an unknown configuration key that may be a misspelled one of TLS; adds a warning for any other.
    fn set_unknown(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        // Other steps read these values.
        if authorization::is_key(key) || config_providers::is_key(key) || key == zookeeper::KEY {
            return Ok(());
        }
        let base = keys::without_listener(key);
        if let Some(reason) = keys::refusal(base).filter(|_| unused_security_settings::may_be_misspelled(base)) {
            let shown = if keys::is_secret(base) { HIDDEN } else { value };
            let reason = format!("{reason}: check its spelling, in the file or in the name of its variable");
            return Err(ConfigError::invalid(key, shown, reason));
        }
        self.warnings.push(format!("unknown configuration key {key}: ignored"));
        Ok(())
    }
}
