//! The levels of the node's loggers, which clients can change at run time through Apache Kafka's resource type
//! BROKER_LOGGER (KIP-412).
//!
//! A logger is a target of `tracing`: a crate of Ottla or one of its modules. The levels have Apache Kafka's names in
//! capitals, and FATAL means ERROR. As in Apache Kafka, changes end with the process.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

/// The name of the logger from which all others inherit their level.
pub const ROOT: &str = "root";

/// The loggers that DescribeConfigs always lists, even if they have no level of their own.
const LOGGERS: [&str; 13] = [
    ROOT,
    "ottla",
    "ottla_broker",
    "ottla_controller",
    "ottla_deletion",
    "ottla_host",
    "ottla_metadata",
    "ottla_net",
    "ottla_net::connection",
    "ottla_net::listener",
    "ottla_quorum",
    "ottla_storage",
    "ottla_storage::recovery",
];

/// The level of a logger: the least important events that it still logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoggerLevel {
    /// The logger logs nothing. Only the command line can set this level.
    Off,
    /// Apache Kafka's highest level. The logger logs the same as with [`LoggerLevel::Error`].
    Fatal,
    /// The logger logs failures only.
    Error,
    /// The logger logs failures, and problems that may lead to failures.
    Warn,
    /// The logger logs failures, problems, and events that matter to operators.
    Info,
    /// The logger logs all that `Info` logs, and details that matter to developers.
    Debug,
    /// The logger logs every event.
    Trace,
}

const NAMES: [(LoggerLevel, &str); 7] = [
    (LoggerLevel::Off, "OFF"),
    (LoggerLevel::Fatal, "FATAL"),
    (LoggerLevel::Error, "ERROR"),
    (LoggerLevel::Warn, "WARN"),
    (LoggerLevel::Info, "INFO"),
    (LoggerLevel::Debug, "DEBUG"),
    (LoggerLevel::Trace, "TRACE"),
];

impl LoggerLevel {
    /// Returns the log level with this name, which must be in capitals; `None` for a name that clients cannot use.
    pub fn from_kafka(name: &str) -> Option<LoggerLevel> {
        NAMES[1..].iter().find(|(_, known)| *known == name).map(|(level, _)| *level)
    }

    fn from_filter(name: &str) -> Option<LoggerLevel> {
        NAMES.iter().find(|(_, known)| known.eq_ignore_ascii_case(name)).map(|(level, _)| *level)
    }

    /// Returns the name of the log level in capitals.
    pub fn name(self) -> &'static str {
        NAMES.iter().find(|(level, _)| *level == self).map_or("", |(_, name)| name)
    }

    fn in_filter(self) -> &'static str {
        match self {
            LoggerLevel::Off => "off",
            LoggerLevel::Fatal | LoggerLevel::Error => "error",
            LoggerLevel::Warn => "warn",
            LoggerLevel::Info => "info",
            LoggerLevel::Debug => "debug",
            LoggerLevel::Trace => "trace",
        }
    }
}

/// A function that makes the process log by a filter in the syntax of `--log-level`, such as `info,ottla_net=debug`.
pub type ApplyFilter = Box<dyn Fn(&str) -> Result<(), FilterError> + Send + Sync>;

/// The reason why the process can't log by a filter. It comes from the logging library of the program.
pub type FilterError = Box<dyn std::error::Error + Send + Sync>;

/// The levels of the node's loggers. Clones share the levels.
#[derive(Clone)]
pub struct LogLevels(Arc<SharedLogLevels>);

struct SharedLogLevels {
    /// The names of all loggers, sorted.
    names: Vec<String>,
    /// The parts of the initial log filter other than `<level>` and `<logger>=<level>`. They stay in the filter after
    /// each change of a level.
    rest: Vec<String>,
    levels: Mutex<BTreeMap<String, LoggerLevel>>,
    apply: ApplyFilter,
}

impl LogLevels {
    /// Creates the log levels of a process that logs by `filter`, in the syntax of `--log-level`. After each change of
    /// a level, `apply` is called with the new filter.
    pub fn new(filter: &str, apply: ApplyFilter) -> LogLevels {
        let (mut levels, mut rest) = (BTreeMap::new(), Vec::new());
        for directive in filter.split(',').map(str::trim).filter(|directive| !directive.is_empty()) {
            match parse(directive) {
                Some((name, level)) => _ = levels.insert(name.to_owned(), level),
                None => rest.push(directive.to_owned()),
            }
        }
        let mut names: Vec<String> =
            LOGGERS.iter().map(|&name| name.to_owned()).chain(levels.keys().cloned()).collect();
        names.sort_unstable();
        names.dedup();
        LogLevels(Arc::new(SharedLogLevels { names, rest, levels: Mutex::new(levels), apply }))
    }

    /// Returns all loggers with their levels, ordered by name.
    pub fn all(&self) -> Vec<(&str, LoggerLevel)> {
        let levels = self.lock();
        self.0.names.iter().map(|name| (name.as_str(), effective_level(&levels, name))).collect()
    }

