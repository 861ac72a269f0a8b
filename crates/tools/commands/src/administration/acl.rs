//! `ottla acl`: adds, lists and removes ACLs, and tells which one decides.

use std::collections::BTreeMap;
use std::net::IpAddr;

use access::Resource;
use admin::access::acls::{self, AclRow, HOW_TO_SWITCH_ON, WantedAcls, hosts, principal};
use admin::access::lockouts::{self, AclChange};
use admin::escape::on_one_line;
use admin::results::{ItemResult, Results};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use client::{
    AccessQuestion, Acl, AclFilter, Admin, CallError, ErrorCode, Operation, Outcomes, Pattern, PatternFilter,
    Permission, RequestError, ResourceType,
};
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::{OutputFormat, table};

const EXAMPLES: &str = "\
Examples:
  ottla acl add --user alice --do write --topic orders
  ottla acl add --user bob --do read --topic orders --group readers
  ottla acl list --user bob
  ottla acl check --user alice --do write --topic orders
  ottla acl remove --user bob --do read --topic orders";

/// The options of `ottla acl remove` of which one makes `--user` optional.
const SELECTING: [&str; 7] =
    ["principal", "topic", "group", "transactional_id", "delegation_token", "user_principal", "cluster"];

/// Add, show, remove and check ACLs, which say who may do what
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum AclCommand {
    Add(AclAddArgs),
    List(AclListArgs),
    Remove(AclRemoveArgs),
    Check(AclCheckArgs),
}

/// The resources that ACLs are about.
#[derive(Debug, clap::Args)]
struct AclResourceArgs {
    /// Topic; `*` stands for all topics
    #[arg(long, value_name = "NAME")]
    topic: Vec<String>,
    /// Group of consumers; `*` stands for all groups
    #[arg(long, value_name = "NAME")]
    group: Vec<String>,
    /// Transactional id of producers; `*` stands for all
    #[arg(long, value_name = "ID")]
    transactional_id: Vec<String>,
    /// Delegation token, by its id; `*` stands for all
    #[arg(long, value_name = "ID")]
    delegation_token: Vec<String>,
    /// User as a resource, for whom others may get delegation tokens, such as `User:alice`
    #[arg(long, value_name = "PRINCIPAL")]
    user_principal: Vec<String>,
    /// The cluster itself
    #[arg(long)]
    cluster: bool,
}

/// Add an ACL for each user, operation and resource; an ACL that exists is not added again
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla acl add --user alice --do write --topic orders
  ottla acl add --user bob --do read --topic orders --group readers
  ottla acl add --user etl --do read,write --topic staging- --prefix --host 10.0.0.0/8
  ottla acl add --user mallory --deny --do all --topic '*'

An ACL that allows read, write, delete or alter also allows describe. An ACL that denies wins over all that allow.")]
pub struct AclAddArgs {
    /// User that the ACL is about, or a principal such as `User:alice`; `*` stands for everybody
    #[arg(long, value_name = "NAME", value_parser = principal, required = true)]
    user: Vec<String>,
    /// Operation that the ACL allows
    #[arg(long = "do", value_name = "OPERATION", value_delimiter = ',', value_parser = operation(), required = true)]
    operations: Vec<Operation>,
    #[command(flatten)]
    on: AclResourceArgs,
    /// Treat the resource names as prefixes
    #[arg(long)]
    prefix: bool,
    /// Deny the operation instead of allowing it
    #[arg(long)]
    deny: bool,
    /// IP address from which the user connects, a range such as 10.0.0.0/8, or `*` for any
    #[arg(long, value_name = "ADDRESS", value_parser = hosts, default_value = "*")]
    host: String,
    /// Take a name that looks mistyped as it is, such as one with a comma or `*`
    #[arg(long)]
    verbatim: bool,
}

/// List the ACLs, or only those that apply to a resource
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla acl list
  # also ACLs for `*` and for a prefix of the name
  ottla acl list --topic orders
  ottla acl list --json | jq -r 'select(.permission == \"deny\") | .principal'")]
pub struct AclListArgs {
    /// Show only the ACLs about this user; those about everybody have the user `*`
    #[arg(long, value_name = "NAME", value_parser = principal)]
    user: Option<String>,
    #[command(flatten)]
    on: AclResourceArgs,
}

