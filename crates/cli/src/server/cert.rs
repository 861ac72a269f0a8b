//! `ottla cert`: makes and shows certificates of the private CA that `ottla serve --tls` uses, and invites new nodes.

use std::path::{Path, PathBuf};

use admin::formatting::plural;
use admin::invalid_input::InvalidInput;
use commands::command_error::CommandError;
use commands::connection::options::ConnectionArgs;
use commands::output::OutputFormat;
use host::{Clock, Disk};
use serde_json::json;
use tls::{Authority, Certificate, ClientCertificate, IssuedNodeCertificate, Server, SubjectAltName};

const EXAMPLES: &str = "\
Examples:
  ottla cert client alice                   writes alice.pem and shows how clients use it
  ottla cert node                           writes node.pem, with which a new node joins the cluster
  ottla cert show
  # makes another CA, if the key of the old one is lost
  ottla cert authority --data new

`ottla serve --tls` makes the CA in the folder tls of its first data directory.";

/// Make certificates for clients and new nodes of `ottla serve --tls`, and show those of the server
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum CertCommand {
    Client(ClientCertArgs),
    Node(NodeCertArgs),
    Show(CertShowArgs),
    Authority(NewAuthorityArgs),
}

/// Make a client certificate for mTLS
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla cert client alice
  ottla cert client alice --days 30 --data /var/lib/ottla

The file NAME.pem is written into the current directory. It has the private key, so only its owner can read it.
To the broker, the client is User:CN=NAME. The name ottla is that of the nodes.")]
pub struct ClientCertArgs {
    /// Name of the client: letters, digits, and - _ . @
    #[arg(value_name = "NAME", value_parser = client_name)]
    name: String,
    /// Number of days for which the certificate is valid
    #[arg(long, value_name = "COUNT", default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3650))]
    days: u32,
    #[command(flatten)]
    data: DataDirArg,
}

/// Invite a new node: make a file with which it gets its certificate from this CA
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla cert node
  ottla cert node --data /var/lib/ottla --days 7

Run it on the machine that has the CA. The file node.pem is written into the current directory. Whoever has it can
make itself a node of the cluster until it expires, so only its owner can read it. Several nodes can share the file.")]
pub struct NodeCertArgs {
    /// Number of days within which the node must start for the first time
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=365))]
    days: u32,
    #[command(flatten)]
    data: DataDirArg,
}

/// Show the certificates of the CA and of the server: their names, expiry dates and fingerprints
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla cert show
  ottla cert show --data /var/lib/ottla --json | jq -r .fingerprint")]
pub struct CertShowArgs {
    #[command(flatten)]
    data: DataDirArg,
}

/// Make a new CA, for a cluster that has lost the key of its old one
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla cert authority --data new

The files ca.pem and ca-key.pem are written into DIR/tls. Stop all nodes, copy both files into the folder tls of each, and
start them again. All clients need the new ca.pem, and new certificates if they have any.")]
pub struct NewAuthorityArgs {
    /// Directory for the CA; it must not have one yet
    #[arg(long = "data", value_name = "DIR")]
    dir: PathBuf,
}

/// The option `--data`, which names the data directory with the certificate authority.
#[derive(Debug, clap::Args)]
struct DataDirArg {
    /// First data directory of the broker
    #[arg(long = "data", value_name = "DIR", default_value = "./ottla-data")]
    dir: PathBuf,
}

impl DataDirArg {
    fn tls_dir(&self) -> Result<PathBuf, CommandError> {
        Ok(std::path::absolute(&self.dir)?.join("tls"))
    }

    /// Opens the certificate authority in the broker's data directory. Refuses to make one, because a wrong directory
    /// would give useless certificates.
    fn authority(&self, disk: &Disk, now_ms: i64) -> Result<Authority, CommandError> {
        let dir = self.tls_dir()?;
        if !disk.exists(&dir.join("ca-key.pem"))? {
            return Err(CommandError::failed(format!(
                "{} has no certificate authority: `ottla serve --tls` makes one, and --data names its data directory. In a cluster, the \
                 first node has it",
                dir.display()
            )));
        }
        Authority::open(disk, &dir, now_ms).map_err(CommandError::failed)
    }
}

/// Runs a subcommand of `ottla cert`.
pub fn run(command: CertCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let (disk, now_ms) = (Disk::real(), Clock::real().now_ms());
    match command {
        CertCommand::Client(args) => make_client(&args, connect.bootstrap(), &disk, now_ms, output),
        CertCommand::Node(args) => invite_node(&args, &disk, now_ms, output),
        CertCommand::Show(args) => show(&args, &disk, now_ms, output),
        CertCommand::Authority(args) => make_authority(&args, &disk, now_ms, output),
    }
}

fn make_client(
    args: &ClientCertArgs,
    bootstrap: &str,
    disk: &Disk,
    now_ms: i64,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let authority = args.data.authority(disk, now_ms)?;
    let made = authority.new_client(&args.name, args.days, now_ms).map_err(CommandError::failed)?;
    let file = write_new(&made, &format!("{}.pem", args.name), disk)?;
    let ca = authority.certificate_file();
    let mut scripts = described("client", &made.certificate, now_ms);
    scripts["file"] = file.display().to_string().into();
    scripts["ca"] = ca.display().to_string().into();
    Ok(output.line(&usage(&file, &ca, bootstrap, &made.certificate), &scripts)?)
}

