//! Tests of `ottla doctor --store` with a bucket, and of the sources of credentials.

use harness::http_proxy::response;
use harness::s3_server::{S3Server, SECRET};
use harness::tools::run;
use harness::unused_address;

use super::place::Place;
use super::source;
use crate::cli::json_lines;

/// Checks that the first problem has `subject`, which is empty for none, and that the output has `part` and no secret.
#[track_caller]
pub fn assert_finds(place: &Place, subject: &str, part: &str) {
    let ended = run(&mut place.command("doctor --log-level trace --store"), b"");
    let all = String::from_utf8([&ended.stdout[..], &ended.stderr].concat()).unwrap();
    let problem = json_lines(&ended.stdout).into_iter().find(|line| line["severity"] != "OK").unwrap_or_default();
    assert_eq!(problem["subject"].as_str().unwrap_or_default(), subject, "{all}");
    assert_eq!(ended.status.code(), Some(i32::from(!subject.is_empty())), "{all}");
    assert!(all.contains(part) && !all.contains(SECRET), "{all}");
}

#[test(needs_tools)]
fn each_fault_of_a_store_is_named() {
    let place = Place::new();
    assert_finds(&place, "", "can rely on conditional writes");
    let at = |url: String| place.with("AWS_ENDPOINT_URL", &url);
    assert_finds(&at(format!("http://{}", unused_address())), "endpoint", "refused");
    assert_finds(&place.through(|_| response(200, "<html></html>")), "endpoint", "not with the API of S3");
    assert_finds(&place.with("AWS_ACCESS_KEY_ID", "nobody"), "credentials", "does not accept the access key");
    assert_finds(&place.with("AWS_SECRET_ACCESS_KEY", &format!("{SECRET}2")), "credentials", "secret key is wrong");
    assert_finds(&place.with("AWS_ACCESS_KEY_ID", "reader"), "permissions", "to write objects");
    let urls = [("s3://missing/a", "bucket"), ("s3://me:never-shown@backups", "settings"), ("s3://backups/ü +%", "")];
    for (url, subject) in urls {
        let mut other = place.clone();
        other.url = url.to_owned();
        assert_finds(&other, subject, "");
    }
    // Amazon's errors, which may repeat the request.
    for (status, code, subject, part) in [
        (403, "RequestTimeTooSkewed", "clock", "differ too much"),
        (400, "AuthorizationHeaderMalformed", "region", "in region eu-west-1"),
        (400, "ExpiredToken", "credentials", "has expired"),
    ] {
        let body = move |head| format!("<Error><Code>{code}</Code><Region>eu-west-1</Region><M>{head}</M></Error>");
        let refusing = place.through(move |request| response(status, &body(request.head)));
        assert_finds(&refusing.with("AWS_SESSION_TOKEN", SECRET), subject, part);
    }
    let without = |status: &'static [u8]| {
        place.through(move |one| Some(one.forward()).filter(|all| all[9..12] != *status).unwrap_or(response(200, "")))
    };
    assert_finds(&without(b"206"), "ranges", "");
    assert_finds(&without(b"412"), "conditions", "");
    assert_eq!(place.keys(), [""; 0]);
    assert!(without(b"412").failure(&source(), "backup").contains("does not support conditional writes"));
}

#[test(needs_tools)]
fn a_private_authority_is_trusted_only_if_it_is_named() {
    let place = Place::in_server(S3Server::seaweedfs_in(&std::env::temp_dir()));
    let encrypted = place.with("AWS_ENDPOINT_URL", &format!("https://127.0.0.1:{}", place.server.tls_port));
    assert_finds(&encrypted, "tls", "AWS_CA_BUNDLE");
    assert_finds(&encrypted.with("AWS_CA_BUNDLE", place.server.home.path().join("cert.pem").to_str().unwrap()), "", "");
}

#[test(needs_tools)]
fn each_kind_of_request_is_tried() {
    let place = Place::new();
    for kind in ["delimiter=", "x-amz-copy-source:", "if-none-match:", "if-match:", "range:", "DELETE "] {
        let refusal = "<Error><Code>AccessDenied</Code><Message>no kms:Decrypt</Message></Error>";
        let refusing =
            place.through(move |one| if one.head.contains(kind) { response(403, refusal) } else { one.forward() });
        assert_finds(&refusing, "permissions", "AccessDenied: no kms:Decrypt");
    }
}

#[test(needs_tools)]
fn credentials_come_from_a_profile_or_a_web_identity() {
    let place = Place::new().with("AWS_ACCESS_KEY_ID", "").with("AWS_SECRET_ACCESS_KEY", "");
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    std::fs::write(path, format!("[ours]\naws_access_key_id = writer\naws_secret_access_key = {SECRET}\n")).unwrap();
    assert_finds(&place.with("AWS_SHARED_CREDENTIALS_FILE", path).with("AWS_PROFILE", "ours"), "", "from profile");

    // SeaweedFS takes only session tokens of its own, so this one is empty.
    let granted = format!(
        "<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>writer</AccessKeyId><SessionToken/>\
         <SecretAccessKey>{SECRET}</SecretAccessKey><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>\
         </AssumeRoleWithWebIdentityResult></R>"
    );
    let with_sts = place.through(move |request| match request.is("POST", "AssumeRoleWithWebIdentity") {
        true if request.is("POST", "-valid ") => response(200, &granted),
        true => response(400, "<Error><Code>InvalidIdentityToken</Code></Error>"),
        false => request.forward(),
    });
    let identity = with_sts.with("AWS_WEB_IDENTITY_TOKEN_FILE", path).with("AWS_ROLE_ARN", "role");
    for (token, subject, part) in [("valid", "", "AWS_WEB_IDENTITY"), ("old", "credentials", "InvalidIdentityToken")] {
        std::fs::write(path, format!("{SECRET}-{token}")).unwrap();
        assert_finds(&identity, subject, part);
    }
}
