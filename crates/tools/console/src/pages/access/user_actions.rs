//! The actions that add a user, set a password and remove a user. No plan contains a password.

use admin::access::{decision, users};
use admin::formatting::plural;
use client::{AclFilter, Password, RequestError, ScramUser};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::fields;
use super::shared::{self, CHANGE_DEADLINE};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, within};

const NEW_USER: Param =
    Param::new("user", "User", ParamKind::Text, "The name with which the user logs in.").required().example("alice");
const USER: Param = Param::new("user", "User", ParamKind::Fixed, "The name of the user.").required();
const PASSWORD: Param =
    Param::new("password", "Password", ParamKind::Password, "The cluster keeps only hashes, and can't show it again.")
        .required();

/// The file from which the shown commands read the password.
const PASSWORD_FILE: &str = "password.txt";

/// The plan to add a user.
#[derive(Serialize, JsonSchema)]
pub struct AddUser {
    /// The name of the user.
    user: String,
    /// The mechanisms by which the user can log in.
    mechanisms: Vec<&'static str>,
    /// The number of ACLs that name the user already; null if the cluster has no authorizer.
    acls: Option<u64>,
    /// True if the name is in `super.users`, so that the user may do everything.
    is_super_user: bool,
}

impl Action for AddUser {
    const NAME: &'static str = "add-user";
    const TITLE: &'static str = "Add user";
    const SUMMARY: &'static str = "Adds a user who logs in with a password, by SCRAM.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[NEW_USER, PASSWORD];

    async fn plan(call: &Call) -> Result<AddUser, Problem> {
        let name = admin::access::names::user_name(checked_name(call)?);
        if find(call, name).await?.is_some() {
            let exists = Problem::invalid(&NEW_USER, "This user exists already.").advice("Set a new password instead.");
            return Err(Problem { status: 409, ..exists });
        }
        users::check_new(name).map_err(|error| fields::invalid(&NEW_USER, &error))?;
        check_nodes(call, name, call.text(&PASSWORD)).await?;
        let (acls, mechanisms) = (count_acls(call, name).await?, users::new_mechanisms());
        let is_super_user = within(PART_DEADLINE, decision::is_super_user(&call.admin(), name)).await?;
        Ok(AddUser { user: name.to_owned(), mechanisms, acls, is_super_user })
    }

    fn command(&self, call: &Call) -> Command {
        password_command(call, &self.user)
    }

    fn preview(&self) -> Html {
        html! {
            p {
                "The new user " strong { (ui::name(&self.user)) } " can log in by " (self.mechanisms.join(" and ")) "."
            }
            p {
                @match self.acls {
                    None => { "The user may do everything, because the cluster has no authorizer." }
                    _ if self.is_super_user => {
                        strong { "The user may do everything, because super.users has this name." }
                    }
                    Some(0) => { "No ACL names the user yet. Add one next, to let the user produce or consume." }
                    Some(acls) => { "The user gets the permissions in " (plural(acls, "ACL")) " with this name." }
                }
            }
            (password_note())
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        set_password(call, &self.user).await?;
        Ok(Done { message: format!("Added the user {}.", self.user), next: links::users() })
    }
}

/// The plan to replace the password of a user.
#[derive(Serialize, JsonSchema)]
pub struct SetPassword {
    /// The name of the user.
    user: String,
    /// The mechanisms by which the user can log in afterwards.
    mechanisms: Vec<&'static str>,
    /// The consequences that the author of the change may not expect.
    warnings: Vec<String>,
}

impl Action for SetPassword {
    const NAME: &'static str = "set-password";
    const TITLE: &'static str = "Set password";
    const SUMMARY: &'static str = "Replaces the password of a user.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[USER, PASSWORD];

    async fn plan(call: &Call) -> Result<SetPassword, Problem> {
        let user = find(call, checked_name(call)?).await?.ok_or_else(no_such_user)?.name;
        check_nodes(call, &user, call.text(&PASSWORD)).await?;
        let warnings = shared::found_warnings(users::warnings(&call.admin(), call.user(), &[&user])).await;
        Ok(SetPassword { user, mechanisms: users::new_mechanisms(), warnings })
    }

    fn command(&self, call: &Call) -> Command {
        password_command(call, &self.user)
    }

