use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use config_types::Password;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::jwks::{Jwks, JwksError};
use super::jwt::{JwtValidator, ValidatedJwt};
use super::message::{BearerMessage, with_token};
use crate::jwt_error::JwtError;
use crate::server_error::CredentialError;

const NOW_S: i64 = 1_800_000_000;

/// An identity provider with one key of each kind.
struct TestIdentityProvider {
    curve: EcdsaKeyPair,
    rsa: RsaKeyPair,
}

impl TestIdentityProvider {
    fn new() -> TestIdentityProvider {
        let curve = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap();
        TestIdentityProvider { curve, rsa: RsaKeyPair::generate(aws_lc_rs::rsa::KeySize::Rsa2048).unwrap() }
    }

    fn keys(&self) -> Jwks {
        let point = self.curve.public_key().as_ref();
        // Two numbers in DER: the modulus of 256 bytes after a zero, and the exponent of 3 bytes.
        let rsa = self.rsa.public_key().as_ref();
        let encode = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
        let set = json!({ "keys": [
            { "kty": "EC", "crv": "P-256", "kid": "curve", "x": encode(&point[1..33]), "y": encode(&point[33..]) },
            { "kty": "RSA", "kid": "rsa", "alg": "RS256", "use": "sig",
              "n": encode(&rsa[9..265]), "e": encode(&rsa[267..]) },
            { "kty": "oct", "kid": "shared", "k": "c2VjcmV0" },
        ]});
        Jwks::parse(set.to_string().as_bytes()).unwrap()
    }

    fn sign(&self, header: &Value, claims: &Value) -> String {
        let encode = |json: &Value| URL_SAFE_NO_PAD.encode(json.to_string());
        let signed = format!("{}.{}", encode(header), encode(claims));
        let signature = match header["alg"].as_str() {
            Some("RS256") => {
                let mut signature = vec![0; self.rsa.public_modulus_len()];
                let random = SystemRandom::new();
                self.rsa.sign(&RSA_PKCS1_SHA256, &random, signed.as_bytes(), &mut signature).unwrap();
                signature
            }
            Some("none") => Vec::new(),
            _ => self.curve.sign(&SystemRandom::new(), signed.as_bytes()).unwrap().as_ref().to_vec(),
        };
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }
}

fn rules() -> JwtValidator {
    JwtValidator {
        issuer: Some("https://id.example".to_owned()),
        audiences: Some(vec!["ottla".to_owned(), "kafka".to_owned()]),
        user_claim: "sub".to_owned(),
        clock_skew_s: 30,
    }
}

fn claims(change: &Value) -> Value {
    let mut claims = json!({
        "sub": "alice", "iss": "https://id.example", "aud": ["other", "kafka"], "exp": NOW_S + 60, "iat": NOW_S
    });
    for (name, value) in change.as_object().unwrap() {
        claims[name] = value.clone();
    }
    claims
}

#[test]
fn a_claim_that_is_not_verified_may_have_any_value() {
    let provider = TestIdentityProvider::new();
    let check = |rules: &JwtValidator, change: Value| {
        let token = provider.sign(&json!({"alg": "ES256"}), &claims(&change));
        rules.check(Some(&provider.keys()), &token, NOW_S * 1000).is_ok()
    };
    let (any_issuer, any_audience) =
        (JwtValidator { issuer: None, ..rules() }, JwtValidator { audiences: None, ..rules() });
    for value in [json!("other"), json!(null)] {
        assert!(check(&any_issuer, json!({"iss": value})) && !check(&any_issuer, json!({"aud": value})));
        assert!(check(&any_audience, json!({"aud": value})) && !check(&any_audience, json!({"iss": value})));
    }
}

#[test]
fn a_token_must_fulfil_every_rule() {
    let (provider, rules) = (TestIdentityProvider::new(), rules());
    let (keys, now_ms) = (provider.keys(), NOW_S * 1000);
    let check =
        |header: Value, change: Value| rules.check(Some(&keys), &provider.sign(&header, &claims(&change)), now_ms);
    let accepted = Ok(ValidatedJwt { user: "alice".to_owned(), expires_ms: (NOW_S + 60) * 1000 });
    for header in
        [json!({"alg": "ES256", "kid": "curve"}), json!({"alg": "ES256"}), json!({"alg": "RS256", "kid": "rsa"})]
    {
        assert_eq!(check(header, json!({})), accepted);
    }
    let curve = || json!({"alg": "ES256"});
    assert_eq!(check(curve(), json!({"exp": NOW_S - 29, "aud": "ottla"})).unwrap().expires_ms, (NOW_S - 29) * 1000);
    let invalid = |name: &str| JwtError::Claim(name.to_owned());
    for (change, error) in [
        (json!({"exp": NOW_S - 30}), JwtError::Expired(30)),
        (json!({"exp": null}), invalid("exp")),
        (json!({"exp": "soon"}), invalid("exp")),
        (json!({"iat": null}), invalid("iat")),
        (json!({"nbf": NOW_S + 31}), JwtError::Early(31)),
        (json!({"iss": "https://evil.example"}), JwtError::Issuer("https://evil.example".to_owned())),
        (json!({"iss": null}), invalid("iss")),
        (json!({"aud": "other"}), JwtError::Audience),
        (json!({"aud": null}), JwtError::Audience),
        (json!({"sub": " "}), invalid("sub")),
    ] {
        assert_eq!(check(curve(), change.clone()), Err(error), "{change}");
    }
    for header in [
        json!({"alg": "none"}),
        json!({"alg": "HS256", "kid": "shared"}),
        json!({"alg": "ES256", "kid": "rsa"}),
        json!({"alg": "ES256", "kid": "unknown"}),
        json!({"alg": "ES384"}),
    ] {
        assert!(matches!(check(header.clone(), json!({})), Err(JwtError::Signature(_))), "{header}");
    }
    assert_eq!(check(json!({"alg": "ES256", "crit": ["b64"]}), json!({})), Err(JwtError::Format));
    let token = provider.sign(&curve(), &claims(&json!({})));
    assert_eq!(rules.check(None, &token, now_ms), Err(JwtError::NoKeys));
    let stranger = TestIdentityProvider::new().sign(&curve(), &claims(&json!({})));
    assert!(matches!(rules.check(Some(&keys), &stranger, now_ms), Err(JwtError::Signature(_))));
}