fn invite_node(args: &NodeCertArgs, disk: &Disk, now_ms: i64, output: OutputFormat) -> Result<(), CommandError> {
    let authority = args.data.authority(disk, now_ms)?;
    let made = authority.new_invitation(args.days, now_ms).map_err(CommandError::failed)?;
    let file = write_new(&made, "node.pem", disk)?;
    let mut scripts = described("invitation", &made.certificate, now_ms);
    scripts["file"] = file.display().to_string().into();
    let text = format!(
        "\
wrote {}, valid until {}; copy it to the machine of the new node, and start the node there:
  ottla serve --tls --listen NEW_HOST:9092 --join THIS_HOST:9092 --cert node.pem
add the options for logins and the settings that the other nodes have",
        file.display(),
        made.certificate.end_date()
    );
    Ok(output.line(&text, &scripts)?)
}

fn make_authority(args: &NewAuthorityArgs, disk: &Disk, now_ms: i64, output: OutputFormat) -> Result<(), CommandError> {
    let dir = std::path::absolute(&args.dir)?.join("tls");
    // `Authority::open` would return the old CA as if it were new.
    if disk.exists(&dir.join("ca.pem"))? || disk.exists(&dir.join("ca-key.pem"))? {
        return Err(CommandError::failed(format!("{} has a CA already: choose another --data", dir.display())));
    }
    let authority = Authority::open(disk, &dir, now_ms).map_err(CommandError::failed)?;
    print("authority", authority.certificate(), now_ms, output)
}

/// Writes a certificate with its private key to the file `name` in the current directory, and returns the path.
/// Replaces no file.
fn write_new(made: &ClientCertificate, name: &str, disk: &Disk) -> Result<PathBuf, CommandError> {
    let file = std::path::absolute(name)?;
    if disk.exists(&file)? {
        return Err(CommandError::failed(format!(
            "{} exists already: remove it, or change the directory",
            file.display()
        )));
    }
    made.write(disk, &file).map_err(CommandError::failed)?;
    Ok(file)
}

/// Returns the text that shows how `ottla`, Java clients and librdkafka use the certificate in `file`.
fn usage(file: &Path, ca: &Path, bootstrap: &str, certificate: &Certificate) -> String {
    let (file, ca, end) = (file.display(), ca.display(), certificate.end_date());
    format!(
        "\
wrote {file}, valid until {end}; copy it and {ca} to the client

ottla:
  ottla topic list --bootstrap {bootstrap} --ca {ca} --cert {file}

Java clients and Kafka's tools:
  bootstrap.servers={bootstrap}
  security.protocol=SSL
  ssl.truststore.type=PEM
  ssl.truststore.location={ca}
  ssl.keystore.type=PEM
  ssl.keystore.location={file}

librdkafka:
  bootstrap.servers={bootstrap}
  security.protocol=ssl
  ssl.ca.location={ca}
  ssl.certificate.location={file}
  ssl.key.location={file}"
    )
}

fn show(args: &CertShowArgs, disk: &Disk, now_ms: i64, output: OutputFormat) -> Result<(), CommandError> {
    let dir = args.data.tls_dir()?;
    // A node that has joined has the certificate of the CA, but not its key.
    let (authority, settings) = match IssuedNodeCertificate::find(disk, &dir).map_err(CommandError::failed)? {
        Some(issued) => {
            let damaged = || CommandError::failed(format!("{} has no certificate", dir.join("ca.pem").display()));
            (issued.authority().map_err(CommandError::failed)?.ok_or_else(damaged)?, issued.server_settings())
        }
        None => {
            let authority = args.data.authority(disk, now_ms)?;
            (authority.certificate().clone(), authority.server_settings())
        }
    };
    print("authority", &authority, now_ms, output)?;
    // `ottla serve --tls` makes the certificate of the server after the CA.
    if settings.keystore_location.as_deref().is_some_and(|file| !disk.exists(file).unwrap_or(true)) {
        return Ok(());
    }
    let (server, _) = Server::new(&settings, disk, now_ms).map_err(CommandError::failed)?;
    server.certificates.iter().try_for_each(|certificate| print("server", certificate, now_ms, output))
}

fn print(kind: &str, certificate: &Certificate, now_ms: i64, output: OutputFormat) -> Result<(), CommandError> {
    let names: Vec<String> = certificate.names.iter().map(SubjectAltName::to_string).collect();
    let names = if names.is_empty() { String::new() } else { format!("\n  for          {}", names.join(", ")) };
    let left = match certificate.days_left(now_ms) {
        days @ 0.. => format!("{} left", plural(days.unsigned_abs(), "day")),
        _ => "expired".to_owned(),
    };
    let people = format!(
        "{kind}: {}{names}\n  valid until  {} ({left})\n  SHA-256      {}",
        certificate.subject,
        certificate.end_date(),
        certificate.fingerprint
    );
    Ok(output.line(&people, &described(kind, certificate, now_ms))?)
}

fn described(kind: &str, certificate: &Certificate, now_ms: i64) -> serde_json::Value {
    json!({
        "certificate": kind,
        "subject": certificate.subject,
        "names": certificate.names.iter().map(SubjectAltName::to_string).collect::<Vec<_>>(),
        "valid_until": certificate.end_date(),
        "days_left": certificate.days_left(now_ms),
        "fingerprint": certificate.fingerprint.to_string(),
    })
}

/// Returns the client name `text` if it has only letters, digits and `-_.@` and begins with a letter or digit, so that
/// it is safe as the name of a file and in a distinguished name.
fn client_name(text: &str) -> Result<String, InvalidInput> {
    let is_safe = |character: char| character.is_ascii_alphanumeric() || "-_.@".contains(character);
    match text.starts_with(|first: char| first.is_ascii_alphanumeric()) && text.chars().all(is_safe) {
        true => Ok(text.to_owned()),
        false => {
            Err(InvalidInput::new("a name begins with a letter or digit, and has only letters, digits, and - _ . @"))
        }
    }
}
