//! Loads the overview of a cluster whose nodes may fail meanwhile.
//!
//! The overview asks only nodes that have answered for the status. If one of them fails afterwards, its requests wait
//! for long, and it would be shown as running. So after a delay or an error the status is taken again.

use std::pin::pin;
use std::time::Duration;

use client::RequestError;
use tokio::time::timeout;

use super::overview::ClusterOverview;
use super::status_poll::ClusterStatus;

/// The time after which the status is taken again while the overview is still waiting for answers.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(2);

/// The end of one attempt to load the overview.
enum Attempt {
    Loaded(Box<ClusterOverview>),
    /// Nodes have failed meanwhile, as this status shows.
    Outdated(Box<ClusterStatus>),
}

/// Returns the overview with the reports of the replicas, and the status to which it belongs.
pub async fn load(mut status: ClusterStatus) -> Result<(ClusterStatus, ClusterOverview), RequestError> {
    // A node that fails again and again must not keep the command from its end.
    for _ in 0..status.answers.0.len() {
        match attempt(&status).await? {
            Attempt::Loaded(overview) => return Ok((status, *overview)),
            Attempt::Outdated(later) => status = *later,
        }
    }
    let overview = with_reports(&status).await?;
    Ok((status, overview))
}

async fn attempt(status: &ClusterStatus) -> Result<Attempt, RequestError> {
    let mut loading = pin!(with_reports(status));
    loop {
        let mut checking = pin!(status.if_worsened());
        let loaded = match timeout(ASK_AGAIN_AFTER, &mut loading).await {
            Ok(Ok(overview)) => return Ok(Attempt::Loaded(Box::new(overview))),
            Ok(failed) => failed,
            Err(_) => tokio::select! {
                loaded = &mut loading => loaded,
                later = &mut checking => match later? {
                    Some(later) => return Ok(Attempt::Outdated(Box::new(later))),
                    None => continue,
                },
            },
        };
        return match checking.await? {
            Some(later) => Ok(Attempt::Outdated(Box::new(later))),
            None => Ok(Attempt::Loaded(Box::new(loaded?))),
        };
    }
}

async fn with_reports(status: &ClusterStatus) -> Result<ClusterOverview, RequestError> {
    let mut overview = ClusterOverview::load(status).await?;
    overview.add_replica_reports(status).await;
    Ok(overview)
}
