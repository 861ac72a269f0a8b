//! DescribeEvents (key 20026, Ottla's own), version 0: the events of this node. A broker adds those of the nodes that
//! are only controllers, because clients can't reach them.
//!
//! A client sees an event if it may describe its topic, its group, or else the cluster; for configs, it needs
//! DescribeConfigs. Nodes see all events.

use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use api::node::Node;
use controller_runtime::events::{TimedEvent, wire_form};
use controller_runtime::peers::NoAnswer;
use metadata::events::{Event, kind};
use metadata::records::RegisterControllerRecord;
use net::Outbox;
use record::BrokerId;
use security::authorization::ClientAuthorization;
use wire::messages::describe_events::{DescribeEventsRequest, DescribeEventsResponse, NodeEvents};

/// The events that a client wants and may see.
struct EventQuery {
    since: i64,
    until: i64,
    topic: Option<String>,
    max_events: usize,
    authorization: ClientAuthorization,
    is_of_node: bool,
}

/// The events of one node that match a query.
struct FoundEvents {
    /// The events, the oldest first.
    events: Vec<TimedEvent>,
    has_more: bool,
    kept_since: i64,
}

/// Responds with the latest events that match the request.
pub fn handle(call: &Call<'_>, request: DescribeEventsRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let (authorization, DescribeEventsRequest { since, until, topic, max_events }) = (call.authorization(), request);
    let is_of_node = authorization.may(Operation::ClusterAction, Resource::CLUSTER);
    let (topic, max_events) = (topic.map(str::to_owned), usize::try_from(max_events).unwrap_or(0));
    let query = Arc::new(EventQuery { since, until, topic, max_events, authorization, is_of_node });
    let (responder, node, image) = (call.responder(), Arc::clone(call.node), call.view.image());
    let mut controllers = node.cluster.peers.other_controllers(image);
    controllers.retain(|known| node.config.cluster.roles.broker && image.broker(known.controller_id).is_none());
    HandlerResult::later(async move {
        let ask = |controller: Arc<RegisterControllerRecord>| {
            let (node, query, id) = (Arc::clone(&node), Arc::clone(&query), controller.controller_id);
            (id, tokio::task::spawn_local(async move { query.at_controller(&node, &controller).await }))
        };
        let asked: Vec<_> = controllers.into_iter().map(ask).collect();
        let own = node.cluster.events.all().await;
        let own = query.select(own.events.iter().map(|event| &**event), own.kept_since_ms.unwrap_or(-1));
        let mut found = vec![(node.config.node_id, Ok(own))];
        for (id, task) in asked {
            found.push((id, task.await.unwrap_or_else(|error| Err(NoAnswer::because(error)))));
        }
        move |outbox: &mut Outbox| {
            let nodes = found.iter().map(|(id, found)| describe(*id, found)).collect();
            responder.respond(outbox, &DescribeEventsResponse { nodes, ..Default::default() });
        }
    })
}

fn describe(node: BrokerId, found: &Result<FoundEvents, NoAnswer>) -> NodeEvents<'_> {
    let unknown = NodeEvents { node_id: node.0, kept_since: -1, ..Default::default() };
    match found {
        Ok(FoundEvents { events, has_more, kept_since }) => {
            let events = events.iter().map(wire_form::described).collect();
            NodeEvents { events, has_more: *has_more, kept_since: *kept_since, ..unknown }
        }
        Err(NoAnswer(reason)) => NodeEvents { error_message: Some(reason), ..unknown },
    }
}

impl EventQuery {
    /// Returns the latest of `events` that match.
    fn select<'e>(&self, events: impl DoubleEndedIterator<Item = &'e TimedEvent>, kept_since: i64) -> FoundEvents {
        let in_range = events.rev().filter(|timed| (self.since..=self.until).contains(&timed.time_ms));
        let mut shown = in_range.filter_map(|timed| Some(TimedEvent { event: self.shown(&timed.event)?, ..*timed }));
        let mut events: Vec<TimedEvent> = shown.by_ref().take(self.max_events).collect();
        events.reverse();
        FoundEvents { events, has_more: shown.next().is_some(), kept_since }
    }

    /// Returns the part of `event` that the client wants and may see; `None` if there is none.
    fn shown(&self, event: &Event) -> Option<Event> {
        let operation = if event.kind == kind::CONFIG { Operation::DescribeConfigs } else { Operation::Describe };
        let may_see = |resource| self.is_of_node || self.authorization.may(operation, resource);
        if event.topics.is_empty() {
            let resource = event.group.as_deref().map_or(Resource::CLUSTER, Resource::group);
            return (self.topic.is_none() && may_see(resource)).then(|| event.clone());
        }
        let mut shown =
            self.topic.as_ref().is_none_or(|topic| event.topics.contains_key(topic)).then(|| event.clone())?;
        let is_wanted = |name: &String| self.topic.as_ref().is_none_or(|topic| topic == name);
        for name in event.topics.keys().filter(|name| !is_wanted(name) || !may_see(Resource::topic(name))) {
            shown.topics.remove(name);
        }
        Some(shown).filter(|shown| !shown.topics.is_empty())
    }

    /// Returns the matching events of `controller`, or the reason why they are unknown.
    async fn at_controller(&self, node: &Node, controller: &RegisterControllerRecord) -> Result<FoundEvents, NoAnswer> {
        if !node.view().image().has_ottla_controller(controller.controller_id) {
            return Err(NoAnswer::because("it is one of Apache Kafka"));
        }
        // The controller doesn't know which events the client may see.
        let max_events = i32::try_from(self.max_events + 1).ok().filter(|_| self.is_of_node).unwrap_or(i32::MAX);
        let (since, until, topic) = (self.since, self.until, self.topic.as_deref());
        let request = DescribeEventsRequest { since, until, topic, max_events };
        let frame = node.cluster.peers.call_controller(controller, &request).await?;
        let response = frame.read::<DescribeEventsResponse<'_>>().map_err(NoAnswer::because)?;
        let own = response.nodes.iter().next().ok_or_else(|| NoAnswer::because(response.error_code.message()))?;
        let events: Vec<TimedEvent> = own.events.iter().map(|event| wire_form::event(&event)).collect();
        Ok(self.select(events.iter(), own.kept_since))
    }
}
