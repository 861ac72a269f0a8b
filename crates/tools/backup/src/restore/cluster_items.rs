//! Restores what belongs to no topic: settings, quotas, users and ACLs. A restore never removes any of them.

use std::collections::{BTreeMap, HashSet};
use std::fmt;

use client::{Acl, AclFilter, Admin, Mechanism, RequestError, ScramCredential};

use super::options::RestoreOptions;
use crate::cluster_reads::{read_quotas, read_settings, settings_owner};
use crate::error::BackupError;
use crate::manifest::{ClusterState, Quota, Setting};
use crate::part::Part;

/// The largest number of ACLs that a controller creates at once.
const ACLS_PER_REQUEST: usize = 10_000;

/// An item of a backup that belongs to no topic.
#[derive(Debug)]
pub enum ClusterItem {
    /// A config of all brokers or of a group.
    Setting(Setting),
    /// A limit for some clients.
    Quota(Quota),
    /// The credential of a user for one mechanism.
    User(ScramCredential),
    /// One access rule (ACL) that a restore creates in the cluster.
    Acl(Acl),
}

/// The effect of a restore on one [`ClusterItem`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ItemAction {
    /// The cluster lacks the item, and gets it.
    Add,
    /// The cluster has the item with the same value.
    Unchanged,
    /// The cluster has the item with another value, and keeps its value. Credentials always count as different.
    Keep,
    /// The cluster has the item with another value, and gets the backup's value.
    Overwrite,
}

/// A [`ClusterItem`] with the effect of the restore on it.
#[derive(Debug)]
pub struct PlannedItem {
    /// The item in the backup.
    pub item: ClusterItem,
    /// The effect of the restore.
    pub action: ItemAction,
}

impl ClusterItem {
    /// Returns the part of the backup that the item belongs to.
    pub fn part(&self) -> Part {
        match self {
            ClusterItem::Setting(_) => Part::Settings,
            ClusterItem::Quota(_) => Part::Quotas,
            ClusterItem::User(_) => Part::Users,
            ClusterItem::Acl(_) => Part::Acls,
        }
    }
}

impl fmt::Display for ClusterItem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClusterItem::Setting(Setting { group, key, value }) => {
                write!(f, "{key}={value} for {}", settings_owner(group.as_deref()))
            }
            ClusterItem::Quota(Quota { owner, key, value }) => {
                write!(f, "{key}={value} for")?;
                owner
                    .properties
                    .iter()
                    .try_for_each(|(kind, name)| write!(f, " {kind} `{}`", name.as_deref().unwrap_or("*")))
            }
            ClusterItem::User(user) => write!(f, "the password of `{}` for {}", user.user, user.hash.mechanism_name()),
            ClusterItem::Acl(acl) => acl.fmt(f),
        }
    }
}

impl ItemAction {
    /// Returns the name of the action in the output of commands.
    pub fn name(self) -> &'static str {
        match self {
            ItemAction::Add => "add",
            ItemAction::Unchanged => "unchanged",
            ItemAction::Keep => "keep",
            ItemAction::Overwrite => "overwrite",
        }
    }

    /// Returns the action for an item. `is_equal` is `None` if the cluster lacks the item.
    fn of(is_equal: Option<bool>, options: &RestoreOptions) -> ItemAction {
        match is_equal {
            None => ItemAction::Add,
            Some(true) => ItemAction::Unchanged,
            Some(false) if options.overwrite => ItemAction::Overwrite,
            Some(false) => ItemAction::Keep,
        }
    }
}

