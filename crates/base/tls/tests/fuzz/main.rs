//! Reads damaged keystores, truststores and mapping rules. Each is used or refused; nothing may panic.

extern crate ottla_tls as tls;

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use host::{Disk, SimDisk};
use testkit::Random;
use testkit::fuzz::{Run, mutate};
use tls::{ClientAuth, Password, PrincipalMapper, Server, Settings};

const NOW_MS: i64 = 1_800_000_000_000;
/// The password of all stores, except for the private key in the JKS store.
const PASSWORD: &str = "secret-word";

/// Valid stores in all formats and encryptions, with their file names.
const STORES: [(&str, &[u8]); 11] = [
    ("golden.jks", include_bytes!("../../golden/golden.jks")),
    ("p12-aes.p12", include_bytes!("../../golden/p12-aes.p12")),
    ("p12-plain.p12", include_bytes!("../../golden/p12-plain.p12")),
    ("p12-rc2-128.p12", include_bytes!("../../golden/p12-rc2-128.p12")),
    ("p12-rc2-3des.p12", include_bytes!("../../golden/p12-rc2-3des.p12")),
    ("pem-aes256.pem", include_bytes!("../../golden/pem-aes256.pem")),
    ("pem-des3.pem", include_bytes!("../../golden/pem-des3.pem")),
    ("pem-pbe-md5-des.pem", include_bytes!("../../golden/pem-pbe-md5-des.pem")),
    ("pem-pbe-sha1-3des.pem", include_bytes!("../../golden/pem-pbe-sha1-3des.pem")),
    ("pem-pbe-sha1-des.pem", include_bytes!("../../golden/pem-pbe-sha1-des.pem")),
    ("trust.p12", include_bytes!("../../golden/trust.p12")),
];

/// Valid rules, with the parts of patterns that Java and Rust write differently.
const RULES: [&str; 6] = [
    "DEFAULT",
    "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L, DEFAULT",
    r"RULE:^CN=((\\, *|\w)+)(,.*|$)/$1/,DEFAULT",
    r"RULE:\QCN=a.\E(.*)/$1/U,RULE:[^\D]+\W(\P{Upper}*)/${name}$0/",
    r"RULE:^.*[Cc][Nn]=([a-zA-Z0-9.&&[^x]]*).*$/$1@$2/L",
    "RULE:CN=(?<name>(a+)+b?)(?!,OU=x),.*/${name}/",
];

#[test]
fn damaged_stores_are_used_or_refused() {
    let run = Run::new("store", testkit::slice_or_full(100, 4_000));
    let disk = Disk::sim(SimDisk::new());
    let file = Path::new("/store");
    let mut used = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let (name, valid) = random.pick(&STORES);
        let bytes = damaged(&mut random, valid);
        case.note(name, &bytes);
        disk.write_atomic(file, &bytes).unwrap();
        // Without its password a JKS store is read although its hash no longer fits.
        let password = (name != "golden.jks").then(|| Password::new(PASSWORD));
        let key_password = Some(Password::new(if name == "golden.jks" { "other-word" } else { PASSWORD }));
        let keystore = Settings {
            keystore_location: Some(file.to_owned()),
            keystore_password: password.clone(),
            key_password,
            ..Settings::default()
        };
        let both = Settings {
            truststore_location: Some(file.to_owned()),
            truststore_password: password,
            client_auth: ClientAuth::Requested,
            ..keystore.clone()
        };
        for settings in [keystore, both] {
            used += usize::from(Server::new(&settings, &disk, NOW_MS).is_ok());
        }
    }
    assert!(run.cases() < 1_000 || used > run.cases() / 100, "only {used} stores were read to their end");
}

#[test]
fn damaged_rules_are_applied_or_refused() {
    let run = Run::new("rules", testkit::slice_or_full(250, 10_000));
    let mut applied = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let valid = random.pick(&RULES);
        let rules = mutate(&mut random, valid.as_bytes());
        let name = mutate(&mut random, b"CN=aaaaaaaaaaaaaaaaaaaaaaaa,OU=ServiceUsers,O=Org,C=US");
        case.note("rules", &rules);
        case.note("name", &name);
        if let Ok(mapper) = PrincipalMapper::new(&String::from_utf8_lossy(&rules)) {
            applied += usize::from(mapper.name(&String::from_utf8_lossy(&name)).is_ok());
        }
    }
    assert!(run.cases() < 1_000 || applied > run.cases() / 100, "only {applied} rules were applied");
}

/// Returns the bytes of a store with damage below its outer layer, which would hide it: below the text of PEM, and
/// without the MAC of PKCS#12.
fn damaged(random: &mut Random, valid: &[u8]) -> Vec<u8> {
    if random.below(8) == 0 {
        return mutate(random, valid);
    }
    match std::str::from_utf8(valid) {
        Ok(pem) => damaged_pem(random, pem).into_bytes(),
        Err(_) if valid.starts_with(&[0x30, 0x82]) => mutate(random, &without_mac(valid)),
        Err(_) => mutate(random, valid),
    }
}

/// Returns a PEM file with damage in one of its blocks, which is encoded again.
fn damaged_pem(random: &mut Random, pem: &str) -> String {
    let blocks: Vec<&str> = pem.split_inclusive("-----\n").collect();
    let chosen = random.index(blocks.len());
    let damage = |(index, block): (usize, &&str)| {
        let Some((text, end)) = block.split_once("-----END").filter(|_| index == chosen) else {
            return (*block).to_owned();
        };
        let der = STANDARD.decode(text.replace('\n', "")).unwrap();
        format!("{}\n-----END{end}", STANDARD.encode(mutate(random, &der)))
    };
    blocks.iter().enumerate().map(damage).collect()
}

/// Returns a PKCS#12 store without its last element, the MAC, which would not fit damaged content.
fn without_mac(store: &[u8]) -> Vec<u8> {
    // The sequence has its length in two bytes, then come the version and the content with its own length.
    let end = 11 + usize::from(u16::from_be_bytes([store[9], store[10]]));
    let length = u16::try_from(end - 4).unwrap().to_be_bytes();
    [&store[..2], &length, &store[4..end]].concat()
}
