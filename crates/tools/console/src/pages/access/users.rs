//! The page of users: who can log in, and who has ACLs.

use std::collections::BTreeMap;

use admin::access::acls::{EVERYBODY, short_principal};
use admin::access::users;
use client::AclFilter;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::shared;
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Problem, Url, within};

const SEARCH: Param = Param::new("search", "Search", ParamKind::Text, "Only the users whose names contain this text.");

/// The users who have a password in the cluster metadata, those whom an ACL names, and the user of the request.
#[derive(Serialize, JsonSchema)]
pub struct UsersView {
    /// `false` if the cluster has no authorizer, so that everybody may do everything.
    has_authorizer: bool,
    /// The users on this page of the list, sorted by name.
    users: Vec<UserRow>,
    /// The place of this page in the list.
    paging: Paging,
}

/// One user.
#[derive(Default, Serialize, JsonSchema)]
struct UserRow {
    /// The name of the user.
    name: String,
    /// The SCRAM mechanisms by which the user can log in; empty without a password in the cluster metadata.
    mechanisms: Vec<&'static str>,
    /// The number of ACLs that name the user.
    acls: u64,
}

impl View for UsersView {
    const PATH: &'static str = "/users";
    const SUMMARY: &'static str = "The users who log in by SCRAM, and those whom ACLs name.";
    const SECTION: Section = Section::Access;
    const PARAMS: &'static [Param] = &[SEARCH, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<UsersView, Problem> {
        let (admin, every_acl) = (call.admin(), AclFilter::default());
        let (with_passwords, acls) =
            tokio::try_join!(within(PART_DEADLINE, admin.list_scram_users()), shared::list_acls(call, &every_acl))
                .map_err(|problem| problem.needing("Describe on the cluster"))?;
        let mut by_name: BTreeMap<&str, UserRow> = BTreeMap::new();
        for user in &with_passwords {
            by_name.entry(&user.name).or_default().mechanisms = users::mechanisms(user);
        }
        let principals = acls.iter().flatten().map(|acl| &*acl.principal).filter(|principal| *principal != EVERYBODY);
        for name in principals.filter_map(|principal| principal.strip_prefix("User:")) {
            by_name.entry(name).or_default().acls += 1;
        }
        // The first administrator is often only in the settings of the nodes.
        if let Some(own) = call.user() {
            by_name.entry(own).or_default();
        }
        let search = call.text(&SEARCH).unwrap_or_default().to_lowercase();
        let found = by_name.into_iter().filter(|(name, _)| name.to_lowercase().contains(&search));
        let (users, paging) =
            ui::paged(call, found.map(|(name, row)| UserRow { name: name.to_owned(), ..row }).collect())?;
        Ok(UsersView { has_authorizer: acls.is_some(), users, paging })
    }

    fn page(&self, call: &Call) -> Page {
        let (search, add) = (call.text(&SEARCH), Url::action("add-user"));
        let columns = [Column::text("User"), Column::text("Password"), Column::number("ACLs"), Column::buttons()];
        let body = html! {
            (shared::open_cluster(call, Some(self.has_authorizer)))
            @if self.has_authorizer && call.user().is_none() { (without_login()) }
            @if search.is_some() || !self.users.is_empty() { (ui::filters(call, &[SEARCH], "Search")) }
            @if !self.users.is_empty() {
                (ui::table("Users", &columns, self.users.iter().map(|user| user.cells(call)).collect()))
                (ui::pager(call, &self.paging))
            } @else if search.is_some() {
                (ui::empty("No user matches", ui::button("Add this user", add.clone().with_some("user", search))))
            } @else {
                (ui::empty("There are no users yet", html! {
                    p { "Make a user for each person and application. The cluster keeps only hashes of the passwords." }
                    (ui::button("Add the first user", add.clone()))
                }))
            }
            (ui::note("Users of certificates, tokens and node settings appear here once an ACL names them."))
        };
        let page = shared::page("Users", "Who can log in", body);
        page.actions(ui::primary_button("Add user", add)).command(call.command(&["user", "list"]))
    }
}

impl UserRow {
    fn cells(&self, call: &Call) -> Vec<Html> {
        let principal = format!("User:{}", self.name);
        let action = |name: &str| Url::action(name).with("user", &self.name);
        let acls = links::acls().with_some("user", short_principal(&principal));
        vec![
            html! {
                (ui::name(&self.name))
                @if call.user() == Some(self.name.as_str()) { " " (ui::badge(Tone::Neutral, "You")) }
            },
            html! {
                @if self.mechanisms.is_empty() { span.muted { "not stored" } } @else { (self.mechanisms.join(", ")) }
            },
            html! { @if self.acls == 0 { (ui::dash()) } @else { (ui::link(&self.acls.to_string(), acls)) } },
            html! {
                (ui::button("Connections", links::clients().with("user", &principal)))
                @if !self.mechanisms.is_empty() {
                    (ui::button("Set password", action("set-password")))
                    (ui::danger_button("Remove", action("remove-user")))
                }
            },
        ]
    }
}

/// Returns the notice for a console that reaches a cluster with ACLs without a user's name.
fn without_login() -> Html {
    let advice = html! { "Passwords count at listeners with SASL, as with " (ui::code("ottla serve --login")) "." };
    let message = "There is no login here. To ACLs, all clients without a login or a certificate are ANONYMOUS.";
    ui::callout(Tone::Neutral, message, Some(advice))
}
