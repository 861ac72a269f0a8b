//! Runs the checks of `ottla doctor`: finds reasons why a broker would not start or run well, each with advice.
//!
//! The checks change nothing. They create no file, take no lock and send no request.

mod authentication;
mod console;
mod data_dirs;
mod encryption;
mod finding;
mod kept_topics;
mod network;
mod overridden_settings;
mod stray_logs;
mod system;

use config::{Config, LoadedConfig};
use host::Disk;

use crate::start::{ServeOptions, sources};
pub use finding::{DoctorFinding, DoctorSeverity};

/// Checks the machine and the settings with which `ottla serve` would start, for `ottla doctor`. Returns one finding or
/// more for each check. `examine_store` gets `ottla.tier.url` if that is set; the caller decides whether it may write.
pub fn examine(options: &ServeOptions, examine_store: fn(&str) -> Vec<DoctorFinding>) -> Vec<DoctorFinding> {
    let disk = Disk::real();
    let loaded = sources(&disk, options).and_then(|sources| Ok(Config::load(&sources)?));
    let mut findings = Vec::new();
    match loaded {
        Ok(LoadedConfig { config, warnings }) => {
            let source =
                options.config_file.as_ref().map_or("the defaults".to_owned(), |file| file.display().to_string());
            findings.push(DoctorFinding::ok("config", format!("{source} can be read, node.id={}", config.node_id.0)));
            let warnings = warnings.into_iter().chain(config.listener_mistakes.iter().cloned());
            findings.extend(warnings.map(|text| DoctorFinding::warn("config", text, "remove or correct the key")));
            findings.extend(overridden_settings::examine(&disk, &config));
            let is_running = data_dirs::examine(&disk, &config, options.replaces_kafka, &mut findings);
            findings.extend(stray_logs::examine(&disk, &config));
            findings.extend(kept_topics::examine(&disk, &config));
            network::examine(&config, options.metrics.as_deref(), is_running, &mut findings);
            encryption::examine(&disk, &config, options.tls.as_ref(), &mut findings);
            authentication::examine(&disk, &config, options, &mut findings);
            findings.push(console::examine(&config, options.tls.as_ref(), is_running));
            system::examine(&config, &mut findings);
            findings.extend(config.tiering.url.as_deref().into_iter().flat_map(examine_store));
        }
        Err(error) => findings.push(DoctorFinding::fail(
            "config",
            error.to_string(),
            "correct the setting; the other checks need valid settings",
        )),
    }
    findings
}
