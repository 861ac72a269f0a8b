//! The clients that have a quota, in the form in which people name them.

use client::{QuotaOwner, Quotas};

use super::names::{self, NameKind, Reach};
use crate::invalid_input::InvalidInput;

/// The name that stands for all clients without a quota of their own.
pub const DEFAULT: &str = "*";
/// The name with which Kafka's tools print [`DEFAULT`].
pub const KAFKA_DEFAULT: &str = "<default>";
/// The type of the property for the user of a client.
pub const USER: &str = "user";
/// The type of the property for the client id.
pub const CLIENT_ID: &str = "client-id";
/// The type of the property for the address of a client.
pub const IP: &str = "ip";

/// Returns the clients that a person means by the `typed` ones: `User:alice` is alice, and `<default>` is [`DEFAULT`].
pub fn meant(typed: &QuotaOwner) -> QuotaOwner {
    let mut owner = typed.clone();
    for (kind, name) in &mut owner.properties {
        let Some(text) = name.as_deref() else { continue };
        let text = if kind == USER { names::user_name(text) } else { text };
        *name = if matches!(text, DEFAULT | KAFKA_DEFAULT) { None } else { Some(text.to_owned()) };
    }
    owner
}

/// Returns the clients whose quota a person wants to remove. A quota among the `listed` ones that has the `typed` names
/// as they are goes first, or nothing could remove it.
pub fn meant_for_removal(typed: &QuotaOwner, listed: &[Quotas]) -> QuotaOwner {
    if listed.iter().any(|quotas| are_same(&quotas.owner, typed)) { typed.clone() } else { meant(typed) }
}

/// Returns the clients with these properties, each a type and a name or [`DEFAULT`]. Leaves out those without a name.
pub fn owner(properties: [(&str, Option<&str>); 3]) -> QuotaOwner {
    let named = properties.into_iter().filter_map(|(kind, name)| Some((kind, name?)));
    let property = |(kind, name): (&str, &str)| (kind.to_owned(), (name != DEFAULT).then(|| name.to_owned()));
    QuotaOwner { properties: named.map(property).collect() }
}

/// Returns the name that `owner` has for the property of the type `kind`, or [`DEFAULT`]; `None` without the property.
pub fn property<'o>(owner: &'o QuotaOwner, kind: &str) -> Option<&'o str> {
    let (_, name) = owner.properties.iter().find(|(own, _)| own == kind)?;
    Some(name.as_deref().unwrap_or(DEFAULT))
}

/// Checks the names of clients that get their first quota. Brokers check an IP address themselves.
///
/// # Errors
/// The user or the client id is plainly mistyped.
pub fn check_new(owner: &QuotaOwner) -> Result<(), InvalidInput> {
    if owner.properties.iter().any(|(_, name)| name.as_deref() == Some(KAFKA_DEFAULT)) {
        return Err(names::mistyped("name", KAFKA_DEFAULT, DEFAULT));
    }
    [(USER, NameKind::User), (CLIENT_ID, NameKind::ClientId)].into_iter().try_for_each(|(key, kind)| {
        property(owner, key).map_or(Ok(()), |name| names::check(kind, name, Reach::OneOrAll))
    })
}

/// Returns whether `a` and `b` are the same clients. Brokers list the properties in any order.
pub fn are_same(a: &QuotaOwner, b: &QuotaOwner) -> bool {
    a.properties.len() == b.properties.len() && a.properties.iter().all(|one| b.properties.contains(one))
}

/// Returns the clients in words, such as `user alice, each client-id`.
pub fn describe(owner: &QuotaOwner) -> String {
    let property = |(kind, name): &(String, Option<String>)| match name {
        Some(name) => format!("{kind} {name}"),
        None => format!("each {kind}"),
    };
    owner.properties.iter().map(property).collect::<Vec<_>>().join(", ")
}

/// Returns a warning if `limit` for the quota `name` all but shuts its clients out.
pub fn warning(name: &str, limit: f64) -> Option<&'static str> {
    match name {
        _ if limit >= 1.0 => None,
        "connection_creation_rate" => Some(
            "This limit refuses new connections from these addresses, also those of nodes and your own. You may be \
             unable to connect and remove it.",
        ),
        "request_percentage" => Some(
            "With less than 1 % of a core, busy clients pause for up to ten seconds at a time. That includes the tools \
             with which you would remove the limit, if they are among these clients.",
        ),
        "producer_byte_rate" | "consumer_byte_rate" => Some("This limit stops the records of these clients."),
        _ => None,
    }
}
