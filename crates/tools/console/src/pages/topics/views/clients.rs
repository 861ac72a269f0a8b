//! The clients of a topic: who writes, who reads, and how far behind the groups are.

use std::time::Duration;

use admin::formatting::plural;
use client::{ClientConnection, TopicUse};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::frame::topic_page;
use crate::links;
use crate::pages::topics::findings::UnknownFigures;
use crate::pages::topics::lookup::{self, TOPIC};
use crate::pages::topics::usage::{self, TopicGroup};
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, Param, Problem};

/// The time for which a closed connection is still shown, so that a producer which runs briefly appears too.
const CLOSED_WITHIN: Duration = Duration::from_secs(300);
/// The largest number of connections in one list.
const CONNECTIONS_MAX: usize = 50;

/// The groups and the connections that use a topic. Connections count until five minutes after their end.
#[derive(Serialize, JsonSchema)]
pub struct TopicClients {
    /// The name of the topic.
    name: String,
    /// One page of the groups that read the topic, the largest lag first.
    groups: Vec<TopicGroup>,
    /// The place of this page among all groups of the topic.
    paging: Paging,
    /// The reasons why groups may be missing, or their lag null.
    unknown_groups: UnknownFigures,
    /// The connections that have written to the topic.
    writers: TopicConnections,
    /// The connections that have fetched from the topic.
    readers: TopicConnections,
    /// The other connections whose latest error is about the topic.
    failing: TopicConnections,
    /// The reasons why connections may be missing.
    unknown_connections: UnknownFigures,
}

/// The connections that use a topic in one way.
#[derive(Default, Serialize, JsonSchema)]
struct TopicConnections {
    /// The number of such connections.
    total: u64,
    /// The busiest 50 connections, the open ones first.
    connections: Vec<TopicConnection>,
}

/// A connection of a client that uses a topic.
#[derive(Serialize, JsonSchema)]
struct TopicConnection {
    /// The client id.
    client_id: String,
    /// The user as whom the client has logged in.
    user: String,
    /// The address from which the client has connected.
    host: String,
    /// The name and the version of the client's software; empty if the client hasn't sent them.
    software: String,
    /// The node that has the connection.
    node: i32,
    /// `true` if the connection has ended.
    closed: bool,
    /// The bytes that the client has written to the topic, or in the list of readers has read, on this connection.
    transferred_bytes: u64,
    /// The time at which the client last used the topic.
    last_use_ms: Option<i64>,
    /// Kafka's name of the connection's latest error, if that is about the topic.
    last_error: Option<String>,
}

impl View for TopicClients {
    const PATH: &'static str = "/topics/{topic}/clients";
    const SUMMARY: &'static str = "Lists the connections that write and read a topic, and its groups with their lag.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<TopicClients, Problem> {
        let name = lookup::topic(call).await?.name;
        let ((groups, unknown_groups), (connections, unknown_connections)) =
            tokio::join!(usage::groups(call, &name), usage::connections(call, &name, CLOSED_WITHIN));
        let (groups, paging) = ui::paged(call, groups.iter().map(TopicGroup::of).collect())?;
        let [mut writers, mut readers, mut failing]: [TopicConnections; 3] = Default::default();
        for connection in &connections {
            let used = connection.topics.iter().find(|used| used.topic == name);
            let (written, read) = (used.filter(|used| used.is_written), used.filter(|used| used.is_read));
            if let Some(used) = written {
                writers.add(connection, &name, written, used.bytes_written);
            }
            if let Some(used) = read {
                readers.add(connection, &name, read, used.bytes_read);
            }
            if written.or(read).is_none() {
                failing.add(connection, &name, None, 0);
            }
        }
        Ok(TopicClients { name, groups, paging, unknown_groups, writers, readers, failing, unknown_connections })
    }

    fn page(&self, call: &Call) -> Page {
        let groups = html! {
            (self.unknown_groups.callouts())
            @if !self.groups.is_empty() {
                (usage::groups_table(&self.groups))
                (ui::pager(call, &self.paging))
            } @else if self.unknown_groups.is_empty() {
                (ui::note("No group reads the topic. This command reads it as one:"))
                (ui::command(&call.command(&["consume"]).arg(&self.name).option("--group", "readers")))
            }
        };
        let card = |title: &str, list: &TopicConnections, column: &'static str, none: &str| match list.total {
            0 if !self.unknown_connections.is_empty() => html! {},
            0 => ui::card(title, ui::note(none)),
            _ => ui::card(title, list.table(title, column, call.now().0)),
        };
        let body = html! {
            (self.unknown_connections.callouts())
            @if self.failing.total > 0 { (card("Failing", &self.failing, "Bytes", "")) }
            (card("Writers", &self.writers, "Written", "No client has written to the topic lately."))
            (card("Readers", &self.readers, "Read", "No client has read the topic lately."))
            (ui::card("Groups", groups))
        };
        topic_page(&self.name, "Clients", body)
            .actions(ui::button("Connection details", links::clients().with(TOPIC.name, &self.name)))
            .command(call.command(&["clients"]).option("--topic", &self.name))
    }
}

impl TopicConnections {
    fn add(&mut self, connection: &ClientConnection, topic: &str, used: Option<&TopicUse>, transferred_bytes: u64) {
        self.total += 1;
        if self.connections.len() == CONNECTIONS_MAX {
            return;
        }
        let error = connection.last_error.as_ref().filter(|error| error.topic.as_deref() == Some(topic));
        self.connections.push(TopicConnection {
            client_id: connection.client.client_id.clone(),
            user: connection.client.user.clone(),
            host: connection.client.host.to_string(),
            software: format!("{} {}", connection.software_name, connection.software_version).trim().to_owned(),
            node: connection.node.0,
            closed: connection.closed.is_some(),
            transferred_bytes,
            last_use_ms: used.map(|used| used.last_use.0).or(error.map(|error| error.time.0)),
            last_error: error.and_then(|error| error.code).map(|code| code.name().to_owned()),
        });
    }

    fn table(&self, caption: &str, bytes_label: &'static str, now_ms: i64) -> Html {
        let columns = [
            Column::text("Client id"),
            Column::text("User"),
            Column::text("Address"),
            Column::text("Software"),
            Column::text("Node"),
            Column::number(bytes_label),
            Column::text("Last use"),
            Column::text("Last error"),
        ];
        html! {
            (ui::table(caption, &columns, self.connections.iter().map(|connection| connection.row(now_ms)).collect()))
            @if self.total > CONNECTIONS_MAX as u64 {
                (ui::note(format!("These are the busiest {CONNECTIONS_MAX} of {}.", plural(self.total, "connection"))))
            }
        }
    }
}

impl TopicConnection {
    fn row(&self, now_ms: i64) -> Vec<Html> {
        let client = html! {
            (ui::link(&self.client_id, links::clients().with("client_id", &self.client_id)))
            @if self.closed { " " (ui::badge(Tone::Neutral, "Closed")) }
        };
        vec![
            client,
            ui::name(&self.user),
            ui::name(&self.host),
            if self.software.is_empty() { ui::dash() } else { ui::name(&self.software) },
            ui::nodes(&[self.node]),
            ui::size(self.transferred_bytes),
            ui::optional(self.last_use_ms, |at| ui::ago(now_ms, at)),
            ui::optional(self.last_error.as_deref(), |name| ui::badge(Tone::Warning, name)),
        ]
    }
}
