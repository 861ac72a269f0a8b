//! Waits until all brokers show the changes. The controller confirms a change before they have learned of it, and the
//! next run or an application may ask any of them.

use std::time::Duration;

use client::{Admin, RequestError};
use tokio::time::{sleep, timeout};

use crate::plan::{ExistingPasswords, Plan};
use crate::state::ClusterState;
use crate::wanted::Wanted;

/// The longest wait for one broker.
const TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE_FIRST: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Waits until each broker matches `wanted`. Returns a warning for each one that doesn't in time, or can't be asked.
pub async fn wait(admin: &Admin, wanted: &Wanted) -> Vec<String> {
    let brokers = match admin.describe_cluster().await {
        Ok(cluster) => cluster.brokers,
        Err(error) => return vec![format!("cannot check that the brokers show the changes: {error}")],
    };
    let mut warnings = Vec::new();
    for broker in brokers {
        let id = broker.id;
        match timeout(TIMEOUT, until_matching(&admin.through_broker(&broker), wanted)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => warnings.push(format!("cannot check that broker {id} shows the changes: {error}")),
            Err(_) => warnings.push(format!("broker {id} doesn't show all changes after {} s", TIMEOUT.as_secs())),
        }
    }
    warnings
}

async fn until_matching(broker: &Admin, wanted: &Wanted) -> Result<(), RequestError> {
    let mut pause = PAUSE_FIRST;
    while !Plan::new(wanted, &ClusterState::read(broker, wanted).await?, ExistingPasswords::Keep).is_empty() {
        sleep(pause).await;
        pause = PAUSE_MAX.min(pause * 2);
    }
    Ok(())
}
