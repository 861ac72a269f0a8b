//! [`ScramCredential`]: what a server keeps of a password.

use std::fmt;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::sync::Arc;

use aws_lc_rs::digest::digest;
use aws_lc_rs::{hmac, pbkdf2};
use config_types::Password;

use crate::hash_counter;
use crate::mechanism::ScramHash;

/// The numbers of iterations that a server takes for a new credential, which are those of Kafka.
pub const ITERATIONS: RangeInclusive<u32> = 4096..=16_384;
/// The number of iterations for a password if nobody chooses another one.
pub const ITERATIONS_DEFAULT: u32 = 4096;
/// The number of random bytes for a new salt.
pub const SALT_RANDOM_LEN: usize = 17;

/// The digits of the salts that Kafka makes.
const SALT_DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
/// The bits of the first random byte that count for a salt, so that the number has 130 bits.
const FIRST_BITS: u8 = 0b11;

/// A user's credential for one SCRAM mechanism, as a server keeps it. It can't be used to log in elsewhere.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    /// The bytes that were hashed together with the password.
    pub salt: Arc<[u8]>,
    /// The number of times that the password was hashed.
    pub iterations: u32,
    /// The keys that follow from the password.
    pub keys: ScramKeys,
}

/// The two keys that a server keeps of a password.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramKeys {
    /// `StoredKey` of RFC 5802, by which the server recognizes the client.
    pub stored: Arc<[u8]>,
    /// `ServerKey` of RFC 5802, by which the client recognizes the server.
    pub server: Arc<[u8]>,
}

/// A hashed password with the facts that belong to it, which a client sends to set the password of a user.
#[derive(Clone)]
pub struct SaltedPassword {
    /// The bytes that were hashed together with the password.
    pub salt: Vec<u8>,
    /// The number of times that the password was hashed.
    pub iterations: u32,
    /// `SaltedPassword` of RFC 5802. Whoever has it can log in as the user.
    pub bytes: Vec<u8>,
}

/// The facts with which a server answers a client that names a user. Users who don't exist have them, too.
#[derive(Clone)]
pub struct ScramAccount {
    /// The credential whose salt the client gets.
    pub credential: ScramCredential,
    /// The keys of a second password that is also valid, hashed with the same salt. Without one, those of the first.
    pub second: ScramKeys,
}

/// The facts about a credential that everybody gets who names its user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScramPublicParameters {
    /// The number of times that the password was hashed.
    pub iterations: u32,
    /// The length of the salt in bytes; `None` for a salt like those that Kafka makes.
    pub salt_len: Option<usize>,
}

impl ScramPublicParameters {
    /// Returns a number that chooses the real credential which a user who doesn't exist resembles. It is always the
    /// same for the same `name`, and nobody can guess it without `secret`.
    pub fn choice(name: &str, secret: &[u8]) -> u64 {
        let bytes = pseudorandom_bytes(secret, &format!("choice\0{name}"), size_of::<u64>());
        u64::from_be_bytes(*bytes.first_chunk().expect("the bytes have this length"))
    }
}

impl ScramCredential {
    /// Hashes `password` for a new credential. `random` are random bytes for its salt.
    pub fn new(
        hash: ScramHash,
        password: &Password,
        iterations: u32,
        random: [u8; SALT_RANDOM_LEN],
    ) -> ScramCredential {
        let SaltedPassword { salt, iterations, bytes } = SaltedPassword::new(hash, password, iterations, random);
        ScramCredential { salt: salt.into(), iterations, keys: ScramKeys::of_salted(hash, &bytes) }
    }
}

impl SaltedPassword {
    /// Hashes `password` for a new credential. `random` are random bytes for its salt.
    pub fn new(hash: ScramHash, password: &Password, iterations: u32, random: [u8; SALT_RANDOM_LEN]) -> SaltedPassword {
        let salt = digits(random);
        let bytes = salted_password(hash, password, &salt, iterations);
        SaltedPassword { salt, iterations, bytes }
    }
}

impl ScramKeys {
    /// Returns the keys of a password that is hashed with this salt.
    pub fn of_password(hash: ScramHash, password: &Password, salt: &[u8], iterations: u32) -> ScramKeys {
        ScramKeys::of_salted(hash, &salted_password(hash, password, salt, iterations))
    }

