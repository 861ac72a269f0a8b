//! The links of a cluster's life: a standby cluster copies it during faults, and fails over at a random moment.

use std::time::Duration;

use serde_json::Value;
use testkit::Random;

use super::backups::check_orders;
use super::life::{Life, bootstrap, connect, ottla_at, pace};
use super::model::none;
use crate::operations::links::Profiles;

/// Links a new cluster to the living one, and fails over. The result must be a consistent cut.
pub async fn link_and_fail_over(life: &Life, random: &mut Random) {
    let (profiles, acknowledged) = (Profiles::with_old(&bootstrap()), life.model().orders.clone());
    let mut standby = profiles.broker(&[]);
    let address = standby.bootstrap().to_owned();
    let on_standby = |line: &str| {
        let result = ottla_at(&address, line);
        life.note(format!("`{line}` on the standby: {}", result.as_ref().err().map_or("done", String::as_str)));
        result
    };
    life.insist("a link is created", || {
        on_standby("link create old --topics orders|invoices|debits --checkpoint-interval 1s").map(drop)
    });
    life.insist("a link catches up", || on_standby("link wait old --timeout 20s").map(drop));
    for is_killed in [random.below(2) == 0, false] {
        pace(Duration::from_millis(random.below(10_000))).await;
        if is_killed {
            standby.kill();
            standby.start_again_there();
        }
    }
    let stops = on_standby("link failover old --json --yes").and_then(|said| {
        let status: Value = serde_json::from_str(&said).unwrap();
        none("stopped", status["mirrors"].as_array().unwrap().iter().filter(|mirror| !mirror["stopped"].is_null()))
    });
    life.expect("a link takes no fault for an accident, and fails over", stops);
    life.expect("a failover gives a consistent cut", check_orders(&connect(&address).await, &acknowledged).await);
}
