//! Finds the cause in an error response of S3.
//!
//! Only the error code and the region are taken from the body. The rest may repeat the request with its session token.

use http::request::Parts;
use http::{Response, header};

use crate::error::StoreError;

/// The difference between the clocks from which S3 refuses requests, in seconds.
const SKEW_SECONDS_REFUSED: u64 = 900;

/// Returns the error that `response` means for a request that was signed for `region`; `None` for a success.
pub fn refusal(
    request: &Parts,
    response: &Response<Vec<u8>>,
    region: &str,
    skew_seconds: Option<u64>,
) -> Option<StoreError> {
    let (status, has) = (response.status(), |name| request.headers.contains_key(name));
    let is_listing = request.uri.query().is_some_and(|query| query.contains("list-type="));
    if status.is_success() && !is_listing {
        return (has(header::RANGE) && status != 206).then_some(StoreError::NoRanges);
    }
    let body = String::from_utf8_lossy(response.body());
    if status.is_success() {
        // The library would take any web page for an empty bucket.
        let other = || StoreError::Unexpected("the server responds, but not with the API of S3".to_owned());
        return (!body.contains("ListBucket")).then(other);
    }
    let code = element(&body, "Code").unwrap_or_default();
    let named = response.headers().get("x-amz-bucket-region").and_then(|value| value.to_str().ok());
    let other_region = named.filter(is_word).or(element(&body, "Region")).filter(|named| *named != region);
    let text = format!("the server responds with {status}{}{code}", if code.is_empty() { "" } else { ": " });
    let credentials = |what: &str| StoreError::Credentials(format!("{what} ({code})"));
    Some(match (status.as_u16(), code) {
        (_, "NoSuchKey") => StoreError::Missing,
        (_, "NoSuchBucket") => StoreError::NoBucket,
        (304 | 412, _) => StoreError::Conflict,
        (416, _) => StoreError::TooShort,
        (_, "RequestTimeTooSkewed") => StoreError::Clock,
        (_, "InvalidAccessKeyId") => credentials("the store does not know the access key"),
        (_, "SignatureDoesNotMatch") => credentials("the secret key is wrong, or a proxy changes the requests"),
        (_, "ExpiredToken" | "InvalidToken") => credentials("the session token is invalid or has expired"),
        (507, _) | (_, "QuotaExceeded" | "XMinioAdminBucketQuotaExceeded") => StoreError::Full,
        (301 | 307, _) | (_, "AuthorizationHeaderMalformed") if other_region.is_some() => {
            StoreError::Region(other_region.map(str::to_owned))
        }
        (_, "PermanentRedirect" | "IllegalLocationConstraintException" | "InvalidRegion") => StoreError::Region(None),
        (403, _) if skew_seconds >= Some(SKEW_SECONDS_REFUSED) => StoreError::Clock,
        (401, _) => StoreError::Credentials(text),
        (403, "AccessDenied" | "") => StoreError::Denied(match request.method.as_str() {
            "GET" if is_listing => "list objects",
            "GET" => "read objects",
            "PUT" => "write objects",
            "DELETE" => "delete objects",
            _ => "assume the role",
        }),
        (501, _) if has(header::IF_MATCH) || has(header::IF_NONE_MATCH) => StoreError::NoConditions,
        // Amazon responds with 409 while another conditional write of the object is under way.
        (408 | 409 | 429 | 500 | 502.., _) | (_, "RequestTimeout") => StoreError::Unavailable(text),
        _ => StoreError::Unexpected(text),
    })
}

/// Returns the text of the first XML element `name`, if that is a single word.
fn element<'a>(body: &'a str, name: &str) -> Option<&'a str> {
    Some(body.split_once(&format!("<{name}>"))?.1.split_once('<')?.0).filter(is_word)
}

fn is_word(text: &&str) -> bool {
    (1..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}
