//! Tests which failures pause a worker, and for how long.

use super::*;

fn job(offset: i64) -> JobId {
    JobId { topic: "jobs".to_owned(), partition: PartitionIndex(0), offset: Offset(offset) }
}

/// Fails the jobs with these offsets and delivery counts as a worker would, and returns its pauses in seconds.
fn pauses(streak: &mut FailureStreak, runs: &[(i64, i16)]) -> Vec<u64> {
    let mut now = Instant::now();
    let mut pause = |&(offset, count): &(i64, i16)| {
        let backoff = streak.fail(job(offset), count, now);
        let pause = if backoff.pauses_worker { backoff.length } else { Duration::ZERO };
        now += pause;
        pause.as_secs()
    };
    runs.iter().map(&mut pause).collect()
}

#[test]
fn failures_of_different_jobs_double_the_pause_up_to_a_minute_until_one_succeeds() {
    let mut streak = FailureStreak::default();
    let runs = Vec::from_iter((1..=5).flat_map(|count| [(0, count), (1, count)]));
    assert_eq!(pauses(&mut streak, &runs), [0, 1, 2, 4, 8, 16, 32, 60, 60, 60]);
    streak.succeed(Vec::new());
    assert_eq!(pauses(&mut streak, &[(2, 1), (3, 1)]), [0, 1]);
}

#[test]
fn a_job_that_alone_fails_waits_longer_with_each_delivery_and_pauses_no_worker() {
    for (count, seconds) in [(1, 1), (2, 2), (4, 8), (10, 60), (i16::MAX, 60), (0, 1)] {
        let backoff = FailureStreak::default().fail(job(0), count, Instant::now());
        assert_eq!((backoff.length.as_secs(), backoff.pauses_worker), (seconds, false), "{count}");
    }
    assert_eq!(pauses(&mut FailureStreak::default(), &[(0, 1), (0, 2), (0, 3)]), [0, 0, 0]);
}

#[test]
fn a_job_that_failed_before_the_last_success_is_no_sign_of_an_outage() {
    let mut streak = FailureStreak::default();
    streak.succeed(vec![job(0)]);
    assert_eq!(pauses(&mut streak, &[(0, 2), (2, 1), (3, 1)]), [0, 0, 2]);
}

#[test]
fn only_a_command_that_has_never_succeeded_is_broken() {
    let mut streak = FailureStreak::default();
    pauses(&mut streak, &[(0, 1); 9]);
    assert!(!streak.is_broken());
    pauses(&mut streak, &[(0, 1)]);
    assert!(streak.is_broken());
    streak.succeed(Vec::new());
    pauses(&mut streak, &[(0, 1); 20]);
    assert!(!streak.is_broken());
}
