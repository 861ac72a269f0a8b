//! Checks how clients log in at each listener, and what they may do then.

use std::sync::Arc;

use config::{Config, Listener};
use host::{Disk, Rng};
use security::authentication::{AuthenticationSources, SaslListener};
use security::encryption::{ServeCertificateOptions, configured, has_keystore};
use security::listeners::insecure::{ListenerSecurityLevel, SecurityWarning, is_on_network, unlimited_users};
use tls::ClientAuth;

use super::finding::DoctorFinding;
use super::network::resolve;
use crate::start::ServeOptions;

const SUBJECT: &str = "login";

/// Reports for each listener how clients log in, and warns of insecure listeners.
pub fn examine(disk: &Disk, config: &Config, options: &ServeOptions, findings: &mut Vec<DoctorFinding>) {
    let (rng, login) = (Rng::os(), options.login.as_ref());
    let sources = AuthenticationSources { disk, config, login, rng: &rng, image: Arc::default() };
    let mut guards = Vec::new();
    for listener in &config.listeners {
        let what = format!("{}://{}", listener.name, listener.bind);
        let guard = guard(config, listener, options.tls.as_ref());
        guards.push(guard);
        let text = match listener.has_sasl {
            true => match SaslListener::open(&sources, &listener.name) {
                Ok(logins) => format!("login by {}", logins.names().join(" or ")),
                Err(error) => {
                    findings.push(DoctorFinding::fail(SUBJECT, error.to_string(), "correct the setting or the file"));
                    continue;
                }
            },
            false if guard.knows_users => "clients need a certificate".to_owned(),
            false => "no login, so every client that can connect is served".to_owned(),
        };
        findings.push(match guard.warning() {
            Some(SecurityWarning { danger, advice }) => {
                DoctorFinding::warn(SUBJECT, format!("{what}: {danger}"), advice)
            }
            None => DoctorFinding::ok(SUBJECT, format!("{what}: {text}")),
        });
    }
    if let Some(SecurityWarning { danger, advice }) = unlimited_users(&guards, &config.authorization) {
        findings.push(DoctorFinding::warn("rights", danger, advice));
    }
}

/// Returns the protection that `listener` would have. `serve` is the option `--tls`.
fn guard(config: &Config, listener: &Listener, serve: Option<&ServeCertificateOptions>) -> ListenerSecurityLevel {
    let address = resolve(listener.bind.bind_host(), listener.bind.port);
    let is_on_network = !address.is_ok_and(|address| !is_on_network(address));
    let is_set = config.listener_value(&listener.name, "ssl.client.auth").is_some();
    let needs_certificate = match (configured(config, &listener.name), serve) {
        (Ok(settings), Some(ServeCertificateOptions::Private { anyone })) if !is_set && !has_keystore(&settings) => {
            is_on_network && !anyone
        }
        (Ok(settings), _) => listener.is_encrypted && settings.client_auth == ClientAuth::Required,
        (Err(_), _) => false,
    };
    ListenerSecurityLevel {
        is_on_network,
        is_encrypted: listener.is_encrypted,
        knows_users: listener.has_sasl || needs_certificate,
    }
}
