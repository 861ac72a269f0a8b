//! Reads damaged messages of logins, tokens, keys of identity providers, and login configurations. Each is used or
//! refused; nothing may panic, and nobody gets in without the right credentials.

extern crate ottla_sasl as sasl;

use std::sync::Arc;

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sasl::jaas::LoginModule;
use sasl::{
    AuthenticatedUser, Client, ClientStep, CredentialSources, Jwks, JwtValidator, Login, Mechanism, NONCE_LEN,
    Password, PlainUsers, SALT_RANDOM_LEN, ScramAccount, ScramAccountSources, ScramBootstrapUser, ScramCredential,
    ScramHash, Server, ServerStep,
};
use serde_json::{Value, json};
use testkit::Random;
use testkit::fuzz::{Run, mutate};
use testkit::sasl_messages::{self, MECHANISMS};

const NOW_MS: i64 = 1_800_000_000_000;
const CLOCK_SKEW_S: i64 = 30;
const PASSWORD: &str = "hunter2";

/// An identity provider with one key.
struct TestIdentityProvider(Ed25519KeyPair);

impl TestIdentityProvider {
    fn new() -> TestIdentityProvider {
        TestIdentityProvider(Ed25519KeyPair::generate().unwrap())
    }

    fn keys(&self) -> String {
        let key = URL_SAFE_NO_PAD.encode(self.0.public_key().as_ref());
        json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "x": key}]}).to_string()
    }

    /// Returns a token with this header and these claims, which may be damaged.
    fn sign(&self, header: &[u8], claims: &[u8]) -> String {
        let signed = format!("{}.{}", URL_SAFE_NO_PAD.encode(header), URL_SAFE_NO_PAD.encode(claims));
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(self.0.sign(signed.as_bytes()).as_ref()))
    }

    fn token(&self, algorithm: &str) -> String {
        self.sign(header(algorithm).as_bytes(), claims().as_bytes())
    }
}

fn header(algorithm: &str) -> String {
    json!({"alg": algorithm}).to_string()
}

fn claims() -> String {
    let now_s = NOW_MS / 1000;
    json!({"sub": "alice", "iss": "issuer", "aud": ["other", "ottla"], "exp": now_s + 60, "iat": now_s, "nbf": now_s})
        .to_string()
}

/// The side of a server with the user `alice`.
struct TestServer {
    plain: PlainUsers,
    accounts: [ScramAccount; 2],
    rules: JwtValidator,
    keys: Jwks,
}

impl TestServer {
    fn new(provider: &TestIdentityProvider) -> TestServer {
        let password = Password::new(PASSWORD);
        // One iteration, so that a login takes no time.
        let account = |hash| ScramAccount::new(ScramCredential::new(hash, &password, 1, [7; SALT_RANDOM_LEN]));
        TestServer {
            plain: PlainUsers::new([("alice", PASSWORD)]),
            accounts: ScramHash::ALL.map(account),
            rules: JwtValidator {
                issuer: Some("issuer".to_owned()),
                audiences: Some(vec!["ottla".to_owned()]),
                user_claim: "sub".to_owned(),
                clock_skew_s: CLOCK_SKEW_S,
            },
            keys: Jwks::parse(provider.keys().as_bytes()).unwrap(),
        }
    }

    /// Passes `message` to `server`. Returns `None` if the login failed.
    fn accept(&self, server: &mut Server, message: &[u8]) -> Option<ServerStep> {
        let account_of = |hash: ScramHash, name: &str| {
            let alice = &self.accounts[usize::from(hash == ScramHash::Sha512)];
            match name {
                "alice" => alice.clone(),
                _ => ScramAccount::for_unknown_user(hash, name, None, b"secret"),
            }
        };
        let verifier = CredentialSources {
            plain: &self.plain,
            accounts: ScramAccountSources { users: &account_of, delegated: None },
            tokens: Some(&self.rules),
            keys: Some(&self.keys),
            now_ms: NOW_MS,
        };
        server.accept(message, &verifier).ok()
    }

    /// Logs in with a token, and returns the result; `None` if it is refused.
    fn accept_token(&self, token: &str) -> Option<AuthenticatedUser> {
        let message = sasl_messages::first("OAUTHBEARER", "", token);
        match self.accept(&mut server("OAUTHBEARER"), message.as_bytes())? {
            ServerStep::Done(proved) => Some(proved),
            ServerStep::Continue(_) | ServerStep::Refuse(..) => None,
        }
    }
}