    /// Returns the keys of a password for a comparison with a credential that a peer has sent. Returns `None` if the
    /// number of iterations is outside [`ITERATIONS`], because the peer would choose how long the hashing takes.
    pub fn try_of_password(hash: ScramHash, password: &Password, salt: &[u8], iterations: i32) -> Option<ScramKeys> {
        let iterations = u32::try_from(iterations).ok().filter(|count| ITERATIONS.contains(count))?;
        Some(ScramKeys::of_password(hash, password, salt, iterations))
    }

    /// Returns the keys of a password that is hashed already: `SaltedPassword` of RFC 5802.
    pub fn of_salted(hash: ScramHash, salted_password: &[u8]) -> ScramKeys {
        let client_key = sign(hash, salted_password, b"Client Key");
        let server = sign(hash, salted_password, b"Server Key");
        ScramKeys { stored: digest(hash.digest(), client_key.as_ref()).as_ref().into(), server: server.as_ref().into() }
    }
}

impl ScramAccount {
    /// Returns the account of a user who has one valid password.
    pub fn new(credential: ScramCredential) -> ScramAccount {
        ScramAccount { second: credential.keys.clone(), credential }
    }

    /// Returns the account of a user who doesn't exist, so that nobody finds out names without a login. The same name
    /// always gets the same salt, and no password fits. `parameters` is that of a real credential, which
    /// [`ScramPublicParameters::choice`] chooses; `None` if there is none. `secret` must be known to the servers only.
    pub fn for_unknown_user(
        hash: ScramHash,
        name: &str,
        parameters: Option<ScramPublicParameters>,
        secret: &[u8],
    ) -> ScramAccount {
        let ScramPublicParameters { iterations, salt_len } =
            parameters.unwrap_or(ScramPublicParameters { iterations: ITERATIONS_DEFAULT, salt_len: None });
        // With another number of iterations, a real user has another salt.
        let part =
            |what: &str, len| pseudorandom_bytes(secret, &format!("{what}\0{hash:?}\0{iterations}\0{name}"), len);
        let salt = match salt_len {
            Some(len) => part("salt", len),
            None => digits(*part("salt", SALT_RANDOM_LEN).first_chunk().expect("the part has this length")),
        };
        let key = |what| part(what, hash.output_len()).into();
        let keys = ScramKeys { stored: key("stored key"), server: key("server key") };
        ScramAccount::new(ScramCredential { salt: salt.into(), iterations, keys })
    }
}

/// Returns bytes that are always the same for `text`, and that nobody can guess without `secret`.
fn pseudorandom_bytes(secret: &[u8], text: &str, len: usize) -> Vec<u8> {
    let hash = ScramHash::Sha512;
    let parts = 0..len.div_ceil(hash.output_len());
    let parts = parts.map(|part| sign(hash, secret, format!("\0nobody\0{part}\0{text}").as_bytes()));
    parts.flat_map(|part| part.as_ref().to_vec()).take(len).collect()
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramCredential").field("iterations", &self.iterations).finish_non_exhaustive()
    }
}

impl fmt::Debug for SaltedPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SaltedPassword").field("iterations", &self.iterations).finish_non_exhaustive()
    }
}

impl fmt::Debug for ScramKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl fmt::Debug for ScramAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.credential, f)
    }
}

/// Hashes a password: `SaltedPassword` of RFC 5802. Takes about half a millisecond for 4,096 iterations.
pub fn salted_password(hash: ScramHash, password: &Password, salt: &[u8], iterations: u32) -> Vec<u8> {
    let mut salted = vec![0; hash.output_len()];
    let iterations = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
    hash_counter::add(iterations.get().into());
    pbkdf2::derive(hash.pbkdf2(), iterations, salt, password.reveal().as_bytes(), &mut salted);
    salted
}

/// Signs `message` with `key`: `HMAC` of RFC 5802.
pub fn sign(hash: ScramHash, key: &[u8], message: &[u8]) -> hmac::Tag {
    hash_counter::add(1);
    hmac::sign(&hmac::Key::new(hash.hmac(), key), message)
}

/// Turns random bytes into a salt like those that Kafka makes: a number of 130 bits, with digits to the base 36.
fn digits(mut number: [u8; SALT_RANDOM_LEN]) -> Vec<u8> {
    number[0] &= FIRST_BITS;
    let mut digits = Vec::new();
    while digits.is_empty() || number.iter().any(|byte| *byte != 0) {
        let digit = number.iter_mut().fold(0, |rest, byte| {
            let value = rest << 8 | usize::from(*byte);
            *byte = (value / SALT_DIGITS.len()) as u8;
            value % SALT_DIGITS.len()
        });
        digits.push(SALT_DIGITS[digit]);
    }
    digits.reverse();
    digits
}
