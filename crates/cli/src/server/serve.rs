//! `ottla serve`: runs a broker.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use admin::invalid_input::InvalidInput;
use broker::{InterNodeCredentials, LogLevels, ScramUser, ServeCertificateOptions, ServeOptions};
use clap::builder::BoolishValueParser;
use client::Password;
use commands::command_error::CommandError;
use commands::connection::options::ConnectionArgs;
use commands::connection::password;
use commands::input::key_value::SettingParser;
use commands::input::signals::{SignalListener, StopSignal};
use commands::output::OutputFormat;
use host::Rng;
use sasl::{PasswordSource, SALT_RANDOM_LEN, ScramBootstrapUser};

use crate::server::node_console::{BoundConsole, ConsoleByDefault, NodeConsoleArgs};
use crate::server::node_errors;
use crate::server::temporary::{self, plan::TemporaryArgs};

const EXAMPLES: &str = "\
Examples:
  ottla serve
  ottla serve --listen 9093
  ottla serve --data /var/lib/ottla --listen 0.0.0.0:9092
  ottla serve --data /mnt/disk1/ottla,/mnt/disk2/ottla
  ottla serve --set num.partitions=3 --set auto.create.topics.enable=false
  ottla serve --listen 10.0.0.2:9092 --join 10.0.0.1:9092
  ottla serve --durable
  # encrypted; `ottla cert client NAME` makes certificates for clients
  ottla serve --tls
  # with a file of `ottla cert node`
  ottla serve --tls --listen 10.0.0.2:9092 --join 10.0.0.1:9092 --cert node.pem
  # clients log in; `ottla user add NAME` makes more users
  ottla serve --tls --login --as admin --password-file admin.txt
  ottla serve --config server.properties
  # on the directories of a stopped broker of Apache Kafka
  ottla serve --config server.properties --replace-kafka
  ottla serve --metrics 127.0.0.1:9404
  # the web console for other machines; on loopback it is at http://127.0.0.1:9080 anyway
  ottla serve --tls --login --as admin --password-file admin.txt --listen 0.0.0.0:9092 --console 0.0.0.0:9080
  KAFKA_NUM_PARTITIONS=3 ottla serve --env
  # for the tests of an application; `ottla run` does this around a command
  ottla serve --temporary --seed seed.json --nodes 3

Ctrl-C or SIGTERM shuts the broker down gracefully, a second one stops it at once.";

/// The address for metrics and health checks with `--container`.
const CONTAINER_METRICS: &str = "0.0.0.0:9404";

/// The options that `--temporary` excludes: they name data that must stay, another cluster, or secrets.
const NOT_TEMPORARY: [&str; 11] = [
    "data",
    "config",
    "container",
    "join",
    "rejoin",
    "cluster",
    "replace_kafka",
    "tls",
    "tls_cert",
    "tls_key",
    "add_scram",
];

/// Run a broker
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct ServeArgs {
    #[command(flatten)]
    settings: BrokerArgs,
    /// Run for the tests of an application: take a free port, print one line of JSON when ready, and remove the data at
    /// the end
    #[arg(long, conflicts_with_all = NOT_TEMPORARY)]
    temporary: bool,
    #[command(flatten)]
    temporary_cluster: TemporaryArgs,
    /// With --temporary: also stop when standard input ends, so that the broker doesn't outlive a test that is killed
    #[arg(long)]
    stop_with_stdin: bool,
}

impl ServeArgs {
    /// Returns whether the command runs a temporary cluster.
    pub fn is_temporary(&self) -> bool {
        self.temporary
    }
}

