//! The console of a node that `ottla serve` or `ottla run` has started, and the options for it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use broker::console::{ConsolePeers, ConsoleSecret, ConsoleUser, ConsoleUsers, NodeConsole};
use broker::{LoginSecret, RunningNode, ServeCertificateOptions, ServeOptions};
use client::{BrokerId, Client, ClientConfig, Password};
use commands::connection::options::DEFAULT_BOOTSTRAP;
use config::{ConsoleAddress, ConsoleConfig, InvalidConfigValue};
use console::{
    Admission, Connector, Console, ConsoleOptions, Credentials, Gate, Identity, LoginRefused, PeerAnswer, Peers,
    Permissions, SessionAnswers,
};
use host::Disk;
use net::http::HttpListener;

/// The client id of all connections of a console.
pub const CLIENT_ID: &str = "ottla-console";

/// The options for the console of a node. Each sets a key `ottla.console.*`.
#[derive(clap::Args)]
pub struct NodeConsoleArgs {
    /// Address of the web console, a port on 127.0.0.1, or `off` [default: the variable OTTLA_CONSOLE, or else
    /// 127.0.0.1:9080 if the broker listens on loopback; off for a temporary broker]
    #[arg(long, value_name = "HOST:PORT", value_parser = console_address)]
    console: Option<String>,
    /// Make the console refuse all changes
    #[arg(long)]
    console_read_only: bool,
    /// Further name under which browsers reach the console, such as that of a proxy; can be repeated
    #[arg(long, value_name = "NAME")]
    console_host_name: Vec<String>,
    /// Let the console serve a network address without TLS or without a login
    #[arg(long)]
    console_insecure: bool,
}

impl NodeConsoleArgs {
    /// Returns `settings`, those of `--set`, followed by the keys that these options set.
    pub fn added_to(self, mut settings: Vec<(String, String)>) -> Vec<(String, String)> {
        let flag = |is_set: bool| is_set.then(|| "true".to_owned());
        let names = Some(self.console_host_name.join(",")).filter(|names| !names.is_empty());
        let values = [
            (ConsoleConfig::ADDRESS, self.console),
            (ConsoleConfig::READ_ONLY, flag(self.console_read_only)),
            (ConsoleConfig::HOST_NAMES, names),
            (ConsoleConfig::ALLOW_INSECURE, flag(self.console_insecure)),
        ];
        settings.extend(values.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))));
        settings
    }
}

fn console_address(text: &str) -> Result<String, InvalidConfigValue> {
    ConsoleAddress::parse(text).map(|_| text.to_owned())
}

/// The nodes that get a console although their settings name no address for it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ConsoleByDefault {
    /// A node that listens on loopback has a console.
    OnLoopback,
    /// No node has a console that nobody has asked for.
    Never,
}

/// A console whose port is open. Browsers that connect wait until [`BoundConsole::start`].
pub struct BoundConsole {
    listener: HttpListener,
    options: ConsoleOptions,
    url: String,
}

/// A console that serves browsers until it is dropped, which must happen before its node stops.
pub struct RunningConsole {
    _console: Console,
    /// The address on which the console listens.
    pub address: SocketAddr,
    /// The address of the console for a browser.
    pub url: String,
}

impl BoundConsole {
    /// Opens the port of the console of `node`, which was started with `serve`. Returns `None` if the node has no
    /// console. A failure is only logged, because the broker works without its console.
    pub fn open(node: &RunningNode, serve: &ServeOptions, default: ConsoleByDefault) -> Option<BoundConsole> {
        let console = node.console(serve.login.as_ref()).inspect_err(|error| tracing::warn!("no console: {error}"));
        let console = console.ok()?.filter(|one| one.plan.is_asked_for || default == ConsoleByDefault::OnLoopback)?;
        let listener = console.bind().inspect_err(|error| warn_of_port(console.plan.address, error)).ok()?;
        if console.plan.is_insecure() {
            tracing::warn!("others on the network can use the console, or read its traffic: add --tls and --login");
        }
        let mut oidc = Some(console.settings.oidc.clone()).filter(|oidc| !oidc.issuer.is_empty());
        if oidc.take_if(|_| !console.users.takes_tokens()).is_some() {
            tracing::warn!("the console has no single sign-on: its listener needs OAUTHBEARER to check the tokens");
        }
        let url = url(console.plan.scheme(), listener.address(), &console.bootstrap.host);
        let options = ConsoleOptions {
            admission: if console.plan.needs_login { Admission::Login } else { Admission::Anonymous },
            tls: console.tls(),
            is_read_only: console.settings.is_read_only,
            cluster: console.bootstrap.to_string(),
            command_options: command_options(&console, node, serve),
            schema_registry: None,
            host_names: console.host_names,
            gate: Arc::new(NodeGate(console.users)),
            peers: Some(Arc::new(NodePeers(console.peers))),
            ingress: console.settings.ingress,
            label: console.settings.label,
            oidc,
        };
        Some(BoundConsole { listener, options, url })
    }

