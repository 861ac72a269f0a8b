//! A page without its frame: the title, the tabs and the body.

use std::time::Duration;

use maud::Html;

use super::inline::shown_name;
use crate::links;
use crate::web::{Command, Url};

/// An entry of the navigation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Section {
    /// The health of the cluster.
    Overview,
    /// Topics and their records.
    Topics,
    /// Subjects and their schemas.
    Schemas,
    /// Consumer groups and streams groups.
    Groups,
    /// Share groups.
    Queues,
    /// Transactions and their producers.
    Transactions,
    /// Connections and refusals.
    Clients,
    /// Users, ACLs and quotas.
    Access,
    /// Nodes, the quorum and moves of partitions.
    Cluster,
}

impl Section {
    /// Returns the label of the entry.
    pub fn label(self) -> &'static str {
        match self {
            Section::Overview => "Overview",
            Section::Topics => "Topics",
            Section::Schemas => "Schemas",
            Section::Groups => "Groups",
            Section::Queues => "Queues",
            Section::Transactions => "Transactions",
            Section::Clients => "Clients",
            Section::Access => "Access",
            Section::Cluster => "Cluster",
        }
    }
}

/// The content of a page.
pub struct Page {
    pub(super) title: String,
    pub(super) body: Html,
    pub(super) parents: Vec<(String, Url)>,
    pub(super) subtitle: Option<Html>,
    pub(super) actions: Option<Html>,
    pub(super) tabs: Vec<Tab>,
    pub(super) command: Option<Command>,
    pub(super) refresh_interval: Option<Duration>,
}

impl Page {
    /// Returns a page with a heading. The `title` may be a name that a client has chosen.
    pub fn new(title: &str, body: Html) -> Page {
        Page {
            title: shown_name(title).into_owned(),
            body,
            parents: Vec::new(),
            subtitle: None,
            actions: None,
            tabs: Vec::new(),
            command: None,
            refresh_interval: None,
        }
    }

    /// Adds a link to the breadcrumb above the title. The outermost parent comes first.
    pub fn parent(mut self, label: &str, url: Url) -> Page {
        self.parents.push((label.to_owned(), url));
        self
    }

    /// Sets the line below the title.
    pub fn subtitle(self, subtitle: Html) -> Page {
        Page { subtitle: Some(subtitle), ..self }
    }

    /// Sets the buttons beside the title.
    pub fn actions(self, buttons: Html) -> Page {
        Page { actions: Some(buttons), ..self }
    }

    /// Sets the links to the other pages of this subject.
    pub fn tabs(self, tabs: Vec<Tab>) -> Page {
        Page { tabs, ..self }
    }

    /// Sets the command that shows the page's content in a terminal.
    pub fn command(self, command: Command) -> Page {
        Page { command: Some(command), ..self }
    }

    /// Lets the script load the page again at this interval, and adds a button that pauses the loading.
    pub fn refreshing(self, every: Duration) -> Page {
        Page { refresh_interval: Some(every), ..self }
    }
}

/// A link to one of the pages of a subject.
pub struct Tab {
    /// The text of the link.
    pub label: &'static str,
    /// The address of the page.
    pub url: Url,
    /// True for the page that is shown.
    pub is_current: bool,
}

/// Returns the tabs of a topic's pages. `current` is the label of the page that is shown.
pub fn topic_tabs(topic: &str, current: &str) -> Vec<Tab> {
    let tab = |label: &'static str, url: Url| Tab { label, url, is_current: label == current };
    vec![
        tab("Overview", links::topic(topic)),
        tab("Records", links::records(topic)),
        tab("Table", links::topic(topic).segment("table")),
        tab("Partitions", links::topic_partitions(topic)),
        tab("Settings", links::topic_settings(topic)),
        tab("Clients", links::topic_clients(topic)),
    ]
}