/// The settings of a broker. `ottla doctor` has the same options, and checks them. Without `Debug`, because they may
/// have passwords.
#[derive(clap::Args)]
pub struct BrokerArgs {
    /// Directories for data, one for each disk; partitions are spread over them [default: ./ottla-data]
    #[arg(long, value_name = "DIR", value_delimiter = ',')]
    data: Vec<PathBuf>,
    /// Address on which to accept clients; a port alone is on 127.0.0.1 [default: 127.0.0.1:9092]
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    listen: Option<String>,
    /// Join the cluster of this node; with several addresses, one that answers is enough
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', value_parser = address)]
    join: Vec<String>,
    /// If the cluster has removed this node, rename each data directory to DIR.removed-N and join as a new node
    #[arg(long)]
    rejoin: bool,
    /// Continue as the stopped node of Apache Kafka whose data directories these are
    #[arg(long)]
    replace_kafka: bool,
    /// Take other nodes into the cluster on a network address; on 127.0.0.1, a broker always does
    #[arg(long)]
    cluster: bool,
    /// Acknowledge records only when they are on disk, so that they survive a power failure; one fsync serves many
    /// requests
    #[arg(long)]
    durable: bool,
    /// Encrypt connections with a certificate of a private CA; on a network address, clients need a certificate too
    #[arg(long)]
    tls: bool,
    /// With --tls: accept clients without a certificate on every address
    #[arg(long, requires = "tls", conflicts_with = "tls_cert")]
    tls_anyone: bool,
    /// Encrypt connections with this certificate, in PEM, followed by those of its issuers
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    tls_cert: Option<PathBuf>,
    /// Private key of --tls-cert, in PEM
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
    /// Clients have to log in, by SCRAM unless sasl.enabled.mechanisms says otherwise; --as is the first who can, and
    /// nodes log in as it. With --temporary, ACLs are checked too, and the line of JSON has a super user
    #[arg(long)]
    login: bool,
    /// Add a user when the cluster starts for the first time: SCRAM-SHA-512=[name=NAME,passwordfile=FILE], as
    /// kafka-storage.sh does
    #[arg(long, value_name = "USER")]
    add_scram: Vec<String>,
    /// File with settings, in the format of Kafka's server.properties
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Read settings from environment variables, as Kafka's container image does: KAFKA_LOG_DIRS sets log.dirs
    #[arg(long, env = "OTTLA_READ_VARIABLES", value_parser = BoolishValueParser::new())]
    env: bool,
    /// Start as the container image does: --env, listeners on all interfaces, and the directories and mounted files of
    /// Kafka's images
    #[arg(long)]
    container: bool,
    /// Set one of Kafka's configuration keys; takes precedence over the file and the environment
    #[arg(long, value_name = "KEY=VALUE", value_parser = SettingParser)]
    set: Vec<(String, String)>,
    /// Address for HTTP requests to /metrics, /health and /ready [default: no HTTP]
    #[arg(long, value_name = "HOST:PORT", env = "OTTLA_METRICS", value_parser = address)]
    metrics: Option<String>,
    /// Largest number of partitions with their own metrics; with more partitions, or with 0, metrics are by topic only
    #[arg(long, value_name = "COUNT", default_value_t = broker::PARTITION_SERIES_MAX)]
    metrics_partitions: usize,
    #[command(flatten)]
    console: NodeConsoleArgs,
}

impl BrokerArgs {
    /// Converts the arguments to the options of the broker. It connects to the nodes of `--join` with the CA of
    /// `connect`, and has its certificate as the invitation to their cluster.
    ///
    /// # Errors
    /// With `--env`: the value of a variable with a setting isn't UTF-8. A password can't be read, or a user can't be
    /// added.
    pub fn options(self, connect: &ConnectionArgs, log_levels: LogLevels) -> Result<ServeOptions, CommandError> {
        let tls = match (self.tls_cert, self.tls_key) {
            (Some(certificate), Some(key)) => Some(ServeCertificateOptions::Files { certificate, key }),
            _ => self.tls.then_some(ServeCertificateOptions::Private { anyone: self.tls_anyone }),
        };
        Ok(ServeOptions {
            config_file: self.config,
            environment: environment(self.env || self.container)?,
            reads_environment: self.env,
            is_container: self.container,
            overrides: self.console.added_to(self.set),
            data_dirs: self.data,
            listen: self.listen,
            join: self.join,
            join_authority: connect.authority().map(Path::to_path_buf),
            invitation: connect.certificate().map(Path::to_path_buf),
            replaces_kafka: self.replace_kafka,
            rejoins: self.rejoin,
            takes_nodes: self.cluster,
            durable: self.durable,
            is_temporary: false,
            tls,
            authenticate: self.login,
            links: super::node_links::START,
            login: connect.login.of_node()?.map(|(user, password)| InterNodeCredentials { user, password }),
            add_scram: self.add_scram.iter().map(|text| first_user(text)).collect::<Result<_, _>>()?,
            metrics: self.metrics.or_else(|| self.container.then(|| CONTAINER_METRICS.to_owned())),
            metrics_partitions: Some(self.metrics_partitions),
            log_levels,
        })
    }

    /// Converts the arguments to the options that all nodes of a temporary cluster have.
    fn temporary_options(self, log_levels: LogLevels) -> Result<ServeOptions, CommandError> {
        if self.env {
            return Err(CommandError::usage(
                "--temporary takes settings from --set, not --env or OTTLA_READ_VARIABLES",
            ));
        }
        Ok(ServeOptions {
            overrides: self.console.added_to(self.set),
            listen: self.listen,
            durable: self.durable,
            authenticate: self.login,
            metrics: self.metrics,
            metrics_partitions: Some(self.metrics_partitions),
            log_levels,
            ..ServeOptions::default()
        })
    }
}