fn server(mechanism: &str) -> Server {
    Server::new(Mechanism::parse(mechanism).unwrap(), [1; NONCE_LEN])
}

#[test]
fn damaged_messages_let_in_only_their_owner() {
    let run = Run::new("messages of logins", testkit::slice_or_full(6_000, 60_000));
    let (provider, stranger) = (TestIdentityProvider::new(), TestIdentityProvider::new());
    let (test_server, tokens) = (TestServer::new(&provider), [provider.token("EdDSA"), stranger.token("EdDSA")]);
    let mut let_in = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let (mechanism, is_right) = (random.pick(&MECHANISMS), random.below(2) == 0);
        let secret = match (mechanism, is_right) {
            ("OAUTHBEARER", _) => &tokens[usize::from(!is_right)],
            (_, true) => PASSWORD,
            (_, false) => "guessed",
        };
        let first = sasl_messages::first(mechanism, "alice", secret);
        let damages_first = !mechanism.starts_with("SCRAM") || random.below(2) == 0;
        let mut credential = secret.to_owned();
        let sent = if damages_first { mutate(&mut random, first.as_bytes()) } else { first.into_bytes() };
        case.note(format!("{mechanism}, first"), &sent);
        let (mut server, mut latest) = (server(mechanism), sent.clone());
        let mut step = test_server.accept(&mut server, &sent);
        if let (true, Some(ServerStep::Continue(challenge))) = (mechanism.starts_with("SCRAM"), &step) {
            let exchange = (std::str::from_utf8(&sent).unwrap(), std::str::from_utf8(challenge).unwrap());
            let last =
                sasl_messages::sign(mechanism, secret, exchange, &sasl_messages::unsigned(exchange.0, exchange.1));
            credential = last.rsplit_once(",p=").unwrap().1.to_owned();
            latest = if damages_first { last.into_bytes() } else { mutate(&mut random, last.as_bytes()) };
            case.note(format!("{mechanism}, last"), &latest);
            step = test_server.accept(&mut server, &latest);
        }
        if let Some(ServerStep::Done(proved)) = &step {
            assert!(is_right && proved.user == "alice" && !proved.is_delegated, "{proved:?}");
            let has_credential = latest.windows(credential.len()).any(|part| part == credential.as_bytes());
            assert!(has_credential, "a client got in with a damaged secret");
            let_in += 1;
        }
        let is_over = !matches!(step, Some(ServerStep::Continue(_)));
        assert!(test_server.accept(&mut server, &sent).is_none() || !is_over, "a login continues after its end");
    }
    assert!(run.cases() < 1_000 || let_in > run.cases() / 50, "only {let_in} clients were let in");
}

/// The token is signed after the damage, so that its content is read.
#[test]
fn damaged_tokens_are_accepted_only_for_their_claims() {
    let run = Run::new("tokens", testkit::slice_or_full(1_200, 12_000));
    let provider = TestIdentityProvider::new();
    let test_server = TestServer::new(&provider);
    let mut accepted = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let (mut header, mut claims) = (header("EdDSA").into_bytes(), claims().into_bytes());
        match random.below(4) {
            0 => header = mutate(&mut random, &header),
            _ => claims = mutate(&mut random, &claims),
        }
        case.note("header", &header);
        case.note("claims", &claims);
        let Some(proved) = test_server.accept_token(&provider.sign(&header, &claims)) else { continue };
        let claims: Value = serde_json::from_slice(&claims).unwrap();
        let is_for_us = claims["aud"] == "ottla" || claims["aud"].as_array().unwrap().contains(&json!("ottla"));
        assert!(is_for_us && claims["iss"] == "issuer");
        assert_eq!(claims["sub"].as_str().unwrap().trim(), proved.user);
        assert!(proved.expires_ms.unwrap() > NOW_MS - CLOCK_SKEW_S * 1000);
        accepted += 1;
    }
    assert!(run.cases() < 1_000 || accepted > run.cases() / 50, "only {accepted} tokens were accepted");
}

/// Returns a set with a key of each type, after damage to one of its numbers or to its text.
fn damaged_keys(random: &mut Random, provider: &TestIdentityProvider) -> Vec<u8> {
    let ours = provider.0.public_key().as_ref();
    let mut numbers = [ours, &[5; 32], &[6; 32], &[0xfd; 256], &[1, 0, 1]].map(<[u8]>::to_vec);
    let damaged = random.index(8);
    if let Some(number) = numbers.get_mut(damaged) {
        *number = mutate(random, number);
    }
    let is_whole = damaged < numbers.len();
    let [curve, x, y, n, e] = numbers.map(|number| URL_SAFE_NO_PAD.encode(number));
    let keys = json!({"keys": [
        {"kty": "OKP", "crv": "Ed25519", "x": curve},
        {"kty": "EC", "crv": "P-256", "x": x, "y": y},
        {"kty": "RSA", "n": n, "e": e},
    ]});
    let keys = keys.to_string().into_bytes();
    if is_whole { keys } else { mutate(random, &keys) }
}

