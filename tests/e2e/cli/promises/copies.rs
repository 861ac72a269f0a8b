//! Tests what backups, restores, forks and links say of the records that they lack, or may misread.

use std::fs;

use super::{AUTHORIZER, Site};

/// Writes each record as a batch of its own, with its value as its timestamp. The third one is from a wrong clock.
const OUT_OF_ORDER: &str = r#"
    ottla topic create events --partitions 1 --config retention.ms=-1
    for time in 1000 2000 9000 3000 4000 8000; do
      echo "{\"value\":$time,\"timestamp\":$time}" | ottla produce events --input json
    done
    ottla backup copy"#;

fn values(site: &Site, arguments: &str) -> String {
    site.output(&format!("ottla consume {arguments}")).replace('\n', " ")
}

#[test]
fn a_reader_gets_all_records_of_a_range_of_times() {
    let site = Site::new(&[]);
    site.output(OUT_OF_ORDER);
    assert_eq!(values(&site, "events --until @5000"), "1000 2000 3000 4000 ");
    assert_eq!(values(&site, "events --from @3500 --until @8500"), "4000 8000 ");
}

#[test]
fn a_copy_of_timestamps_out_of_order_needs_a_choice() {
    let site = Site::new(&[]);
    site.output(OUT_OF_ORDER);
    for (kind, command) in [("fork", "topic fork events"), ("restore", "restore copy --topic events --to")] {
        let copy = |name: &str, options: &str| format!("ottla {command} {kind}-{name} --until {options}");
        site.expect(
            &copy("refused", "@5000"),
            1,
            "loses 2 records from before the time, and a late cut takes 1 record",
        );
        site.expect(&format!("ottla topic describe {kind}-refused"), 4, "");

        site.output(&copy("early", "@5000 --cut early"));
        assert_eq!(values(&site, &format!("{kind}-early")), "1000 2000 ");
        site.expect(&copy("late", "@5000 --cut late"), 0, "also gets 1 record");
        assert_eq!(values(&site, &format!("{kind}-late")), "1000 2000 9000 3000 4000 ");
        site.output(&copy("plain", "@2500"));
        assert_eq!(values(&site, &format!("{kind}-plain")), "1000 2000 ");
    }
}

#[test]
fn one_batch_that_spans_the_time_needs_no_choice_and_is_counted() {
    let site = Site::new(&[]);
    site.output(
        r#"ottla topic create events --partitions 1 --config retention.ms=-1
        echo '{"value":0,"timestamp":1000}' | ottla produce events --input json
        printf '{"value":1,"timestamp":%s}\n' 2000 3000 4000 | ottla produce events --input json --linger 1m
        ottla backup copy"#,
    );
    site.expect("ottla topic fork events forked --until @3500", 0, "lacks 2 records from before the time");
    site.expect("ottla restore copy --topic events --to restored --until @3500", 0, "lacks 2 records from before");
}

#[test]
fn a_restore_under_another_name_leaves_the_groups_alone() {
    let site = Site::new(&[]);
    site.output("seq 3 | ottla produce orders; ottla consume orders --group billing --max 1; ottla backup copy");
    let lag = || site.output("ottla group lag billing --trend 0s");

    site.expect("ottla restore copy --topic orders --to beside", 0, "--with-offsets");
    assert!(!lag().contains("beside"), "{}", lag());
    site.output("ottla restore copy --topic orders --to moved --with-offsets");
    assert!(lag().contains("moved"), "{}", lag());
}

#[test]
fn records_are_restored_only_where_their_schema_ids_mean_the_same() {
    let register = |schema: &str| format!("echo '\"{schema}\"' | ottla schema register orders-value -");
    let old = Site::new(&[]);
    old.output(&format!("{}; echo 7 | ottla produce orders --encode; ottla backup copy", register("long")));
    let restore = format!("ottla restore {} --topic orders", old.path().join("copy").display());

    let other = Site::new(&[]);
    other.output(&register("string"));
    other.expect(&restore, 1, "schema id 1");
    other.expect("ottla topic describe orders", 4, "");
    other.expect(&format!("{restore} --ignore-schema-ids"), 0, "wrong schemas");

    let alike = Site::new(&[]);
    alike.output(&register("long"));
    alike.output(&restore);

    let empty = Site::new(&[]);
    empty.expect(&restore, 1, "schema id 1");
    empty.output(&format!("{restore} --topic _schemas"));
    assert_eq!(empty.output("ottla consume orders --decode"), "7\n");
}

#[test]
fn a_backup_names_what_acls_hide_and_is_not_complete() {
    let site = Site::with_logins();
    site.output(
        "echo 1 | ottla produce orders; echo 1 | ottla produce payroll
        ottla group reset auditors --topic orders --to-earliest --execute
        ottla user add saver <<< $OTTLA_PASSWORD
        ottla acl add --user saver --do all --topic '*' --group '*' --cluster",
    );
    let backup = |dir: &str| format!("ottla backup {dir} --as saver --json");
    site.expect(&backup("whole"), 0, r#""complete":true"#);

    site.output("ottla acl add --user saver --deny --do all --topic payroll --group auditors");
    let ended = site.expect(&backup("partial"), 0, r#""complete":false"#);
    assert!(["`payroll`", "`auditors`"].iter().all(|name| ended.stdout.contains(name)), "{}", ended.report());
    site.expect("ottla backup verify partial", 0, "`payroll`");
}

#[test]
fn a_link_names_hidden_topics_only_to_those_who_manage_it() {
    let source = Site::new(&[AUTHORIZER, "allow.everyone.if.no.acl.found=true"]);
    source.output("ottla topic create orders; ottla topic create payroll");
    source.output("ottla acl add --user other --do read --topic payroll");
    let site = Site::with_logins();
    fs::write(site.path().join("old.properties"), format!("bootstrap.servers={}", source.broker.bootstrap())).unwrap();
    site.output(
        "ottla user add viewer <<< $OTTLA_PASSWORD; ottla acl add --user viewer --do describe --cluster
        ottla link create old --topics '.*' --checkpoint-interval 200ms; ottla link wait old",
    );

    site.expect("ottla link status old", 0, "payroll");
    for form in ["", "--json"] {
        let shown = site.output(&format!("ottla link status old --as viewer {form}"));
        assert!(shown.contains("1 topic") && !shown.contains("payroll"), "{shown}");
    }

    site.expect("ottla link promote old --quiet-time 0s", 1, "payroll");
    site.output("ottla link alter old --exclude payroll; ottla link wait old; ottla link promote old --quiet-time 0s");
}
