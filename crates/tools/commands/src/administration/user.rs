//! `ottla user`: adds, lists and removes the users who log in by SCRAM.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use admin::access::names::user_name;
use admin::access::users::{self, mechanisms};
use admin::results::{ItemResult, Results};
use client::{Admin, Operation, Password, ScramUser};
use serde_json::json;

use super::acl::warn_of;
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::connection::password;
use crate::output::{OutputFormat, table};

const EXAMPLES: &str = "\
Examples:
  ottla user add alice < password.txt       also changes the password of alice
  ottla user list
  ottla user remove alice

The first user comes with the cluster: `ottla serve --login --as NAME --password-file FILE`.";

/// Add, list and remove the users who log in by SCRAM
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum UserCommand {
    Add(UserAddArgs),
    List(UserListArgs),
    Remove(UserRemoveArgs),
}

/// Add a user, or change the password of one
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla user add alice < password.txt
  ottla user add alice --new-password-file password.txt --as admin --password-file admin.txt

The user can log in by SCRAM-SHA-256 and by SCRAM-SHA-512. The brokers get and keep only hashes of the password.")]
pub struct UserAddArgs {
    /// Name of the user
    name: String,
    /// File whose first line is the password of the new user; `-` is standard input
    #[arg(long, value_name = "FILE", default_value = "-")]
    new_password_file: PathBuf,
    /// Take a name that looks mistyped as it is, such as one with a comma or `*`
    #[arg(long)]
    verbatim: bool,
}

/// List the users, with the mechanisms by which they can log in
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla user list
  ottla user list --json | jq -r .name")]
pub struct UserListArgs {}

/// Remove users; Ottla ends the connections on which they have logged in
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla user remove alice
  ottla user remove alice bob")]
pub struct UserRemoveArgs {
    /// Names of the users
    #[arg(required = true)]
    names: Vec<String>,
}

/// Runs a subcommand of `ottla user`.
pub async fn run(command: UserCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    match command {
        UserCommand::Add(args) => add(args, connect, output).await,
        UserCommand::List(UserListArgs {}) => list(&connect.client().await?.admin(), output).await,
        UserCommand::Remove(args) => remove(&args, &connect.client().await?.admin(), output).await,
    }
}

async fn add(mut args: UserAddArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    if !args.verbatim {
        args.name = user_name(&args.name).to_owned();
    }
    if args.new_password_file == Path::new("-") && connect.login.reads_stdin() {
        return Err(CommandError::usage(
            "only one password can come from standard input: name a file with --new-password-file",
        ));
    }
    let password = password::read(&args.new_password_file)?;
    let admin = connect.client().await?.admin();
    // The first check spares a client without permissions a second denial in the audit log.
    let exists = admin.is_unauthorized_on_cluster(Operation::Alter).await.is_ok_and(|is_unauthorized| !is_unauthorized)
        && admin.list_scram_users().await.is_ok_and(|users| users.iter().any(|user| user.name == args.name));
    if exists {
        check_nodes(&admin, &[(&args.name, Some(&password))]).await?;
        warn_of(users::warnings(&admin, None, &[&args.name]).await);
    } else if !args.verbatim {
        users::check_new(&args.name).map_err(CommandError::usage)?;
    }
    users::set_password(&admin, &args.name, &password).await?;
    let mechanisms = users::new_mechanisms();
    let people = format!("user `{}` can log in by {}", args.name, mechanisms.join(" and "));
    Ok(output.line(&people, &json!({"name": args.name, "mechanisms": mechanisms}))?)
}

/// Fails if the cluster would refuse one of `changes` because a node logs in as its user.
async fn check_nodes(admin: &Admin, changes: &[(&str, Option<&Password>)]) -> Result<(), CommandError> {
    let refusals = users::refusals_for_nodes(admin, changes).await?;
    CommandError::of_all(refusals.into_iter().map(|(_, refusal)| CommandError::failed(refusal)))
}

async fn list(admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let users = admin.list_scram_users().await?;
    if output.json {
        for user in &users {
            output.line("", &json!({"name": user.name, "mechanisms": mechanisms(user)}))?;
        }
        return Ok(());
    }
    let mut table = table(&["NAME", "MECHANISMS"], &[]);
    for user in &users {
        table.add_row([user.name.clone(), mechanisms(user).join(", ")]);
    }
    Ok(output.table(&table)?)
}

async fn remove(args: &UserRemoveArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let users = admin.list_scram_users().await?;
    let mut named: Vec<&ScramUser> = Vec::new();
    let mut missing = Results::default();
    let mut changes = Vec::new();
    for typed in &args.names {
        let found = admin::access::users::find(&users, typed);
        let name = found.map_or(user_name(typed), |user| &user.name);
        changes.push((name, None));
        match found {
            Some(user) => named.push(user),
            None => missing.push(ItemResult::not_found("user", name, format!("there is no user `{name}`"))),
        }
    }
    // Either all users are removed or none.
    check_nodes(admin, &changes).await?;
    CommandError::check(&missing)?;

    let mut seen = HashSet::new();
    // A second removal of the same user would fail.
    named.retain(|user| seen.insert(&user.name));
    let names: Vec<&str> = named.iter().map(|user| user.name.as_str()).collect();
    warn_of(users::warnings(admin, None, &names).await);
    for user in named {
        let name = &user.name;
        users::remove(admin, user).await?;
        output.line(&format!("removed user `{name}`"), &json!({"name": name, "removed": true}))?;
    }
    Ok(())
}
