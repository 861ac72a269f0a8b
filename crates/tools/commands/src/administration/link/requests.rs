//! [`Link`]: the requests about one link that its commands share.

use std::sync::Arc;
use std::time::Duration;

use client::links::{LinkAlteration, LinkStatus};
use client::{Admin, ErrorCode};
use tokio::time::{Instant, sleep};

use crate::command_error::{CommandError, CommandFailureKind};

/// The time between two requests for the status.
pub const POLL: Duration = Duration::from_millis(100);
/// The time for which a command waits for the effect of a change, or for a broker that responds.
const PATIENCE: Duration = Duration::from_secs(30);

/// A link of the cluster, which need not exist.
#[derive(Clone, Copy)]
pub struct Link<'l> {
    admin: &'l Admin,
    pub name: &'l str,
}

impl<'l> Link<'l> {
    /// Names a link.
    pub fn new(admin: &'l Admin, name: &'l str) -> Result<Link<'l>, CommandError> {
        text(name).map(|_| Link { admin, name })
    }

    /// Requests `action` with the `details` that it needs.
    pub async fn alter(self, action: i8, details: LinkAlteration) -> Result<(), CommandError> {
        let altered = self.admin.alter_link(&LinkAlteration { name: self.name.into(), action, ..details }).await;
        altered.map_err(|error| match error.code() {
            Some(ErrorCode::RESOURCE_NOT_FOUND) => self.missing(),
            Some(ErrorCode::DUPLICATE_RESOURCE) => CommandError::of(CommandFailureKind::Existence, error),
            _ => error.into(),
        })
    }

    /// Returns the status. Retries while brokers restart.
    pub async fn status(self) -> Result<LinkStatus, CommandError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.admin.describe_links(Some(self.name)).await {
                Err(error) if error.is_retriable() && Instant::now() < deadline => sleep(POLL).await,
                links => return links?.pop().ok_or_else(|| self.missing()),
            }
        }
    }

    /// Returns the status once it `is_wanted` and all brokers know the last change, or else after half a minute.
    pub async fn soon(self, is_wanted: impl Fn(&LinkStatus) -> bool) -> Result<LinkStatus, CommandError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let status = self.status().await?;
            if status.is_known_to_all && is_wanted(&status) || Instant::now() >= deadline {
                return Ok(status);
            }
            sleep(POLL).await;
        }
    }

    fn missing(self) -> CommandError {
        let error = CommandError::of(CommandFailureKind::Existence, format!("there is no link `{}`", self.name));
        error.with_hint(Some("`ottla link list` lists the links"))
    }
}

/// Returns an argument as a string of a request, which has a limited length.
pub fn text(argument: &str) -> Result<Arc<str>, CommandError> {
    let too_long = |_| CommandError::usage(format!("a name or pattern has at most {} bytes", i16::MAX));
    i16::try_from(argument.len()).map(|_| argument.into()).map_err(too_long)
}

/// Returns each of the `arguments` like [`text`].
pub fn texts(arguments: &[String]) -> Result<Vec<Arc<str>>, CommandError> {
    arguments.iter().map(|argument| text(argument)).collect()
}
