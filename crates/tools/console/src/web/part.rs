//! [`Part`]: a part of a page that may be unknown while the rest is shown.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use tokio::task::unconstrained;
use tokio::time::{Sleep, sleep};

use super::problem::{ADVICE_AFTER_TIMEOUT, Problem};

/// The longest time that a page waits for one of its parts.
pub const PART_DEADLINE: Duration = Duration::from_secs(3);

/// A value, or the reason why the value is unknown: the user lacks a permission, or a node didn't respond.
#[derive(Clone, Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum Part<T> {
    /// The value.
    Known(T),
    /// The value is unknown.
    Unknown {
        /// The reason why the value is unknown.
        unknown: Problem,
    },
}

impl<T> Part<T> {
    /// Returns the value; `None` if it is unknown.
    pub fn known(&self) -> Option<&T> {
        match self {
            Part::Known(value) => Some(value),
            Part::Unknown { .. } => None,
        }
    }

    /// Converts a known value, and keeps the reason of an unknown one.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Part<U> {
        match self {
            Part::Known(value) => Part::Known(convert(value)),
            Part::Unknown { unknown } => Part::Unknown { unknown },
        }
    }
}

impl<T, E: Into<Problem>> From<Result<T, E>> for Part<T> {
    fn from(result: Result<T, E>) -> Part<T> {
        match result {
            Ok(value) => Part::Known(value),
            Err(error) => Part::Unknown { unknown: error.into() },
        }
    }
}

/// Waits for `work` for at most `limit`, so that a dead node doesn't hold a page. Drops `work` after that.
pub fn within<T, E: Into<Problem>>(
    limit: Duration,
    work: impl Future<Output = Result<T, E>>,
) -> impl Future<Output = Result<T, Problem>> {
    // Each of about 100 callers gets a copy of this code, and would get one of the timer with `tokio::time::timeout`.
    let (mut work, mut timer) = (Box::pin(work), None);
    poll_fn(move |context| match work.as_mut().poll(context) {
        Poll::Ready(result) => Poll::Ready(result.map_err(Into::into)),
        Poll::Pending => poll_timer(&mut timer, limit, context).map(Err),
    })
}

/// Starts `timer` at the first call, and returns the problem for a late response once `limit` has passed.
fn poll_timer(timer: &mut Option<Pin<Box<Sleep>>>, limit: Duration, context: &mut Context<'_>) -> Poll<Problem> {
    // The timer must also fire if the work uses up the task's budget in each poll.
    let timer = unconstrained(timer.get_or_insert_with(|| Box::pin(sleep(limit))));
    ready!(pin!(timer).poll(context));
    let message = format!("The cluster did not respond within {} s.", limit.as_secs_f32());
    Poll::Ready(Problem::new(504, message).advice(ADVICE_AFTER_TIMEOUT))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn work_that_is_always_busy_ends_at_the_limit() {
        let busy = async {
            for _ in 0..20_000_000 {
                tokio::task::consume_budget().await;
            }
            Ok::<(), Problem>(())
        };
        assert_eq!(within(Duration::from_millis(5), busy).await.err().map(|problem| problem.status), Some(504));
    }
}
