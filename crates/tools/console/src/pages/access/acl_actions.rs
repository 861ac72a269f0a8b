//! The actions that add ACLs and remove one.

use admin::access::acls::{self, AclRow, EVERYBODY, WantedAcls, short_principal};
use admin::access::decision;
use admin::access::lockouts::{self, AclChange};
use admin::formatting::plural;
use client::{Acl, AclFilter, Operation, Pattern, Permission, ResourceType};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::acl_table;
use super::fields::{self, NEW_OPERATIONS, PERMISSIONS, RESOURCE_TYPE};
use super::shared::{self, CHANGE_DEADLINE};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section};
use crate::web::{Call, Command, Param, ParamKind, Problem, within};

const USER: Param = Param::new("user", "User", ParamKind::Text, "The name of the user, or * for everybody.")
    .required()
    .example("alice");
const PERMISSION: Param =
    Param::new("permission", "Effect", ParamKind::Choice(PERMISSIONS), "An ACL that denies wins over all that allow.")
        .default("allow");
const OPERATION: Param = Param::new(
    "operation",
    "Operation",
    ParamKind::Choice(NEW_OPERATIONS),
    "A producer needs write on its topic. A consumer needs read on its topic and on its group.",
)
.required();
const RESOURCE: Param = Param::new(
    "resource",
    "Resource",
    ParamKind::Text,
    "The name of the resource, or * for all. The cluster has none.",
)
.example("orders");
const GROUP: Param =
    Param::new("group", "Consumer group", ParamKind::Text, "For a consumer: a group that gets the same ACL.");
const TRANSACTIONAL_ID: Param = Param::new(
    "transactional_id",
    "Transactional id",
    ParamKind::Text,
    "For a producer with transactions: an id that gets the same ACL.",
);
const PREFIX: Param =
    Param::new("prefix", "Names are prefixes", ParamKind::Flag, "The ACLs apply to all names that begin like these.");
const HOST: Param =
    Param::new("host", "From", ParamKind::Text, "An IP address, a range such as 10.0.0.0/8, or * for anywhere.")
        .default("*");

/// The fields of the ACL to remove, in the order of [`AclRow`].
const OF_ACL: [Param; 7] = [
    Param::new("principal", "Principal", ParamKind::Fixed, "The principal, such as `User:alice`.").required(),
    Param::new("permission", "Effect", ParamKind::Fixed, "`allow` or `deny`.").required(),
    Param::new("operation", "Operation", ParamKind::Fixed, "The operation, such as `read`.").required(),
    Param::new("resource_type", "Resource type", ParamKind::Fixed, "The type, such as `topic`.").required(),
    Param::new("resource", "Resource", ParamKind::Fixed, "The name of the resource in the ACL.").required(),
    Param::new("pattern", "Pattern", ParamKind::Fixed, "`literal` or `prefixed`.").required(),
    Param::new("host", "From", ParamKind::Fixed, "The host in the ACL, such as `*`.").required(),
];

/// The plan to add ACLs.
#[derive(Serialize, JsonSchema)]
pub struct AddAcl {
    /// The ACLs that are new.
    acls: Vec<AclRow>,
    /// The ACLs that the cluster has already.
    existing: Vec<AclRow>,
    /// The consequences that the user may not expect.
    warnings: Vec<String>,
}

impl Action for AddAcl {
    const NAME: &'static str = "add-acl";
    const TITLE: &'static str = "Add ACL";
    const SUMMARY: &'static str = "Allows or denies a user an operation on a resource.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] =
        &[USER, PERMISSION, OPERATION, RESOURCE_TYPE, RESOURCE, GROUP, TRANSACTIONAL_ID, PREFIX, HOST];

    async fn plan(call: &Call) -> Result<AddAcl, Problem> {
        let resources = resources(call)?;
        let wanted = wanted(call, &resources)?;
        let present = shared::list_acls(call, &AclFilter::default()).await?.ok_or_else(shared::no_authorizer)?;
        shared::check_may_alter(call).await?;
        wanted.iter().filter(|acl| !present.contains(acl)).try_for_each(|acl| check_names(acl, resources[0]))?;
        let change = AclChange { added: &wanted, removed: &[] };
        let mut warnings = shared::found_warnings(lockouts::of_acls(&call.admin(), call.user(), &change)).await;
        warnings.extend(acl_warnings(&wanted, &resources, &present));
        let (existing, acls) = wanted.into_iter().map(AclRow::of).partition(|row| present.contains(&row.acl));
        Ok(AddAcl { acls, existing, warnings })
    }

