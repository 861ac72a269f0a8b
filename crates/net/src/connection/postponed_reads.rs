//! Postpones reading a request that would only wait for an event, so that its arrival doesn't wake the event loop
//! (ADR 33).

pub(super) mod predictor;

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

use super::{Connection, ConnectionEndReason};
use crate::connection::deadlines::ConnectionPhase;
use crate::{AwaitedEvent, Service, Timer};
use predictor::{PostponementEnd, ServedRequest};

impl<S: Service> Connection<'_, S> {
    /// Counts the turn that has just ended, which has parked its request if `was_parked`. Then waits for the event for
    /// which the next request would wait, if the earlier turns make that likely.
    pub(super) async fn postpone_read(&mut self, was_parked: bool) -> Result<(), ConnectionEndReason> {
        let longest = self.registration.context.config.postponement;
        // A read that has found nothing has undone the mark.
        let postponement = self.postponement.take().filter(|_| self.socket.ignores_small_arrivals());
        let expected = self.expected.take().filter(|request| !longest.is_zero() && request.max_wait >= longest);
        let Some(expected) = expected else {
            self.predictor.record_unexpected(postponement);
            return Ok(());
        };
        self.predictor.record(ServedRequest { postponement, was_parked }, host::coarse_monotonic_ms(), longest);
        if self.predictor.should_postpone() && self.received.is_empty() && !self.socket.may_have_unread() {
            self.socket.ignore_small_arrivals()?;
            self.registration.stay_in_phase(ConnectionPhase::Idle);
            self.postponement = Some(self.wait_for_event(&*expected.event, Timer::after(longest)).await);
            self.socket.read_without_event();
        }
        Ok(())
    }

    /// Waits for `event`, for `timer`, or for any other wake-up of the task, such as the end of the connection.
    async fn wait_for_event(&mut self, event: &dyn AwaitedEvent, mut timer: Timer) -> PostponementEnd {
        let mut has_waited = false;
        poll_fn(move |cx| {
            if event.poll_happened(cx).is_ready() {
                return Poll::Ready(PostponementEnd::Woken);
            }
            if Pin::new(&mut timer).poll(cx).is_ready() {
                return Poll::Ready(PostponementEnd::Expired);
            }
            // Two tasks may wait for one event, and would wake each other for ever.
            if std::mem::replace(&mut has_waited, true) || self.socket.poll_readable(cx).is_ready() {
                return Poll::Ready(PostponementEnd::Woken);
            }
            self.turns_in_a_row = 0;
            Poll::Pending
        })
        .await
    }
}
