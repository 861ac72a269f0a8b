//! DescribeLinks (key 20034, Ottla's own), version 0: the state of links. The client needs Describe on the cluster.

use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::KafkaError;
use wire::messages::describe_links::{DescribeLinksRequest, DescribeLinksResponse, LinkStatus};

/// Responds with the state that the brokers report.
pub fn handle(call: &Call<'_>, request: DescribeLinksRequest, outbox: &mut Outbox) -> HandlerResult {
    let all = call.view.image().links().iter();
    let named: Vec<_> =
        all.filter(|link| request.name.as_ref().is_none_or(|name| *name == link.name)).cloned().collect();
    // `ottla cluster` asks too, and must not start the thread of links in a cluster without any.
    if named.is_empty() {
        call.respond(outbox, &DescribeLinksResponse::default());
        return HandlerResult::Done;
    }
    super::respond_after(call, |links| links.describe(named), response)
}

fn response(result: Result<Vec<LinkStatus>, KafkaError>) -> DescribeLinksResponse {
    match result {
        Ok(links) => DescribeLinksResponse { links, ..Default::default() },
        Err(error) => DescribeLinksResponse { error_code: error.code, ..Default::default() },
    }
}