/// Reads a user of `--add-scram`, with the password that it names. No error has the password.
fn first_user(text: &str) -> Result<ScramUser, CommandError> {
    let refused = |error| CommandError::usage(format!("--add-scram: {error}"));
    let added: ScramBootstrapUser = text.parse().map_err(refused)?;
    let password = match &added.source {
        PasswordSource::Text(password) => password.clone(),
        PasswordSource::File(file) => password::read(Path::new(file))?,
        PasswordSource::Variable(name) => password::from_variable(name)?
            .ok_or_else(|| CommandError::usage(format!("--add-scram: the variable {name} has no password")))?,
        PasswordSource::Salted(_) => Password::new(""),
    };
    let mut random = [0; SALT_RANDOM_LEN];
    Rng::os().fill(&mut random);
    let credential = added.credential(&password, random).map_err(refused)?;
    Ok(ScramUser { name: added.name, hash: added.hash, credential })
}

/// Runs a broker until a signal stops it, or until it can't serve in its cluster any longer.
pub async fn run(
    args: ServeArgs,
    connect: &ConnectionArgs,
    log_levels: LogLevels,
    _output: OutputFormat,
) -> Result<(), CommandError> {
    if args.temporary {
        let plan = args.temporary_cluster.plan(args.settings.temporary_options(log_levels)?)?;
        return temporary::serve(plan, args.stop_with_stdin).await;
    }
    if args.temporary_cluster.is_used() || args.stop_with_stdin {
        return Err(CommandError::usage(
            "--nodes, --seed, --apply, --client-user, --faults and --stop-with-stdin need --temporary",
        ));
    }
    // Before the start, which may recover logs for a long time, so that no signal is missed.
    let mut signals = SignalListener::listen()?;
    let options = args.settings.options(connect, log_levels)?;
    // The start blocks, and this runtime has one thread, which must stay free for signals.
    let for_start = options.clone();
    let node = tokio::task::spawn_blocking(move || broker::start(&for_start));
    let node = tokio::select! {
        node = node => node.map_err(CommandError::failed)?.map_err(node_errors::of_start)?,
        // No client has an acknowledgement yet, so nothing is lost. SIGTERM gives exit code 0, because service managers
        // treat others as a failure.
        caught = signals.caught() => std::process::exit(match caught {
            StopSignal::Terminate => 0,
            StopSignal::Interrupt => caught.exit_code(),
        }),
    };
    // The port opens before the ready line, so that scripts can connect then. The console's thread can wait.
    let console = BoundConsole::open(&node, &options, ConsoleByDefault::OnLoopback);
    let mut stdout = io::stdout();
    writeln!(stdout, "{}", node.ready_line())?;
    // Scripts wait for this line before they connect.
    stdout.flush()?;
    notify_manager("READY=1");
    let console = console.and_then(BoundConsole::start);
    let error = tokio::select! {
        () = signals.next() => None,
        error = node.cluster_error() => Some(error),
    };
    notify_manager("STOPPING=1");
    match &error {
        Some(error) => tracing::error!(%error, "stopping, because this node can't serve in its cluster any longer"),
        None => tracing::info!("stopping; a second signal stops at once"),
    }
    host::give_up_awaiting_descriptors();
    let stopped = tokio::task::spawn_blocking(|| {
        drop(console);
        node.shutdown();
    });
    tokio::select! {
        stopped = stopped => stopped.map_err(CommandError::failed)?,
        // Returning would wait for the blocking task when the runtime is dropped.
        caught = signals.caught() => std::process::exit(caught.exit_code()),
    }
    error.map_or(Ok(()), |error| Err(node_errors::of_cluster(&error)))
}

/// Reports `state` to systemd, if it started the broker with `Type=notify`.
fn notify_manager(state: &str) {
    if let Ok(socket) = std::env::var("NOTIFY_SOCKET")
        && let Err(error) = broker::notify(&socket, state)
    {
        tracing::warn!(%error, socket, "cannot report {state} to the service manager");
    }
}

/// Returns all environment variables that are UTF-8, sorted by name. With `are_settings`, refuses another value of a
/// variable for Kafka, because ignoring it could turn off encryption.
fn environment(are_settings: bool) -> Result<Vec<(String, String)>, CommandError> {
    let mut variables = Vec::new();
    for (name, value) in std::env::vars_os() {
        match (name.into_string(), value.into_string()) {
            (Ok(name), Ok(value)) => variables.push((name, value)),
            (Ok(name), Err(_)) if are_settings && name.starts_with("KAFKA_") => {
                return Err(CommandError::usage(format!("the value of the environment variable {name} is not UTF-8")));
            }
            _ => {}
        }
    }
    variables.sort_unstable();
    Ok(variables)
}

/// Parses the address `HOST:PORT`, or a port alone, which is then on 127.0.0.1.
pub fn address(text: &str) -> Result<String, InvalidInput> {
    let (host, port) = text.rsplit_once(':').unwrap_or(("127.0.0.1", text));
    match port.parse::<u16>() {
        Ok(port) if !host.contains("://") => Ok(format!("{host}:{port}")),
        _ => Err(InvalidInput::new("expected HOST:PORT, such as 0.0.0.0:9092, or a port")),
    }
}
