//! [`RegistryRuntime`]: takes the requests of the API SchemaRegistry, and serves lookups on the event loop.

use std::pin::Pin;
use std::sync::Arc;

use api::node::{Node, RegistryFigures, RegistryReply, SchemaRegistry};
use record::Offset;
use registry::{Request, RequestKind, Response};
use security::authorization::ClientAuthorization;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wire::messages::schema_registry::SchemaRegistryRequest;
use wire::{ErrorCode, KafkaError};

use crate::errors::without_panic;
use crate::reserved_ids::IdBackfill;
use crate::slow_path::{SlowRequest, confirm_state};
use crate::tenures::Tenures;
use crate::verdict::ClientRequest;

/// The size that a smaller request counts as while it waits, in bytes. The budget so limits their number too.
const WAITING_BYTES_MIN: usize = 16 << 10;
/// The size of all requests that wait, in bytes.
const WAITING_BYTES_MAX: usize = 64 << 20;

/// The schema registry of a node. It has neither state nor threads until a request needs them, or the
/// node leads the registry's topic.
pub struct RegistryRuntime {
    tenures: Arc<Tenures>,
    backfill: IdBackfill,
    /// The budget of the requests that wait, in bytes.
    room: Arc<Semaphore>,
}

impl Default for RegistryRuntime {
    fn default() -> RegistryRuntime {
        RegistryRuntime {
            tenures: Arc::default(),
            backfill: IdBackfill::default(),
            room: Arc::new(Semaphore::new(host::memory_budget(WAITING_BYTES_MAX).max(2 * registry::BODY_BYTES_MAX))),
        }
    }
}

impl SchemaRegistry for RegistryRuntime {
    fn serve(
        self: Arc<Self>,
        node: &Arc<Node>,
        request: &SchemaRegistryRequest<'_>,
        authorization: ClientAuthorization,
    ) -> RegistryReply {
        self.begin(node, request, authorization).unwrap_or_else(|error| RegistryReply::Now(Err(error)))
    }

    fn reserve_known_ids<'r>(&'r self, node: &'r Node) -> Pin<Box<dyn Future<Output = ()> + Send + 'r>> {
        Box::pin(self.backfill.run(node, &self.tenures))
    }

    fn committed_end(&self) -> Option<Offset> {
        Some(self.tenures.current()?.partition().high_watermark().offset)
    }

    fn figures(&self) -> Option<RegistryFigures> {
        self.tenures.current()?.figures()
    }

    fn stop(&self) {
        self.tenures.stop();
    }
}

impl RegistryRuntime {
    fn begin(
        &self,
        node: &Arc<Node>,
        request: &SchemaRegistryRequest<'_>,
        authorization: ClientAuthorization,
    ) -> Result<RegistryReply, KafkaError> {
        let SchemaRegistryRequest { method, target, body, seen_offset } = *request;
        let seen = (seen_offset >= 0).then_some(Offset(seen_offset));
        let leader = self.tenures.leader(node)?;
        let client = match without_panic(|| Request::parse(method, target, body)) {
            Ok(Ok(request)) => ClientRequest { request, authorization, seen },
            Ok(Err(refusal)) | Err(refusal) => return Ok(RegistryReply::Now(Ok(parts_of(refusal)))),
        };
        if let Some(leader) = leader.filter(|_| client.request.kind() == RequestKind::Lookup && !client.shows_mode())
            && let Some(verdict) = leader.look_up(&client)
            && !(verdict.denies_existence && node.is_kept_registry_topic(&node.config.registry.topic))
        {
            confirm_state(node, &leader, &verdict)?;
            client.report_demands(&verdict);
            return Ok(RegistryReply::Now(Ok(parts_of(verdict.response))));
        }
        let room = self.reserve(target.len() + body.len())?;
        let (node, tenures, client) = (Arc::clone(node), Arc::clone(&self.tenures), Arc::new(client));
        let request = SlowRequest { node, tenures, client, has_body: !body.is_empty() };
        Ok(RegistryReply::Later(Box::pin(async move {
            let _room = room;
            request.serve().await.map(parts_of)
        })))
    }

    /// Takes room for a valid request of this size, which is below the budget.
    fn reserve(&self, bytes: usize) -> Result<OwnedSemaphorePermit, KafkaError> {
        let room = Arc::clone(&self.room).try_acquire_many_owned(bytes.max(WAITING_BYTES_MIN) as u32);
        room.map_err(|_| KafkaError::new(ErrorCode::THROTTLING_QUOTA_EXCEEDED, "too many requests wait already"))
    }
}

fn parts_of(response: Response) -> (u16, Vec<u8>) {
    (response.status, response.body)
}
