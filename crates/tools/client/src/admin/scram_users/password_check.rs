//! Finds out whether a user has a password, by a login or from the stored credential.

use std::sync::Arc;

use sasl::{ClientStep, Login, NONCE_LEN, Password, ScramHash, ScramKeys};
use wire::ErrorCode;
use wire::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use wire::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

use crate::admin::{Admin, ScramCredential};
use crate::{Refusal, RequestError};

impl ScramCredential {
    /// Returns whether the credential was made from `password`. Blocks for a few milliseconds.
    pub fn is_made_from(&self, password: &Password) -> bool {
        ScramKeys::try_of_password(self.hash, password, &self.salt, self.iterations)
            .is_some_and(|keys| *keys.stored == *self.stored_key)
    }
}

impl Admin {
    /// Logs in as `user` on a connection of its own, and returns whether the broker accepts `password`. Returns `None`
    /// if the listener takes no logins by this mechanism. The broker counts a wrong password as a failed login.
    ///
    /// # Errors
    /// The broker did not respond, or broke the rules of SCRAM.
    pub async fn try_scram_password(
        &self,
        user: &str,
        hash: ScramHash,
        password: &Password,
    ) -> Result<Option<bool>, RequestError> {
        let Some(connection) = self.client.open_before_login().await? else { return Ok(None) };
        let frame = connection.call(&SaslHandshakeRequest { mechanism: hash.mechanism_name() }).await?;
        if !frame.read::<SaslHandshakeResponse<'_>>()?.error_code.is_none() {
            return Ok(None);
        }
        let mut nonce = [0; NONCE_LEN];
        self.client.rng().fill(&mut nonce);
        let login = Login::Scram { hash, user: user.to_owned(), password: password.clone(), is_delegated: false };
        let mut login = sasl::Client::new(Arc::new(login), nonce);
        let (mut message, subject) = (login.first(), || format!("the login of `{user}`"));
        loop {
            let frame = connection.call(&SaslAuthenticateRequest { auth_bytes: &message }).await?;
            let response = frame.read::<SaslAuthenticateResponse<'_>>()?;
            let code = ErrorCode::SASL_AUTHENTICATION_FAILED;
            if response.error_code == code {
                return Ok(Some(false));
            }
            Refusal::check_with(response.error_code, response.error_message, subject)?;
            match login.respond(response.auth_bytes) {
                Ok(ClientStep::Send(next)) => message = next,
                Ok(ClientStep::Done) => return Ok(Some(true)),
                Err(error) => return Err(Refusal { subject: subject(), code, message: Some(error.to_string()) }.into()),
            }
        }
    }
}
