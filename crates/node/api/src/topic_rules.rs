//! Tells the controller whose requests must keep the rules for topics.

use std::collections::BTreeMap;
use std::sync::Arc;

use config::describe::ConfigLayers;
use metadata::decide::{Requester, has_topic_rules};
use replica_runtime::internal_topics::is_internal;

use crate::node::Node;

/// Returns what the rules need to know of a request by `principal`; `None` if the cluster has no rule.
pub fn requester(node: &Node, principal: &str) -> Option<Arc<Requester>> {
    let (view, no_own) = (node.view(), BTreeMap::new());
    has_topic_rules(view.image()).then(|| {
        let defaults = ConfigLayers::new(&node.config, view.image().as_ref()).new_topic(&no_own).into_iter();
        let topic_defaults = defaults.filter_map(|one| Some((one.name.to_owned(), one.value?.into_owned()))).collect();
        let user = principal.strip_prefix("User:").unwrap_or(principal).to_owned();
        Arc::new(Requester {
            user,
            topic_defaults,
            is_exempt: is_internal,
            registry_topic: node.config.registry.topic.to_string(),
        })
    })
}