/// Compares `state` with the cluster, and checks that the cluster would take the settings.
pub async fn plan(
    admin: &Admin,
    state: ClusterState,
    options: &RestoreOptions,
) -> Result<Vec<PlannedItem>, BackupError> {
    let ClusterState { settings, quotas, users, acls } = state;
    let mut items = Vec::new();
    let mut add = |item, is_equal| items.push(PlannedItem { item, action: ItemAction::of(is_equal, options) });
    if options.has(Part::Settings) {
        for of_owner in settings.chunk_by(|a, b| a.group == b.group) {
            let present = read_settings(admin, of_owner[0].group.as_deref()).await;
            let present = present.map_err(BackupError::of_part(Part::Settings))?;
            for setting in of_owner {
                let same_key = present.iter().find(|other| other.key == setting.key);
                add(ClusterItem::Setting(setting.clone()), same_key.map(|other| other == setting));
            }
        }
    }
    if options.has(Part::Quotas) && !quotas.is_empty() {
        let present = read_quotas(admin).await.map_err(BackupError::of_part(Part::Quotas))?;
        let present: BTreeMap<_, _> = present.iter().map(|quota| ((&quota.owner, &quota.key), quota.value)).collect();
        for quota in &quotas {
            let is_equal = present.get(&(&quota.owner, &quota.key)).map(|value| *value == quota.value);
            add(ClusterItem::Quota(quota.clone()), is_equal);
        }
    }
    if options.has(Part::Users) && !users.is_empty() {
        let listed = admin.list_scram_users().await.map_err(BackupError::of_part(Part::Users))?;
        let mut present = HashSet::new();
        for user in &listed {
            present.extend(user.credentials.iter().map(|info| (user.name.as_str(), info.mechanism)));
        }
        for user in &users {
            let exists = present.contains(&(user.user.as_str(), Mechanism::Scram(user.hash)));
            add(ClusterItem::User(user.clone()), exists.then_some(false));
        }
    }
    if options.has(Part::Acls) && !acls.is_empty() {
        // A cluster without an authorizer refuses. It would show the topics to everybody.
        let present = admin.describe_acls(&AclFilter::default()).await.map_err(BackupError::of_part(Part::Acls))?;
        let present: HashSet<Acl> = present.into_iter().collect();
        for acl in acls {
            let is_equal = present.contains(&acl).then_some(true);
            add(ClusterItem::Acl(acl), is_equal);
        }
    }
    keep_users_of_nodes(admin, &mut items).await.map_err(BackupError::of_part(Part::Users))?;
    for (group, changes) in &Changes::of(&items).settings {
        admin.validate_configs(&settings_owner(*group), changes).await.map_err(BackupError::of_part(Part::Settings))?;
    }
    Ok(items)
}

/// Keeps the credentials of the users as whom nodes log in, which the cluster would refuse to overwrite.
async fn keep_users_of_nodes(admin: &Admin, items: &mut [PlannedItem]) -> Result<(), RequestError> {
    let replaced = Changes::of(items).replaced_users;
    let mut names: Vec<&str> = replaced.iter().map(|credential| credential.user.as_str()).collect();
    names.dedup();
    let protected = admin.protected_scram_users(&names).await?;
    for planned in items.iter_mut().filter(|planned| planned.action == ItemAction::Overwrite) {
        if matches!(&planned.item, ClusterItem::User(one) if protected.iter().any(|(name, _)| *name == one.user)) {
            planned.action = ItemAction::Keep;
        }
    }
    Ok(())
}

/// Stores the items that are added or overwritten.
pub async fn store(admin: &Admin, items: &[PlannedItem]) -> Result<(), BackupError> {
    let Changes { settings, quotas, new_users, replaced_users, acls } = Changes::of(items);
    for (group, changes) in &settings {
        admin.alter_configs(&settings_owner(*group), changes).await.map_err(BackupError::of_part(Part::Settings))?;
    }
    for Quota { owner, key, value } in quotas {
        admin.alter_quotas(owner, &[(key, Some(*value))]).await.map_err(BackupError::of_part(Part::Quotas))?;
    }
    admin.import_scram_credentials(&new_users, false).await.map_err(BackupError::of_part(Part::Users))?;
    // Passwords and ACLs come last, because they may lock out the user who restores.
    admin.import_scram_credentials(&replaced_users, true).await.map_err(BackupError::of_part(Part::Users))?;
    store_acls(admin, &acls).await.map_err(BackupError::of_part(Part::Acls))
}

async fn store_acls(admin: &Admin, acls: &[Acl]) -> Result<(), RequestError> {
    for acls in acls.chunks(ACLS_PER_REQUEST) {
        admin.create_acls(acls).await?.into_iter().try_for_each(|(_, outcome)| outcome)?;
    }
    Ok(())
}

/// The keys of configs with their new values, as requests take them.
type ConfigChanges = Vec<(String, Option<String>)>;

/// The items that change the cluster, in the form of their requests.
#[derive(Default)]
struct Changes<'i> {
    /// The configs by group; `None` stands for all brokers.
    settings: BTreeMap<Option<&'i str>, ConfigChanges>,
    quotas: Vec<&'i Quota>,
    new_users: Vec<ScramCredential>,
    replaced_users: Vec<ScramCredential>,
    acls: Vec<Acl>,
}

impl<'i> Changes<'i> {
    fn of(items: &'i [PlannedItem]) -> Changes<'i> {
        let mut changes = Changes::default();
        for PlannedItem { item, action } in items {
            match (item, action) {
                (_, ItemAction::Unchanged | ItemAction::Keep) => {}
                (ClusterItem::Setting(Setting { group, key, value }), _) => {
                    changes.settings.entry(group.as_deref()).or_default().push((key.clone(), Some(value.clone())));
                }
                (ClusterItem::Quota(quota), _) => changes.quotas.push(quota),
                (ClusterItem::User(user), ItemAction::Add) => changes.new_users.push(user.clone()),
                (ClusterItem::User(user), ItemAction::Overwrite) => changes.replaced_users.push(user.clone()),
                (ClusterItem::Acl(acl), _) => changes.acls.push(acl.clone()),
            }
        }
        changes
    }
}