/// Only a token that would be accepted with another key is a reason to get newer keys.
#[test]
fn a_token_lacks_a_key_if_nothing_else_is_wrong_with_it() {
    let (provider, rules) = (TestIdentityProvider::new(), rules());
    let (keys, none) = (provider.keys(), Jwks::parse(br#"{"keys":[]}"#).unwrap());
    let lacks = |keys: Option<&Jwks>, header: Value, change: Value| {
        rules.lacks_key(keys, &provider.sign(&header, &claims(&change)), NOW_S * 1000)
    };
    let (known, unknown) = (|| json!({"alg": "ES256", "kid": "curve"}), || json!({"alg": "ES256", "kid": "next"}));
    assert!(lacks(Some(&keys), unknown(), json!({})) && !lacks(Some(&keys), known(), json!({})));
    assert!(lacks(Some(&none), known(), json!({})) && lacks(None, json!({"alg": "ES256"}), json!({})));
    for change in [json!({"exp": NOW_S - 30}), json!({"iss": "https://evil.example"}), json!({"aud": "other"})] {
        assert!(!lacks(Some(&keys), unknown(), change.clone()) && !lacks(None, known(), change.clone()), "{change}");
    }
    assert!(!rules.lacks_key(None, "x.y.z", 0));
}

#[test]
fn a_set_without_keys_for_signatures_accepts_no_token() {
    let (provider, rules) = (TestIdentityProvider::new(), rules());
    for json in
        [r#"{"keys":[]}"#, r#"{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"},{"kty":"EC","crv":"P-256","x":"AQAB"}]}"#]
    {
        let keys = Jwks::parse(json.as_bytes()).unwrap();
        assert!(keys.is_empty(), "{json}");
        let token = provider.sign(&json!({"alg": "ES256"}), &claims(&json!({})));
        let refused = rules.check(Some(&keys), &token, NOW_S * 1000);
        assert_eq!(refused, Err(JwtError::Signature("ES256".to_owned())), "{json}");
    }
    for json in ["", "[]", r#"{"keys":{}}"#, r#"{"error":"busy"}"#] {
        assert_eq!(Jwks::parse(json.as_bytes()), Err(JwksError::Format), "{json}");
    }
    let many = json!({ "keys": vec![json!({}); 65] });
    assert_eq!(Jwks::parse(many.to_string().as_bytes()), Err(JwksError::TooMany));
}

#[test]
fn the_message_has_one_token() {
    let extended = with_token(&Password::new("t"), &[("logicalCluster".to_owned(), "lkc-1".to_owned())]);
    assert_eq!(extended, b"n,,\x01auth=Bearer t\x01logicalCluster=lkc-1\x01\x01");
    let message = with_token(&Password::new("a.b-c_d"), &[]);
    let parsed = BearerMessage::parse(&message).unwrap();
    assert_eq!((parsed.token, parsed.acts_as), ("a.b-c_d", None));
    let message = b"n,a=bob,\x01host=h\x01auth=bearer  t \x01x=y\x01\x01";
    let parsed = BearerMessage::parse(message).unwrap();
    assert_eq!((parsed.token, parsed.acts_as), ("t", Some("bob")));
    assert!(matches!(BearerMessage::parse(b"p=x,,\x01auth=Bearer t\x01\x01"), Err(CredentialError::ChannelBinding)));
    for message in [
        "",
        "\x01",
        "n,,\x01\x01",
        "n,,\x01auth=Basic t\x01\x01",
        "n,,\x01auth=Bearer \x01\x01",
        "n,\x01auth=Bearer t\x01\x01",
    ] {
        assert!(matches!(BearerMessage::parse(message.as_bytes()), Err(CredentialError::Malformed(_))), "{message:?}");
    }
}

proptest! {
    #[test]
    fn no_token_or_message_causes_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..80), text in "[a-z.=\u{1},\"{}:0-9]{0,60}") {
        let encoded = URL_SAFE_NO_PAD.encode(&bytes);
        let keys = Jwks::parse(br#"{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#);
        let keys = keys.unwrap();
        for token in [&*text, &format!("{encoded}.{encoded}.{encoded}"), &format!("eyJhbGciOiJFZERTQSJ9.{encoded}.{text}")] {
            prop_assert!(rules().check(Some(&keys), token, 0).is_err());
        }
        for message in [&*bytes, text.as_bytes()] {
            let _ = (BearerMessage::parse(message).is_ok(), Jwks::parse(message).is_ok());
        }
    }
}
