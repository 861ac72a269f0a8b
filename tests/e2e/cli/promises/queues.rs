//! Tests that a queue of our commands runs no aborted job, and loses none in silence.

use harness::batch::Record;
use testkit::wait_until;

use super::Site;
use crate::transactions::writer::Writer;

const FROM_START: &str = "ottla config alter --group workers --set share.auto.offset.reset=earliest";
const WORK: &str = "ottla consume jobs --queue workers";

fn config(site: &Site, queue: &str, key: &str) -> serde_json::Value {
    site.expect(&format!("ottla config describe --group {queue} {key} --json"), 0, "").json()[0]["value"].take()
}

#[test]
fn a_new_queue_skips_aborted_jobs_and_keeps_failed_ones() {
    let site = Site::new(&[]);
    site.output(&format!("ottla topic create jobs; {FROM_START} --set share.delivery.count.limit=2"));
    let mut writer = Writer::start(&site.broker, "shop", 60_000);
    writer.write("jobs", 0, &[Record::of("aborted")]);
    writer.abort();
    site.output("echo failing | ottla produce jobs");

    let ended = site.expect(&format!("{WORK} --exec 'cat; echo; exit 1'"), 0, "gave up");
    assert_eq!(ended.stdout, "failing\nfailing\n");
    assert_eq!(site.expect("ottla consume dlq.workers --json", 0, "").json().len(), 1);
    site.output("ottla cluster --check");
}

#[test]
fn a_new_queue_overrides_no_config_and_its_worker_says_what_it_lacks() {
    let site = Site::new(&[]);
    site.output("ottla topic create jobs; ottla topic create dlq.workers");
    site.output("ottla config alter --group workers --set share.isolation.level=read_uncommitted");

    site.expect("ottla group reset workers --type share --topic jobs --to-earliest --execute", 0, "exists, and lacks");
    assert_eq!(config(&site, "workers", "share.isolation.level"), "read_uncommitted");
    assert_eq!(config(&site, "workers", "errors.deadletterqueue.topic.name"), "");
    let warnings = site.expect(WORK, 0, "aborted transactions").stderr;
    assert!(warnings.contains("no dead-letter topic"), "{warnings}");
}

#[test]
fn a_user_who_may_not_create_the_topic_gives_the_queue_no_name_of_one() {
    let site = Site::with_logins();
    site.output(
        "ottla topic create jobs; ottla user add worker <<< $OTTLA_PASSWORD
        ottla acl add --user worker --do read --topic jobs --group workers --group plain
        ottla acl add --user worker --do describe-configs,alter-configs --group workers",
    );

    site.expect(&format!("{WORK} --as worker"), 0, "no dead-letter topic");
    assert_eq!(config(&site, "workers", "share.isolation.level"), "read_committed");
    assert_eq!(config(&site, "workers", "errors.deadletterqueue.topic.name"), "");
    site.expect("ottla consume jobs --queue plain --as worker", 0, "may deliver aborted jobs");
}

#[test]
fn a_job_without_a_dead_letter_fails_the_worker_and_the_check_unless_it_is_rejected() {
    let site = Site::new(&[]);
    site.output(&format!("{FROM_START} --set share.delivery.count.limit=2 --set errors.deadletterqueue.topic.name="));
    site.output(&format!("echo invalid | ottla produce jobs; {WORK} --exec 'exit 65'; ottla cluster --check"));

    site.output("echo failing | ottla produce jobs");
    site.expect(&format!("{WORK} --exec 'exit 1'"), 1, "has dropped 1 failed job");
    site.expect("ottla cluster --check", 1, "the queue `workers` has dropped 1 failed job");

    site.output("ottla config alter --group workers --set errors.deadletterqueue.topic.name=dlq.jobs");
    wait_until("the finding ends", || site.run("ottla cluster --check").code == Some(0));
}

#[test]
fn a_worker_that_may_only_read_knows_of_a_dropped_job_and_a_refused_one_leaves_nothing() {
    let site = Site::with_logins();
    site.output(&format!(
        "{FROM_START} --set share.delivery.count.limit=2; echo failing | ottla produce jobs
        ottla user add worker <<< $OTTLA_PASSWORD; ottla acl add --user worker --do read --topic jobs --group workers
        ottla topic create secrets; ottla acl add --user worker --do describe --topic secrets
        ottla acl add --user worker --do read,describe-configs,alter-configs --group closed
        ottla acl add --user worker --do create --topic dlq. --prefix"
    ));
    site.expect(&format!("{WORK} --as worker --exec 'exit 1'"), 1, "has dropped 1 failed job");

    site.expect("ottla consume secrets --queue closed --as worker", 1, "TOPIC_AUTHORIZATION_FAILED");
    site.expect("ottla topic describe dlq.closed", 4, "");
}

/// Returns a site whose queue has one dead letter without a copy.
fn with_letter() -> Site {
    let site = Site::new(&[]);
    site.output(&format!("{FROM_START}; echo 'pay Ada' | ottla produce jobs; {WORK} --exec 'exit 65'"));
    site
}

#[test]
fn a_redrive_sends_no_other_record_from_the_offset_of_its_job() {
    let site = with_letter();
    site.output("ottla topic delete jobs; echo 'pay Bob' | ottla produce jobs");
    site.expect("ottla group redrive workers --execute", 1, "undelete it, or discard it");
    site.expect("ottla topic discard jobs; ottla group redrive workers --execute", 1, "its job is no longer in");
    assert_eq!(site.output("ottla consume jobs"), "pay Bob\n");
}

#[test]
fn a_redrive_knows_its_job_after_an_undelete_and_a_restore() {
    for way_back in ["ottla topic undelete jobs", "ottla restore copy --topic jobs"] {
        let site = with_letter();
        site.output(&format!("ottla backup copy; ottla topic delete jobs; {way_back}"));
        assert_eq!(site.expect("ottla group redrive workers --execute", 0, "sent 1 letter").stderr, "");
        assert_eq!(site.output("ottla consume jobs"), "pay Ada\npay Ada\n");
    }
}

#[test]
fn a_letter_without_a_checksum_is_sent_with_a_warning() {
    let site = with_letter();
    site.output("ottla consume dlq.workers --json | sed s/ottla.checksum/other/ | ottla produce old --input json");
    site.expect("ottla group redrive workers --from-topic old --execute", 0, "no checksum proves the job of 1 letter");
    assert_eq!(site.output("ottla consume jobs"), "pay Ada\npay Ada\n");
}
