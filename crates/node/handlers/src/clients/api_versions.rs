//! ApiVersions (key 18), versions 0-5: the APIs and features that the broker serves, with their versions. v3 flexible,
//! with the client's software (KIP-511); v4 features whose lowest version is 0 (KIP-584); v5 the cluster
//! and node that the client expects (KIP-1242).

use api::call::{Api, Call, HandlerResult};
use api::clients::client_software::ClientSoftware;
use api::login::refuse;
use controller_runtime::features;
use metadata::Image;
use metadata::decide::SupportedFeature;
use metadata::features::KRAFT_VERSION;
use net::Outbox;
use security::authentication::LoginState;
use security::listeners::audience::ListenerAudience;
use wire::messages::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};
use wire::messages::get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest;
use wire::messages::push_telemetry::PushTelemetryRequest;
use wire::{Api as _, ApiKey, ErrorCode};

/// Responds with the features of the broker and the APIs that it serves on this listener, without Ottla's own APIs.
/// Before version 4, clients fail on a feature whose lowest version is 0, so the response leaves such features out.
pub fn handle(call: &Call<'_>, request: ApiVersionsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if matches!(*call.connection.login.borrow(), LoginState::Exchanging(_)) {
        let (responder, reason) = (call.responder(), "the client sent ApiVersions while it logged in".to_owned());
        return refuse(call.node, call.connection, reason, move |outbox| {
            let error_code = ErrorCode::ILLEGAL_SASL_STATE;
            responder.respond(outbox, &ApiVersionsResponse { error_code, ..Default::default() });
        });
    }
    let (name, version) = (request.client_software_name.to_str(), request.client_software_version.to_str());
    let is_valid = call.version() < 3 || (is_software_name(&name) && is_software_name(&version));
    let response = if let Some(error_code) = refusal(call, &request, is_valid) {
        ApiVersionsResponse { error_code, ..Default::default() }
    } else {
        *call.connection.software.borrow_mut() = ClientSoftware::new(&name, &version);
        call.connection.tracker.set_software(&name, &version);
        let (image, controllers) = (call.view.image(), call.node.cluster.peers.controllers_apis());
        let audience = call.node.cluster.peer_admission.audience(call.connection.listener);
        let served = call.apis.iter().filter(|api| api.is_for(audience) && is_listed(api.key, image));
        ApiVersionsResponse {
            api_keys: served.filter_map(|api| common_version(api, &controllers)).collect(),
            supported_features: features::SUPPORTED
                .iter()
                // The level of `kraft.version` is not in the image, and tools would show 0 for it.
                .filter(|feature| feature.name != KRAFT_VERSION)
                .filter(|feature| feature.min_level > 0 || call.version() >= 4)
                .map(supported_feature)
                .collect(),
            finalized_features_epoch: image.end().offset.0 - 1,
            finalized_features: features::finalized(image)
                .map(|(name, level)| FinalizedFeatureKey { name, max_version_level: level, min_version_level: level })
                .collect(),
            metadata_end_offset: if request.include_metadata_end { metadata_end(call) } else { -1 },
            ..Default::default()
        }
    };
    call.respond(outbox, &response);
    HandlerResult::Done
}

/// Returns the end of the metadata at this node's controller, which may not be in force on the node yet.
fn metadata_end(call: &Call<'_>) -> i64 {
    call.node.cluster.quorum.state().status.high_watermark.0
}

/// Returns the error for an invalid request, or for a client that expects another node at this address. Such a client
/// has outdated metadata, and starts again from its bootstrap servers. `is_valid` refers to its software names.
fn refusal(call: &Call<'_>, request: &ApiVersionsRequest<'_>, is_valid: bool) -> Option<ErrorCode> {
    match (request.cluster_id, request.node_id) {
        _ if !is_valid => Some(ErrorCode::INVALID_REQUEST),
        (None, -1) => None,
        (None, _) | (Some(_), -1) => Some(ErrorCode::INVALID_REQUEST),
        (Some(cluster), node) => {
            let is_expected = node == call.node.config.node_id.0 && cluster == call.node.cluster.id.to_string();
            (!is_expected).then_some(ErrorCode::REBOOTSTRAP_REQUIRED)
        }
    }
}

/// Returns the APIs that a node will serve to clients once it belongs to a cluster.
pub fn of_joining_node(apis: &[Api]) -> Vec<ApiVersion> {
    let image = Image::default();
    let served = apis.iter().filter(|api| api.is_for(ListenerAudience::Clients) && is_listed(api.key, &image));
    served.map(Api::advertised).collect()
}

/// Returns whether the response to ApiVersions lists an API.
///
/// Apache Kafka lists the APIs of client metrics (KIP-714) only when it has a plugin that receives them. Here they need
/// a subscription, because clients that find them in the list request their subscription and log a line about it at
/// every start.
fn is_listed(key: ApiKey, image: &Image) -> bool {
    match key {
        GetTelemetrySubscriptionsRequest::API_KEY | PushTelemetryRequest::API_KEY => {
            image.client_metrics().iter().next().is_some()
        }
        _ => key.0 < ApiKey::OWN_FROM,
    }
}

/// Returns the versions of an API that clients can use here. `controllers` has the APIs of the active controller on
/// another node: of an API that changes the cluster metadata, only the versions count that it serves, too. `None` if
/// there are none.
fn common_version(api: &Api, controllers: &[ApiVersion]) -> Option<ApiVersion> {
    let own = api.advertised();
    if !api.is_decision || controllers.is_empty() {
        return Some(own);
    }
    let theirs = controllers.iter().find(|theirs| theirs.api_key == own.api_key)?;
    let (min_version, max_version) = (own.min_version.max(theirs.min_version), own.max_version.min(theirs.max_version));
    (min_version <= max_version).then_some(ApiVersion { min_version, max_version, ..own })
}

fn supported_feature(feature: &SupportedFeature) -> SupportedFeatureKey<'static> {
    SupportedFeatureKey { name: feature.name, min_version: feature.min_level, max_version: feature.max_level }
}

/// Returns whether `text` matches `[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?`, as the name and version of software
/// must (KIP-511).
fn is_software_name(text: &str) -> bool {
    let inner = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.');
    let ends = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = text.as_bytes();
    ends(bytes.first()) && ends(bytes.last()) && bytes.iter().all(|&byte| inner(byte))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table;

    #[test]
    fn controllers_limit_the_versions_of_what_they_decide() {
        let version = |api: &str, controllers: &[(i16, i16, i16)]| {
            let theirs = |&(api_key, min_version, max_version)| ApiVersion { api_key, min_version, max_version };
            let key = if api == "Fetch" { ApiKey::FETCH } else { ApiKey::CREATE_TOPICS };
            let api = table::TABLE.iter().find(|api| api.key == key).unwrap();
            let theirs: Vec<ApiVersion> = controllers.iter().map(theirs).collect();
            common_version(api, &theirs).map(|common| (common.min_version, common.max_version))
        };
        let own = version("CreateTopics", &[]);
        assert_eq!(own, Some((2, 7)));
        assert_eq!(version("CreateTopics", &[(19, 0, 5)]), Some((2, 5)));
        assert_eq!(version("CreateTopics", &[(19, 4, 9)]), Some((4, 7)));
        assert_eq!(version("CreateTopics", &[(19, 8, 9)]), None);
        assert_eq!(version("CreateTopics", &[(20, 1, 6)]), None, "the controllers lack the API");
        assert_eq!(version("Fetch", &[(1, 17, 17)]), version("Fetch", &[]), "this node handles fetches itself");
    }
}
