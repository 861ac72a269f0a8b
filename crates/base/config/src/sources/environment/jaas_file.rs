//! Finds the JAAS file in the options that Kafka's scripts pass to Java.

use std::collections::BTreeMap;

use crate::file_format::text_encoding::decode_lossy;
use crate::settings::initial_credentials::JaasFile;
use crate::sources::StartupConfigSources;

/// The variables with options of Java. A later one takes precedence, as in `kafka-run-class.sh`.
const VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS", "KAFKA_OPTS", "EXTRA_ARGS"];
const PROPERTY: &str = "java.security.auth.login.config";

/// Returns the JAAS file that the variables name, or else the one at `default`; `None` without one.
pub fn login_file(sources: &StartupConfigSources, default: Option<String>) -> Option<JaasFile> {
    let options = VARIABLES.iter().filter_map(|name| sources.variable(name)).flat_map(str::split_whitespace);
    let properties: BTreeMap<String, String> = options.filter_map(property).collect();
    // A second equals sign tells Java to read no other file.
    let named = properties.get(PROPERTY).map(|path| path.trim_start_matches('='));
    let named = named.map(|path| path.strip_prefix("file://").or(path.strip_prefix("file:")).unwrap_or(path));
    let path = named.map(str::to_owned).or(default)?;
    Some(JaasFile { text: sources.files.text(&path, decode_lossy), path, properties })
}

/// Returns the name of a variable that names a JAAS file; `None` if none does.
pub fn naming_variable(sources: &StartupConfigSources) -> Option<&'static str> {
    VARIABLES.into_iter().find(|name| sources.variable(name).is_some_and(|options| options.contains(PROPERTY)))
}

/// Parses `-DNAME=VALUE`. Compose files in list form keep the quotes around a value.
fn property(option: &str) -> Option<(String, String)> {
    const QUOTES: [char; 2] = ['"', '\''];
    let (name, value) = option.trim_matches(QUOTES).strip_prefix("-D")?.split_once('=')?;
    Some((name.to_owned(), value.trim_matches(QUOTES).to_owned()))
}