/// Remove the ACLs that match all options; the options of `ottla acl add` remove what it has added
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla acl remove --user bob --do read --topic orders
  ottla acl remove --user mallory --deny
  ottla acl remove --topic staging- --prefix")]
pub struct AclRemoveArgs {
    /// User that the ACLs are about, or a principal such as `User:alice`; `*` stands for ACLs about everybody
    #[arg(long, value_name = "NAME", value_parser = principal, required_unless_present_any = SELECTING)]
    user: Vec<String>,
    /// Principal that the ACLs are about, exactly as `ottla acl list` shows it, such as `Group:ops`
    #[arg(long, value_name = "PRINCIPAL")]
    principal: Vec<String>,
    /// Operation in the ACLs; any without this option
    #[arg(long = "do", value_name = "OPERATION", value_delimiter = ',', value_parser = operation())]
    operations: Vec<Operation>,
    #[command(flatten)]
    on: AclResourceArgs,
    /// Remove prefixed ACLs
    #[arg(long)]
    prefix: bool,
    /// Remove ACLs that deny, instead of those that allow
    #[arg(long)]
    deny: bool,
    /// Host in the ACLs, as `ottla acl list` shows it; any without this option
    #[arg(long, value_name = "ADDRESS")]
    host: Option<String>,
}

/// Check whether a user may do something, and which ACL decides
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla acl check --user alice --do write --topic orders
  ottla acl check --user bob --do read --topic orders --group readers --host 10.0.0.7

The exit code is 0 if everything is allowed, and 1 otherwise. Only Ottla brokers answer.")]
pub struct AclCheckArgs {
    /// User that would do it, or a principal such as `User:alice`
    #[arg(long, value_name = "NAME", value_parser = principal)]
    user: String,
    /// Operation to check
    #[arg(long = "do", value_name = "OPERATION", value_delimiter = ',', value_parser = operation(), required = true)]
    operations: Vec<Operation>,
    #[command(flatten)]
    on: AclResourceArgs,
    /// IP address from which the user would connect
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    host: IpAddr,
}

fn operation() -> impl TypedValueParser<Value = Operation> {
    PossibleValuesParser::new(Operation::EACH.iter().map(|operation| operation.name()))
        .try_map(|name| name.parse::<Operation>())
}

impl AclResourceArgs {
    /// Returns the type and the name of each resource.
    fn named(&self) -> Vec<(ResourceType, &str)> {
        let lists = [
            (ResourceType::Topic, &self.topic),
            (ResourceType::Group, &self.group),
            (ResourceType::TransactionalId, &self.transactional_id),
            (ResourceType::DelegationToken, &self.delegation_token),
            (ResourceType::User, &self.user_principal),
        ];
        let named = lists.into_iter().flat_map(|(kind, names)| names.iter().map(move |name| (kind, name.as_str())));
        named.chain(self.cluster.then_some((ResourceType::Cluster, Resource::CLUSTER.name))).collect()
    }

    /// Returns the type and the name of each resource.
    ///
    /// # Errors
    /// There is no resource.
    fn at_least_one(&self) -> Result<Vec<(ResourceType, &str)>, CommandError> {
        let missing = || CommandError::usage("name a --topic, a --group, a --transactional-id or the --cluster");
        Some(self.named()).filter(|named| !named.is_empty()).ok_or_else(missing)
    }
}

/// Runs a subcommand of `ottla acl`.
pub async fn run(command: AclCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let admin = connect.client().await?.admin();
    match command {
        AclCommand::Add(args) => add(&args, &admin, output).await,
        AclCommand::List(args) => list(&args, &admin, output).await,
        AclCommand::Remove(args) => remove(&args, &admin, output).await,
        AclCommand::Check(args) => check(&args, &admin, output).await,
    }
}

