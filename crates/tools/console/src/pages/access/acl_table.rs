//! ACLs in words, as rows of a table.

use admin::access::acls::{AclRow, EVERYBODY, short_principal};
use client::{Pattern, Permission, ResourceType};
use maud::{Html, html};

use crate::ui::{self, Column, Tone};
use crate::web::Url;

fn cells(row: &AclRow) -> Vec<Html> {
    let (acl, kind) = (&row.acl, row.resource_type);
    vec![
        match row.principal.as_str() {
            EVERYBODY => html! { em { "everybody" } },
            principal => ui::name(short_principal(principal).unwrap_or(principal)),
        },
        match acl.permission {
            Permission::Allow => ui::badge(Tone::Good, "May"),
            Permission::Deny => ui::badge(Tone::Bad, "May not"),
        },
        html! { @if row.operation == "all" { "do anything with" } @else { span.figure { (row.operation) } } },
        html! {
            @if acl.resource_type == ResourceType::Cluster {
                "the cluster"
            } @else if acl.is_for_every_name() {
                "every " (kind)
            } @else if acl.pattern == Pattern::Prefixed {
                span.muted { "every " (kind) " that begins with " } (ui::name(&row.resource))
            } @else {
                span.muted { (kind) " " } (ui::name(&row.resource))
            }
        },
        html! { @if row.host == "*" { span.muted { "anywhere" } } @else { (ui::name(&row.host)) } },
    ]
}

fn removal(row: &AclRow) -> Url {
    Url::action("remove-acl")
        .with("principal", &row.principal)
        .with("permission", row.permission)
        .with("operation", row.operation)
        .with("resource_type", row.resource_type)
        .with("resource", &row.resource)
        .with("pattern", row.pattern)
        .with("host", &row.host)
}

/// Returns a table in which each ACL reads as a sentence, with a button that removes it.
pub fn with_buttons(caption: &str, acls: &[AclRow]) -> Html {
    let with_button = |row: &AclRow| [cells(row), vec![ui::danger_button("Remove", removal(row))]].concat();
    ui::table(caption, &columns(), acls.iter().map(with_button).collect())
}

/// Returns a table in which each ACL reads as a sentence.
pub fn plain(caption: &str, acls: &[AclRow]) -> Html {
    ui::table(caption, &columns()[..5], acls.iter().map(cells).collect())
}

fn columns() -> [Column; 6] {
    let text = Column::text;
    [text("User"), text("Effect"), text("Operation"), text("Resource"), text("From"), Column::buttons()]
}
