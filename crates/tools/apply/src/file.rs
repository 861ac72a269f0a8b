//! The format of the files, which docs/reference/apply.md describes.

mod fields;
#[cfg(test)]
mod tests;
mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use admin::access::names::{self, NameKind, Reach, user_name};
use admin::access::{acls, quotas};
use admin::topics::rules;
use client::{Acl, Operation, Pattern, Permission, ResourceType};
use config::text_encoding::{decode_with_comments, is_hash_comment};
use record::topic_name::{check_topic_name, is_internal_topic};

use crate::config_values::{self, MARKS, rule_keys};
use crate::ownership::{Claim, Kind};
use crate::wanted::{FileError, Location, PasswordSource, Rule, Settings, Wanted, WantedTopic, WantedUser};
use yaml::{Content, Node};

/// The keys that name the clients of a quota, each with its type in the protocol, sorted by type.
pub(crate) const OWNER_KEYS: [(&str, &str); 3] =
    [("client_id", quotas::CLIENT_ID), ("ip", quotas::IP), ("user", quotas::USER)];
/// The largest number of ACLs in all files. An entry multiplies its resources by its operations.
const ACLS_MAX: usize = 1_000_000;

type EntryReader = fn(&mut Wanted, &Node) -> Result<(), FileError>;
const SECTIONS: [(&str, EntryReader); 7] = [
    ("owns", claim),
    ("topics", topic),
    ("users", user),
    ("acls", acl),
    ("quotas", quota),
    ("groups", group),
    ("rules", topic_rule),
];

/// Adds the entries of the file at `path`, whose content is `bytes`, to `wanted`.
///
/// # Errors
/// The file is invalid or empty, or names something that `wanted` has already.
pub fn read(wanted: &mut Wanted, path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    let at = |line| Location { file: path.into(), line };
    let text = decode_with_comments(bytes, is_hash_comment).map_err(|error| at(error.line).error(error.reason))?;
    let documents = yaml::documents(path, &text)?;
    // A failed program before a pipe leaves no input, which must not count as a success.
    if documents.is_empty() {
        return Err(at(1).error("the file is empty; write `{}` if it is to name nothing"));
    }
    for document in documents {
        document.check_keys(&SECTIONS.map(|(key, _)| key))?;
        for (key, read_entry) in SECTIONS {
            let entries = document.field(key).map(Node::items).transpose()?.unwrap_or_default();
            entries.iter().try_for_each(|entry| read_entry(wanted, entry))?;
        }
    }
    Ok(())
}

fn claim(wanted: &mut Wanted, entry: &Node) -> Result<(), FileError> {
    entry.check_keys(&["topic", "group", "user", "cluster", "prefix", "verbatim"])?;
    let mut claims = Vec::from_iter(entry.flag("cluster")?.then_some(Claim::Cluster));
    let is_prefix = entry.flag("prefix")?;
    for (key, kind) in [("topic", Kind::Topic), ("group", Kind::Group), ("user", Kind::User)] {
        for node in entry.field(key).map(Node::one_or_many).unwrap_or_default() {
            let name = if entry.flag("verbatim")? { name(node)? } else { owned_name(node, kind, is_prefix)? };
            claims.push(if is_prefix {
                Claim::Prefix(kind, name.to_owned())
            } else {
                Claim::Name(kind, name.to_owned())
            });
        }
    }
    if claims.is_empty() {
        return Err(entry.location.error("an entry of `owns` needs `topic`, `group`, `user` or `cluster: true`"));
    }
    wanted.owns.0.extend(claims.into_iter().map(|claim| (entry.location.clone(), claim)));
    Ok(())
}

/// Returns the name in an entry of `owns`. Refuses one that would own nothing, because its check would always pass.
fn owned_name(node: &Node, kind: Kind, is_prefix: bool) -> Result<&str, FileError> {
    let text = name(node)?;
    if text.ends_with('*') {
        return Err(node.location.error("`*` is no wildcard here; use `prefix: true` or `cluster: true`"));
    }

    let (name_kind, name) = match kind {
        Kind::Topic => (NameKind::Topic, text),
        Kind::Group => (NameKind::Group, text),
        Kind::User => (NameKind::User, user_name(text)),
    };
    let reach = if is_prefix { Reach::Prefix } else { Reach::One };
    names::check(name_kind, name, reach).map_err(|error| node.location.error(error))?;
    Ok(name)
}

fn topic(wanted: &mut Wanted, entry: &Node) -> Result<(), FileError> {
    entry.check_keys(&["name", "partitions", "replication_factor", "configs", "unset", "delete"])?;
    entry.required("name")?.parse(check_topic_name)?;
    let name = name(entry.required("name")?)?;
    if is_internal_topic(name) {
        return Err(entry.location.error(format!("`{name}` is an internal topic, which the cluster manages")));
    }
    let topic = WantedTopic {
        partitions: entry.count("partitions", i32::MAX)?,
        replication_factor: entry.count("replication_factor", i16::MAX)?,
        configs: configs(entry)?,
    };
    insert(&mut wanted.topics, name.to_owned(), entry, (!entry.flag("delete")?).then_some(topic))
}

