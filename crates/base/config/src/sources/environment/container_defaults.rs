//! The defaults of a node in a container (`--container`), and the places at which compose files for Kafka's images
//! mount settings and data.

use std::collections::BTreeMap;
use std::path::Path;

use crate::error::ConfigError;
use crate::file_format::text_encoding::{decode_lossy, decode_properties};
use crate::settings::listener_addresses::entries;
use crate::sources::StartupConfigSources;

/// The configuration files of the images of Apache Kafka and Bitnami.
const FILES: [&str; 3] = [
    "/mnt/shared/config/server.properties",
    "/bitnami/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/server.properties",
];

/// The data directory of Ottla's image.
const OWN_DIR: &str = "/var/lib/ottla";
/// The data directories of the images of Confluent and Apache Kafka, and of Bitnami.
const OTHER_DIRS: [&str; 2] = ["/var/lib/kafka/data", "/bitnami/kafka/data"];

/// Returns the path and the text of a mounted configuration file; `None` without one, or with `--config`.
pub fn mounted_file(sources: &StartupConfigSources) -> Result<Option<(String, String)>, ConfigError> {
    let is_wanted = sources.is_container && sources.file.is_none();
    let Some(path) = FILES.into_iter().find(|path| is_wanted && sources.files.exists(path)) else { return Ok(None) };
    Ok(Some((path.to_owned(), sources.files.text(path, decode_properties).map_err(ConfigError::File)?)))
}

/// Returns whether the image that reads the mounted file at `path` ignores its variables then.
pub fn replaces_variables(path: &str) -> bool {
    path == FILES[1]
}

/// Sets the listeners and the data directory, unless `values` or options do. Returns a warning for the operator.
pub fn add_defaults(sources: &StartupConfigSources, values: &mut BTreeMap<String, String>) -> Option<String> {
    values.retain(|key, value| {
        !(value.is_empty() && ["listeners", "advertised.listeners", "log.dirs"].contains(&&**key))
    });
    if sources.listen.is_none() && !values.contains_key("listeners") {
        let advertised = values.entry("advertised.listeners".to_owned());
        let listeners = on_all_interfaces(advertised.or_insert_with(|| "PLAINTEXT://localhost:9092".to_owned()));
        values.insert("listeners".to_owned(), listeners);
    }
    if !sources.data_dirs.is_empty() {
        return None;
    }
    let has_data = |dir: &str| sources.files.exists(&format!("{dir}/meta.properties"));
    let Some((key, dirs)) = ["log.dirs", "log.dir"].into_iter().find_map(|key| Some((key, values.get(key)?))) else {
        // A directory with data goes before an empty volume, so that the node keeps its topics.
        let with_data = std::iter::once(OWN_DIR).chain(OTHER_DIRS).find(|dir| has_data(dir));
        let dir = with_data.or_else(|| mounted_dir(sources)).unwrap_or(OWN_DIR);
        values.insert("log.dirs".to_owned(), dir.to_owned());
        return None;
    };
    // The data may lie in the image's own directory although the key names another. A node that left its data would
    // look as if it had lost all topics.
    if !has_data(OWN_DIR) || entries(dirs).any(has_data) {
        return None;
    }
    let warning = format!("{key}={dirs} has no effect: the data of this node are in {OWN_DIR}; move them first");
    values.insert("log.dirs".to_owned(), OWN_DIR.to_owned());
    values.retain(|key, dir| key != "metadata.log.dir" || has_data(dir));
    Some(warning)
}

/// Returns listeners on all interfaces, with the names and ports of the `advertised` ones.
fn on_all_interfaces(advertised: &str) -> String {
    let listener = |entry: &str| match (entry.split_once("://"), entry.rsplit_once(':')) {
        (Some((name, _)), Some((_, port))) => format!("{name}://0.0.0.0:{port}"),
        _ => entry.to_owned(),
    };
    entries(advertised).map(listener).collect::<Vec<_>>().join(",")
}

/// Returns the data directory of another image if it lies on a volume, which outlives the container.
fn mounted_dir(sources: &StartupConfigSources) -> Option<&'static str> {
    let mounts = sources.files.text("/proc/self/mountinfo", decode_lossy).ok()?;
    let points = || mounts.lines().filter_map(|line| line.split(' ').nth(4));
    let is_for_data = |point: &&str| point.contains("kafka") || point.contains("bitnami");
    OTHER_DIRS.into_iter().find(|dir| points().filter(is_for_data).any(|point| Path::new(dir).starts_with(point)))
}
