//! Tests of `ottla group`, which lists, describes, resets and deletes groups, and of `ottla consume --group`, which
//! continues after the last printed record.

use std::io::Read;
use std::process::Stdio;
use std::thread;

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::{output_of, run};
use harness::{Broker, unique};
use rustix::process::Signal;
use serde_json::Value;

use crate::cli::queues::Running;
use crate::cli::{json_lines, ottla};
use crate::groups::member::Member;

/// Creates a topic of one partition with four records. Returns the topic's name, and the id of a group that does not
/// exist yet.
fn prepared(broker: &Broker) -> (String, String) {
    let topic = unique("group");
    output_of(&mut ottla(broker, &["topic", "create", &topic, "--partitions", "1"]), b"");
    output_of(&mut ottla(broker, &["produce", &topic]), b"one\ntwo\nthree\nfour\n");
    (topic, unique("readers"))
}

pub fn output(broker: &Broker, args: &[&str]) -> String {
    String::from_utf8(output_of(&mut ottla(broker, args), b"")).unwrap()
}

pub fn lines(broker: &Broker, args: &[&str]) -> Vec<Value> {
    json_lines(&output_of(&mut ottla(broker, &[args, &["--json"]].concat()), b""))
}

/// Runs `ottla` with `args` that must fail, and returns its exit code and stderr.
pub fn failed(broker: &Broker, args: &[&str]) -> (Option<i32>, String) {
    let ended = run(&mut ottla(broker, args), b"");
    (ended.status.code(), String::from_utf8(ended.stderr).unwrap())
}

#[test(long)]
fn a_group_continues_after_the_last_printed_record() {
    let broker = Broker::start();
    for protocol in ["classic", "consumer"] {
        let (topic, group) = prepared(&broker);
        let consume = ["consume", &topic, "--group", &group, "--protocol", protocol];
        assert_eq!(output(&broker, &[&consume[..], &["--max", "3"]].concat()), "one\ntwo\nthree\n");
        assert_eq!(output(&broker, &consume), "four\n");
        assert_eq!(output(&broker, &consume), "");
        let lag = lines(&broker, &["group", "lag", &group]);
        assert_eq!((&lag[0]["committed"], &lag[0]["end"], &lag[0]["lag"]), (&4.into(), &4.into(), &0.into()));
    }
}

/// The output fits into the pipe or blocks it, and the reader stops in the middle of a line.
#[test(long)]
fn a_group_commits_only_the_lines_that_have_left_the_pipe() {
    let broker = Broker::start();
    for (count, taken) in [(10, 3), (50_000, 3), (50_000, 20_000)] {
        let (topic, group) = (unique("piped"), unique("readers"));
        output(&broker, &["topic", "create", &topic, "--partitions", "2"]);
        let all = Vec::from_iter((0..count).map(|number| format!("{number:09}\n")));
        for (partition, half) in ["0", "1"].into_iter().zip(all.chunks(count / 2)) {
            output_of(&mut ottla(&broker, &["produce", &topic, "-p", partition]), half.concat().as_bytes());
        }
        let consume = ["consume", &topic, "--group", &group];
        let mut member = Running(ottla(&broker, &consume).stdout(Stdio::piped()).spawn().unwrap());
        let mut read = vec![0; taken * 10 + 5];
        member.0.stdout.take().unwrap().read_exact(&mut read).unwrap();
        assert_eq!(member.exit_code(), Some(0));
        let both = String::from_utf8(read[..taken * 10].to_vec()).unwrap() + &output(&broker, &consume);
        let mut both = Vec::from_iter(both.split_inclusive('\n'));
        both.sort_unstable();
        assert!(both == all, "{} of {count} lines after a reader of {taken}", both.len());
    }
}

