//! Tests of power failures below a FUSE filesystem, for which Linux reports the success of `syncfs` without asking it.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::loop_filesystem::LoopFilesystem;
use harness::tools::{require, run};
use harness::{Broker, BrokerPlacement, ottla_binary};

use super::durable_mode::{has_flush_journal, produce_batch_to_all};

/// The number of partitions, which are so many that a broker would rather sync their filesystem than their files.
const PARTITIONS: i32 = 16;

#[test(needs_root, needs_tools)]
fn a_durable_node_keeps_more_records_than_a_file_of_the_flush_journal_has() {
    let mut machine = Machine::new(&["--durable"]);
    machine.start_on_fuse();
    machine.write(120);

    machine.lose_power();
    machine.start_on_fuse();
    machine.assert_has(120);
}

#[test(needs_root, needs_tools)]
fn a_graceful_shutdown_makes_all_logs_durable() {
    let mut machine = Machine::new(&[]);
    machine.start_on_fuse();
    machine.write(3);
    assert!(machine.broker.stop().success());

    machine.lose_power();
    machine.start_on_fuse();
    machine.assert_has(3);
}

#[test(needs_root, needs_tools)]
fn a_flush_journal_that_a_start_finds_is_replayed_durably() {
    let mut machine = Machine::new(&["--durable"]);
    machine.broker.start_again();
    machine.write(3);
    assert!(has_flush_journal(&machine.broker));

    for _ in 0..2 {
        machine.lose_power();
        machine.start_on_fuse();
        machine.assert_has(3);
        assert!(!has_flush_journal(&machine.broker));
    }
}

#[test(needs_root, needs_tools)]
fn each_log_directory_and_the_doctor_go_by_the_directorys_own_filesystem() {
    let machine = Machine::new(&[]);
    let plain = machine.disk.mount_point().join("plain");
    let fused = machine.broker.data_dir();
    let _fuse = FuseMount::over(&fused);

    let mut doctor = Command::new(ottla_binary());
    doctor.arg("doctor").arg("--data").arg(&plain).arg("--data").arg(&fused);
    let report = String::from_utf8(run(&mut doctor, b"").stdout).unwrap();
    let findings = Vec::from_iter(report.lines().filter(|line| line.contains(" filesystem: ")));
    assert!(findings[0].starts_with("OK") && findings[0].contains("ext4"), "{report}");
    assert!(findings[1].starts_with("WARN") && findings[1].contains("syncs each file"), "{report}");

    let broker =
        Broker::own_at(BrokerPlacement { log_dirs: vec![plain, fused.clone()], network: None }, &["--durable"]);
    write(&broker, 1);
    assert!(has_flush_journal(&broker));
    assert!(!fused.join(".ottla-flushes-0").exists());
}

/// A broker with a disk that can lose power. The fields are dropped in this order.
struct Machine {
    broker: Broker,
    fuse: Option<FuseMount>,
    disk: LoopFilesystem,
}

impl Machine {
    /// Returns a machine whose broker has `options`, and no process yet.
    fn new(options: &[&str]) -> Machine {
        require("bindfs", &["--version"]);
        let disk = LoopFilesystem::mount(512 << 20).unwrap_or_else(|reason| testkit::cannot_run(reason));
        let data = disk.mount_point().join("data");
        fs::create_dir(&data).unwrap();

        let mut broker = Broker::unstarted(BrokerPlacement { log_dirs: vec![data], network: None });
        broker.set_options(options.iter().map(|&option| option.to_owned()).collect());
        Machine { broker, fuse: None, disk }
    }

    fn start_on_fuse(&mut self) {
        self.fuse = Some(FuseMount::over(&self.broker.data_dir()));
        self.broker.start_again();
    }

    fn write(&self, count: i64) {
        write(&self.broker, count);
    }

    fn lose_power(&mut self) {
        self.disk.cut_power(|| ());
        if self.broker.is_ours() {
            self.broker.kill();
        }
        self.fuse = None;
        self.disk.reboot();
    }

    /// Asserts that each partition has `count` records.
    fn assert_has(&self, count: usize) {
        let mut connection = Connection::open(&self.broker);
        for partition in 0..PARTITIONS {
            connection.await_leader("wide", partition);
            let stored = connection.fetch_all("wide", partition);
            assert_eq!(batch::split(&stored).len(), count, "the records of partition {partition}");
        }
    }
}

/// Creates the topic, and writes `count` records to each partition, in batches that fit into the flush journal.
fn write(broker: &Broker, count: i64) {
    let mut connection = Connection::open(broker);
    connection.create_topic("wide", PARTITIONS);
    let batch = batch::encode(Identity::NONE, &[Record::of(vec![b'x'; 20_000])]);
    for offset in 0..count {
        produce_batch_to_all(&mut connection, "wide", PARTITIONS, batch.clone(), offset);
    }
}

/// A FUSE filesystem that covers a directory, and passes each call on to it, including `fsync`.
struct FuseMount {
    dir: PathBuf,
    bindfs: Child,
}

impl FuseMount {
    fn over(dir: &Path) -> FuseMount {
        if !Path::new("/dev/fuse").exists() {
            testkit::cannot_run("the machine has no /dev/fuse");
        }

        let device_below = fs::metadata(dir).unwrap().dev();
        let bindfs = Command::new("bindfs").arg("-f").arg(dir).arg(dir).spawn().unwrap();
        let mount = FuseMount { dir: dir.to_owned(), bindfs };
        assert_eventually!(fs::metadata(dir).unwrap().dev() != device_below, "bindfs has not mounted the directory");
        mount
    }
}

impl Drop for FuseMount {
    fn drop(&mut self) {
        // The process would outlive an unmount if another test's mount namespace has a copy of the mount.
        let _ = self.bindfs.kill();
        let _ = self.bindfs.wait();
        let _ = Command::new("umount").args(["--lazy", "--no-canonicalize"]).arg(&self.dir).status();
    }
}
