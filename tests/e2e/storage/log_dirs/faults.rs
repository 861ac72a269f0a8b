//! Tests that the partitions of one log directory work as usual while another directory fails, fills up or is slow.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use harness::connection::Connection;
use harness::{Broker, unique};

use super::{alter, assert_filled, batch_of, described, filled, other, partitions_in, two};
use crate::admin::topic_recreation::delete_topic;
use crate::operations::http::{address_in, get};
use crate::operations::prometheus_format::Exposition;
use crate::request_cost::strace::{Tracer, require_strace};

const STORAGE_ERROR: &str = "KafkaStorageError";

/// Returns the path of a partition's first segment in the log directory `dir`.
fn segment(dir: &Path, topic: &str, partition: i32) -> PathBuf {
    dir.join(format!("{topic}-{partition}/00000000000000000000.log"))
}

/// Returns the value of the metric `name` for both log directories.
fn metric_by_dir(broker: &Broker, name: &str) -> [Option<f64>; 2] {
    let address = address_in(&broker.stderr()).expect("the broker must log the address of its metrics");
    let scraped = Exposition::parse(&get(&address, "/metrics").1);
    [broker.data_dir(), other(broker)].map(|dir| scraped.value(name, &[("dir", dir.to_str().unwrap())]))
}

#[test]
fn a_directory_that_fails_at_startup_takes_only_its_partitions_offline() {
    let mut broker = two(&[]);
    let mut connection = Connection::open(&broker);
    let (topic, deleted) = (filled(&mut connection), filled(&mut connection));
    assert!(broker.stop().success());
    let away = broker.home().join("away");
    fs::rename(other(&broker), &away).unwrap();
    fs::write(other(&broker), "no directory").unwrap();

    broker.start_again();
    let mut connection = Connection::open(&broker);
    assert_filled(&mut connection, &topic, &[0, 2]);
    for index in [1, 3] {
        assert_eq!(connection.produce(&topic, index, batch_of("lost")), Err(STORAGE_ERROR.to_owned()));
        assert_eq!(connection.fetch(&topic, index, 0, 1 << 20).error, STORAGE_ERROR);
    }
    let described = described(&mut connection, &topic);
    assert_eq!(described[other(&broker).to_str().unwrap()], (STORAGE_ERROR.to_owned(), vec![]));
    assert_eq!(described[broker.data_dir().to_str().unwrap()], ("None".to_owned(), vec![0, 2]));
    let new = unique("meanwhile");
    connection.create_topic(&new, 2);
    assert_eq!(partitions_in(&broker.data_dir(), &new), [0, 1]);
    assert_eq!(partitions_in(&broker.data_dir(), &topic), [0, 2], "missing partitions must not be re-created");
    delete_topic(&mut connection, &deleted);
    assert!(broker.stop().success());

    fs::remove_file(other(&broker)).unwrap();
    fs::rename(&away, other(&broker)).unwrap();
    broker.start_again();
    let mut connection = Connection::open(&broker);
    assert_filled(&mut connection, &topic, &[0, 1, 2, 3]);
    assert_eq!(
        partitions_in(&other(&broker), &deleted),
        Vec::<i32>::new(),
        "partitions of the deleted topic must be deleted"
    );
    assert_eq!(partitions_in(&other(&broker), &topic), [1, 3]);
}

#[test]
fn partitions_are_offline_while_their_directory_is_not_configured() {
    let mut broker = two(&[]);
    let topic = filled(&mut Connection::open(&broker));
    assert!(broker.stop().success());
    let options = broker.set_options(Vec::new());
    broker.start_again();
    let mut connection = Connection::open(&broker);
    assert_filled(&mut connection, &topic, &[0, 2]);
    assert_eq!(connection.latest_offset(&topic, 1), Err(STORAGE_ERROR.to_owned()));
    assert_eq!(partitions_in(&broker.data_dir(), &topic), [0, 2]);
    broker.kill();
    let _ = broker.set_options(options);
    broker.start_again();
    assert_filled(&mut Connection::open(&broker), &topic, &[0, 1, 2, 3]);
}