#[test]
fn damaged_keys_accept_no_token_of_a_stranger() {
    let run = Run::new("keys", testkit::slice_or_full(400, 4_000));
    let (provider, stranger) = (TestIdentityProvider::new(), TestIdentityProvider::new());
    let (mut test_server, token) = (TestServer::new(&provider), provider.token("EdDSA"));
    let foreign = ["EdDSA", "ES256", "RS256", "PS512", "none"].map(|algorithm| stranger.token(algorithm));
    let mut used = 0;
    for mut case in run.each() {
        let keys = damaged_keys(&mut Random::new(case.seed), &provider);
        case.note("keys", &keys);
        let Ok(keys) = Jwks::parse(&keys) else { continue };
        test_server.keys = keys;
        used += usize::from(test_server.accept_token(&token).is_some());
        foreign.iter().for_each(|token| assert_eq!(test_server.accept_token(token), None));
    }
    assert!(run.cases() < 1_000 || (run.cases() / 10..run.cases()).contains(&used), "{used} sets of keys were used");
}

/// The server must prove that it knows the password, so a client ends the login with no other message than the right
/// one.
#[test]
fn clients_trust_no_damaged_server() {
    let run = Run::new("messages of servers", testkit::slice_or_full(100, 1_000));
    let (hash, password) = (ScramHash::Sha256, Password::new(PASSWORD));
    let account = ScramAccount::new(ScramCredential::new(hash, &password, 4096, [7; SALT_RANDOM_LEN]));
    let test_server =
        TestServer { accounts: [account.clone(), account], ..TestServer::new(&TestIdentityProvider::new()) };
    let login = Arc::new(Login::Scram { hash, user: "alice".to_owned(), password, is_delegated: false });
    let mut trusted = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let damages_first = random.below(2) == 0;
        let (mut client, mut server) = (Client::new(Arc::clone(&login), [2; NONCE_LEN]), server("SCRAM-SHA-256"));
        let Some(ServerStep::Continue(mut challenge)) = test_server.accept(&mut server, &client.first()) else {
            panic!("the first message is right")
        };
        if damages_first {
            challenge = mutate(&mut random, &challenge);
            case.note("challenge", &challenge);
        }
        let Ok(ClientStep::Send(last)) = client.respond(&challenge) else { continue };
        let Some(ServerStep::Done(proved)) = test_server.accept(&mut server, &last) else { continue };
        let sent = if damages_first { proved.message.clone() } else { mutate(&mut random, &proved.message) };
        case.note("last", &sent);
        if client.respond(&sent) == Ok(ClientStep::Done) {
            assert_eq!(sent.split(|byte| *byte == b',').next(), Some(&*proved.message));
            trusted += 1;
        }
    }
    assert!(run.cases() < 1_000 || trusted > 0, "no server was trusted");
}

/// No error shows a part of a password, because it is logged.
#[test]
fn damaged_login_configurations_are_read_or_refused() {
    const JAAS: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required // a comment\n username=\"admin\" \
                        password='hunter2' user_alice=hunter2 /* another one */ user_bob=\"hun\\164er2\";";
    const ADDITION: &str = "SCRAM-SHA-512=[name=alice,password=\"hunter2\",iterations=8192,salt=c2FsdA==]";
    let run = Run::new("login configurations", testkit::slice_or_full(6_000, 60_000));
    let mut read = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let (jaas, addition) = (mutate(&mut random, JAAS.as_bytes()), mutate(&mut random, ADDITION.as_bytes()));
        case.note("configuration", &jaas);
        case.note("addition", &addition);
        match LoginModule::parse(&String::from_utf8_lossy(&jaas)) {
            Ok(module) => read += usize::from(module.plain_users().len() == 2),
            Err(error) => assert!(!error.to_string().contains("nter"), "{error}"),
        }
        let _ = String::from_utf8_lossy(&addition).parse::<ScramBootstrapUser>();
    }
    assert!(run.cases() < 1_000 || read > run.cases() / 50, "only {read} configurations were read");
}
