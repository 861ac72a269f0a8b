//! The permissions that each action needs, and the removal of the buttons whose actions a user may not apply.

use admin::dead_letters::Redrive;
use client::Operation::{Alter, AlterConfigs, ClusterAction, Create, Delete, Read, Write};
use client::ResourceType::{Group, Topic, TransactionalId};

use crate::web::{Fields, Permissions, Url};

/// Returns in words what `action` needs with the `values` of its parameters; `None` if the user has that. For an absent
/// name, the permission on any resource of its type is enough.
pub(super) fn missing(permissions: &Permissions, action: &str, values: &Fields) -> Option<&'static str> {
    let value = |name| values.first(name).filter(|value| !value.is_empty());
    let on_cluster = |operation| permissions.allow_on_cluster(operation);
    let on =
        |operation, param| permissions.allow(operation, Topic, value(param).and_then(|name| name.split(':').next()));
    let on_group = |operation| permissions.allow(operation, Group, value("group"));
    let on_subject = |operation| permissions.allow(operation, Topic, value("subject").map(topic_of_subject));
    let may_delete = || on(Delete, "topic") || on_cluster(Delete);
    let may_copy = || on(Read, "topic") && (on(Create, "new_name") || on_cluster(Create));
    let (has, needed) = match action {
        "create-topic" => (on(Create, "topic") || on_cluster(Create), "Create on the name or the cluster"),
        "alter-topic" => (on(AlterConfigs, "topic"), "AlterConfigs on the topic"),
        "add-partitions" => (on(Alter, "topic"), "Alter on the topic"),
        "delete-records" => (on(Delete, "topic"), "Delete on the topic"),
        "delete-topic" | "discard-topic" => (may_delete(), "Delete on the topic or the cluster"),
        "fork-topic" => (may_copy(), "Read, and Create on the new name"),
        "undelete-topic" => (may_copy() && may_delete(), "Read and Delete, and Create on the new name"),
        "produce" => (on(Write, "topic"), "Write on the topic"),
        "delete-key" => (on(Read, "topic") && on(Write, "topic"), "Read and Write on the topic"),
        "produce-again" => (on(Write, "to_topic"), "Write on the topic"),
        "reset-offsets" => (on_group(Read) && on(Read, "topics"), "Read on the group and the topics"),
        "skip-record" => (on_group(Read) && on(Read, "topic"), "Read on the group and the topic"),
        "delete-group" => (on_group(Delete), "Delete on the group"),
        "delete-offsets" => (on_group(Delete) && on(Read, "topic"), "Delete on the group, and Read on the topic"),
        "remove-member" => (on_group(Read), "Read on the group"),
        "redrive" => {
            let name = value("group").map(Redrive::name_for);
            let has = [(Write, TransactionalId, name.as_deref()), (Read, Group, name.as_deref()), (Write, Topic, None)];
            let needed = "Read on the letters, Write on the topics of the jobs, and the transactional id and the group \
                          ottla-redrive.QUEUE";
            (
                on(Read, "from_topic")
                    && has.into_iter().all(|(operation, kind, name)| permissions.allow(operation, kind, name)),
                needed,
            )
        }
        "abort-transaction" => {
            (permissions.allow(Write, TransactionalId, value("transactional_id")), "Write on the transactional id")
        }
        "abort-hanging-transaction" => (on_cluster(Alter) || on_cluster(ClusterAction), "Alter on the cluster"),
        "register-schema" => (on_subject(Write), "Write on the topic of the subject"),
        "delete-schema" => (on_subject(Delete), "Delete on the topic of the subject"),
        "set-compatibility" | "set-schema-mode" if value("subject").is_some() => {
            (on_subject(AlterConfigs), "AlterConfigs on the topic of the subject")
        }
        "set-compatibility" | "set-schema-mode" | "set-quota" | "remove-quota" => {
            (on_cluster(AlterConfigs), "AlterConfigs on the cluster")
        }
        "set-balancer-mode" | "drain-node" | "cancel-drain" => {
            (on_cluster(Alter) && on_cluster(AlterConfigs), "Alter and AlterConfigs on the cluster")
        }
        _ => (on_cluster(Alter), "Alter on the cluster"),
    };
    (!has).then_some(needed)
}

/// Returns the topic whose ACLs the registry applies to `subject`.
fn topic_of_subject(subject: &str) -> &str {
    let name = subject.strip_prefix(":.").and_then(|rest| rest.split_once(':')).map_or(subject, |(_, name)| name);
    name.strip_suffix("-value").or_else(|| name.strip_suffix("-key")).unwrap_or(name)
}

/// Returns `html` without the links to actions for which the user lacks a permission. So no page can forget the check.
/// Foreign text can't look like such a link, because its quotes and brackets are escaped.
pub fn without_denied_links(html: &str, permissions: &Permissions) -> String {
    let target = format!("href=\"{}", Url::action(""));
    let (mut kept, mut from) = (String::with_capacity(html.len()), 0);
    let denied_link = |(at, _): (usize, &str)| {
        let url = html[at + target.len()..].split('"').next()?.replace("&amp;", "&");
        let (action, query) = url.split_once('?').unwrap_or((&url, ""));
        missing(permissions, action, &Fields::parse(query.as_bytes()).ok()?)?;
        Some(html[..at].rfind("<a ")?..at + html[at..].find("</a>")? + "</a>".len())
    };
    for link in html.match_indices(&target).filter_map(denied_link) {
        kept.push_str(&html[from..link.start]);
        from = link.end;
    }
    kept + &html[from..]
}
