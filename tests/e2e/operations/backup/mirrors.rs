//! Tests of the backups of a cluster whose topics are mirrors of a link.

use harness::Broker;
use harness::batch::Record;
use harness::connection::Connection;
use serde_json::{Value, json};

use super::{Backup, assert_warns, broker_with, fields, now_ms, objects, write};
use crate::operations::links::{CREATE, on, pair};
use crate::transactions::writer::Writer;

/// Returns the time from which the metric of the backup's age counts.
fn time_of_metric(broker: &Broker) -> Option<i64> {
    let configs = on(broker, "config describe --group ottla-backup");
    let stored = configs.iter().find(|config| config["key"] == "ottla.last.complete.backup.ms")?;
    stored["value"].as_str()?.parse().ok()
}

fn summary(printed: &[Value]) -> &Value {
    printed.iter().find(|object| object["type"] == "summary").unwrap()
}

#[test]
fn the_backup_of_a_mirror_is_as_old_as_the_checkpoint_of_its_link() {
    let ((mut source, standby, _profiles), backup) = (pair(), Backup::new());
    on(&source, "topic create orders");
    write(&source, "orders", 0, &["mirrored"]);
    on(&standby, CREATE);
    on(&standby, "link wait old --timeout 50s");
    let fresh = backup.copy(&standby, &[]);
    assert_eq!((fields(&fresh, "warning", "text"), &summary(&fresh)["complete"]), (vec![], &json!(true)));

    source.kill();
    let lost_at = now_ms();
    let is_failing = || on(&standby, "link status old")[0]["problems"].to_string().contains("takes no checkpoints");
    assert_eventually!(is_failing(), "the link has not noticed the loss of its source");
    let (run, list) = (backup.copy(&standby, &[]), objects(&standby, &["backup", "list", &backup.path]));
    let plan = backup.restore(&broker_with(&[]), &["--dry-run"]);
    let as_of = summary(&run)["time"].as_i64().unwrap();
    assert!((lost_at - 60_000..=lost_at).contains(&as_of), "{as_of} for a source that was lost at {lost_at}");
    assert_eq!(time_of_metric(&standby), Some(as_of));
    for printed in [&run, &list, &plan] {
        assert_warns(printed, "the backup has `orders` only as of");
        assert_eq!(summary(printed)["time"], as_of);
    }
    assert_eq!([&run, &list].map(|printed| &summary(printed)["complete"]), [false; 2]);
    assert_eq!([&list, &plan].map(|printed| fields(printed, "topic", "time")), [[as_of]; 2]);

    on(&standby, "link failover old --yes");
    let own = backup.copy(&standby, &[]);
    assert_eq!((&summary(&own)["time"], &summary(&own)["complete"]), (&summary(&own)["run_time"], &json!(true)));
}

#[test]
fn the_backup_of_a_mirror_without_a_checkpoint_has_no_age() {
    let ((source, standby, _profiles), backup) = (pair(), Backup::new());
    on(&source, "topic create orders");
    // The link can't copy past an open transaction, and so reaches no checkpoint.
    let mut open = Writer::start(&source, "open", 600_000);
    open.write("orders", 0, &[Record::of("open")]);
    on(&standby, CREATE);
    assert_eventually!(Connection::open(&standby).topics().contains(&"orders".to_owned()), "there is no mirror");
    let run = backup.copy(&standby, &[]);
    assert_warns(&run, "the age of `orders` is unknown");
    assert_eq!((&summary(&run)["time"], &summary(&run)["complete"]), (&Value::Null, &json!(false)));
    assert_eq!(time_of_metric(&standby), None);
}