#[test(needs_tools)]
fn an_io_error_fails_only_its_own_directory() {
    require_strace();
    let mut broker = two(&["--durable", "--metrics", "127.0.0.1:0"]);
    let mut connection = Connection::open(&broker);
    let topic = filled(&mut connection);
    assert_eq!(metric_by_dir(&broker, "ottla_log_dir_failed"), [Some(0.0), Some(0.0)]);
    let path = segment(&other(&broker), &topic, 1);
    let tracer = Tracer::attach_with(&broker, &["-P", path.to_str().unwrap(), "-e", "inject=fdatasync:error=EIO"]);
    assert_eq!(connection.produce(&topic, 1, batch_of("not durable")), Err(STORAGE_ERROR.to_owned()));
    drop(tracer.finish());
    for index in [1, 3] {
        assert_eq!(connection.produce(&topic, index, batch_of("refused")), Err(STORAGE_ERROR.to_owned()));
    }
    assert_eq!(connection.produce(&topic, 0, batch_of("more")), Ok(1));
    assert_eq!(connection.produce(&topic, 2, batch_of("more")), Ok(1));
    assert_eq!(metric_by_dir(&broker, "ottla_log_dir_failed"), [Some(0.0), Some(1.0)]);
    let address = address_in(&broker.stderr()).unwrap();
    assert_eq!(get(&address, "/ready").0, 200, "the broker must be ready while one directory works");
    assert_eq!(described(&mut connection, &topic)[other(&broker).to_str().unwrap()].0, STORAGE_ERROR);
    let new = unique("after");
    connection.create_topic(&new, 3);
    assert_eq!(partitions_in(&other(&broker), &new), Vec::<i32>::new());
    assert_eq!(
        alter(&mut connection, &broker.data_dir(), &topic, 1),
        STORAGE_ERROR,
        "a partition of a failed directory cannot be moved"
    );

    assert!(broker.stop().success());
    assert!(broker.data_dir().join(".kafka_cleanshutdown").exists());
    assert!(
        !other(&broker).join(".kafka_cleanshutdown").exists(),
        "a failed directory must not be marked as cleanly stopped"
    );
    broker.start_again();
    let mut connection = Connection::open(&broker);
    assert_filled(&mut connection, &topic, &[0, 1, 2, 3]);
    let end = connection.latest_offset(&topic, 1).unwrap();
    assert_eq!(
        connection.produce(&topic, 1, batch_of("again")),
        Ok(end),
        "a restart must use the failed directory again"
    );
}

#[test(needs_tools)]
fn a_full_disk_refuses_writes_of_its_own_partitions_only() {
    require_strace();
    let broker = two(&["--metrics", "127.0.0.1:0"]);
    let mut connection = Connection::open(&broker);
    let topic = filled(&mut connection);
    let path = segment(&other(&broker), &topic, 1);
    let tracer = Tracer::attach_with(&broker, &["-P", path.to_str().unwrap(), "-e", "inject=pwritev:error=ENOSPC"]);
    assert_eq!(connection.produce(&topic, 1, batch_of("no space")), Err(STORAGE_ERROR.to_owned()));
    for index in [0, 2] {
        assert_eq!(connection.produce(&topic, index, batch_of("more")), Ok(1));
    }
    let new = unique("roomy");
    connection.create_topic(&new, 1);
    drop(tracer.finish());
    assert_eq!(
        metric_by_dir(&broker, "ottla_log_dir_failed"),
        [Some(0.0), Some(0.0)],
        "a full disk must not fail its directory"
    );
    let mut writes = || connection.produce(&topic, 1, batch_of("space again")).is_ok();
    assert_eventually!(writes(), "expected writes to succeed once the disk has space again");
    assert_filled(&mut connection, &topic, &[0, 1, 2, 3]);
}

#[test(needs_tools)]
fn a_slow_disk_does_not_delay_partitions_of_another_disk() {
    /// The number of partitions in the log directory on a slow disk. It is larger than the number of a directory's
    /// flush threads, so that all of them are busy.
    const SLOW: usize = 10;
    require_strace();
    let broker = two(&["--durable"]);
    let mut connection = Connection::open(&broker);
    let topic = unique("slow");
    connection.create_topic(&topic, 2 * SLOW as i32);
    let slow = partitions_in(&other(&broker), &topic);
    let fast = partitions_in(&broker.data_dir(), &topic);
    assert_eq!((slow.len(), fast.len()), (SLOW, SLOW));
    let segments = slow.iter().map(|index| segment(&other(&broker), &topic, *index));
    let files = segments.chain([other(&broker).join(".ottla-flushes-0")]);
    let paths: Vec<String> = files.map(|path| path.display().to_string()).collect();
    let mut options: Vec<&str> = paths.iter().flat_map(|path| ["-P", path.as_str()]).collect();
    // Each flush lasts until the tracer finishes, however long a busy machine needs for the writes to the other disk.
    options.extend(["-e", "inject=fdatasync:delay_enter=600s"]);
    let tracer = Tracer::attach_with(&broker, &options);
    let synced = AtomicUsize::new(0);
    thread::scope(|scope| {
        for index in &slow {
            let mut connection = Connection::open(&broker);
            let (synced, topic) = (&synced, &topic);
            scope.spawn(move || {
                assert_eq!(connection.produce(topic, *index, batch_of("slow")), Ok(0));
                synced.fetch_add(1, Ordering::SeqCst);
            });
        }
        while slow.iter().any(|index| fs::metadata(segment(&other(&broker), &topic, *index)).unwrap().len() == 0) {
            thread::yield_now();
        }
        for offset in 0..3 {
            for index in &fast {
                assert_eq!(connection.produce(&topic, *index, batch_of("fast")), Ok(offset));
            }
        }
        assert_eq!(synced.load(Ordering::SeqCst), 0, "partitions of the fast disk waited for a flush of the slow one");
        drop(tracer.finish());
    });
    assert_eq!(synced.into_inner(), SLOW);
}
