//! Waits until all brokers show the changes. The controller confirms a change before they have learned of it, and the
//! next run or an application may ask any of them.

use std::collections::HashMap;
use std::time::Duration;

use admin::access::users::{PasswordCheck, check_passwords};
use client::{Admin, Password, RequestError};
use tokio::time::{Instant, sleep, timeout};

use crate::plan::{ExistingPasswords, Plan};
use crate::state::ClusterState;
use crate::wanted::Wanted;

/// The time that the brokers have to learn of the changes.
const LAG_MAX: Duration = Duration::from_secs(30);
/// The longest wait for one broker, with the time for a last comparison.
const TIMEOUT: Duration = Duration::from_secs(60);
const PAUSE_FIRST: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// All brokers that respond still differ from the files.
#[derive(Debug, thiserror::Error)]
#[error("the changes were accepted, but the cluster still differs from the files after {} s", LAG_MAX.as_secs())]
pub struct StillDiffers;

/// Waits until each broker matches `wanted`, and has the new `passwords` of users. Returns a warning for each one that
/// doesn't in time, or can't be asked.
///
/// # Errors
/// A broker differs and none matches, for example because somebody has undone a change.
pub async fn wait(
    admin: &Admin,
    wanted: &Wanted,
    passwords: &HashMap<String, Password>,
) -> Result<Vec<String>, StillDiffers> {
    let brokers = match admin.describe_cluster().await {
        Ok(cluster) => cluster.brokers,
        Err(error) => return Ok(vec![format!("cannot check that the brokers show the changes: {error}")]),
    };
    let (deadline, mut warnings, mut any_differs) = (Instant::now() + LAG_MAX, Vec::new(), false);
    for broker in &brokers {
        let id = broker.id;
        match timeout(TIMEOUT, matches_by(deadline, &admin.through_broker(broker), wanted, passwords)).await {
            Ok(Ok(true)) => {}
            Ok(Ok(false)) => {
                any_differs = true;
                warnings.push(format!("broker {id} doesn't show all changes after {} s", LAG_MAX.as_secs()));
            }
            Ok(Err(error)) => warnings.push(format!("cannot check that broker {id} shows the changes: {error}")),
            Err(_) => warnings.push(format!("cannot check that broker {id} shows the changes: it responds too slowly")),
        }
    }
    if any_differs && warnings.len() == brokers.len() { Err(StillDiffers) } else { Ok(warnings) }
}

async fn matches_by(
    deadline: Instant,
    broker: &Admin,
    wanted: &Wanted,
    passwords: &HashMap<String, Password>,
) -> Result<bool, RequestError> {
    let mut pause = PAUSE_FIRST;
    loop {
        let is_last = Instant::now() >= deadline;
        let matches = Plan::new(wanted, &ClusterState::read(broker, wanted).await?, ExistingPasswords::Keep).is_empty()
            && check_passwords(broker, passwords).await?.values().all(|check| *check != PasswordCheck::Differs);
        if matches || is_last {
            return Ok(matches);
        }
        sleep(pause).await;
        pause = PAUSE_MAX.min(pause * 2);
    }
}
