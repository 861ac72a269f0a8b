//! Registers this node's controller with the active one, which may be the same (KIP-919).

use std::sync::Arc;
use std::time::Duration;

use metadata::records::RegisterControllerRecord;
use metadata::{Image, MetadataOp};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use wire::messages::controller_registration::{ControllerRegistrationRequest, ControllerRegistrationResponse};

use super::registration_fields::{features, listeners};
use crate::peers::Peers;

/// The pause before the registration is sent again, because the active controller didn't store it.
const PAUSE: Duration = Duration::from_secs(1);

impl Peers {
    /// Sends `registration` to the active controller until that has stored it.
    pub(in crate::peers) async fn register_controller(self, registration: RegisterControllerRecord) {
        while !self.is_controller_registered(&registration).await {
            sleep(PAUSE).await;
        }
    }

    /// Repeats the registration of this node, which is only a controller, while `images` have a broker with its id. The
    /// active controller removes that broker when it can. The thread `peers` must run.
    pub fn retire_broker(&self, images: watch::Receiver<Arc<Image>>) {
        let (peers, Some(registration)) = (self.clone(), self.0.controller.get().cloned()) else { return };
        self.runtime().spawn(async move {
            loop {
                sleep(PAUSE).await;
                if images.borrow().broker(registration.controller_id).is_some_and(|broker| broker.fenced) {
                    peers.is_controller_registered(&registration).await;
                }
            }
        });
    }

    async fn is_controller_registered(&self, registration: &RegisterControllerRecord) -> bool {
        if self.0.quorum.borrow().is_active {
            return self.control().ask(MetadataOp::RegisterController(registration.clone())).await.is_ok();
        }
        let request = ControllerRegistrationRequest {
            controller_id: registration.controller_id.0,
            incarnation_id: registration.incarnation_id,
            zk_migration_ready: false,
            listeners: listeners(&registration.end_points),
            features: features(&registration.features),
        };
        let response = self.call_active_unless_late(&request, Instant::now() + self.0.connect.request_timeout).await;
        let response = response.as_ref().map(|response| response.read::<ControllerRegistrationResponse<'_>>());
        matches!(response, Some(Ok(response)) if response.error_code.is_none())
    }
}
