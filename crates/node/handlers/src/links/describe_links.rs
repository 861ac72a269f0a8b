//! DescribeLinks (key 20034, Ottla's own), version 0: the state of links. The client needs Describe on the cluster.

use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::messages::describe_links::{DescribeLinksRequest, DescribeLinksResponse};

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
    super::respond_after(work, move |links, error_code, _, outbox| {
        responder.respond(outbox, &DescribeLinksResponse { error_code, links: links.into(), ..Default::default() });
    })
}