#[test(long)]
fn a_group_commits_the_progress_of_a_slow_reader_and_no_more_at_a_signal() {
    let broker = Broker::start();
    for options in [&[][..], &["--follow"]] {
        let (topic, group) = prepared(&broker);
        let consume = ["consume", &topic, "--group", &group];
        let mut member = Running(ottla(&broker, &consume).args(options).stdout(Stdio::piped()).spawn().unwrap());
        let mut pipe = member.0.stdout.take().unwrap();
        pipe.read_exact(&mut [0; "one\nt".len()]).unwrap();
        let committed = || lines(&broker, &["group", "lag", &group]).first().and_then(|lag| lag["committed"].as_i64());
        assert_eventually!(committed() > Some(0), "the line that was read is not committed");
        assert_eq!(committed(), Some(1));
        pipe.read_exact(&mut [0; "wo\n".len()]).unwrap();
        member.signal(Signal::TERM);
        assert_eq!(member.exit_code(), Some(0));
        assert_eq!(output(&broker, &consume), "three\nfour\n");
    }
}

#[test(long)]
fn a_reset_changes_offsets_only_with_execute() {
    let broker = Broker::start();
    let (topic, group) = prepared(&broker);
    let consume = ["consume", &topic, "--group", &group];
    output(&broker, &consume);
    let reset = ["group", "reset", &group, "--topic", &topic, "--shift-by", "-2"];
    let plan = lines(&broker, &reset);
    assert_eq!((&plan[0]["from"], &plan[0]["to"], &plan[0]["executed"]), (&4.into(), &2.into(), &false.into()));
    assert!(output(&broker, &reset).contains("nothing was changed"));
    assert_eq!(output(&broker, &consume), "");
    output(&broker, &[&reset[..], &["--execute"]].concat());
    assert_eq!(output(&broker, &consume), "three\nfour\n");
    output(&broker, &["group", "reset", &group, "--all-topics", "--by-duration", "1h", "--execute"]);
    assert_eq!(output(&broker, &consume), "one\ntwo\nthree\nfour\n");
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), format!("{topic},0,3\n")).unwrap();
    output(&broker, &["group", "reset", &group, "--from-file", file.path().to_str().unwrap(), "--execute"]);
    assert_eq!(output(&broker, &consume), "four\n");
}

#[test]
fn groups_are_listed_described_and_deleted() {
    let broker = Broker::start();
    let (topic, group) = prepared(&broker);
    output(&broker, &["consume", &topic, "--group", &group]);
    let listed = lines(&broker, &["group", "list"]);
    let found = listed.iter().find(|line| line["group"] == group.as_str()).unwrap();
    assert_eq!((&found["protocol"], &found["state"]), (&"consumer".into(), &"Empty".into()));
    assert!(output(&broker, &["group", "list", "--state", "Stable"]).lines().all(|line| !line.starts_with(&group)));
    let described = lines(&broker, &["group", "describe", &group]);
    assert_eq!((&described[0]["state"], &described[0]["members"]), (&"Empty".into(), &Value::Array(Vec::new())));
    assert!(output(&broker, &["group", "delete", &group]).contains("deleted"));
    for command in ["describe", "lag", "delete"] {
        let (code, stderr) = failed(&broker, &["group", command, &group]);
        assert_eq!(code, Some(4), "{command}: {stderr}");
        assert!(stderr.contains("GROUP_ID_NOT_FOUND") && stderr.contains("ottla group list"), "{stderr}");
    }
    assert_eq!(
        failed(&broker, &["group", "reset", &group, "--to-latest"]).0,
        Some(2),
        "a reset without topics must be refused"
    );
}

#[test]
fn explain_lists_the_events_of_a_group() {
    let broker = Broker::own(&[]);
    let (topic, group) = prepared(&broker);
    output(&broker, &["consume", &topic, "--group", &group]);
    let reported = lines(&broker, &["group", "explain", &group]);
    assert!(reported.len() > 2, "{reported:?}");
    assert!(reported.iter().all(|line| line["timestamp"].as_i64() > Some(1_600_000_000_000)), "{reported:?}");
    let (code, stderr) = failed(&broker, &["group", "explain", &unique("nobody")]);
    assert_eq!(code, Some(4), "{stderr}");
}

