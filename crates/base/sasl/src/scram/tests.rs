use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config_types::Password;
use proptest::prelude::*;

use super::credential::{SALT_RANDOM_LEN, ScramAccount, ScramCredential, ScramKeys, ScramPublicParameters};
use super::server::{AwaitingClientProof, ScramAccountLookup, ScramAccountSources};
use super::{client, message};
use crate::mechanism::{Mechanism, ScramHash};
use crate::plain::PlainUsers;
use crate::server_error::CredentialError;
use crate::{
    AuthenticatedUser, Client, ClientError, ClientStep, CredentialSources, Login, NONCE_LEN, Server, ServerStep,
};

const NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
const SERVER_NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const SALT: &str = "W22ZaJ0SNY7soEsUEjb6gQ==";

/// The exchange of RFC 7677, section 3, and the same one with SHA-512, whose proofs Python's `hashlib` computed.
#[test]
fn both_sides_send_the_messages_of_the_standard() {
    for (hash, proof, signature) in [
        (
            ScramHash::Sha256,
            "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
            "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
        ),
        (
            ScramHash::Sha512,
            "gMGXRcevScNtxZ6/8lQYpGtnsNAc3mGcmNomv+xnoOMw+3R2xNJdMNnzMlTN8PPC6wdp6dybEmDYXYTxwnYPJQ==",
            "ZQnYEgWQMFmmsM8aQMF0nDDCy/AgCzkwk8CmMZYcMg0vSVlKDanekLtifDSeVGT4+5ZxXnJq199RVG2rR7N7Zw==",
        ),
    ] {
        let (password, salt) = (Password::new("pencil"), STANDARD.decode(SALT).unwrap());
        let keys = ScramKeys::of_password(hash, &password, &salt, 4096);
        let credential = ScramCredential { salt: salt.into(), iterations: 4096, keys };
        let bare = client::first_bare("user", NONCE, false);
        let account_of = |_: ScramHash, _: &str| ScramAccount::new(credential.clone());
        let (server, challenge) =
            AwaitingClientProof::new(hash, &client::first(&bare), SERVER_NONCE, users(&account_of)).unwrap();
        assert_eq!(String::from_utf8_lossy(&challenge), format!("r={NONCE}{SERVER_NONCE},s={SALT},i=4096"));
        let (last, expected) = client::finish(hash, &password, (&bare, NONCE), &challenge).unwrap();
        assert_eq!(String::from_utf8_lossy(&last), format!("c=biws,r={NONCE}{SERVER_NONCE},p={proof}"));
        let (user, end) = server.finish(&last).unwrap();
        assert_eq!((&*user, String::from_utf8_lossy(&end)), ("user", format!("v={signature}").into()));
        assert_eq!(client::check_server(&end, &expected), Ok(()));
    }
}

/// librdkafka before 2.6.1 sends its own nonce, and then the one from the server's message.
#[test]
fn only_the_nonce_of_the_client_may_be_repeated() {
    use super::credential::{salted_password, sign};
    let (hash, password) = (ScramHash::Sha256, Password::new("pencil"));
    let credential = ScramCredential::new(hash, &password, 4096, [9; SALT_RANDOM_LEN]);
    let client_key = sign(hash, &salted_password(hash, &password, &credential.salt, 4096), b"Client Key");
    let (bare, account_of) =
        (client::first_bare("user", "c", false), |_: ScramHash, _: &str| ScramAccount::new(credential.clone()));
    for (nonce, is_accepted) in
        [("cs", true), ("ccs", true), ("cccs", false), ("xcs", false), ("cscs", false), ("cc", false), ("s", false)]
    {
        let (server, challenge) =
            AwaitingClientProof::new(hash, &client::first(&bare), "s", users(&account_of)).unwrap();
        let signed = format!("{bare},{},c=biws,r={nonce}", String::from_utf8(challenge).unwrap());
        let mask = sign(hash, &credential.keys.stored, signed.as_bytes());
        let proof: Vec<u8> = client_key.as_ref().iter().zip(mask.as_ref()).map(|(key, mask)| key ^ mask).collect();
        let last = format!("c=biws,r={nonce},p={}", STANDARD.encode(proof));
        assert_eq!(server.finish(last.as_bytes()).is_ok(), is_accepted, "{nonce}");
    }
}

