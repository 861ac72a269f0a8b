//! Remembers the pauses that brokers have announced because of a quota (KIP-219). A broker doesn't read the connection
//! during a pause, so a request would time out as if the broker were down.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use record::BrokerId;
use tokio::time::Instant;
use wire::ErrorCode;

use crate::Refusal;

/// The end of the latest pause at each broker. Clones share the pauses.
#[derive(Clone, Default)]
pub(super) struct QuotaPauses(Arc<Mutex<BTreeMap<BrokerId, Instant>>>);

impl QuotaPauses {
    /// Notes the pause that a response of `broker` has just announced.
    pub(super) fn note(&self, broker: BrokerId, throttle_time_ms: i32) {
        let pause = Duration::from_millis(u64::try_from(throttle_time_ms).unwrap_or(0));
        self.0.lock().insert(broker, Instant::now() + pause);
    }

    /// Fails with THROTTLING_QUOTA_EXCEEDED if the rest of the pause at `broker` is longer than `timeout`.
    pub(super) fn check(&self, broker: BrokerId, timeout: Duration) -> Result<(), Refusal> {
        let rest = self.0.lock().get(&broker).map_or(Duration::ZERO, |end| end.duration_since(Instant::now()));
        if rest <= timeout {
            return Ok(());
        }
        let message = Some(format!("a quota pauses this client's reads for {} s", rest.as_secs()));
        Err(Refusal { subject: format!("broker {broker}"), code: ErrorCode::THROTTLING_QUOTA_EXCEEDED, message })
    }
}
