//! [`ScramAccounts`]: the users of SCRAM, as the server's side of a login needs them.

use host::Rng;
use metadata::Image;
use metadata::image::ScramIterationsAndSaltLen;
use metadata::records::UserScramCredentialRecord;
use parking_lot::Mutex;
use record::Uuid;
use sasl::{Password, ScramAccount, ScramCredential, ScramHash, ScramKeys, ScramPublicParameters};

use super::settings::InterNodeCredentials;

/// The users of SCRAM at one listener: those in the cluster metadata, and the one with which nodes log in.
///
/// Nodes must be able to log in before they have any metadata. So the password in the settings of this node is always
/// valid for its user, beside the stored one. So nobody can lock the nodes out either.
#[derive(Debug)]
pub struct ScramAccounts {
    node: Option<InterNodeCredentials>,
    /// The random secret for the salts of users who don't exist, while the node has no metadata.
    early_secret: [u8; 32],
    /// The latest keys of the node's password for each of [`ScramHash::ALL`], which take long to compute.
    node_keys: [Mutex<Option<HashedPassword>>; 2],
}

/// The keys of a password with the salt and the number of iterations for which they were computed.
#[derive(Debug)]
struct HashedPassword {
    salt: Vec<u8>,
    iterations: u32,
    keys: ScramKeys,
}

impl ScramAccounts {
    /// Creates the accounts of a listener at which nodes log in by `node`.
    pub fn new(node: Option<InterNodeCredentials>, rng: &Rng) -> ScramAccounts {
        let mut early_secret = [0; 32];
        rng.fill(&mut early_secret);
        ScramAccounts { node, early_secret, node_keys: Default::default() }
    }

    /// Returns whether nodes can log in.
    pub fn has_node(&self) -> bool {
        self.node.is_some()
    }

    /// Returns the user as whom this node logs in; `None` if it has no login.
    pub fn user_of_node(&self) -> Option<&str> {
        self.node.as_ref().map(|node| node.user.as_str())
    }

    /// Returns the password in the settings of this node if it logs in as `user`.
    pub fn password_of_node(&self, user: &str) -> Option<&Password> {
        self.node.as_ref().filter(|node| node.user == user).map(|node| &node.password)
    }

    /// Returns the account of a user, and one that looks like it for a user who doesn't exist. Both cost the same work,
    /// so that the time doesn't tell whether a user exists, or who the user of nodes is.
    pub fn of(&self, image: &Image, hash: ScramHash, user: &str) -> ScramAccount {
        let account = self.stored(image, hash, user);
        let Some(node) = &self.node else { return account };
        let second = self.keys_of_node(node, hash, &self.stored(image, hash, &node.user).credential);
        if node.user == user { ScramAccount { second, ..account } } else { account }
    }

    /// Returns the account that a user has by the cluster metadata, or one that looks like it.
    fn stored(&self, image: &Image, hash: ScramHash, user: &str) -> ScramAccount {
        let secret = self.secret(image);
        let parameters =
            image.scram().parameters(hash.number(), ScramPublicParameters::choice(user, &secret)).map(parameters);
        let nobody = ScramAccount::for_unknown_user(hash, user, parameters, &secret);
        let stored = image.scram().credential(user, hash.number()).map(|record| credential(record));
        stored.map_or(nobody, ScramAccount::new)
    }

    /// Returns the secret for the salts of users who don't exist. It consists of ids that no client gets before it has
    /// logged in: that of the cluster, which may be in the logs of clients, and that of a log directory. So all nodes
    /// answer alike, also after a restart.
    fn secret(&self, image: &Image) -> Vec<u8> {
        if image.cluster_id() == Uuid::ZERO {
            return self.early_secret.to_vec();
        }
        let dir = image.brokers().next().and_then(|broker| broker.log_dirs.iter().min());
        [image.cluster_id(), dir.copied().unwrap_or_default()].map(|id| id.0).concat()
    }

    /// Returns the keys of the node's password with the salt of `account`.
    fn keys_of_node(&self, node: &InterNodeCredentials, hash: ScramHash, account: &ScramCredential) -> ScramKeys {
        let latest = match hash {
            ScramHash::Sha256 => &self.node_keys[0],
            ScramHash::Sha512 => &self.node_keys[1],
        };
        let mut latest = latest.lock();
        if let Some(known) = latest.as_ref()
            && (&*known.salt, known.iterations) == (&*account.salt, account.iterations)
        {
            return known.keys.clone();
        }
        let keys = ScramKeys::of_password(hash, &node.password, &account.salt, account.iterations);
        let (salt, iterations) = (account.salt.to_vec(), account.iterations);
        *latest = Some(HashedPassword { salt, iterations, keys: keys.clone() });
        keys
    }
}

fn parameters(ScramIterationsAndSaltLen { iterations, salt_len }: ScramIterationsAndSaltLen) -> ScramPublicParameters {
    ScramPublicParameters { iterations: u32::try_from(iterations).unwrap_or(0), salt_len }
}

/// Returns the credential in a record of the cluster metadata.
fn credential(record: &UserScramCredentialRecord) -> ScramCredential {
    ScramCredential {
        salt: record.salt.clone(),
        iterations: u32::try_from(record.iterations).unwrap_or(0),
        keys: ScramKeys { stored: record.stored_key.clone(), server: record.server_key.clone() },
    }
}
