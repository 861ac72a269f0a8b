//! Tests what backups, restores, forks and links say of the records that they lack, or may misread.

use std::fs;

use harness::batch::Record;

use super::{AUTHORIZER, Site};
use crate::transactions::writer::Writer;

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
fn a_later_marker_alone_needs_no_choice_of_a_fork() {
    let site = Site::new(&[]);
    site.output("ottla topic create events --partitions 1 --config retention.ms=-1");
    let mut writer = Writer::start(&site.broker, "shop", 60_000);
    for time in [1_000, 2_000, 9_000] {
        writer.write_at(Some(time), "events", 0, &[Record::of(time.to_string())]);
        writer.commit();
    }
    site.output("ottla consume events; ottla topic fork events forked --until @5000");
    assert_eq!(values(&site, "forked"), "1000 2000 ");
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
fn records_whose_schemas_the_backup_lacks_are_not_restored_into_another_registry() {
    let old = Site::with_logins();
    old.output(
        r#"echo '"int"' | ottla schema register first-value -; ottla backup stale
        echo '"long"' | ottla schema register orders-value -; echo 7 | ottla produce orders --encode
        ottla backup stale --topic orders
        ottla user add team <<< $OTTLA_PASSWORD; ottla acl add --user team --do read,describe-configs --topic orders
        ottla backup of-team --as team --without settings,quotas,users,acls,offsets"#,
    );
    let other = Site::new(&[]);
    other.output(r#"echo '"int"' | ottla schema register a -; echo '"string"' | ottla schema register b -"#);
    for backup in ["stale", "of-team"] {
        other.expect(&format!("ottla restore {} --topic orders", old.path().join(backup).display()), 1, "schema id 2");
    }
}

#[test]
fn a_schema_means_the_same_only_with_the_same_references() {
    let site_with = |money: &str| {
        let site = Site::new(&[]);
        site.output(&format!(
            r#"echo '{{"type":"record","name":"Money","fields":[{{"name":"{money}","type":"int"}}]}}' |
                ottla schema register money -
            echo '{{"type":"record","name":"Payment","fields":[{{"name":"sum","type":"Money"}}]}}' |
                ottla schema register payments-value - --reference Money=money:1"#
        ));
        site
    };
    let old = site_with("cents");
    old.output(r#"echo '{"sum":{"cents":50}}' | ottla produce payments --encode; ottla backup copy"#);
    let restore = format!("ottla restore {} --topic payments", old.path().join("copy").display());

    site_with("euros").expect(&restore, 1, "schema id 2");
    site_with("cents").output(&restore);
}

#[test]
fn records_that_name_a_guid_are_not_restored_without_its_schema() {
    let old = Site::new(&[]);
    old.output(
        r#"echo '"long"' | ottla schema register orders-value -
        header='{"key":"__value_schema_id","value_hex":"01000102030405060708090a0b0c0d0e0f"}'
        echo "{\"value_hex\":\"0e\",\"headers\":[$header]}" | ottla produce orders --input json; ottla backup copy"#,
    );
    let restore = format!("ottla restore {} --topic orders", old.path().join("copy").display());
    Site::new(&[]).expect(&restore, 1, "00010203-0405-0607-0809-0a0b0c0d0e0f");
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
    // 0.41.0 knows only this field.
    site.output(r#"grep -E '"has_limited_rights": ?true' partial/manifest.json"#);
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
