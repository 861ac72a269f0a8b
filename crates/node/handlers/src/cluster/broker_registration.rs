//! BrokerRegistration (key 62), versions 0-4: registers a broker that has started (KIP-631). v2 log directories
//! (KIP-858), v3 the epoch of the previous process (KIP-966).

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use controller_runtime::control::ControllerCommandError;
use controller_runtime::membership::joining_node_ids::is_displaced;
use metadata::decide::{BrokerEpoch, RegisterBroker};
use metadata::records::FeatureRange;
use metadata::rollback::AppliedPosition;
use metadata::{Endpoint, MetadataOp, Reply, SecurityProtocol};
use net::Outbox;
use record::{BrokerId, Uuid};
use wire::ErrorCode;
use wire::messages::broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse, Listener};

/// Registers the broker, and responds with the epoch of the registration when it is committed.
pub fn handle(call: &Call<'_>, request: BrokerRegistrationRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let Some(registration) = registration(&request) else {
        let error_code = ErrorCode::INVALID_REGISTRATION;
        call.respond(outbox, &BrokerRegistrationResponse { error_code, ..Default::default() });
        return HandlerResult::Done;
    };
    // Ottla has no migration from ZooKeeper (KIP-866).
    if request.is_migrating_zk_broker {
        let error_code = ErrorCode::BROKER_ID_NOT_REGISTERED;
        call.respond(outbox, &BrokerRegistrationResponse { error_code, ..Default::default() });
        return HandlerResult::Done;
    }
    // This node's own broker registers without a request.
    if registration.id == call.node.config.node_id || is_displaced(call.view.image(), &registration) {
        let error_code = ErrorCode::DUPLICATE_BROKER_REGISTRATION;
        call.respond(outbox, &BrokerRegistrationResponse { error_code, ..Default::default() });
        return HandlerResult::Done;
    }
    let (responder, node) = (call.responder(), Arc::clone(call.node));
    HandlerResult::later(async move {
        let id = registration.id;
        let response = match node.cluster.control.ask(MetadataOp::RegisterBroker(registration)).await {
            Ok(Reply::RegisterBroker(BrokerEpoch(broker_epoch))) => {
                // The thread changes the ISRs. A node that has been alone may not have needed it so far.
                node.cluster.peers.start_or_log();
                BrokerRegistrationResponse { broker_epoch, ..Default::default() }
            }
            Ok(other) => unreachable!("the reply does not match the request: {other:?}"),
            Err(error) => {
                if matches!(error, ControllerCommandError::Late) {
                    tracing::info!(broker = id.0, "ignored a late registration of a broker");
                } else {
                    tracing::warn!(broker = id.0, %error, "refused the registration of a broker");
                }
                BrokerRegistrationResponse { error_code: error.code(), ..Default::default() }
            }
        };
        move |outbox: &mut Outbox| responder.respond(outbox, &response)
    })
}

/// Returns the registration that a request asks for; `None` if the cluster id is none.
fn registration(request: &BrokerRegistrationRequest<'_>) -> Option<RegisterBroker> {
    let features = request.features.iter().map(|feature| FeatureRange {
        name: feature.name.into(),
        min_supported_version: feature.min_supported_version,
        max_supported_version: feature.max_supported_version,
    });
    Some(RegisterBroker {
        id: BrokerId(request.broker_id),
        cluster_id: request.cluster_id.parse::<Uuid>().ok()?,
        incarnation: request.incarnation_id,
        endpoints: request.listeners.iter().map(|listener| endpoint(&listener)).collect(),
        features: features.collect(),
        log_dirs: request.log_dirs.iter().collect(),
        previous_epoch: request.previous_broker_epoch,
        continued_epoch: request.continued_broker_epoch,
        applied: AppliedPosition::parse(request.applied_metadata).map(Box::new),
        rollback_noticed_ms: None,
        rack: request.rack.map(Into::into),
        // The controller knows whether the previous process is gone.
        previous_is_gone: false,
        is_other_controller: false,
    })
}

fn endpoint(listener: &Listener<'_>) -> Endpoint {
    Endpoint {
        listener: listener.name.into(),
        host: listener.host.into(),
        port: listener.port,
        security_protocol: SecurityProtocol::from(listener.security_protocol),
    }
}
