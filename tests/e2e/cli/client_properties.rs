//! Tests that a `client.properties` of Kafka's tools works in commands, profiles and links.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use harness::identity_provider::IdentityProvider;
use harness::tools::run;
use harness::{Broker, ottla_binary};

use crate::cluster::ended;
use crate::security::tls::certificates::Certificates;

/// A password that resembles a placeholder.
const PASSWORD: &str = "s3cret${of:admin}";

/// Runs `ottla` in the directory `dir` for a user whose home is `home`. Returns the exit code and all output.
fn ottla_in(home: &Path, dir: &Path, words: &str) -> (i32, String) {
    let mut command = Command::new(ottla_binary());
    command.env_clear().env("HOME", home).env("SECRET", PASSWORD).current_dir(dir);
    let ended = run(command.args(words.split(' ')), b"");
    let said = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
    assert!(!said.contains(PASSWORD), "{said}");
    (ended.status.code().unwrap(), said)
}

#[track_caller]
fn assert_succeeds((code, said): (i32, String)) {
    assert_eq!(code, 0, "{said}");
}

/// Returns properties with which `admin` logs in at `broker` with the text `password`.
fn login(broker: &Broker, password: &str) -> String {
    format!(
        "bootstrap.servers=SASL_PLAINTEXT://{}, \nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n\
         sasl.jaas.config=x.ScramLoginModule required username=\"admin\" password=\"{password}\";\n",
        broker.bootstrap()
    )
}

#[test]
fn config_providers_fill_the_properties_of_commands_profiles_and_links() {
    let source = Broker::own(&["--login", "--add-scram", &format!("SCRAM-SHA-512=[name=admin,password={PASSWORD}]")]);
    let home = source.home();
    let mut target = Broker::own(&["--set", &format!("ottla.link.profiles.dir={}", home.display())]);
    target.set_environment(vec![("SECRET", PASSWORD.into())]);
    target.stop();
    target.start_again();
    fs::write(home.join("secrets"), format!("admin={PASSWORD}")).unwrap();
    fs::write(home.join("admin"), PASSWORD).unwrap();
    let providers = "config.providers=env,file,dir,vault\nconfig.providers.vault.class=x.Vault\nother=${vault:a:b}\n";
    let write = |name: &str, password: &str, more: &str| {
        fs::write(home.join(format!("{name}.properties")), login(&source, password) + more).unwrap();
        ottla_in(home, home, &format!("topic list --command-config {name}.properties"))
    };
    for (name, password, more) in [
        ("text", PASSWORD, ""),
        ("env", "${env:SECRET}", providers),
        ("file", "${file:secrets:admin}", providers),
        ("dir", "${dir:.:admin}", providers),
    ] {
        assert_succeeds(write(name, password, more));
        assert_succeeds(ottla_in(home, home, &format!("profile add {name}-too --command-config {name}.properties")));
        assert_succeeds(ottla_in(home, Path::new("/"), &format!("topic list --profile {name}-too")));
        let (code, said) = ended(&target, &["link", "create", name, "--topics", name, "--schemas=false"]);
        assert_eq!(code, Some(0), "{said}");
    }
    for (password, more, reason) in [
        ("${env:SECRET}", "", "config.providers lacks `env`"),
        ("${env:OTHER}", providers, "the variable OTHER is not set"),
        ("${vault:a:b}", providers, "Ottla loads no Java classes"),
    ] {
        let (code, said) = write("wrong", password, more);
        assert!(code == 2 && said.contains("sasl.jaas.config") && said.contains(reason), "{said}");
    }
}