async fn add(args: &AclAddArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let resources = args.on.at_least_one()?;
    let wanted = WantedAcls {
        principals: &args.user,
        operations: &args.operations,
        resources: &resources,
        pattern: if args.prefix { Pattern::Prefixed } else { Pattern::Literal },
        permission: permission(args.deny),
        host: &args.host,
    };
    let acls = wanted.acls().map_err(CommandError::usage)?;
    for acl in acls.iter().filter(|_| !args.verbatim) {
        if let Err(error) = acls::check_new(acl)
            && !admin.describe_acls(&acls::exactly(acl)).await.is_ok_and(|present| !present.is_empty())
        {
            return Err(CommandError::usage(error));
        }
    }
    warn_of(lockouts::of_acls(admin, None, &AclChange { added: &acls, removed: &[] }).await);
    let added = admin.create_acls(&acls).await?;
    report(added.into_iter().map(|(acl, added)| added.map(|()| vec![acl])), "added", output)
}

async fn list(args: &AclListArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let of_user = AclFilter { principal: args.user.clone(), ..AclFilter::default() };
    let applying = |(kind, name): (ResourceType, &str)| AclFilter {
        principal: args.user.clone(),
        ..acls::applying_to(kind, name)
    };
    let mut filters: Vec<AclFilter> = args.on.named().into_iter().map(applying).collect();
    if filters.is_empty() {
        filters.push(of_user);
    }
    let mut acls = Vec::new();
    for filter in &filters {
        acls.extend(admin.describe_acls(filter).await.map_err(explained)?);
    }
    // One ACL may match several filters, as one for `*` does.
    acls.sort_unstable();
    acls.dedup();
    if output.json {
        return Ok(acls.iter().try_for_each(|acl| output.line("", &fields(acl)))?);
    }
    let mut table = table(&["PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "HOST"], &[]);
    for acl in &acls {
        let resource = match acl.pattern {
            _ if acl.resource_type == ResourceType::Cluster => acl.resource_type.to_string(),
            Pattern::Literal => format!("{} {}", acl.resource_type, acl.resource_name),
            Pattern::Prefixed => format!("{} {}...", acl.resource_type, acl.resource_name),
        };
        let (permission, operation) = (acl.permission.to_string(), acl.operation.to_string());
        table.add_row([acl.principal.to_string(), permission, operation, resource, acl.host.to_string()]);
    }
    Ok(output.table(&table)?)
}

async fn remove(args: &AclRemoveArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let any = AclFilter { host: args.host.clone(), permission: Some(permission(args.deny)), ..AclFilter::default() };
    let pattern = if args.prefix { Pattern::Prefixed } else { Pattern::Literal };
    let mut filters = vec![any];
    let principals = [&args.user[..], &args.principal[..]].concat();
    each(&mut filters, &principals, |filter, user| filter.principal = Some(user.clone()));
    each(&mut filters, &args.operations, |filter, operation| filter.operation = Some(*operation));
    each(&mut filters, &args.on.named(), |filter, (kind, name)| {
        filter.resource_type = Some(*kind);
        filter.resource_name = Some((*name).to_owned());
        filter.pattern = PatternFilter::Kind(if *kind == ResourceType::Cluster { Pattern::Literal } else { pattern });
    });

    // The removal itself reports a denial, or a cluster without ACLs.
    if let Ok(listed) = admin.describe_acls(&AclFilter::default()).await {
        let hint = Some("nothing was removed; `ottla acl list` shows the ACLs");
        CommandError::check(&unmatched_names(&filters, &listed)).map_err(|error| error.with_hint(hint))?;
    }

    warn_of(lockouts::of_acls(admin, None, &AclChange { added: &[], removed: &filters }).await);
    let removed: Outcomes<AclFilter, Vec<Acl>> = admin.delete_acls(&filters).await?;
    if removed.iter().all(|(_, removed)| removed.as_ref().is_ok_and(Vec::is_empty)) {
        return Err(CommandError::of(
            crate::command_error::CommandFailureKind::Existence,
            "no ACL matches: `ottla acl list` shows them",
        ));
    }
    report(removed.into_iter().map(|(_, removed)| removed), "removed", output)
}

/// Returns a failure for each user and each resource in `filters` for which none of the `listed` ACLs would be removed.
fn unmatched_names(filters: &[AclFilter], listed: &[Acl]) -> Results {
    let mut is_matched: BTreeMap<(&'static str, &str), bool> = BTreeMap::new();
    for filter in filters {
        let matches = listed.iter().any(|acl| filter.matches(acl));
        for (kind, name) in [("user", &filter.principal), ("resource", &filter.resource_name)] {
            if let Some(name) = name {
                *is_matched.entry((kind, name)).or_default() |= matches;
            }
        }
    }

    let mut results = Results::default();
    for ((kind, name), _) in is_matched.into_iter().filter(|(_, is_matched)| !is_matched) {
        results.push(ItemResult::not_found(kind, name, format!("no ACL matches for `{}`", on_one_line(name))));
    }
    results
}

/// Replaces each filter by one for each of `values`, which `set` stores in it. Does nothing if there are none.
fn each<T>(filters: &mut Vec<AclFilter>, values: &[T], set: impl Fn(&mut AclFilter, &T)) {
    if values.is_empty() {
        return;
    }
    let with = |filter: &AclFilter, value: &T| {
        let mut filter = filter.clone();
        set(&mut filter, value);
        filter
    };
    *filters = filters.iter().flat_map(|filter| values.iter().map(move |value| with(filter, value))).collect();
}

async fn check(args: &AclCheckArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let questions: Vec<AccessQuestion> = acls::combine(&args.on.at_least_one()?, &args.operations)
        .map_err(CommandError::usage)?
        .into_iter()
        .map(|(resource_type, name, operation)| AccessQuestion {
            principal: args.user.clone(),
            host: args.host,
            operation,
            resource_type,
            resource_name: Some(name.to_owned()),
        })
        .collect();
    let decisions = match admin.check_access(&questions).await {
        // Kafka closes the connection on a request that it doesn't know.
        Err(RequestError::Call(CallError::Closed { address, .. })) => {
            return Err(CommandError::failed(format!(
                "{address} doesn't report what it would decide: only Ottla brokers do"
            )));
        }
        decisions => decisions.map_err(explained)?,
    };
    let mut denied = 0;
    for (question, decision) in questions.iter().zip(&decisions) {
        let AccessQuestion { principal, operation, resource_type: kind, resource_name, .. } = question;
        let resource = Resource { kind: *kind, name: resource_name.as_deref().unwrap_or_default() };
        let (verdict, reason) = (if decision.is_allowed { "allowed" } else { "denied" }, &decision.reason);
        denied += usize::from(!decision.is_allowed);
        let scripts = json!({
            "principal": principal,
            "operation": operation.name(),
            "resource_type": kind.name(),
            "resource": resource.name,
            "allowed": decision.is_allowed,
            "reason": reason,
        });
        output.line(&format!("{verdict}: {operation} on {resource}, because: {reason}"), &scripts)?;
    }
    match denied {
        0 => Ok(()),
        _ => Err(CommandError::failed(format!("{} lacks at least one of these permissions", args.user))),
    }
}

/// Logs the warnings about a change of ACLs or users. A failed search for them doesn't stop the change.
pub fn warn_of(warnings: Result<Vec<String>, RequestError>) {
    match warnings {
        Ok(warnings) => warnings.iter().for_each(|warning| tracing::warn!("{}", on_one_line(warning))),
        Err(error) => tracing::debug!(%error, "cannot tell whether the change locks somebody out"),
    }
}

fn permission(denies: bool) -> Permission {
    if denies { Permission::Deny } else { Permission::Allow }
}

/// Prints the ACLs that were added or removed. Fails with the errors of all others.
fn report(
    results: impl Iterator<Item = Result<Vec<Acl>, client::Refusal>>,
    done: &str,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let mut failures = Vec::new();
    for result in results {
        match result {
            Ok(acls) => acls.iter().try_for_each(|acl| output.line(&format!("{done}: {acl}"), &fields(acl)))?,
            Err(refusal) => failures.push(explained(refusal)),
        }
    }
    CommandError::of_all(failures)
}

/// Adds a hint to the error of a broker without an authorizer.
fn explained(error: impl Into<RequestError>) -> CommandError {
    let error = error.into();
    match error.code() {
        Some(ErrorCode::SECURITY_DISABLED) => CommandError::from(error).with_hint(Some(HOW_TO_SWITCH_ON)),
        _ => CommandError::from(error),
    }
}

fn fields(acl: &Acl) -> Value {
    json!(AclRow::of(acl.clone()))
}