/// A server with the user `alice`, who has two passwords.
struct TestAccounts {
    hash: ScramHash,
    alice: ScramAccount,
}

/// Returns the accounts of a server without delegation tokens.
fn users(users: ScramAccountLookup<'_>) -> ScramAccountSources<'_> {
    ScramAccountSources { users, delegated: None }
}

impl TestAccounts {
    fn new(hash: ScramHash, password: &str) -> TestAccounts {
        let credential = ScramCredential::new(hash, &Password::new(password), 4096, [9; SALT_RANDOM_LEN]);
        let second = ScramKeys::of_password(hash, &Password::new("second"), &credential.salt, 4096);
        TestAccounts { hash, alice: ScramAccount { credential, second } }
    }

    /// Lets a client log in. Returns the result of the server, and the error of the client if it ended the exchange.
    fn login(&self, user: &str, password: &str) -> Result<Result<AuthenticatedUser, CredentialError>, ClientError> {
        let account_of = |hash, name: &str| match name {
            "alice" => self.alice.clone(),
            _ => ScramAccount::for_unknown_user(hash, name, None, b"secret"),
        };
        let plain = PlainUsers::default();
        let verifier =
            CredentialSources { plain: &plain, accounts: users(&account_of), tokens: None, keys: None, now_ms: 0 };
        let login = Login::Scram {
            hash: self.hash,
            user: user.to_owned(),
            password: Password::new(password),
            is_delegated: false,
        };
        let mut server = Server::new(Mechanism::Scram(self.hash), [1; NONCE_LEN]);
        let mut client = Client::new(Arc::new(login), [2; NONCE_LEN]);
        let mut message = client.first();
        loop {
            message = match server.accept(&message, &verifier) {
                Ok(ServerStep::Continue(challenge)) => match client.respond(&challenge)? {
                    ClientStep::Send(answer) => answer,
                    ClientStep::Done => panic!("the client ended before the server"),
                },
                Ok(ServerStep::Done(proved)) => {
                    assert_eq!(client.respond(&proved.message)?, ClientStep::Done);
                    return Ok(Ok(proved));
                }
                Ok(ServerStep::Refuse(_, error)) => panic!("only tokens are refused with a message, but: {error}"),
                Err(failure) => return Ok(Err(failure)),
            }
        }
    }
}

#[test]
fn an_unknown_user_fails_like_a_wrong_password() {
    for hash in ScramHash::ALL {
        let accounts = TestAccounts::new(hash, "first");
        for password in ["first", "second"] {
            assert_eq!(accounts.login("alice", password).unwrap().unwrap().user, "alice");
        }
        for (user, password) in [("alice", "third"), ("bob", "first"), ("Alice", "first")] {
            let failed = CredentialError::Credentials { user: user.to_owned() };
            assert_eq!(accounts.login(user, password), Ok(Err(failed)), "{user} {password}");
        }
    }
}

#[test]
fn the_salt_of_an_unknown_user_looks_real_and_never_changes() {
    let of = |name: &str, hash, parameters, secret: &[u8]| {
        ScramAccount::for_unknown_user(hash, name, parameters, secret).credential
    };
    let parameters = |iterations, salt_len| Some(ScramPublicParameters { iterations, salt_len });
    let bob = |hash, parameters, secret: &[u8]| of("bob", hash, parameters, secret).salt;
    let (short, long) = (ScramHash::Sha256, ScramHash::Sha512);
    let like_kafkas = parameters(8192, None);
    assert_eq!(of("bob", short, like_kafkas, b"s"), of("bob", short, like_kafkas, b"s"));
    for other in [
        of("eve", short, like_kafkas, b"s").salt,
        bob(long, like_kafkas, b"s"),
        bob(short, like_kafkas, b"t"),
        // A real user gets another salt with each password.
        bob(short, parameters(4096, None), b"s"),
    ] {
        assert_ne!(other, bob(short, like_kafkas, b"s"));
    }
    assert_eq!((of("bob", short, like_kafkas, b"s").iterations, of("bob", short, None, b"s").iterations), (8192, 4096));
    assert_eq!([0, 16, 100].map(|len| bob(long, parameters(4096, Some(len)), b"s").len()), [0, 16, 100]);
    assert_ne!(ScramPublicParameters::choice("bob", b"s"), ScramPublicParameters::choice("eve", b"s"));
}

/// Kafka's `ScramFormatter.secureRandomString` writes a number of 130 bits to the base 36.
#[test]
fn salts_look_like_those_of_kafka() {
    let salt = |random| ScramCredential::new(ScramHash::Sha256, &Password::new("x"), 4096, random).salt;
    assert_eq!(&*salt([0; SALT_RANDOM_LEN]), b"0");
    let largest = salt([0xff; SALT_RANDOM_LEN]);
    // 2^130 - 1, computed by Python.
    assert_eq!(str::from_utf8(&largest).unwrap(), "1omfro7zwmumr3umxudzyj6scf");
    let mut small = [0; SALT_RANDOM_LEN];
    small[SALT_RANDOM_LEN - 2..].copy_from_slice(&[5, 20]);
    assert_eq!(&*salt(small), b"104");
}

#[test]
fn a_client_refuses_a_false_server() {
    let (hash, password) = (ScramHash::Sha256, Password::new("x"));
    let finish = |challenge: &str| client::finish(hash, &password, ("n=u,r=abc", "abc"), challenge.as_bytes());
    assert!(finish("r=abcd,s=AQID,i=4096").is_ok());
    for (challenge, error) in [
        ("r=abc,s=AQID,i=4096", ClientError::Malformed),
        ("r=xyz,s=AQID,i=4096", ClientError::Malformed),
        ("m=1,r=abcd,s=AQID,i=4096", ClientError::Malformed),
        ("r=abcd,s=AQID,i=4095", ClientError::Iterations(4095)),
        ("r=abcd,s=AQID,i=2000000000", ClientError::Iterations(2_000_000_000)),
    ] {
        assert_eq!(finish(challenge), Err(error), "{challenge}");
    }
    assert_eq!(client::check_server(b"v=AQID", b"\x01\x02\x04"), Err(ClientError::WrongServer));
    assert_eq!(client::check_server(b"e=other-error", b""), Err(ClientError::Refused("other-error".to_owned())));
}

#[test]
fn a_replayed_or_changed_last_message_fails() {
    let accounts = TestAccounts::new(ScramHash::Sha256, "first");
    let account_of = |_: ScramHash, _: &str| accounts.alice.clone();
    let begin = |nonce: &str, first: &str| {
        AwaitingClientProof::new(accounts.hash, first.as_bytes(), nonce, users(&account_of)).unwrap()
    };
    let (password, bare) = (Password::new("first"), client::first_bare("alice", "abc", false));
    let (server, challenge) = begin("one", &format!("n,,{bare}"));
    let (last, _) = client::finish(accounts.hash, &password, (&bare, "abc"), &challenge).unwrap();
    assert!(server.finish(&last).is_ok());
    let failed = Err(CredentialError::Credentials { user: "alice".to_owned() });
    assert_eq!(begin("two", &format!("n,,{bare}")).0.finish(&last), failed, "a replay");
    assert_eq!(begin("one", &format!("y,,{bare}")).0.finish(&last), failed, "another header");
    assert_eq!(begin("one", &format!("n,a=bob,{bare}")).0.finish(&last), failed, "another identity in the header");
    let cut = String::from_utf8(last).unwrap().replace(",p=", ",p=AAAA");
    assert_eq!(begin("one", &format!("n,,{bare}")).0.finish(cut.as_bytes()), failed, "a longer proof");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn everybody_can_log_in_with_the_right_password(user in "[^\0]{1,12}", password in ".{1,20}", other in ".{1,20}") {
        let hash = ScramHash::Sha256;
        let account = ScramAccount::new(ScramCredential::new(hash, &Password::new(&*password), 4096, [5; SALT_RANDOM_LEN]));
        let account_of = |_: ScramHash, name: &str| {
            assert_eq!(name, user);
            account.clone()
        };
        let bare = client::first_bare(&user, "c", false);
        let (server, challenge) = AwaitingClientProof::new(hash, &client::first(&bare), "s", users(&account_of)).unwrap();
        let (last, _) = client::finish(hash, &Password::new(&*other), (&bare, "c"), &challenge).unwrap();
        prop_assert_eq!(server.finish(&last).is_ok(), password == other);
        prop_assert!(message::ClientFirstMessage::parse(&client::first(&bare)).unwrap().name == user);
    }
}
