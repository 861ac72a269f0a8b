//! Measures backups, restores and forks of a topic with many records, beside `cp` of its logs.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use harness::connection::Connection;

use super::meter::Work::Linear;
use super::meter::{Meter, Operation, succeed};
use crate::servers::broker_process::Broker;

/// Copies `topic`, which has this number of `partitions`, into the directory `home`. Each copy ends on the disk.
pub fn measure(meter: &mut Meter<'_>, broker: &Broker, (topic, partitions): (&str, i32), home: &Path) -> Result<()> {
    let (copy, pids) = (home.join("copy"), [broker.pid()?]);
    let mut cp = Command::new("sh");
    cp.args(["-c", r#"mkdir "$2" && cp -r --reflink=never "$0/$1"-* "$2" && sync "$2"/*/*.log"#]);
    cp.arg(broker.data()).arg(topic).arg(&copy);
    let ends = |broker: &Broker| {
        Vec::from_iter((0..partitions).map(|index| Connection::open(broker).latest_offset(topic, index)))
    };
    for _ in 0..meter.rounds {
        for name in ["ottla backup", "ottla restore"] {
            meter.round(Operation { subject: "cp", ..Operation::new(name, Linear, &[]) }, || succeed(&mut cp))?;
            fs::remove_dir_all(&copy)?;
        }
        let target = Broker::start(meter.setup, &[])?;
        for (name, broker, pid) in
            [("backup", broker, pids[0]), ("backup verify", broker, pids[0]), ("restore", &target, target.pid()?)]
        {
            let mut command = meter.ottla(broker, name);
            meter.round(Operation::new(&format!("ottla {name}"), Linear, &[pid]), || succeed(command.arg(&copy)))?;
        }
        ensure!(ends(&target) == ends(broker), "the partitions end elsewhere after the restore");
        fs::remove_dir_all(&copy)?;
    }
    meter.command(broker, "ottla topic fork, with records", Linear, &format!("topic fork {topic} fork-#"))
}
