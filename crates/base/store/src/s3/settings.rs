//! Reads the settings for a bucket from the variables and files that the tools of AWS use. Sends no request.

use std::time::Duration;

use host::Disk;
use net::outgoing::Url;

use super::credentials::Credentials;
use super::profile::{Profile, Variables};
use crate::error::StoreError;

/// The default deadline of a small request.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// The settings for one bucket.
pub struct S3Settings {
    /// The URL to which the keys are appended, without a slash at its end.
    pub bucket_url: String,
    pub is_protected: bool,
    pub region: String,
    pub credentials: Credentials,
    pub ca_file: Option<String>,
    pub timeout: Duration,
}

impl S3Settings {
    pub fn read(disk: &Disk, bucket: &str, variable: Variables<'_>) -> Result<S3Settings, StoreError> {
        let profile = Profile::read(disk, variable)?;
        let first = |names: &[&str], keys: &[&str]| {
            names.iter().find_map(|name| variable(name)).or_else(|| keys.iter().find_map(|key| profile.value(key)))
        };
        let region = first(&["AWS_REGION", "AWS_DEFAULT_REGION"], &["region"]).unwrap_or("us-east-1".to_owned());
        if !region.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
            return Err(invalid("the region (AWS_REGION) may have only letters, digits and dashes"));
        }
        let domain = if region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
        let endpoint = first(&["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"], &["s3.endpoint_url", "endpoint_url"]);
        let is_in_host = match profile.value("s3.addressing_style").as_deref() {
            Some("virtual") => true,
            Some("path") => false,
            // Amazon's certificates don't cover names with more dots.
            _ => endpoint.is_none() && !bucket.contains(|one: char| one.is_ascii_uppercase() || "._".contains(one)),
        };
        let (endpoint, _) = checked(&endpoint.unwrap_or(format!("https://s3.{region}.{domain}")))?;
        let (bucket_url, is_protected) = checked(&match is_in_host {
            true => endpoint.replacen("://", &format!("://{bucket}."), 1),
            false => format!("{endpoint}/{bucket}"),
        })?;
        let sts_url = || {
            let url = first(&["AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"], &["sts.endpoint_url", "endpoint_url"]);
            let (url, is_protected) = checked(&url.unwrap_or(format!("https://sts.{region}.{domain}")))?;
            is_protected.then_some(url).ok_or_else(|| invalid("a web identity needs https:// in AWS_ENDPOINT_URL_STS"))
        };
        let timeout = match variable("OTTLA_S3_TIMEOUT_MS").map(|value| value.parse()) {
            None => TIMEOUT,
            Some(Ok(ms @ 1_000..=3_600_000)) => Duration::from_millis(ms),
            Some(_) => return Err(invalid("OTTLA_S3_TIMEOUT_MS must be a number from 1000 to 3600000")),
        };
        let credentials = Credentials::choose(variable, &profile, &sts_url)?;
        let ca_file = first(&["AWS_CA_BUNDLE"], &["ca_bundle"]);
        Ok(S3Settings { bucket_url, is_protected, region, credentials, ca_file, timeout })
    }
}

/// Returns `url` in the form in which it is signed, and whether requests to it are protected on the network.
fn checked(url: &str) -> Result<(String, bool), StoreError> {
    let normal = object_store::signer::Url::parse(url).ok().filter(|_| !url.contains(['?', '#']));
    match normal.zip(url.parse::<Url>().ok()) {
        Some((normal, ours)) => Ok((normal.as_str().trim_end_matches('/').to_owned(), ours.is_protected())),
        // Without the value, which may contain a password.
        None => Err(invalid("the endpoint (AWS_ENDPOINT_URL) must be https://HOST[:PORT] or http://HOST[:PORT]")),
    }
}

fn invalid(text: &str) -> StoreError {
    StoreError::Settings(text.to_owned())
}

#[cfg(test)]
mod tests;