    /// Returns whether a logger has this name.
    pub fn has(&self, name: &str) -> bool {
        self.0.names.binary_search_by(|known| known.as_str().cmp(name)).is_ok()
    }

    /// Changes the levels of loggers at once. A logger with `None` inherits its level again. Ignores unknown names.
    pub fn change<'c>(
        &self,
        changes: impl IntoIterator<Item = (&'c str, Option<LoggerLevel>)>,
    ) -> Result<(), FilterError> {
        let mut levels = self.lock();
        for (name, level) in changes.into_iter().filter(|(name, _)| self.has(name)) {
            match level {
                Some(level) => _ = levels.insert(name.to_owned(), level),
                None => _ = levels.remove(name),
            }
        }
        let directives = levels.iter().map(|(name, level)| match name.as_str() {
            ROOT => level.in_filter().to_owned(),
            name => format!("{name}={}", level.in_filter()),
        });
        let filter: Vec<String> = self.0.rest.iter().cloned().chain(directives).collect();
        (self.0.apply)(&filter.join(","))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, LoggerLevel>> {
        self.0.levels.lock()
    }
}

impl Default for LogLevels {
    /// Returns log levels whose changes have no effect, for a node inside a program that has its own log.
    fn default() -> LogLevels {
        LogLevels::new("info", Box::new(|_| Ok(())))
    }
}

impl fmt::Debug for LogLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("LogLevels").field(&*self.lock()).finish()
    }
}

/// Returns the logger and its level for a part `<level>` or `<target>=<level>` of a log filter; `None` for any other
/// part.
fn parse(directive: &str) -> Option<(&str, LoggerLevel)> {
    match directive.split_once('=') {
        None => Some((ROOT, LoggerLevel::from_filter(directive)?)),
        Some((target, level)) => {
            let is_plain = target.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b':'));
            is_plain.then_some((target, LoggerLevel::from_filter(level)?))
        }
    }
}

/// Returns the level in force for the logger `name`: that of the longest logger name in `levels` that `name` begins
/// with, as in `tracing`.
fn effective_level(levels: &BTreeMap<String, LoggerLevel>, name: &str) -> LoggerLevel {
    let own = levels.iter().filter(|(known, _)| known.as_str() != ROOT && name.starts_with(known.as_str()));
    let nearest = own.max_by_key(|(known, _)| known.len()).map(|(_, level)| *level);
    // Without a level for the root logger, `tracing` logs only errors.
    nearest.or_else(|| levels.get(ROOT).copied()).unwrap_or(LoggerLevel::Error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn levels(filter: &str) -> (LogLevels, Arc<Mutex<String>>) {
        let applied = Arc::new(Mutex::new(String::new()));
        let copy = Arc::clone(&applied);
        let apply = Box::new(move |filter: &str| {
            *copy.lock() = filter.to_owned();
            Ok(())
        });
        (LogLevels::new(filter, apply), applied)
    }

    fn of(levels: &LogLevels, name: &str) -> &'static str {
        levels.all().iter().find(|(known, _)| *known == name).unwrap().1.name()
    }

    #[test]
    fn loggers_inherit_from_the_longest_matching_name() {
        let (levels, _) = levels("warn,ottla_net=debug,odd[span]=trace");
        let table =
            [("root", "WARN"), ("ottla_net", "DEBUG"), ("ottla_net::listener", "DEBUG"), ("ottla_storage", "WARN")];
        table.iter().for_each(|(name, level)| assert_eq!(of(&levels, name), *level, "{name}"));
    }

    #[test]
    fn each_listed_logger_is_a_module_that_exists() {
        for target in LOGGERS {
            let Some((package, module)) = target.split_once("::") else { continue };
            let folder = match package {
                "ottla_net" => "../base/net",
                "ottla_storage" => "../core/storage",
                other => panic!("this test needs the folder of {other}"),
            };
            let file = format!("{}/../{folder}/src/{}.rs", env!("CARGO_MANIFEST_DIR"), module.replace("::", "/"));
            assert!(host::Disk::real().read(file.as_ref()).is_ok(), "{target} has moved");
        }
    }

    #[test]
    fn a_changed_level_is_applied_and_can_be_removed() {
        let (levels, applied) = levels("info,odd[span]=trace");
        levels.change([("ottla_net", Some(LoggerLevel::Trace)), ("no.such", Some(LoggerLevel::Trace))]).unwrap();
        assert_eq!(*applied.lock(), "odd[span]=trace,ottla_net=trace,info");
        assert_eq!(of(&levels, "ottla_net::connection"), "TRACE");
        levels.change([("ottla_net", None), ("root", Some(LoggerLevel::Fatal))]).unwrap();
        assert_eq!(*applied.lock(), "odd[span]=trace,error");
        assert_eq!(of(&levels, "ottla_net"), "FATAL");
    }
}