    fn command(&self, call: &Call) -> Command {
        let command = call
            .command(&["acl", "add"])
            .option("--user", call.required(&USER))
            .option("--do", call.required(&OPERATION));
        let resources = resources(call).unwrap_or_default();
        let command =
            resources.iter().fold(command, |command, (kind, name)| fields::with_resource(command, *kind, name));
        command
            .flag("--prefix", call.flag(&PREFIX))
            .flag("--deny", call.required(&PERMISSION) == Permission::Deny.name())
            .option_some("--host", call.text(&HOST).filter(|host| *host != "*"))
    }

    fn preview(&self) -> Html {
        html! {
            @if !self.acls.is_empty() {
                p { "The cluster gets " (plural(self.acls.len() as u64, "new ACL")) "." }
                (acl_table::plain("New ACLs", &self.acls))
            }
            @if !self.existing.is_empty() {
                p { "It has " (plural(self.existing.len() as u64, "ACL")) " already, which is not added again." }
                (acl_table::plain("Existing ACLs", &self.existing))
            }
            (shared::warnings(&self.warnings))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let (admin, acls) = (call.admin(), self.acls.into_iter().map(|row| row.acl).collect::<Vec<Acl>>());
        let next = links::acls().with(USER.name, call.required(&USER));
        let Some(last) = acls.last() else {
            return Ok(Done { message: "The cluster has these ACLs already.".to_owned(), next });
        };
        within(CHANGE_DEADLINE, admin.create_acls(&acls)).await?.into_iter().try_for_each(|(_, added)| added)?;
        let filter = acls::exactly(last);
        shared::until_visible(async || Ok(!admin.describe_acls(&filter).await?.is_empty())).await;
        Ok(Done { message: format!("Added {}.", plural(acls.len() as u64, "ACL")), next })
    }
}

/// Returns the type and the name of each resource in the form, once.
fn resources(call: &Call) -> Result<Vec<(ResourceType, &str)>, Problem> {
    let mut resources = vec![fields::resource(call, &RESOURCE)?];
    for (kind, param) in [(ResourceType::Group, GROUP), (ResourceType::TransactionalId, TRANSACTIONAL_ID)] {
        let further = fields::name(call, &param)?.map(|name| (kind, name)).filter(|one| *one != resources[0]);
        resources.extend(further);
    }
    Ok(resources)
}

/// Returns the ACLs that the form asks for.
fn wanted(call: &Call, resources: &[(ResourceType, &str)]) -> Result<Vec<Acl>, Problem> {
    let principals: Vec<String> = fields::principal(call, &USER)?.into_iter().collect();
    let operations = call.required(&OPERATION).split(',').map(|text| fields::word(&OPERATION, text));
    let operations = operations.collect::<Result<Vec<Operation>, Problem>>()?;
    let host = fields::name(call, &HOST)?.unwrap_or("*");
    let host = acls::hosts(host).map_err(|error| fields::invalid(&HOST, &error))?;
    let wanted = WantedAcls {
        principals: &principals,
        operations: &operations,
        resources,
        pattern: if call.flag(&PREFIX) { Pattern::Prefixed } else { Pattern::Literal },
        permission: fields::word(&PERMISSION, call.required(&PERMISSION))?,
        host: &host,
    };
    wanted.acls().map_err(|error| fields::invalid(&OPERATION, &error))
}

/// Checks the names in a new ACL, and blames their fields. `first` is the resource in the field [`RESOURCE`].
fn check_names(acl: &Acl, first: (ResourceType, &str)) -> Result<(), Problem> {
    let field = match acl.resource_type {
        kind if (kind, &*acl.resource_name) == first => RESOURCE,
        ResourceType::Group => GROUP,
        _ => TRANSACTIONAL_ID,
    };
    acls::check_principal(&acl.principal).map_err(|error| fields::invalid(&USER, &error))?;
    acls::check_resource(acl).map_err(|error| fields::invalid(&field, &error))?;
    acls::check_host(&acl.host).map_err(|error| fields::invalid(&HOST, &error))
}

/// Returns a sentence for each way in which the `wanted` ACLs do less or more than their author may expect.
fn acl_warnings(wanted: &[Acl], resources: &[(ResourceType, &str)], present: &[Acl]) -> Vec<String> {
    let mut denying: Vec<&Acl> = wanted.iter().filter_map(|acl| decision::overriding(present, acl)).collect();
    denying.dedup();
    let mut warnings: Vec<String> =
        denying.iter().map(|acl| format!("An ACL that denies still wins, until you remove it: {acl}.")).collect();
    let unused = resources.iter().filter(|(kind, _)| wanted.iter().all(|acl| acl.resource_type != *kind));
    warnings.extend(unused.map(|(kind, _)| format!("The {kind} gets no ACL, because it has no such operation.")));
    let allows_reading = |acl: &Acl, kind: ResourceType| {
        (acl.permission, acl.resource_type) == (Permission::Allow, kind)
            && matches!(acl.operation, Operation::Read | Operation::All)
    };
    if let Some(reader) = wanted.iter().find(|acl| allows_reading(acl, ResourceType::Topic)) {
        let is_for_reader = |acl: &Acl| acl.principal == reader.principal || *acl.principal == *EVERYBODY;
        if !wanted.iter().chain(present).any(|acl| is_for_reader(acl) && allows_reading(acl, ResourceType::Group)) {
            warnings
                .push("A consumer in a group also needs read on its group, and this user has no such ACL.".to_owned());
        }
    }
    warnings
}

/// The plan to remove one ACL.
#[derive(Serialize, JsonSchema)]
pub struct RemoveAcl {
    /// The ACL to remove.
    acl: AclRow,
    /// The consequences that the user may not expect.
    warnings: Vec<String>,
}

impl Action for RemoveAcl {
    const NAME: &'static str = "remove-acl";
    const TITLE: &'static str = "Remove ACL";
    const SUMMARY: &'static str = "Removes exactly one ACL.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &OF_ACL;
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<RemoveAcl, Problem> {
        let [principal, permission, operation, resource_type, resource, pattern, host] = &OF_ACL;
        let acl = Acl {
            resource_type: fields::word(resource_type, call.required(resource_type))?,
            pattern: fields::word(pattern, call.required(pattern))?,
            resource_name: fields::name(call, resource)?.unwrap_or_default().into(),
            principal: fields::name(call, principal)?.unwrap_or_default().into(),
            host: fields::name(call, host)?.unwrap_or_default().into(),
            operation: fields::word(operation, call.required(operation))?,
            permission: fields::word(permission, call.required(permission))?,
        };
        let filter = [acls::exactly(&acl)];
        if shared::list_acls(call, &filter[0]).await?.ok_or_else(shared::no_authorizer)?.is_empty() {
            return Err(Problem::not_found("There is no such ACL.").advice("Somebody may have removed it already."));
        }
        // The command for such an ACL would remove the one with the whole name.
        if (acl.resource_type, acl.pattern) == (ResourceType::Cluster, Pattern::Prefixed) {
            return Err(Problem::new(409, "The console can't remove an ACL for a prefix of the cluster's name.")
                .advice("Use the Kafka client that has added it."));
        }
        shared::check_may_alter(call).await?;
        let change = AclChange { added: &[], removed: &filter };
        let warnings = shared::found_warnings(lockouts::of_acls(&call.admin(), call.user(), &change)).await;
        Ok(RemoveAcl { acl: AclRow::of(acl), warnings })
    }

