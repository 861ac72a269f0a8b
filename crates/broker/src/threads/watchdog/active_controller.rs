//! Hands the role of the active controller to another node while this one has no file descriptor left. The other nodes
//! could not connect to it, for their own requests or for those of clients.

use std::time::Duration;

use api::node::Node;
use metadata::events::{Event, kind};
use tokio::time::sleep;

/// The time between two looks at the descriptors.
const INTERVAL: Duration = Duration::from_secs(1);
/// The number of looks in a row without a descriptor after which the controller resigns. It does so once for each
/// shortage, so that the role doesn't go round while all nodes have one.
const LOOKS: u32 = 3;

/// Watches the descriptors of a voter, for ever.
pub async fn watch(node: &Node) {
    let (mut looks, mut has_resigned) = (0_u32, false);
    loop {
        sleep(INTERVAL).await;
        let quorum = node.cluster.quorum.state();
        if quorum.status.voters.len() < 2 || !host::lacks_descriptors() {
            (looks, has_resigned) = (0, false);
            continue;
        }
        looks = looks.saturating_add(1);
        if looks >= LOOKS && quorum.is_active && !has_resigned {
            let text = format!("node {} gives up the role of the active controller", node.config.node_id);
            node.cluster.events.warn(Event::new(kind::NODE, text, "it has no file descriptor left"));
            node.cluster.control.resign();
            has_resigned = true;
        }
    }
}