fn user(wanted: &mut Wanted, entry: &Node) -> Result<(), FileError> {
    entry.check_keys(&["name", "password", "delete", "verbatim"])?;
    let typed = name(entry.required("name")?)?;
    let name = if entry.flag("verbatim")? { typed } else { user_name(typed) };
    let user = WantedUser { password: entry.field("password").map(password_source).transpose()? };
    wanted.verbatim.extend(entry.flag("verbatim")?.then(|| Rule::User(name.to_owned())));
    insert(&mut wanted.users, name.to_owned(), entry, (!entry.flag("delete")?).then_some(user))
}

fn password_source(node: &Node) -> Result<PasswordSource, FileError> {
    match node.pairs().unwrap_or_default()[..] {
        [("env", variable)] => Ok(PasswordSource::Variable(name(variable)?.to_owned())),
        [("file", path)] => {
            let folder = node.location.file.parent().filter(|folder| !folder.as_os_str().is_empty());
            Ok(PasswordSource::File(folder.unwrap_or(Path::new(".")).join(name(path)?)))
        }
        _ => {
            Err(node.location.error("expected `password: {file: PATH}` or `password: {env: NAME}`, never the password"))
        }
    }
}

fn acl(wanted: &mut Wanted, entry: &Node) -> Result<(), FileError> {
    let resource_keys: Vec<&str> = ResourceType::EACH.iter().copied().map(resource_key).collect();
    let other_keys = ["user", "principal", "operations", "prefix", "deny", "host", "delete", "verbatim"];
    entry.check_keys(&[&other_keys[..], &resource_keys].concat())?;
    let named = ResourceType::EACH.iter().filter_map(|kind| Some((*kind, entry.field(resource_key(*kind))?)));
    let (resource_type, names) = match named.collect::<Vec<_>>()[..] {
        [(ResourceType::Cluster, _)] if entry.flag("cluster")? => (ResourceType::Cluster, vec![acls::CLUSTER_NAME]),
        [(kind, names)] if kind != ResourceType::Cluster => {
            (kind, names.one_or_many().iter().map(name).collect::<Result<_, _>>()?)
        }
        _ => return Err(entry.location.error(format!("an ACL needs exactly one of: {}", resource_keys.join(", ")))),
    };
    let principal = match (entry.field("user"), entry.field("principal")) {
        (Some(user), None) => user.parse(acls::principal)?,
        (None, Some(principal)) if principal.text()?.contains(':') => principal.text()?.to_owned(),
        _ => return Err(entry.location.error("an ACL needs either `user: NAME` or `principal: TYPE:NAME`")),
    };
    let operations = entry.required("operations")?.one_or_many().iter().map(|one| one.parse(str::parse::<Operation>));
    let operations = operations.collect::<Result<BTreeSet<_>, _>>()?;
    match names.len() * operations.len() {
        0 => return Err(entry.location.error("an ACL needs at least one resource and one operation")),
        _ if principal.len() > yaml::TEXT_BYTES_MAX => return Err(yaml::too_long(&entry.location)),
        count if wanted.acls.len() + count > ACLS_MAX => {
            return Err(entry.location.error(format!("there are more than {ACLS_MAX} ACLs")));
        }
        _ => {}
    }
    let mut acl = Acl {
        resource_type,
        pattern: if entry.flag("prefix")? { Pattern::Prefixed } else { Pattern::Literal },
        resource_name: "".into(),
        principal: principal.into(),
        host: entry.field("host").map_or(Ok("*"), Node::text)?.into(),
        operation: Operation::All,
        permission: if entry.flag("deny")? { Permission::Deny } else { Permission::Allow },
    };
    let (exists, is_verbatim) = (!entry.flag("delete")?, entry.flag("verbatim")?);
    for name in names {
        acl.resource_name = name.into();
        for &operation in &operations {
            wanted.verbatim.extend(is_verbatim.then(|| Rule::Acl(Acl { operation, ..acl.clone() })));
            // Two teams may need the same ACL, so only a contradiction is an error.
            let slot = wanted.acls.entry(Acl { operation, ..acl.clone() });
            let (first, exists_there) = slot.or_insert((entry.location.clone(), exists));
            if *exists_there != exists {
                return Err(entry.location.error(format!("this entry and {first} add and delete the same ACL")));
            }
        }
    }
    Ok(())
}

