//! The document around a page: the head, the navigation, the heading and the footer.

use config::ClusterLabel;
use maud::{DOCTYPE, Html, html};

use super::assets::{ASSETS, SCRIPT, STYLE_SHEET};
use super::blocks::callout;
use super::icons::{self, Icon};
use super::inline::{badge, command, link, name, text};
use super::page::{Page, Section};
use super::tone::Tone;
use crate::links;
use crate::web::{Url, prefix};

/// The facts about a request that every page shows.
pub struct Frame<'a> {
    /// The current entry of the navigation. The login page has none, and no navigation.
    pub section: Option<Section>,
    /// The user who has logged in.
    pub user: Option<&'a str>,
    /// The address of the cluster.
    pub cluster: &'a str,
    /// The name and the color of the cluster.
    pub label: &'a ClusterLabel,
    /// True if the user may describe the cluster, which the sections for clients and access need.
    pub sees_cluster: bool,
    /// True if the console applies no action.
    pub is_read_only: bool,
    /// The result of the action that led to the page.
    pub notice: Option<&'a str>,
    /// The token that the form to log out sends.
    pub form_token: &'a str,
    /// The address of the page's content as JSON.
    pub json: Option<Url>,
}

/// Returns the whole HTML document of a page.
pub fn document(frame: &Frame<'_>, page: Page) -> Html {
    html! {
        (DOCTYPE)
        html lang="en" data-prefix=(prefix()) data-color=[Some(&frame.label.color).filter(|one| !one.is_empty())] {
            (head(&page, &frame.label.name))
            @if let Some(section) = frame.section {
                body.framed {
                    a.skip href="#main" { "Skip to the content" }
                    (sidebar(frame, section))
                    (content(frame, &page))
                }
            } @else {
                body.login_frame { (login_frame(frame, &page)) }
            }
        }
    }
}

fn head(page: &Page, cluster: &str) -> Html {
    let tab = page.tabs.iter().find(|tab| tab.is_current && tab.label != page.title);
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            title {
                @if !cluster.is_empty() { (text(cluster)) ": " }
                (page.title) @if let Some(tab) = tab { " · " (tab.label) } " · Ottla"
            }
            @for asset in ASSETS {
                @if asset.content_type == STYLE_SHEET {
                    link rel="stylesheet" href={ (prefix()) (asset.path) };
                } @else if asset.content_type == SCRIPT {
                    // The main script sets the theme, which has to happen before the first paint.
                    script src={ (prefix()) (asset.path) } defer[!asset.path.ends_with("/console.js")] {}
                } @else {
                    link rel="icon" type=(asset.content_type) href={ (prefix()) (asset.path) };
                }
            }
        }
    }
}

fn brand() -> Html {
    html! { img src=(Url::page("/assets/icon.svg")) alt="" width="24" height="24"; "Ottla" }
}

fn cluster_name(label: &ClusterLabel) -> Html {
    html! { @if !label.name.is_empty() { span.cluster-name { (text(&label.name)) } } }
}

fn sidebar(frame: &Frame<'_>, current: Section) -> Html {
    let entries: [(Section, Icon, Url); 9] = [
        (Section::Overview, icons::OVERVIEW, links::overview()),
        (Section::Topics, icons::TOPICS, links::topics()),
        (Section::Schemas, icons::SCHEMAS, links::schemas()),
        (Section::Groups, icons::GROUPS, links::groups()),
        (Section::Queues, icons::QUEUES, links::queues()),
        (Section::Transactions, icons::TRANSACTIONS, links::transactions()),
        (Section::Clients, icons::CLIENTS, links::clients()),
        (Section::Access, icons::ACCESS, links::users()),
        (Section::Cluster, icons::CLUSTER, links::cluster()),
    ];
    let entries = entries
        .iter()
        .filter(|(section, ..)| frame.sees_cluster || !matches!(section, Section::Clients | Section::Access));
    html! {
        header.sidebar {
            div.identity {
                a.brand href=(links::overview()) { (brand()) }
                (cluster_name(frame.label))
                span.address title=(frame.cluster) { (frame.cluster) }
                @if frame.is_read_only { (badge(Tone::Neutral, "Read-only")) }
            }
            nav.sections aria-label="Sections" {
                @for (section, icon, url) in entries {
                    a href=(url) aria-current=[(*section == current).then_some("true")] {
                        (icon) span { (section.label()) }
                    }
                }
            }
            div.account {
                @if let Some(user) = frame.user { span.user { (name(user)) } }
                button.quiet.scripted type="button" data-theme-switch aria-pressed="false" title="Dark theme" {
                    (icons::THEME) span.unseen { "Dark theme" }
                }
                @if frame.user.is_some() {
                    form method="post" action=(Url::page("/logout")) {
                        input type="hidden" name="token" value=(frame.form_token);
                        button.quiet title="Log out" { (icons::LOG_OUT) span.unseen { "Log out" } }
                    }
                }
            }
        }
    }
}

fn content(frame: &Frame<'_>, page: &Page) -> Html {
    html! {
        main id="main" tabindex="-1" {
            (notice(frame))
            div id="stale" role="alert" {}
            div id="page" data-refresh-ms=[page.refresh_interval.map(|every| every.as_millis())] {
                (heading(page))
                div.stack { (page.body) }
                (footer(frame, page))
            }
        }
        div.unseen id="announcement" role="status" {}
    }
}

fn notice(frame: &Frame<'_>) -> Html {
    html! {
        @if let Some(notice) = frame.notice {
            div.notice role="status" { (callout(Tone::Good, text(notice), None)) }
        }
    }
}

fn heading(page: &Page) -> Html {
    html! {
        header.heading {
            div.titles {
                @if !page.parents.is_empty() {
                    nav.breadcrumb aria-label="Breadcrumb" {
                        @for (label, url) in &page.parents { span { (link(label, url.clone())) } }
                    }
                }
                h1 { (page.title) }
                @if let Some(subtitle) = &page.subtitle { div.subtitle { (subtitle) } }
            }
            div.buttons {
                @if page.refresh_interval.is_some() {
                    button.quiet.scripted.pause type="button" data-pause data-keep title="The page refreshes itself" {
                        "Pause"
                    }
                }
                @if let Some(actions) = &page.actions { (actions) }
            }
        }
        @if !page.tabs.is_empty() {
            nav.tabs aria-label="Pages" {
                @for tab in &page.tabs {
                    a href=(tab.url) aria-current=[tab.is_current.then_some("page")] { (tab.label) }
                }
            }
        }
    }
}

fn footer(frame: &Frame<'_>, page: &Page) -> Html {
    html! {
        footer.footer {
            @if let Some(line) = &page.command { (command(line)) }
            div.about {
                span data-zone data-keep { "Times in UTC" }
                @if let Some(json) = &frame.json { a href=(json) { "JSON" } }
            }
        }
    }
}

fn login_frame(frame: &Frame<'_>, page: &Page) -> Html {
    html! {
        main id="main" {
            div.brand { (brand()) (cluster_name(frame.label)) }
            (notice(frame))
            div.card {
                div.stack {
                    div { h1 { (page.title) } p.address { (frame.cluster) } }
                    @if let Some(subtitle) = &page.subtitle { div.subtitle { (subtitle) } }
                    (page.body)
                }
            }
        }
    }
}
