//! The actions that set and remove a quota.

use std::net::IpAddr;

use admin::access::quotas::{self, DEFAULT};
use client::{Admin, QuotaOwner, RequestError};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::fields;
use super::quotas::{QUOTAS, label, limit};
use super::shared::{self, CHANGE_DEADLINE};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, within};

const USER: Param = Param::new(
    "user",
    "User",
    ParamKind::Text,
    "The user of the clients, or * for each one without a quota of its own.",
);
const CLIENT_ID: Param = Param::new(
    "client_id",
    "Client id",
    ParamKind::Text,
    "The client id of the clients, or * for each one without a quota of its own.",
);
const IP: Param = Param::new(
    "ip",
    "IP address",
    ParamKind::Text,
    "Only for new connections, in place of a user and a client id: an address, or * for each one.",
);
const QUOTA: Param =
    Param::new("quota", "Quota", ParamKind::Choice(QUOTAS), "The use that the quota limits.").required();
const LIMIT: Param = Param::new(
    "limit",
    "Limit",
    ParamKind::Number,
    "The limit on each node, in the unit of the quota, or such as 10MB.",
)
.required()
.example("10000000");

/// The quota that a change is about.
#[derive(Serialize, JsonSchema)]
struct ChangedQuota {
    /// The clients that have the quota, in words.
    clients: String,
    /// The name of the quota.
    quota: String,
    /// The present limit; null if there is none.
    present_limit: Option<f64>,
    #[serde(skip)]
    owner: QuotaOwner,
}

/// The plan to set a quota.
#[derive(Serialize, JsonSchema)]
pub struct SetQuota {
    /// The quota to set.
    target: ChangedQuota,
    /// The new limit.
    limit: f64,
    /// The consequences that the user may not expect.
    warnings: Vec<String>,
}

impl Action for SetQuota {
    const NAME: &'static str = "set-quota";
    const TITLE: &'static str = "Set quota";
    const SUMMARY: &'static str = "Limits what the clients of a user, a client id or an IP address may use.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[USER, CLIENT_ID, IP, QUOTA, LIMIT];

    async fn plan(call: &Call) -> Result<SetQuota, Problem> {
        let limit = admin::key_value::in_base_unit(call.required(&QUOTA), call.required(&LIMIT).trim());
        let limit = limit.parse::<f64>().ok().filter(|limit| limit.is_finite() && *limit >= 0.0);
        let limit = limit.ok_or_else(|| Problem::invalid(&LIMIT, "Enter a number from 0 up."))?;
        let target = ChangedQuota::checked(call, Some(limit)).await?;
        check_names(call, &target.owner).await?;
        let warnings = quotas::warning(&target.quota, limit).into_iter().map(str::to_owned).collect();
        Ok(SetQuota { target, limit, warnings })
    }

    fn command(&self, call: &Call) -> Command {
        self.target.command(call, "set").arg(format!("{}={}", self.target.quota, self.limit))
    }

    fn preview(&self) -> Html {
        html! {
            (self.target.facts(limit(&self.target.quota, self.limit)))
            (ui::note("The limit applies at once, also to open connections."))
            (shared::warnings(&self.warnings))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        self.target.alter(&call.admin(), Some(self.limit)).await?;
        let ChangedQuota { clients, quota, .. } = self.target;
        Ok(Done { message: format!("Set {quota} to {} for {clients}.", self.limit), next: links::quotas() })
    }
}

/// The plan to remove a quota.
#[derive(Serialize, JsonSchema)]
pub struct RemoveQuota {
    /// The quota to remove.
    target: ChangedQuota,
}

impl Action for RemoveQuota {
    const NAME: &'static str = "remove-quota";
    const TITLE: &'static str = "Remove quota";
    const SUMMARY: &'static str = "Removes one quota of a user, a client id or an IP address.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[USER, CLIENT_ID, IP, QUOTA];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<RemoveQuota, Problem> {
        let target = ChangedQuota::checked(call, None).await?;
        match target.present_limit {
            Some(_) => Ok(RemoveQuota { target }),
            None => Err(Problem::not_found("These clients have no such quota.")),
        }
    }

    fn command(&self, call: &Call) -> Command {
        self.target.command(call, "remove").arg(&self.target.quota)
    }