#[test]
fn files_that_properties_name_are_found_from_any_directory() {
    let certificates = Certificates::new();
    let broker = certificates.start_broker(&[]);
    let (home, elsewhere) = (broker.home(), tempfile::tempdir().unwrap());
    fs::create_dir(home.join("conf")).unwrap();
    fs::copy(certificates.ca_file(), home.join("conf/ca.pem")).unwrap();
    // A profile must not trust a file that happens to lie where a command runs.
    fs::copy(Certificates::new().ca_file(), elsewhere.path().join("ca.pem")).unwrap();
    for (name, truststore) in [("as-in-kafka", "conf/ca.pem"), ("beside", "ca.pem")] {
        let text = format!("bootstrap.servers={}\nsecurity.protocol=SSL\n", broker.bootstrap());
        fs::write(home.join("conf").join(name), format!("{text}ssl.truststore.location={truststore}")).unwrap();
        assert_succeeds(ottla_in(home, home, &format!("topic list --command-config conf/{name}")));
        assert_succeeds(ottla_in(home, home, &format!("profile add {name} --command-config conf/{name}")));
        assert_succeeds(ottla_in(home, elsewhere.path(), &format!("topic list --profile {name}")));
    }
    assert_succeeds(ottla_in(
        home,
        Path::new("/"),
        &format!("topic list --command-config {}/conf/beside", home.display()),
    ));
}

/// Starts a web server that gives `token` to the client `shop` with the secret `right`, but fails the first request.
/// Returns its URL, and the number of tokens that it has issued.
fn token_endpoint(token: String) -> (String, Arc<AtomicUsize>) {
    let (listener, issued) = (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::new(AtomicUsize::new(0)));
    let (url, count) = (format!("http://{}/token", listener.local_addr().unwrap()), Arc::clone(&issued));
    // Ends with the process of the tests.
    std::thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            let mut stream = BufReader::new(stream.unwrap());
            let head = Vec::from_iter((&mut stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty()));
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
            let mut form = vec![0; length.parse().unwrap()];
            stream.read_exact(&mut form).unwrap();
            let is_known = head[0] == "POST /token HTTP/1.1"
                && head.contains(&"authorization: Basic c2hvcDpyaWdodA==".to_owned())
                && form == b"grant_type=client_credentials&scope=kafka+read";
            count.fetch_add((is_known && number > 0).into(), Ordering::SeqCst);
            let (status, body) = match is_known {
                _ if number == 0 => (503, String::new()),
                true => (200, format!(r#"{{"access_token": "{token}", "expires_in": 600}}"#)),
                false => (401, r#"{"error": "invalid_client"}"#.to_owned()),
            };
            let head = format!("HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {}", body.len());
            write!(stream.get_mut(), "{head}\r\n\r\n{body}").unwrap();
        }
    });
    (url, issued)
}

/// KIP-768, and KIP-1139 for the keys beside the JAAS options.
#[test]
fn a_token_comes_from_the_identity_provider_in_the_properties() {
    let (provider, dir) = (IdentityProvider::new(), tempfile::tempdir().unwrap());
    let home = dir.path();
    fs::write(home.join("keys"), provider.keys()).unwrap();
    let settings = [
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "sasl.oauthbearer.expected.issuer=https://id.example",
        "sasl.oauthbearer.expected.audience=ottla",
        &format!("sasl.oauthbearer.jwks.endpoint.url=file://{}/keys", home.display()),
    ];
    let broker = Broker::own(&settings.map(|setting| ["--set", setting]).concat());
    let (url, issued) = token_endpoint(provider.token("shop", 600));
    let run = |words: &str, credentials: &str| {
        let text = format!(
            "bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n\
             sasl.oauthbearer.token.endpoint.url={url}\n{credentials}",
            broker.bootstrap()
        );
        fs::write(home.join("client"), text).unwrap();
        ottla_in(home, home, &format!("{words} --command-config client"))
    };
    let jaas = |secret| {
        format!("sasl.jaas.config=x.Y required clientId=shop clientSecret={secret} scope='kafka read' extension_a=b;")
    };
    assert_succeeds(run("topic create orders", &jaas("right")));
    let keys = "sasl.oauthbearer.client.credentials.client.id=shop\nsasl.oauthbearer.scope=kafka read\n\
                sasl.oauthbearer.client.credentials.client.secret=right";
    assert_succeeds(run("consume orders", keys));
    assert_eq!(issued.load(Ordering::SeqCst), 2, "the connections of a command share a token");
    let (code, said) = run("topic list", &jaas("wrong"));
    assert!(code != 0 && said.contains(&url) && said.contains("invalid_client"), "{said}");
}