#[test]
fn all_records_of_a_partition_without_a_commit_are_lag() {
    let broker = Broker::start();
    let (topic, group) = prepared(&broker);
    output(&broker, &["consume", &topic, "--group", &group, "--max", "3"]);
    output(&broker, &["topic", "alter", &topic, "--partitions", "2"]);
    output_of(&mut ottla(&broker, &["produce", &topic, "--partition", "1"]), b"five\nsix\n");
    let lag = lines(&broker, &["group", "lag", &group]);
    assert_eq!((&lag[1]["committed"], &lag[1]["lag"]), (&Value::Null, &2.into()));
    assert!(output(&broker, &["group", "lag", &group]).contains(", 3 behind)"));
}

#[test]
fn the_name_of_a_group_sends_no_commands_to_the_terminal() {
    let broker = Broker::start();
    let (topic, group) = prepared(&broker);
    let group = format!("{group}\x1b[2J\nforged");
    output(&broker, &["consume", &topic, "--group", &group]);
    for args in [&["group", "list"][..], &["group", "lag", &group], &["group", "describe", &group]] {
        let shown = output(&broker, args);
        assert!(shown.contains(r"\u{1b}[2J") && !shown.contains('\x1b'), "{shown:?}");
        assert!(args[1] == "list" || !shown.contains("\nforged"), "{shown:?}");
    }
}

#[test]
fn the_trend_tells_a_group_that_catches_up_from_one_that_has_stopped() {
    let broker = Broker::start();
    let (topic, [reading, stopped]) = (unique("trend"), ["reading", "stopped"].map(unique));
    let mut connection = Connection::open(&broker);
    connection.create_topic(&topic, 1);
    connection.produce(&topic, 0, batch::encode(Identity::NONE, &vec![Record::of("r"); 50_000])).unwrap();
    output(&broker, &["consume", &topic, "--group", &stopped, "--max", "1"]);
    let mut member = Member::open(&broker, &reading);
    assert_eventually!(member.commit(&topic, 0, 1) == "None", "the group must have an offset");
    assert_eq!(lines(&broker, &["group", "lag", &reading])[0].get("group_trend"), None, "scripts don't wait");
    let trends = thread::scope(|scope| {
        let command = scope.spawn(|| lines(&broker, &["group", "lag", &reading, &stopped, "--trend", "2s"]));
        let mut offsets = 2..;
        testkit::wait_until("the command ends", || {
            assert_eq!(member.commit(&topic, 0, offsets.next().unwrap()), "None");
            command.is_finished()
        });
        command.join().unwrap()
    });
    let trend = &trends[0]["group_trend"];
    assert_eq!((&trend["state"], &trends[1]["group_trend"]["state"]), (&"shrinking".into(), &"no_commits".into()));
    assert!(trend["records_per_second"].as_f64() < Some(0.0) && trend["caught_up_in_seconds"].as_u64() > Some(0));
}

#[test]
fn a_group_is_reset_once_its_crashed_member_is_removed() {
    let broker = Broker::start();
    for protocol in ["classic", "consumer"] {
        let (topic, group) = prepared(&broker);
        let follow = ["consume", &topic, "--group", &group, "--follow", "--protocol", protocol];
        let mut member = ottla(&broker, &follow).stdout(Stdio::piped()).spawn().unwrap();
        member.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        member.kill().unwrap();
        member.wait().unwrap();
        let reset = ["group", "reset", &group, "--topic", &topic, "--to-earliest", "--execute"];
        let refused = run(&mut ottla(&broker, &reset), b"");
        assert!(String::from_utf8(refused.stderr).unwrap().contains("remove-member --all"), "{protocol}");
        assert!(output(&broker, &["group", "remove-member", &group, "--all"]).starts_with("removed `"));
        output(&broker, &reset);
    }
}
