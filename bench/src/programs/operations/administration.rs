//! Measures commands, pages and metrics beside many topics, groups, ACLs, quotas and schemas.

use std::fmt::Write as _;
use std::fs;

use anyhow::Result;
use harness::connection::Connection;
use harness::unused_address;

use super::large_cluster::{self, SETTINGS, move_groups};
use super::meter::Work::{Constant, Linear};
use super::meter::{Meter, Operation, Work, succeed};
use crate::load::http_connection::HttpConnection;
use crate::load::orders;
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::http_get;

/// The commands with their work. The number of the round replaces `#`.
const COMMANDS: &[(&str, Work)] = &[
    ("topic list", Linear),
    ("topic describe t0", Constant),
    ("topic create made-#", Constant),
    ("topic alter made-# --partitions 3", Constant),
    ("topic fork made-# fork-#", Constant),
    ("topic delete made-# --yes", Constant),
    ("topic undelete made-#", Constant),
    ("consume t0 --max 1", Constant),
    ("group list", Linear),
    ("group lag", Linear),
    ("group lag group-0", Constant),
    ("group describe group-0", Constant),
    ("group reset group-# --all-topics --to-earliest --execute", Constant),
    ("txn list", Constant),
    ("schema list", Linear),
    ("schema show subject-0", Constant),
    ("acl list", Linear),
    ("acl add --user new-# --do write --topic t0", Constant),
    ("acl check --user u0 --do read --topic t0", Constant),
    ("acl remove --user new-# --do write --topic t0", Constant),
    ("quota list", Linear),
    ("quota set --user new-# producer_byte_rate=1000000", Constant),
    ("config describe", Constant),
    ("cluster", Linear),
    ("cluster --check", Linear),
    ("cluster balance", Linear),
    ("events", Constant),
    ("clients", Constant),
    ("export", Linear),
];

/// The paths at the HTTP port, with their work.
const PATHS: &[(&str, Work)] = &[
    ("/ui/", Linear),
    ("/ui/topics", Linear),
    ("/ui/topics?order=size", Linear),
    ("/ui/topics/t0", Constant),
    ("/ui/topics/t0/partitions", Constant),
    ("/ui/topics/t0/settings", Constant),
    ("/ui/topics/t0/clients", Constant),
    ("/ui/topics/t0/records", Constant),
    ("/ui/deleted-topics", Constant),
    ("/ui/groups", Linear),
    ("/ui/group?id=group-0", Constant),
    ("/ui/queues", Linear),
    ("/ui/transactions", Constant),
    ("/ui/schemas", Linear),
    ("/ui/clients", Constant),
    ("/ui/users", Linear),
    ("/ui/acls", Linear),
    ("/ui/quotas", Linear),
    ("/ui/cluster", Linear),
    ("/ui/cluster/balance", Linear),
    ("/ui/nodes/1", Linear),
    ("/subjects", Linear),
    ("/schemas/ids/1", Constant),
];

/// Measures a broker with this number of `topics`.
pub fn measure(meter: &mut Meter<'_>, topics: usize) -> Result<()> {
    let (console, metrics) = (unused_address(), unused_address());
    let settings = SETTINGS.map(|setting| ["--set", setting]).concat();
    let broker =
        Broker::start(meter.setup, &[&settings[..], &["--console", &console, "--metrics", &metrics]].concat())?;
    let (mut connection, pids) = (Connection::open(&broker), [broker.pid()?]);
    large_cluster::fill(&mut connection, topics)?;
    let mut http = HttpConnection::open(&console)?;
    (0..topics / 10)
        .try_for_each(|number| http.register(&format!("subject-{number}"), "AVRO", &orders::avro(number)))?;
    meter.measure(Operation { repeats: 10, ..Operation::new("register a schema", Constant, &pids) }, |call| {
        http.register(&format!("new-{call}"), "AVRO", &orders::avro(topics + call))
    })?;
    let home = tempfile::tempdir_in(&meter.setup.dir)?;
    measure_files(meter, &broker, topics, &home.path().display().to_string())?;
    for (line, work) in COMMANDS {
        meter.command(&broker, &format!("ottla {}", line.replace("-#", "")), *work, line)?;
    }
    for (path, work) in PATHS {
        let name = format!("GET {path}");
        let operation =
            Operation { repeats: if *work == Constant { 10 } else { 1 }, ..Operation::new(&name, *work, &pids) };
        meter.measure(operation, |_| http_get(&console, path).map(drop))?;
    }
    let scrape = || http_get(&metrics, "/metrics").map(drop);
    for round in 1..=meter.rounds {
        move_groups(&mut connection, topics, round)?;
        meter.round(Operation::new("GET /metrics, after each group has moved", Linear, &pids), scrape)?;
        meter.round(Operation::new("GET /metrics", Linear, &pids), scrape)?;
    }
    Ok(())
}

/// Measures the commands that read or write the whole cluster's definitions as files in the directory `home`.
fn measure_files(meter: &mut Meter<'_>, broker: &Broker, topics: usize, home: &str) -> Result<()> {
    let mut quotas = "quotas:\n".to_owned();
    (0..topics / 10)
        .try_for_each(|n| writeln!(quotas, "  - {{user: u{n}, limits: {{producer_byte_rate: 1000000}}}}"))?;
    fs::write(format!("{home}/quotas.yaml"), quotas)?;
    succeed(&mut meter.ottla(broker, &format!("apply {home}/quotas.yaml --yes")))?;
    fs::write(format!("{home}/all.yaml"), meter.ottla(broker, "export").output()?.stdout)?;
    meter.command(broker, "ottla apply --check, of all", Linear, &format!("apply {home}/all.yaml --check"))?;
    fs::write(format!("{home}/one.yaml"), "topics: [{name: t0}]")?;
    meter.command(broker, "ottla apply, of one topic", Constant, &format!("apply {home}/one.yaml --yes"))?;
    meter.command(broker, "ottla backup, of empty topics", Linear, &format!("backup {home}/backup-#"))?;
    meter.command(broker, "ottla backup, of them again", Linear, &format!("backup {home}/backup-#"))?;
    for (name, line) in [
        ("ottla apply, into an empty cluster", format!("apply {home}/all.yaml --yes")),
        ("ottla restore, of empty topics", format!("restore {home}/backup-0")),
    ] {
        let target = Broker::start(meter.setup, &SETTINGS.map(|setting| ["--set", setting]).concat())?;
        let mut command = meter.ottla(&target, &line);
        meter.round(Operation::new(name, Linear, &[target.pid()?]), || succeed(&mut command))?;
    }
    Ok(())
}
