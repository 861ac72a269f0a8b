//! `ottla quota`: limits what clients use.

use admin::access::quotas::{self, CLIENT_ID, DEFAULT, IP, USER, describe};
use admin::invalid_input::InvalidInput;
use admin::results::{ItemResult, Results};
use client::{Admin, QuotaOwner, Quotas};
use serde_json::{Map, Value, json};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::{OutputFormat, table};

const EXAMPLES: &str = "\
Examples:
  ottla quota set --user alice producer_byte_rate=10000000
  ottla quota list
  ottla quota remove --user alice producer_byte_rate";

/// Limit the bytes, the time and the changes that clients may use
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum QuotaCommand {
    Set(QuotaSetArgs),
    List(QuotaListArgs),
    Remove(QuotaRemoveArgs),
}

/// The clients that have a quota.
#[derive(Debug, clap::Args)]
#[group(required = true, multiple = true)]
struct QuotaEntityArgs {
    /// Clients that have logged in as this user; `*` or `<default>` stands for each user without a quota of its own
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Clients with this client id; `*` stands for each id without a quota of its own
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Clients from this IP address; `*` stands for each address without a quota of its own
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["user", "client_id"])]
    ip: Option<String>,
}

/// Set quotas; clients that exceed one are throttled
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla quota set --user alice producer_byte_rate=10MB consumer_byte_rate=20MB
  # each user gets half of the time of a core
  ottla quota set --user '*' request_percentage=50
  # partitions that are created or deleted per second
  ottla quota set --client-id etl controller_mutation_rate=10
  # new connections per second
  ottla quota set --ip 10.0.0.7 connection_creation_rate=5")]
pub struct QuotaSetArgs {
    #[command(flatten)]
    owner: QuotaEntityArgs,
    /// Name of a quota and its limit
    #[arg(value_name = "QUOTA=LIMIT", value_parser = limit, required = true)]
    limits: Vec<(String, f64)>,
    /// Take a name that looks mistyped as it is, such as one with a comma or `*`
    #[arg(long)]
    verbatim: bool,
}

/// List the quotas of all clients
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla quota list
  ottla quota list --json | jq -r .clients.user")]
pub struct QuotaListArgs {}

/// Remove the quotas of a user, a client id or an address
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla quota remove --user alice producer_byte_rate
  ottla quota remove --ip '*' connection_creation_rate")]
pub struct QuotaRemoveArgs {
    #[command(flatten)]
    owner: QuotaEntityArgs,
    /// Names of the quotas
    #[arg(value_name = "QUOTA", required = true)]
    names: Vec<String>,
}

/// Runs a subcommand of `ottla quota`.
pub async fn run(command: QuotaCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let admin = connect.client().await?.admin();
    match command {
        QuotaCommand::Set(QuotaSetArgs { owner, limits, verbatim }) => {
            let typed = owner.into_quota_owner();
            let owner = if verbatim { typed } else { quotas::meant(&typed) };
            if let (Err(error), false) = (quotas::check_new(&owner), verbatim)
                && !admin
                    .list_quotas()
                    .await
                    .is_ok_and(|all| all.iter().any(|one| quotas::are_same(&one.owner, &owner)))
            {
                return Err(CommandError::usage(error));
            }
            let limits: Vec<_> = limits.iter().map(|(name, limit)| (name.as_str(), Some(*limit))).collect();
            alter(&admin, owner, &limits, output).await
        }
        QuotaCommand::Remove(args) => remove(args, &admin, output).await,
        QuotaCommand::List(QuotaListArgs {}) => list(&admin.list_quotas().await?, output),
    }
}

/// Removes all of the named quotas, or none if the clients lack one.
async fn remove(args: QuotaRemoveArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let listed = admin.list_quotas().await?;
    let owner = quotas::meant_for_removal(&args.owner.into_quota_owner(), &listed);
    let present = listed.iter().find(|quotas| quotas::are_same(&quotas.owner, &owner));

    let mut limits = Vec::new();
    let mut missing = Results::default();
    for name in &args.names {
        if present.is_some_and(|quotas| quotas.limits.iter().any(|(key, _)| key == name)) {
            limits.push((name.as_str(), None));
        } else {
            missing.push(ItemResult::not_found("quota", name, format!("{} has no quota `{name}`", describe(&owner))));
        }
    }
    CommandError::check(&missing)
        .map_err(|error| error.with_hint(Some("nothing was removed; `ottla quota list` lists the quotas")))?;
    alter(admin, owner, &limits, output).await
}

async fn alter(
    admin: &Admin,
    owner: QuotaOwner,
    limits: &[(&str, Option<f64>)],
    output: OutputFormat,
) -> Result<(), CommandError> {
    admin.alter_quotas(&owner, limits).await?;
    for warning in limits.iter().filter_map(|(name, limit)| quotas::warning(name, (*limit)?)) {
        tracing::warn!("{warning}");
    }
    for (name, limit) in limits {
        let people = match limit {
            Some(limit) => format!("{}: {name} is {limit}", describe(&owner)),
            None => format!("{}: removed {name}", describe(&owner)),
        };
        output.line(&people, &json!({"clients": properties(&owner), "quota": name, "limit": limit}))?;
    }
    Ok(())
}

fn list(quotas: &[Quotas], output: OutputFormat) -> Result<(), CommandError> {
    let rows = quotas.iter().flat_map(|quotas| quotas.limits.iter().map(move |limit| (&quotas.owner, limit)));
    if output.json {
        for (owner, (name, limit)) in rows {
            output.line("", &json!({"clients": properties(owner), "quota": name, "limit": limit}))?;
        }
        return Ok(());
    }
    let mut table = table(&["CLIENTS", "QUOTA", "LIMIT"], &[2]);
    for (owner, (name, limit)) in rows {
        table.add_row([describe(owner), name.clone(), limit.to_string()]);
    }
    Ok(output.table(&table)?)
}

impl QuotaEntityArgs {
    fn into_quota_owner(self) -> QuotaOwner {
        quotas::owner([(USER, self.user.as_deref()), (CLIENT_ID, self.client_id.as_deref()), (IP, self.ip.as_deref())])
    }
}

/// Returns the clients for scripts: an object with the types of the properties and their values.
fn properties(owner: &QuotaOwner) -> Value {
    let property = |(kind, name): &(String, Option<String>)| (kind.clone(), json!(name.as_deref().unwrap_or(DEFAULT)));
    Value::Object(owner.properties.iter().map(property).collect::<Map<_, _>>())
}

fn limit(text: &str) -> Result<(String, f64), InvalidInput> {
    let malformed = || InvalidInput::new("expected QUOTA=LIMIT, such as producer_byte_rate=1000000");
    let (name, limit) = text.split_once('=').ok_or_else(malformed)?;
    let limit = admin::key_value::in_base_unit(name, limit)
        .parse()
        .map_err(|_| InvalidInput::new(format!("`{limit}` is no number")))?;
    Ok((name.to_owned(), limit))
}
