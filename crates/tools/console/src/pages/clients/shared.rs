//! The filters, the tabs and the report on silent nodes that both pages about clients have.

use std::net::IpAddr;
use std::time::Duration;

use admin::access::names::user_name;
use client::BrokerId;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::ui::{self, Tab, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem};

/// The time for which the response of one node is awaited.
pub const NODE_TIMEOUT: Duration = Duration::from_secs(2);
/// The time in which a page must have the list of nodes and their responses, beyond a measurement.
pub const DEADLINE: Duration = Duration::from_secs(5);

/// The filter for a user.
pub const USER: Param =
    Param::new("user", "User", ParamKind::Text, "Only clients that have logged in as this user, or tried to.");
/// The filter for a client id.
pub const CLIENT_ID: Param = Param::new("client_id", "Client id", ParamKind::Text, "Only clients with this client id.");
/// The filter for an address.
pub const HOST: Param = Param::new("host", "IP address", ParamKind::Text, "Only clients from this IP address.");
/// The filter for a topic.
pub const TOPIC: Param =
    Param::new("topic", "Topic", ParamKind::Text, "Only clients that have used this topic, or tried to.");
/// The filter for a group.
pub const GROUP: Param =
    Param::new("group", "Group", ParamKind::Text, "Only clients that have used this group, or tried to.");
/// The filter for a node.
pub const NODE: Param = Param::new("node", "Node", ParamKind::Integer, "Only clients of the node with this id.");

/// A node of which a list has nothing.
#[derive(Serialize, JsonSchema)]
pub struct UnknownClientsNode {
    /// The id of the node.
    pub node: i32,
    /// The reason why the list has nothing of the node.
    pub problem: Problem,
}

/// Returns the value of [`USER`].
pub fn user(call: &Call) -> Option<String> {
    call.text(&USER).map(|user| user_name(user).to_owned())
}

/// Returns the value of [`HOST`].
pub fn host(call: &Call) -> Result<Option<IpAddr>, Problem> {
    let host = call.text(&HOST).map(|host| host.trim().parse()).transpose();
    host.map_err(|_| Problem::invalid(&HOST, "Enter an IP address, such as 10.0.0.7."))
}

/// Returns the value of [`NODE`].
pub fn node(call: &Call) -> Result<Option<BrokerId>, Problem> {
    Ok(call.number(&NODE)?.map(BrokerId))
}

/// Returns `ottla clients` with the filters that both pages have.
pub fn command(call: &Call) -> Command {
    let options = [("--user", USER), ("--ip", HOST), ("--topic", TOPIC), ("--group", GROUP), ("--node", NODE)];
    let command = call.command(&["clients"]);
    options.iter().fold(command, |command, (name, param)| command.option_some(name, call.text(param)))
}

/// Returns the tabs of the section, of which the one with the label `current` is chosen.
pub fn tabs(current: &str) -> Vec<Tab> {
    let tabs = [("Connections", links::clients()), ("Refusals", links::refusals())];
    tabs.into_iter().map(|(label, url)| Tab { label, url, is_current: label == current }).collect()
}

/// Fails if no node has responded, so that a denial or a silent cluster doesn't look like an empty list. A cluster
/// whose nodes all lack the request is no failure, because the page explains it.
pub fn check_any_known(unknown: &[UnknownClientsNode], has_known: bool) -> Result<(), Problem> {
    let failed = unknown.iter().find(|one| one.problem.status != 501).filter(|_| !has_known);
    failed.map_or(Ok(()), |one| Err(one.problem.clone()))
}

/// Returns a message for each node whose `what`, such as "clients", are unknown.
pub fn unknown_nodes(what: &str, nodes: &[UnknownClientsNode]) -> Html {
    html! {
        @for UnknownClientsNode { node, problem } in nodes {
            @let message = html! {
                "The " (what) " of " (ui::link(&format!("node {node}"), links::node(*node))) " are unknown. "
                (ui::text(&problem.message))
            };
            (ui::callout(Tone::Unknown, message, problem.advice.as_deref().map(ui::prose)))
        }
    }
}
