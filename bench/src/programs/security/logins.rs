//! Measures logins by SCRAM-SHA-512: clients connect, log in, send one request and leave.

use std::sync::Arc;
use std::thread;

use anyhow::{Result, anyhow, ensure};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest, MetadataRequest, SaslAuthenticateRequest, SaslHandshakeRequest,
};
use kafka_protocol::protocol::StrBytes;
use sasl::{Client, ClientStep, Login, NONCE_LEN, Password, SALT_RANDOM_LEN, SaltedPassword, ScramHash};

use super::figure::Figure;
use crate::load::cpu_meter::CpuMeter;
use crate::load::workload::Unit;
use crate::protocol_client::raw::Connection;
use crate::servers::measured_server::MeasuredServer;

/// The number of logins in a run.
const LOGINS: usize = 2_000;
/// The number of clients that log in at the same time, so that the server does not wait for one of them.
const CLIENTS: usize = 4;
/// The name of the only user.
pub const USER: &str = "bench";
const PASSWORD: &str = "benchmark";

/// Adds the user and logs in at `address`, the listener of `server` with SCRAM.
pub fn measure(server: &MeasuredServer, address: &str) -> Result<Vec<Figure>> {
    add_user(server)?;
    let login = Arc::new(Login::Scram {
        hash: ScramHash::Sha512,
        user: USER.to_owned(),
        password: Password::new(PASSWORD),
        is_delegated: false,
    });
    log_in(address, &login)?;
    let meter = CpuMeter::begin(server)?;
    let client = || (0..LOGINS / CLIENTS).try_for_each(|_| log_in(address, &login));
    thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS).map(|_| scope.spawn(client)).collect();
        clients.into_iter().try_for_each(|client| client.join().map_err(|_| anyhow!("a client panicked"))?)
    })?;
    let run = meter.end(LOGINS as u64, 0, Vec::new())?;
    let per_second = LOGINS as f64 / run.wall.as_secs_f64();
    Ok(vec![
        ("login by SCRAM-SHA-512", "CPU us each", run.cost(Unit::PerMillion)),
        ("logins", "per second", per_second),
    ])
}

fn add_user(server: &MeasuredServer) -> Result<()> {
    let salted = SaltedPassword::new(ScramHash::Sha512, &Password::new(PASSWORD), 4096, [7; SALT_RANDOM_LEN]);
    let upsertion = ScramCredentialUpsertion::default()
        .with_name(StrBytes::from_static_str(USER))
        .with_mechanism(2)
        .with_iterations(4096)
        .with_salt(salted.salt.into())
        .with_salted_password(salted.bytes.into());
    let request = AlterUserScramCredentialsRequest::default().with_upsertions(vec![upsertion]);
    let response = Connection::to(&server.address).call(0, &request);
    ensure!(response.results[0].error_code == 0, "the user was refused: {response:?}");
    Ok(())
}

fn log_in(address: &str, login: &Arc<Login>) -> Result<()> {
    let mut connection = Connection::to(address);
    let mechanism = StrBytes::from_static_str("SCRAM-SHA-512");
    connection.call(1, &SaslHandshakeRequest::default().with_mechanism(mechanism));
    let mut client = Client::new(Arc::clone(login), [1; NONCE_LEN]);
    let mut message = client.first();
    loop {
        let response = connection.call(1, &SaslAuthenticateRequest::default().with_auth_bytes(message.into()));
        ensure!(response.error_code == 0, "the login was refused: {response:?}");
        match client.respond(&response.auth_bytes)? {
            ClientStep::Send(next) => message = next,
            ClientStep::Done => break,
        }
    }
    connection.call(9, &MetadataRequest::default().with_topics(Some(Vec::new())));
    Ok(())
}
