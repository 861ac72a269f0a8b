//! The settings of a node: Apache Kafka's configuration keys, read from `server.properties`, from environment variables
//! and from the command line.
//!
//! [`Config::load`] reads all [`StartupConfigSources`] and returns one [`Config`]. While the node runs, [`dynamic`]
//! checks changes of settings, [`effective_settings`] applies them, and [`describe`] lists each value with its source.
//!
//! | module | holds |
//! |---|---|
//! | `keys/` | the tables of all keys of brokers, topics, groups and client metrics |
//! | `definition/` | the parts of a key: type, valid values, synonyms, and its effect in Ottla |
//! | `settings/` | [`Config`] and its parts, the typed values that other crates read |
//! | `sources/` | the file, environment variables and config providers, and their precedence |
//! | `file_format/` | `.properties` files and text encodings |
//! | `load/` | the steps from the values of all sources to a checked [`Config`] |
//! | `listeners/` | the values of TLS, SASL and limits that apply at one listener |
//! | `dynamic/` | configs that clients change at run time |
//! | `describe`, `reference_page_generator` | the content of DescribeConfigs responses, and of the manual's page |
//!
//! # Guarantees
//! A key is obeyed, has no effect (a warning gives the reason), is unknown (a warning), or is refused. A setting that
//! would change what the broker promises, such as encryption, is never ignored silently. Every key has the name, type,
//! default and scope that Kafka 4.4.0 gives it; a test compares them with a list written by Kafka.
//!
//! # Adding a key
//! 1. Add one item to the table of its subject in `keys/broker/`, or to `keys/topic.rs` for a topic's key. The item
//!    gives name, type, default, valid values, scope, effect and description:
//!
//!    ```text
//!    int("num.partitions")
//!        .default("1")
//!        .at_least(1)
//!        .obeyed(|c: &mut Config, v| put(&mut c.num_partitions, number(v)))
//!        .doc("The number of partitions of a topic that is created without one."),
//!    ```
//!
//! 2. For a key that is `obeyed`, add the field to [`Config`]. A value that depends on other keys goes to
//!    `RawInterdependentSettings` instead; `load.rs` combines such values when all sources have been read.
//! 3. A new `obeyed` key is read at startup only. To allow changes at run time, apply the stored value in
//!    `dynamic/effective_settings.rs` and add the key to `OBEYED_AT_RUN_TIME` in `keys/broker.rs`.
//! 4. Run `ottla config-docs > docs/reference/configs.md`; a test compares that page with the tables.
//!
//! The crate opens no files and no sockets. The broker passes in the text of `server.properties`.
//! Files that settings name, such as those with passwords, are read through [`ConfigFileReader`].

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod definition;
pub mod describe;
pub mod dynamic;
mod error;
mod file_format;
#[cfg(test)]
mod fuzz;
mod keys;
mod listeners;
mod load;
pub mod reference_page_generator;
mod settings;
mod sources;
pub mod units;

pub use definition::validator as valid;
pub use dynamic::effective_settings;
pub use dynamic::overridden_static_configs::{OverriddenConfigValue, overridden};
pub use error::{ConfigError, ConfigFileError, InvalidConfigValue};
pub use file_format::properties::{decode as read_text, read as read_properties};
pub use file_format::{properties, text_encoding};
pub use keys::group_bounds::GroupBounds;
pub use keys::{client_metrics, is_password, key_for_listener, limits_listener, topic};
pub use listeners::sasl::JAAS;
pub use load::LoadedConfig;
pub use settings::authorization::{AuthorizerMode, STANDARD_AUTHORIZER};
pub use settings::cluster::{ClusterConfig, ClusterTimeouts, ProcessRoles, SeedAddress};
pub use settings::connection_limits::{ConnectionLimits, ListenerLimits};
pub use settings::console::{ClusterLabel, ConsoleAddress, ConsoleConfig, ConsoleIngress, OidcConfig};
pub use settings::cordoned_log_dirs;
pub use settings::group_coordinator::GroupCoordinatorConfig;
pub use settings::initial_credentials::{InitialScramUser, JaasFile};
pub use settings::listener_addresses::{Endpoint, Listener};
pub use settings::log_cleaner::CleanerConfig;
pub use settings::original_values::OriginalConfigValues;
pub use settings::quotas::{QuotaWindow, QuotaWindows};
pub use settings::registry::RegistryConfig;
pub use settings::replication::{ReplicationConfig, ThrottledRates, ThrottledReplicas};
pub use settings::tiering::{TieringConfig, TopicTiering};
pub use settings::topic::{MirrorPhase, TopicConfig};
pub use settings::transaction_coordinator::TransactionCoordinatorConfig;
pub use settings::{Config, LogTaskIntervals};
pub use sources::StartupConfigSources;
pub use sources::config_providers::ConfigProviders;
pub use sources::file_reader::ConfigFileReader;

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
pub use settings::schema_validation::{SchemaValidation, SubjectStrategy};
