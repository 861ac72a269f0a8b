//! DescribeLinks (key 20034, Ottla's own), version 0: the state of links. The client needs Describe on the cluster.
//! The names that a source's ACLs hide are only for those who manage links, which needs Alter.

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::messages::describe_links::{DescribeLinksRequest, DescribeLinksResponse, LinkReport, LinkStatus};

/// Responds with the state that the brokers report.
pub fn handle(call: &Call<'_>, request: DescribeLinksRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let all = call.view.image().links().iter();
    let named: Vec<_> = all.filter(|link| request.name.is_none_or(|name| *name == *link.name)).cloned().collect();
    // `ottla cluster` asks too, and must not start the thread of links in a cluster without any.
    if named.is_empty() {
        call.respond(outbox, &DescribeLinksResponse::default());
        return HandlerResult::Done;
    }
    let (responder, work) = (call.responder(), super::service(call).map(|links| links.describe(named)));
    let has_hidden_names =
        |status: &LinkStatus| !status.report.hidden_topics.is_empty() || !status.report.denied_groups.is_empty();
    let authorization = call.authorization();
    super::respond_after(work, move |mut links: Vec<LinkStatus>, error_code, _, outbox| {
        if links.iter().any(has_hidden_names) && !authorization.may(Operation::Alter, Resource::CLUSTER) {
            for status in &mut links {
                remove_hidden_names(&mut status.report);
            }
        }
        responder.respond(outbox, &DescribeLinksResponse { error_code, links: links.into(), ..Default::default() });
    })
}

fn remove_hidden_names(report: &mut LinkReport) {
    report.unnamed_topics = report.hidden_topics.drain(..).count().try_into().unwrap_or(i32::MAX);
    report.unnamed_groups = report.denied_groups.drain(..).count().try_into().unwrap_or(i32::MAX);
}
