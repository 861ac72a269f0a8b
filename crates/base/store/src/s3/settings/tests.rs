//! Tests of the choice of settings. They create no client, and so send no request.

use std::path::Path;

use host::SimDisk;

use super::*;
use crate::s3::profile::trimmed;

const CONFIG: &str = "\u{feff}[default]\r\nendpoint_url = http://localhost:1/ # ours\r\n\
    [profile b]\r\nservices = own\r\ns3 =\r\n  addressing_style = virtual\r\nregion=north\r\n\
    [services own]\r\nsqs =\r\n  endpoint_url = http://localhost:9\r\ns3 =\r\n  endpoint_url = http://localhost:2\r\n\
    [profile sso]\r\nendpoint_url = http://localhost:1\r\nsso_session = x\r\n";

fn chosen(variables: &str) -> String {
    let disk = Disk::sim(SimDisk::new());
    disk.create_dir_all(Path::new("/h/.aws")).unwrap();
    disk.write_atomic(Path::new("/h/.aws/config"), CONFIG.as_bytes()).unwrap();
    disk.write_atomic(Path::new("/h/.aws/credentials"), b"[b]\nAWS_ACCESS_KEY_ID=i\naws_secret_access_key=s").unwrap();
    let variable = |name: &str| {
        variables.split(' ').chain(["HOME=/h"]).find_map(|one| trimmed(one.strip_prefix(&format!("{name}="))?))
    };
    match S3Settings::read(&disk, "pail", &variable) {
        Ok(settings) => format!("{} {} {}", settings.bucket_url, settings.region, settings.credentials.source),
        Err(error) => error.to_string(),
    }
}

#[test]
fn variables_precede_the_profile_and_nothing_falls_back_to_a_metadata_service() {
    for (variables, expected) in [
        ("AWS_ACCESS_KEY_ID=i\n AWS_SECRET_ACCESS_KEY=s", "http://localhost:1/pail us-east-1 AWS_ACCESS_KEY_ID"),
        ("AWS_PROFILE=b", "http://pail.localhost:2 north profile \"b\""),
        ("AWS_PROFILE=b AWS_REGION=south AWS_ENDPOINT_URL=https://localhost:443", "https://pail.localhost south"),
        ("AWS_WEB_IDENTITY_TOKEN_FILE=/t AWS_ROLE_ARN=r", "us-east-1 AWS_WEB_IDENTITY_TOKEN_FILE"),
        ("", "neither the environment nor"),
        ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/c", "neither the environment nor"),
        ("AWS_WEB_IDENTITY_TOKEN_FILE=/t", "needs AWS_ROLE_ARN"),
        ("AWS_SECRET_ACCESS_KEY=hidden", "only one of"),
        ("AWS_ACCESS_KEY_ID=a\nb AWS_SECRET_ACCESS_KEY=hidden", "a line break"),
        ("AWS_PROFILE=c", "no profile \"c\""),
        ("AWS_PROFILE=sso", "uses sso_session"),
        ("AWS_ENDPOINT_URL=localhost:1", "must be https://HOST"),
        ("AWS_ENDPOINT_URL=http://me:hidden@localhost:1", "must be https://HOST"),
        ("OTTLA_S3_TIMEOUT_MS=0", "from 1000"),
    ] {
        let chosen = chosen(variables);
        assert!(chosen.contains(expected) && !chosen.contains("hidden"), "{variables}: {chosen}");
    }
}
