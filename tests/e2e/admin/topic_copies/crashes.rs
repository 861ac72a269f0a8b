//! Tests that `kill -9` at each step of a deletion, an undelete or a fork leaves the old or the new state. strace kills
//! the broker at the first, second and each further system call of a kind that a thread makes.

use super::*;
use crate::request_cost::strace::{Tracer, require_strace};

/// The system calls that link files, that give them their names, and that make the metadata log durable.
const STEPS: [&str; 3] = ["link,linkat", "rename,renameat,renameat2", "fdatasync"];

/// Runs `ottla topic` on a new topic for each step, with a kill at that step, until the command passes all steps.
/// `prepare` gets the topic and returns the arguments. `check` runs after the restart, and learns whether the command
/// has succeeded.
fn kill_at_each_step(prepare: impl Fn(&Broker, &str) -> Vec<String>, check: impl Fn(&Broker, &str, bool)) {
    require_strace();
    let (mut broker, mut kills) = (Broker::own(&SMALL), 0);
    for (kind, calls) in STEPS.iter().enumerate() {
        for nth in 1.. {
            let name = format!("t{kind}x{nth}");
            Connection::open(&broker).create_topic(&name, 1);
            append(&broker, &name, &["a", "b"]);
            commit(&broker, &name, 1);
            let args = prepare(&broker, &name);
            let inject = format!("inject={calls}:signal=KILL:when={nth}");
            let tracer = Tracer::attach_with(&broker, &["-e", &format!("trace={calls}"), "-e", &inject]);
            let (code, _) = attempt(&broker, &args.iter().map(String::as_str).collect::<Vec<_>>());
            broker.kill();
            drop(tracer.finish());
            broker.start_again();
            check(&broker, &name, code == 0);
            if code == 0 {
                break;
            }
            kills += 1;
            assert!(nth < 50, "the command never succeeds");
        }
    }
    assert!(kills >= 2, "the broker was killed only {kills} times");
}

fn exists(broker: &Broker, topic: &str) -> bool {
    Connection::open(broker).topics().iter().any(|name| name == topic)
}

/// Asserts that a topic is either deleted or there, and has its records and offsets in the end.
fn assert_comes_back(broker: &Broker, name: &str) {
    let is_kept = topic(broker, &["list", "--deleted"]).iter().any(|kept| kept["name"] == name);
    assert_ne!(is_kept, exists(broker, name), "{name}");
    if is_kept {
        topic(broker, &["undelete", name]);
    }
    assert_eq!((values(broker, name), committed(broker, name)), (vec!["a".to_owned(), "b".to_owned()], 1), "{name}");
}

#[test(needs_tools)]
fn a_topic_whose_deletion_was_interrupted_is_there_or_comes_back() {
    let prepare = |_: &Broker, name: &str| vec!["delete".to_owned(), name.to_owned()];
    kill_at_each_step(prepare, |broker, name, is_done| {
        assert!(!is_done || !exists(broker, name), "{name}");
        assert_comes_back(broker, name);
    });
}

#[test(needs_tools)]
fn an_interrupted_undelete_is_complete_or_can_be_repeated() {
    let prepare = |broker: &Broker, name: &str| {
        topic(broker, &["delete", name]);
        vec!["undelete".to_owned(), name.to_owned()]
    };
    kill_at_each_step(prepare, |broker, name, is_done| {
        assert!(!is_done || exists(broker, name), "{name}");
        assert_comes_back(broker, name);
    });
}

#[test(needs_tools)]
fn an_interrupted_fork_is_complete_or_can_be_repeated() {
    let prepare = |_: &Broker, name: &str| vec!["fork".to_owned(), name.to_owned(), format!("{name}-copy")];
    kill_at_each_step(prepare, |broker, name, is_done| {
        let copy = format!("{name}-copy");
        if !is_done && !exists(broker, &copy) {
            topic(broker, &["fork", name, &copy]);
        }
        append(broker, name, &["source"]);
        append(broker, &copy, &["copy"]);
        assert_eq!([values(broker, name), values(broker, &copy)], [["a", "b", "source"], ["a", "b", "copy"]]);
    });
}
