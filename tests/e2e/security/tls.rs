//! Tests of encrypted listeners: clients of other projects and our own connect, the broker refuses invalid peers, uses
//! stores of Java's `keytool`, and loads new certificates while clients write.

mod aborted_handshakes;
mod any_client;
mod certificate_rotation;
pub mod certificates;
mod clients;
mod configs;
mod documented_setup;
mod failed_handshakes;
mod file_permissions;
mod handshake;
mod keytool;
mod stalled_handshakes;
