//! Tests with the habits of other stores, which a proxy adds to the real one.

use harness::http_proxy::response;
use harness::s3_server::SECRET;

use super::super::{assert_warns, write};
use super::doctor::assert_finds;
use super::place::Place;
use super::{assert_restores, source};

/// Checks that the doctor finds nothing, and that two runs of a backup can be restored.
fn assert_works(place: &Place) {
    assert_finds(place, "", "");
    let broker = source();
    place.objects(&broker, "backup");
    write(&broker, "orders", 0, &["second"]);
    place.objects(&broker, "backup");
    assert_restores(place, &broker);
}

#[test(needs_tools)]
fn a_store_may_want_etags_without_quotes_as_ceph_does() {
    let refusing = |header: &'static str| {
        Place::new().through(move |one| if one.head.contains(header) { response(412, "") } else { one.forward() })
    };
    assert_works(&refusing("if-match: \""));
    let without_conditions = refusing("if-match:");
    assert_finds(&without_conditions, "conditions", "");
    assert!(without_conditions.failure(&source(), "backup").contains("does not support conditional writes"));
}

#[test(needs_tools)]
fn each_upload_has_the_checksum_that_object_lock_demands() {
    assert_works(&Place::new().through(|one| {
        let is_checked = ["x-amz-checksum-", "x-amz-copy-source"].iter().any(|name| one.head.contains(name));
        if one.is("PUT", "") && !is_checked { response(400, "<Code>InvalidRequest</Code>") } else { one.forward() }
    }));
}

/// Neither SeaweedFS nor MinIO stores such keys.
#[test(needs_tools)]
fn keys_that_are_no_paths_are_named_and_left_alone() {
    let (place, broker) = (Place::new(), source());
    place.objects(&broker, "backup");
    let with_foreign = place.through(|one| {
        assert!(!one.is("DELETE", "mine"), "{}", one.head);
        let whole = one.forward();
        if !one.is("GET", "list-type") {
            return whole;
        }
        let objects = ["a//mine", "/mine", "../mine"].map(|key| {
            let time = "<LastModified>2027-01-01T00:00:00.000Z</LastModified>";
            format!("<Contents><Key>daily/kafka/{key}</Key><Size>1</Size>{time}</Contents>")
        });
        let text = String::from_utf8(whole).unwrap();
        let page = &text[text.find("<ListBucketResult").unwrap()..text.rfind("</ListBucketResult>").unwrap()];
        response(
            200,
            &format!("{}</ListBucketResult>", page.replacen("<Contents>", &(objects.concat() + "<Contents>"), 1)),
        )
    });
    write(&broker, "orders", 0, &["second"]);
    assert_warns(&with_foreign.objects(&broker, "backup"), "s3://backups/daily/kafka//mine");
    assert_restores(&with_foreign, &broker);
}

#[test(needs_tools)]
fn keys_that_an_agent_has_renewed_in_the_profile_are_used_at_once() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_owned();
    let renew = move |key: &str| {
        std::fs::write(&path, format!("[default]\naws_access_key_id = {key}\naws_secret_access_key = {SECRET}\n"))
    };
    renew("expired").unwrap();
    let place = Place::new().through(move |one| {
        if !one.head.contains("Credential=expired") {
            return one.forward();
        }
        renew("writer").unwrap();
        response(400, "<Error><Code>ExpiredToken</Code></Error>")
    });
    let place = place.with("AWS_ACCESS_KEY_ID", "").with("AWS_SECRET_ACCESS_KEY", "");
    assert_works(&place.with("AWS_SHARED_CREDENTIALS_FILE", file.path().to_str().unwrap()));
}
