//! The users who log in by SCRAM (KIP-554).

mod password_check;

use sasl::{ITERATIONS_DEFAULT, Mechanism, Password, SALT_RANDOM_LEN, SaltedPassword, ScramHash, check_text};
use tokio::task::spawn_blocking;
use wire::ErrorCode;
use wire::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ScramCredentialDeletion,
    ScramCredentialUpsertion,
};
use wire::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
};

use super::Admin;
use crate::boxed_future::BoxedFuture;
use crate::{Outcomes, Refusal, RequestError};

/// One credential twice. The API has no `validate_only`, but all brokers refuse a repeated change (KIP-554), and Ottla
/// applies its policy before that.
const REPEATED: [ScramHash; 2] = [ScramHash::Sha256; 2];
/// The largest number of users in one request that only validates.
const USERS_PER_VALIDATION: usize = 200;

/// A user who logs in by SCRAM.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScramUser {
    /// The name of the user.
    pub name: String,
    /// The credentials of the user, one for each mechanism.
    pub credentials: Vec<ScramCredentialInfo>,
}

/// The facts about a SCRAM credential that brokers tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScramCredentialInfo {
    /// The mechanism by which the user logs in.
    pub mechanism: Mechanism,
    /// The number of times that the password was hashed.
    pub iterations: i32,
}

impl Admin {
    /// Returns all users who log in by SCRAM, sorted by name.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub fn list_scram_users(&self) -> BoxedFuture<'_, Result<Vec<ScramUser>, RequestError>> {
        Box::pin(async move {
            let frame = self.client.call_any(&DescribeUserScramCredentialsRequest { users: None }).await?;
            let response = frame.read::<DescribeUserScramCredentialsResponse<'_>>()?;
            Refusal::check_with(response.error_code, response.error_message, || "the users".to_owned())?;
            let mut users = Vec::new();
            for user in &response.results {
                Refusal::check_with(user.error_code, user.error_message, || subject(user.user))?;
                // Other mechanisms don't exist yet.
                let credentials = user.credential_infos.iter().filter_map(|info| {
                    let mechanism = Mechanism::Scram(ScramHash::from_number(info.mechanism)?);
                    Some(ScramCredentialInfo { mechanism, iterations: info.iterations })
                });
                users.push(ScramUser { name: user.user.to_owned(), credentials: credentials.collect() });
            }
            users.sort_unstable_by(|a, b| a.name.cmp(&b.name));
            Ok(users)
        })
    }

    /// Sets the password with which a user logs in by SCRAM with these hash functions. Adds the user if there is none.
    /// The brokers get only hashes of the password. Hashing takes a few milliseconds on a blocking thread of the
    /// runtime.
    ///
    /// # Errors
    /// The name or the password can't be used, or the broker refused or did not respond.
    pub async fn set_scram_password(
        &self,
        user: &str,
        hashes: &[ScramHash],
        password: &Password,
    ) -> Result<(), RequestError> {
        for (what, text) in [("name", user), ("password", password.reveal())] {
            check_text(text).map_err(|error| Refusal {
                subject: subject(user),
                code: ErrorCode::UNACCEPTABLE_CREDENTIAL,
                message: Some(format!("the {what} can't be used: {error}")),
            })?;
        }
        let (hashes, password, rng) = (hashes.to_vec(), password.clone(), self.client.rng().clone());
        let salted = move |hash: ScramHash| {
            let mut random = [0; SALT_RANDOM_LEN];
            rng.fill(&mut random);
            (hash, SaltedPassword::new(hash, &password, ITERATIONS_DEFAULT, random))
        };
        let salted = spawn_blocking(move || hashes.into_iter().map(salted).collect::<Vec<_>>());
        let salted = salted.await.expect("hashing doesn't panic, and the runtime outlives its tasks");
        let upsertions = salted.iter().map(|(hash, salted)| ScramCredentialUpsertion {
            name: user,
            mechanism: hash.number(),
            iterations: i32::try_from(salted.iterations).unwrap_or(i32::MAX),
            salt: &salted.salt,
            salted_password: &salted.bytes,
        });
        self.alter_user(Vec::new(), upsertions.collect()).await
    }

    /// Checks whether the cluster's policy would refuse `password` for `user`, as Ottla does for the user of a node.
    /// Changes nothing.
    ///
    /// # Errors
    /// The name or the password can't be used, or the broker would refuse or did not respond.
    pub async fn validate_scram_password(&self, user: &str, password: &Password) -> Result<(), RequestError> {
        match self.set_scram_password(user, &REPEATED, password).await {
            Err(error) if error.code() == Some(ErrorCode::DUPLICATE_RESOURCE) => Ok(()),
            other => other,
        }
    }

    /// Returns those of `users` whose removal the cluster's policy would refuse, as Ottla does for the user of a node.
    /// Changes nothing.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn protected_scram_users(&self, users: &[&str]) -> Result<Vec<(String, Refusal)>, RequestError> {
        let mut protected: Vec<(String, Refusal)> = Vec::new();
        for users in users.chunks(USERS_PER_VALIDATION) {
            let mut rest = users.to_vec();
            // The node that refuses one user doesn't ask the controller about the others.
            while !rest.is_empty() {
                let deletions = |&name| REPEATED.map(|hash| ScramCredentialDeletion { name, mechanism: hash.number() });
                let outcomes = self.alter_users(rest.iter().flat_map(deletions).collect(), Vec::new()).await?;
                let refusals = outcomes.into_iter().filter_map(|(user, outcome)| Some((user, outcome.err()?)));
                protected.extend(refusals.filter(|(_, refusal)| refusal.code == ErrorCode::POLICY_VIOLATION));
                let asked = rest.len();
                rest.retain(|user| protected.iter().all(|(name, _)| name != user));
                if rest.len() == asked {
                    break;
                }
            }
        }
        Ok(protected)
    }

    /// Removes the credentials of a user for these mechanisms. Connections on which the user has logged in stay open.
    ///
    /// # Errors
    /// The user has no such credential, or the broker refused or did not respond.
    pub async fn remove_scram_credentials(&self, user: &str, hashes: &[ScramHash]) -> Result<(), RequestError> {
        let deletion = |hash: &ScramHash| ScramCredentialDeletion { name: user, mechanism: hash.number() };
        self.alter_user(hashes.iter().map(deletion).collect(), Vec::new()).await
    }

    async fn alter_user(
        &self,
        deletions: Vec<ScramCredentialDeletion<'_>>,
        upsertions: Vec<ScramCredentialUpsertion<'_>>,
    ) -> Result<(), RequestError> {
        Ok(self.alter_users(deletions, upsertions).await?.into_iter().try_for_each(|(_, outcome)| outcome)?)
    }

    async fn alter_users(
        &self,
        deletions: Vec<ScramCredentialDeletion<'_>>,
        upsertions: Vec<ScramCredentialUpsertion<'_>>,
    ) -> Result<Outcomes<String, ()>, RequestError> {
        let request = AlterUserScramCredentialsRequest { deletions: deletions.into(), upsertions: upsertions.into() };
        let frame = self.client.any_connection().await?.call(&request).await?;
        let response = frame.read::<AlterUserScramCredentialsResponse<'_>>()?;
        let outcomes = response.results.iter().map(|user| {
            (user.user.to_owned(), Refusal::check_with(user.error_code, user.error_message, || subject(user.user)))
        });
        Ok(outcomes.collect())
    }
}

fn subject(user: &str) -> String {
    format!("user `{user}`")
}
