//! Gets unused producer ids, from the controller when this node has none left.

use std::ops::Range;

use record::ProducerId;
use wire::ErrorCode;

use crate::node::Node;

/// Returns an unused producer id. Fetches a new block of ids from the controller if the present one is used up.
///
/// # Errors
/// The error code for the client, when there is no new block.
pub async fn fresh_producer_id(node: &Node) -> Result<ProducerId, ErrorCode> {
    node.cluster.producer_ids.take_from_next_block(async || allocate(node).await).await
}

/// Gets a block of producer ids from the active controller, which may be another node.
async fn allocate(node: &Node) -> Result<Range<i64>, ErrorCode> {
    match node.cluster.control.allocate_producer_ids().await {
        Err(ErrorCode::NOT_CONTROLLER) => {
            let broker = node.config.node_id;
            let epoch = node.view().image().broker(broker).map_or(-1, |broker| broker.epoch);
            node.cluster.peers.allocate_producer_ids(broker, epoch).await
        }
        allocated => allocated,
    }
}