    fn preview(&self) -> Html {
        html! {
            p {
                "The user " strong { (ui::name(&self.user)) } " gets a new password. "
                "Open connections stay open, but clients with the old password can't connect again."
            }
            (shared::warnings(&self.warnings))
            (password_note())
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        set_password(call, &self.user).await?;
        Ok(Done { message: format!("Set the password of {}.", self.user), next: links::users() })
    }
}

/// The plan to remove a user.
#[derive(Serialize, JsonSchema)]
pub struct RemoveUser {
    /// The name of the user.
    user: String,
    /// The number of ACLs that name the user, and that stay; null if the cluster has no authorizer.
    acls: Option<u64>,
    /// The consequences that the author of the change may not expect.
    warnings: Vec<String>,
    #[serde(skip)]
    stored: ScramUser,
}

impl Action for RemoveUser {
    const NAME: &'static str = "remove-user";
    const TITLE: &'static str = "Remove user";
    const SUMMARY: &'static str = "Removes the password of a user, who can't log in by SCRAM afterwards.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[USER];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<RemoveUser, Problem> {
        let name = fields::name(call, &USER)?.unwrap_or_default();
        check_nodes(call, admin::access::names::user_name(name), None).await?;
        let stored = find(call, name).await?.ok_or_else(no_such_user)?;
        let name = &*stored.name.clone();
        let warnings = shared::found_warnings(users::warnings(&call.admin(), call.user(), &[name])).await;
        Ok(RemoveUser { user: name.to_owned(), acls: count_acls(call, name).await?, warnings, stored })
    }

    fn command(&self, call: &Call) -> Command {
        call.command(&["user", "remove"]).arg(&self.user)
    }

    fn preview(&self) -> Html {
        html! {
            p {
                "The user " strong { (ui::name(&self.user)) } " can't log in any more. "
                "Ottla ends its open connections. With Apache Kafka they stay open until "
                (ui::code("connections.max.reauth.ms")) " ends them."
            }
            @if let Some(acls) = self.acls.filter(|acls| *acls > 0) {
                p { "The cluster keeps " (plural(acls, "ACL")) " with this name, for any later user who has it." }
            }
            (shared::warnings(&self.warnings))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let admin = call.admin();
        within(CHANGE_DEADLINE, users::remove(&admin, &self.stored)).await?;
        shared::until_visible(async || Ok(admin.list_scram_users().await?.iter().all(|one| one.name != self.user)))
            .await;
        Ok(Done { message: format!("Removed the user {}.", self.user), next: links::users() })
    }
}

/// Checks that clients can log in with the name and the password in the form, and returns the name.
fn checked_name(call: &Call) -> Result<&str, Problem> {
    let name = fields::name(call, &USER)?.unwrap_or_default();
    users::check_text("name", name).map_err(|error| fields::invalid(&USER, &error))?;
    let password = call.text(&PASSWORD).unwrap_or_default();
    users::check_text("password", password).map_err(|error| fields::invalid(&PASSWORD, &error))?;
    Ok(name)
}

/// Fails if a node logs in as `name`, and the cluster would refuse `password`, or with `None` the user's removal.
async fn check_nodes(call: &Call, name: &str, password: Option<&str>) -> Result<(), Problem> {
    let (admin, password) = (call.admin(), password.map(Password::new));
    match within(PART_DEADLINE, users::refusals_for_nodes(&admin, &[(name, password.as_ref())])).await?.pop() {
        Some((_, refusal)) => Err(Problem { status: 409, ..RequestError::from(refusal).into() }),
        None => Ok(()),
    }
}

/// Returns the user `name`; `None` if it has no password. Fails if the caller may not change users.
async fn find(call: &Call, name: &str) -> Result<Option<ScramUser>, Problem> {
    shared::check_may_alter(call).await?;
    let users = within(PART_DEADLINE, call.admin().list_scram_users()).await?;
    Ok(users::find(&users, name).cloned())
}

/// Returns the number of ACLs that name the user `name`; `None` if the cluster has no authorizer.
async fn count_acls(call: &Call, name: &str) -> Result<Option<u64>, Problem> {
    let filter = AclFilter { principal: Some(format!("User:{name}")), ..AclFilter::default() };
    Ok(shared::list_acls(call, &filter).await?.map(|acls| acls.len() as u64))
}

async fn set_password(call: &Call, name: &str) -> Result<(), Problem> {
    let (admin, password) = (call.admin(), Password::new(call.required(&PASSWORD)));
    within(CHANGE_DEADLINE, users::set_password(&admin, name, &password)).await?;
    shared::until_visible(async || Ok(admin.list_scram_users().await?.iter().any(|user| user.name == name))).await;
    Ok(())
}

fn password_command(call: &Call, name: &str) -> Command {
    call.command(&["user", "add"]).arg(name).option("--new-password-file", PASSWORD_FILE)
}

fn password_note() -> Html {
    ui::note(html! { "The command reads the password from the first line of " (ui::code(PASSWORD_FILE)) "." })
}

fn no_such_user() -> Problem {
    Problem::not_found("There is no user with this name and a password.")
}
