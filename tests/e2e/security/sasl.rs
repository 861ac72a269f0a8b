//! Tests of listeners at which clients log in (SASL): clients of other projects and our own, invalid requests, users
//! that administrators add, the keys of identity providers, and nodes that log in at each other.

mod clients;
mod delegation_tokens;
mod failed_logins;
pub mod fixture;
mod fuzz;
mod inter_broker;
mod jwks;
mod jwks_server;
mod listener_matrix;
mod node_user;
mod protocol;
pub mod reserved_client_ids;
mod scram_users;
mod slow_logins;
mod unauthenticated;
pub mod well_behaved_client;

use std::path::{Path, PathBuf};
use std::process::Command;

use harness::{Broker, ottla_binary};

/// The name of the user with which the brokers of these tests start.
pub const ADMIN: &str = "admin";
/// The password of [`ADMIN`].
pub const ADMIN_PASSWORD: &str = "s3cret-of-admin";

/// Writes a password into the file `name` in `dir`, and returns its path.
pub fn password_file(dir: &Path, name: &str, password: &str) -> PathBuf {
    let file = dir.join(name);
    std::fs::write(&file, format!("{password}\n")).unwrap();
    file
}

/// Returns the command `ottla` with the arguments `words`, which logs in at `broker` as `user`.
pub fn ottla_as(user: (&str, &str), broker: &Broker, words: &[&str]) -> Command {
    ottla_at(user, broker.bootstrap(), words)
}

/// Returns the command `ottla` with the arguments `words`, which logs in at `address` with this name and password.
/// Without a name, it doesn't log in.
fn ottla_at((user, password): (&str, &str), address: &str, words: &[&str]) -> Command {
    let mut command = Command::new(ottla_binary());
    command.args(words).args(["--bootstrap", address]);
    if !user.is_empty() {
        command.env("OTTLA_USER", user).env("OTTLA_PASSWORD", password);
    }
    command
}