    fn command(&self, call: &Call) -> Command {
        let (acl, command) = (&self.acl.acl, call.command(&["acl", "remove"]));
        let command = match short_principal(&acl.principal) {
            Some(user) => command.option("--user", user),
            None => command.option("--principal", &acl.principal),
        };
        fields::with_resource(command.option("--do", acl.operation), acl.resource_type, &acl.resource_name)
            .flag("--prefix", acl.pattern == Pattern::Prefixed)
            .flag("--deny", acl.permission == Permission::Deny)
            .option("--host", &acl.host)
    }

    fn preview(&self) -> Html {
        html! {
            p { "The cluster loses this ACL, and no other." }
            (acl_table::plain("Removed ACL", std::slice::from_ref(&self.acl)))
            (ui::note("The change also applies to connections that are open."))
            (shared::warnings(&self.warnings))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let (admin, filter) = (call.admin(), [acls::exactly(&self.acl.acl)]);
        for (_, removed) in within(CHANGE_DEADLINE, admin.delete_acls(&filter)).await? {
            removed?;
        }
        shared::until_visible(async || Ok(admin.describe_acls(&filter[0]).await?.is_empty())).await;
        Ok(Done { message: format!("Removed the ACL: {}.", self.acl.acl), next: links::acls() })
    }
}