/// Returns the key that names a resource of the type `kind` in an ACL.
pub(crate) fn resource_key(kind: ResourceType) -> &'static str {
    match kind {
        ResourceType::TransactionalId => "transactional_id",
        ResourceType::DelegationToken => "delegation_token",
        ResourceType::User => "user_principal",
        ResourceType::Topic | ResourceType::Group | ResourceType::Cluster => kind.name(),
    }
}

fn quota(wanted: &mut Wanted, entry: &Node) -> Result<(), FileError> {
    entry.check_keys(&["user", "client_id", "ip", "limits", "unset", "verbatim"])?;
    let [client_id, ip, user] =
        OWNER_KEYS.map(|(key, kind)| entry.field(key).map(Node::text).transpose().map(|name| (kind, name)));
    let typed = quotas::owner([client_id?, ip?, user?]);
    let owner = if entry.flag("verbatim")? { typed } else { quotas::meant(&typed) };
    if owner.properties.is_empty() {
        return Err(entry.location.error("a quota needs `user`, `client_id` or `ip`"));
    }
    let limit = |key: &str, text: &str| {
        let number = admin::key_value::in_base_unit(key, text).parse().ok();
        number.filter(|limit: &f64| limit.is_finite()).ok_or("expected a number")
    };
    wanted.verbatim.extend(entry.flag("verbatim")?.then(|| Rule::Quota(owner.clone())));
    insert(
        &mut wanted.quotas,
        owner,
        entry,
        settings(entry, "limits", |key, node| node.parse(|text| limit(key, text)))?,
    )
}

fn group(wanted: &mut Wanted, entry: &Node) -> Result<(), FileError> {
    entry.check_keys(&["name", "configs", "unset", "verbatim"])?;
    let name = name(entry.required("name")?)?;
    wanted.verbatim.extend(entry.flag("verbatim")?.then(|| Rule::Group(name.to_owned())));
    insert(&mut wanted.groups, name.to_owned(), entry, configs(entry)?)
}

fn topic_rule(wanted: &mut Wanted, entry: &Node) -> Result<(), FileError> {
    entry.check_keys(&["name", "check", "message", "delete"])?;
    let (name, mut values) = (name(entry.required("name")?)?, [None, None]);
    if !entry.flag("delete")? {
        entry.required("check")?.parse(|check| rules::check_new(name, check))?;
        values = [Some(entry.required("check")?.text()?.trim()), entry.field("message").map(Node::text).transpose()?];
    }
    let settings = rule_keys(name).into_iter().zip(values.map(|value| value.map(str::to_owned)));
    insert(&mut wanted.topic_rules, name.to_owned(), entry, settings.collect())
}

fn name(node: &Node) -> Result<&str, FileError> {
    Some(node.text()?).filter(|name| !name.is_empty()).ok_or_else(|| node.location.error("the name is empty"))
}

fn configs(entry: &Node) -> Result<Settings<String>, FileError> {
    let configs = settings(entry, "configs", |key, node| {
        let value = node.one_or_many().iter().map(Node::text).collect::<Result<Vec<_>, _>>()?.join(",");
        let fits = value.len() <= yaml::TEXT_BYTES_MAX;
        fits.then(|| config_values::for_broker(key, &value)).ok_or_else(|| yaml::too_long(&node.location))
    })?;
    match MARKS.iter().find(|mark| configs.contains_key(**mark)) {
        Some(mark) => Err(entry.location.error(format!("only backups and restores change `{mark}`"))),
        None => Ok(configs),
    }
}

/// Returns the values in the map `field` of an entry, and `None` for each key in its list `unset`.
fn settings<T>(
    entry: &Node,
    field: &str,
    value: impl Fn(&str, &Node) -> Result<T, FileError>,
) -> Result<Settings<T>, FileError> {
    let mut settings = Settings::new();
    for (key, node) in entry.field(field).map(Node::pairs).transpose()?.unwrap_or_default() {
        // An empty variable of a template must not reset a retention.
        if matches!(node.content, Content::Null) {
            let key = yaml::shown_key(key);
            return Err(node.location.error(format!("{key} has no value; to remove it, list it under `unset`")));
        }
        settings.insert(key.to_owned(), Some(value(key, node)?));
    }
    for node in entry.field("unset").map(Node::one_or_many).unwrap_or_default() {
        let key = node.text()?;
        if settings.insert(key.to_owned(), None).flatten().is_some() {
            return Err(node.location.error(format!("`{key}` is both set and unset")));
        }
    }
    Ok(settings)
}

fn insert<K: Ord, V>(all: &mut BTreeMap<K, (Location, V)>, key: K, entry: &Node, value: V) -> Result<(), FileError> {
    match all.insert(key, (entry.location.clone(), value)) {
        Some((first, _)) => Err(entry.location.error(format!("duplicate entry; the first is at {first}"))),
        None => Ok(()),
    }
}