    /// Starts to serve browsers, and logs the console's address. Returns `None` if the system refuses a thread.
    pub fn start(self) -> Option<RunningConsole> {
        let BoundConsole { listener, options, url } = self;
        let address = listener.address();
        let console =
            Console::start(listener, options).inspect_err(|error| tracing::warn!("no console: {error}")).ok()?;
        tracing::info!("the console is at {url}");
        Some(RunningConsole { _console: console, address, url })
    }
}

fn warn_of_port(address: SocketAddr, error: &std::io::Error) {
    let cause = match error.kind() {
        std::io::ErrorKind::AddrInUse => "its port is taken".to_owned(),
        kind => kind.to_string(),
    };
    tracing::warn!(
        "no console at {address}: {cause}; choose another address with --console HOST:PORT, or --console off"
    );
}

/// Returns the URL of a console that listens on `address`. If that stands for all interfaces, the URL has `host`.
pub fn url(scheme: &str, address: SocketAddr, host: &str) -> String {
    match address.ip().is_unspecified() {
        true => format!("{scheme}://{}", client::Address { host: host.to_owned(), port: address.port() }),
        false => format!("{scheme}://{address}"),
    }
}

/// Returns the options with which a command of `ottla` reaches the console's listener, apart from a login.
fn command_options(console: &NodeConsole, node: &RunningNode, serve: &ServeOptions) -> Vec<String> {
    let mut words = Vec::new();
    let bootstrap = console.bootstrap.to_string();
    if bootstrap != DEFAULT_BOOTSTRAP {
        words.extend(["--bootstrap".to_owned(), bootstrap]);
    }
    if console.certificates.is_some() {
        let authority = node.first_data_dir().join("tls/ca.pem");
        let is_private = matches!(serve.tls, Some(ServeCertificateOptions::Private { .. }));
        match is_private && Disk::real().exists(&authority).unwrap_or(false) {
            true => words.extend(["--ca".to_owned(), host::absolute(&authority)]),
            false => words.push("--tls".to_owned()),
        }
    }
    words
}

/// The gate of a console that lets in the users of its node.
struct NodeGate(ConsoleUsers);

impl Gate for NodeGate {
    fn admit(&self, credentials: &Credentials, peer: IpAddr) -> Result<Identity, LoginRefused> {
        let (secret, refusal) = match credentials {
            Credentials::None => (ConsoleSecret::None, "A login is needed."),
            Credentials::Password { user, password } => (
                ConsoleSecret::Login(LoginSecret::Password { user: user.clone(), password: password.clone() }),
                "The user or the password is wrong.",
            ),
            Credentials::Bearer(token) => {
                (ConsoleSecret::Login(LoginSecret::Token(Password::new(token))), "The token is not accepted.")
            }
            Credentials::Certificate(chain) => (ConsoleSecret::Certificates(chain), "The certificate names no user."),
        };
        let admitted = self.0.admit(&secret, peer.to_canonical());
        let ConsoleUser { name, lifetime, impersonation, protection } =
            admitted.ok_or_else(|| LoginRefused { message: refusal.to_owned() })?;
        let permissions = Permissions::new(self.0.permissions_of(&impersonation));
        let connector = Connector::new(move || {
            let config = ClientConfig { client_id: CLIENT_ID.to_owned(), ..ClientConfig::default() };
            Client::impersonating(Arc::clone(&impersonation), config, protection.clone())
        });
        Ok(Identity { user: name, connector, permissions, expires: lifetime })
    }
}

/// The consoles of the other nodes.
struct NodePeers(ConsolePeers);

impl Peers for NodePeers {
    fn own_id(&self) -> BrokerId {
        self.0.own_id()
    }

    fn serve(&self, answers: SessionAnswers) {
        self.0.serve(answers);
    }

    fn ask<'a>(&'a self, node: BrokerId, message: &'a [u8]) -> PeerAnswer<'a> {
        Box::pin(self.0.ask(node, message))
    }
}
