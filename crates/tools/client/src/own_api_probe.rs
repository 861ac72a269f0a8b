//! The request by which a client learns whether a node is Ottla, and which of Ottla's own APIs it has.

use net::outgoing::{CallError, ResponseFrame};
use wire::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};

use crate::RequestError;

pub(crate) fn request() -> DescribeClusterRequest {
    DescribeClusterRequest { include_status: true, is_brief: true, ..Default::default() }
}

/// Returns the highest key of Ottla's own APIs in the `result` of the [`request`]; 0 for Apache Kafka.
pub(crate) fn last_key(result: Result<ResponseFrame, CallError>) -> Result<i16, RequestError> {
    match result {
        Err(CallError::Unsupported { .. }) => Ok(0),
        frame => Ok(frame?.read::<DescribeClusterResponse<'_>>()?.last_own_api_key),
    }
}