    fn preview(&self) -> Html {
        html! {
            (self.target.facts(html! { "none" }))
            (ui::note("A less specific quota, such as one for each user, applies to these clients afterwards."))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        self.target.alter(&call.admin(), None).await?;
        let ChangedQuota { clients, quota, .. } = self.target;
        Ok(Done { message: format!("Removed {quota} for {clients}."), next: links::quotas() })
    }
}

impl ChangedQuota {
    /// Returns the quota that the form names, after the cluster has confirmed that it would accept `limit`.
    async fn checked(call: &Call, limit: Option<f64>) -> Result<ChangedQuota, Problem> {
        let admin = call.admin();
        let quota = call.required(&QUOTA);
        let typed = owner(call)?;
        let owner = match limit {
            Some(_) => quotas::meant(&typed),
            None => quotas::meant_for_removal(&typed, &within(PART_DEADLINE, admin.list_quotas()).await?),
        };

        within(PART_DEADLINE, admin.validate_quotas(&owner, &[(quota, limit)])).await?;
        let present_limit = within(PART_DEADLINE, present_limit(&admin, &owner, quota)).await?;
        Ok(ChangedQuota { clients: quotas::describe(&owner), quota: quota.to_owned(), present_limit, owner })
    }

    /// Returns `ottla quota VERB` with the options that name the clients.
    fn command(&self, call: &Call, verb: &str) -> Command {
        let with = |command: Command, (kind, name): &(String, Option<String>)| {
            command.option(&format!("--{kind}"), name.as_deref().unwrap_or(DEFAULT))
        };
        self.owner.properties.iter().fold(call.command(&["quota", verb]), with)
    }

    fn facts(&self, afterwards: Html) -> Html {
        let now = self.present_limit.map_or_else(|| html! { "none" }, |present| limit(&self.quota, present));
        ui::facts(vec![
            ("Clients", ui::name(&self.clients)),
            ("Quota", ui::text(label(&self.quota))),
            ("Limit now", now),
            ("Limit afterwards", afterwards),
        ])
    }

    /// Sets the quota to `limit`, or removes it with `None`.
    async fn alter(&self, admin: &Admin, limit: Option<f64>) -> Result<(), Problem> {
        within(CHANGE_DEADLINE, admin.alter_quotas(&self.owner, &[(self.quota.as_str(), limit)])).await?;
        shared::until_visible(async || Ok(present_limit(admin, &self.owner, &self.quota).await? == limit)).await;
        Ok(())
    }
}

/// Returns the clients that the form names, if they can have its quota.
fn owner(call: &Call) -> Result<QuotaOwner, Problem> {
    let (user, client_id, ip) = (fields::name(call, &USER)?, fields::name(call, &CLIENT_ID)?, call.text(&IP));
    let has_name = user.is_some() || client_id.is_some();
    let ip = match (call.required(&QUOTA) == "connection_creation_rate", ip) {
        (true, Some(DEFAULT | quotas::KAFKA_DEFAULT)) if !has_name => Some(DEFAULT.to_owned()),
        // The cluster lists an address in this form.
        (true, Some(ip)) if !has_name && let Ok(ip) = ip.parse::<IpAddr>() => Some(ip.to_canonical().to_string()),
        (true, _) => {
            return Err(Problem::invalid(&IP, "This quota needs an IP address or *, and no user or client id."));
        }
        (false, Some(_)) => return Err(Problem::invalid(&IP, "An IP address has only a quota for new connections.")),
        (false, None) if has_name => None,
        (false, None) => return Err(Problem::invalid(&USER, "Enter a user, a client id, or both.")),
    };
    Ok(quotas::owner([(quotas::USER, user), (quotas::CLIENT_ID, client_id), (quotas::IP, ip.as_deref())]))
}

/// Checks the names of clients that get their first quota, and blames their fields.
async fn check_names(call: &Call, owner: &QuotaOwner) -> Result<(), Problem> {
    for property in &owner.properties {
        if let Err(error) = quotas::check_new(&QuotaOwner { properties: vec![property.clone()] })
            && !within(PART_DEADLINE, call.admin().list_quotas())
                .await?
                .iter()
                .any(|one| quotas::are_same(&one.owner, owner))
        {
            return Err(fields::invalid(if property.0 == quotas::USER { &USER } else { &CLIENT_ID }, &error));
        }
    }
    Ok(())
}

/// Returns the limit that exactly these clients have for the quota `name`; `None` if they have none.
async fn present_limit(admin: &Admin, owner: &QuotaOwner, name: &str) -> Result<Option<f64>, RequestError> {
    let listed = admin.list_quotas().await?;
    let mut limits = listed.iter().filter(|one| quotas::are_same(&one.owner, owner)).flat_map(|one| &one.limits);
    Ok(limits.find(|(key, _)| key == name).map(|(_, limit)| *limit))
}
