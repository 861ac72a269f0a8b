//! Finds the cause in an error response of S3.
//!
//! Only the code, the message and the region are taken from the body. The rest may repeat the request with its secrets.

use http::request::Parts;
use http::{Method, Response, header};

use crate::error::StoreError;

/// The difference between the clocks from which S3 refuses requests, in seconds.
const SKEW_SECONDS_REFUSED: u64 = 900;
/// The number of characters of a message that are shown. Amazon's longest name a user, an action and a resource.
const MESSAGE_CHARS_MAX: usize = 800;
/// The codes after which Amazon's SDKs repeat a request, whatever the status. All codes about throttling count too.
const TEMPORARY: [&str; 9] = [
    "BadDigest",
    "BandwidthLimitExceeded",
    "IDPCommunicationError",
    "InternalError",
    "PriorRequestNotComplete",
    "RequestLimitExceeded",
    "RequestTimeout",
    "SlowDown",
    "TooManyRequestsException",
];

/// Returns the error that `response` means for a request that was signed for `region`; `None` for a success.
pub fn refusal(
    request: &Parts,
    response: &Response<Vec<u8>>,
    region: &str,
    skew_seconds: Option<u64>,
) -> Option<StoreError> {
    let (status, has) = (response.status(), |name| request.headers.contains_key(name));
    if status.is_success() && request.method != Method::PUT {
        return (has(header::RANGE) && status != 206).then_some(StoreError::NoRanges);
    }
    let body = String::from_utf8_lossy(response.body());
    // Amazon sends the status of a copy before the copy has ended.
    if status.is_success() && !body.contains("<Error>") {
        return None;
    }
    let code = element(&body, "Code").filter(is_word).unwrap_or_default();
    let named = response.headers().get("x-amz-bucket-region").and_then(|value| value.to_str().ok());
    let other_region = named.or(element(&body, "Region")).filter(|named| is_word(named) && *named != region);
    let parts = [status.to_string(), code.to_owned(), message(&body, request)];
    let said = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ");
    let (because, responds) = (|cause: &str| format!("{cause} ({said})"), format!("the server responds with {said}"));
    let skewed = || StoreError::Clock(because("the clocks of the store and of this machine differ too much"));
    Some(match (status.as_u16(), code) {
        (_, "NoSuchKey") => StoreError::Missing,
        (_, "NoSuchBucket") => StoreError::NoBucket(because("the bucket does not exist")),
        (304 | 412, _) => StoreError::Conflict,
        (416, _) => StoreError::TooShort,
        _ if TEMPORARY.contains(&code) || code.contains("Throttl") => StoreError::Unavailable(responds),
        (_, "RequestTimeTooSkewed") => skewed(),
        (_, "InvalidAccessKeyId") => StoreError::Credentials(because("the store does not accept the access key")),
        (_, "SignatureDoesNotMatch") => {
            StoreError::Credentials(because("the secret key is wrong, or a proxy changes the requests"))
        }
        (_, "ExpiredToken" | "InvalidToken" | "TokenRefreshRequired") => {
            StoreError::Credentials(because("the session token is invalid or has expired"))
        }
        (507, _) | (_, "QuotaExceeded" | "XMinioAdminBucketQuotaExceeded") => StoreError::Full(said),
        (301 | 307, _) | (_, "AuthorizationHeaderMalformed") if let Some(other) = other_region => {
            StoreError::Region(because(&format!("the bucket is in region {other}")))
        }
        (_, "PermanentRedirect" | "IllegalLocationConstraintException" | "InvalidRegion") => {
            StoreError::Region(because("the bucket is in another region"))
        }
        (403, _) if skew_seconds >= Some(SKEW_SECONDS_REFUSED) => skewed(),
        (401, _) => StoreError::Credentials(responds),
        (403, "AccessDenied" | "") => {
            StoreError::Denied(because(&format!("a permission to {} is missing", act(request))))
        }
        (501, _) if has(header::IF_MATCH) || has(header::IF_NONE_MATCH) => {
            StoreError::Refused(because("the store lacks conditional uploads, or checksums"))
        }
        // Amazon responds with 409 while another conditional write of the object is under way.
        (408 | 409 | 429 | 500 | 502.., _) => StoreError::Unavailable(responds),
        (_, "") => StoreError::Unexpected(responds),
        _ => StoreError::Refused(responds),
    })
}

/// Returns in words what `request` does.
fn act(request: &Parts) -> &'static str {
    match request.method.as_str() {
        "GET" if request.uri.query().is_some_and(|query| query.contains("list-type=")) => "list objects",
        "GET" => "read objects",
        "PUT" if request.headers.contains_key("x-amz-copy-source") => "copy objects",
        "PUT" => "write objects",
        "DELETE" => "delete objects",
        _ => "assume the role",
    }
}

/// Returns the explanation in `body` as one line, without the tokens of `request`.
fn message(body: &str, request: &Parts) -> String {
    let escaped = element(body, "Message").unwrap_or_default();
    let message = quick_xml::escape::unescape(escaped).unwrap_or(escaped.into()).into_owned();
    let names = ["x-amz-security-token", "x-aws-ec2-metadata-token", "authorization"];
    let in_headers = names.into_iter().filter_map(|name| request.headers.get(name)?.to_str().ok());
    let in_query = request.uri.query().unwrap_or_default().split('&');
    let tokens = in_headers.chain(in_query.filter_map(|pair| pair.strip_prefix("WebIdentityToken=")));
    let message = tokens.filter(|token| !token.is_empty()).fold(message, |text, token| text.replace(token, "..."));
    format!("{:.MESSAGE_CHARS_MAX$}", message.replace(char::is_control, " ").trim())
}

/// Returns the text of the first XML element `name`. No parser reads the body, because proxies send any text.
fn element<'a>(body: &'a str, name: &str) -> Option<&'a str> {
    Some(body.split_once(&format!("<{name}>"))?.1.split_once('<')?.0)
}

fn is_word(text: &&str) -> bool {
    (1..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal_of_upload(status: u16, code: &str, message: &str) -> Option<StoreError> {
        let request = http::Request::put("/b/key").header("x-amz-security-token", "hidden").body(()).unwrap();
        let body = format!("<Error><Code>{code}</Code><Message>{message}</Message><Token-0>hidden</Token-0></Error>");
        let response = Response::builder().status(status).body(body.into_bytes()).unwrap();
        refusal(&request.into_parts().0, &response, "north", None)
    }

    #[test]
    fn the_stores_words_are_shown_with_advice_only_where_it_is_certain() {
        for (status, code, message, shown, has_advice) in [
            (403, "AccessDenied", "may not kms:GenerateDataKey", "AccessDenied: may not kms:GenerateDataKey", true),
            (400, "KMS.DisabledException", "key &quot;1&quot;\nis off", "DisabledException: key \"1\" is off", false),
            (403, "InvalidObjectState", "archived", "InvalidObjectState: archived", false),
            (400, "InvalidToken", "the token hidden is malformed", "the token ... is malformed", false),
            (400, "XMinioAdminBucketQuotaExceeded", "over quota", "the store is full", true),
        ] {
            let error = refusal_of_upload(status, code, message).unwrap();
            assert!(error.to_string().contains(shown) && !error.to_string().contains("hidden"), "{error}");
            assert_eq!((error.advice().is_some(), error.is_temporary()), (has_advice, false), "{error}");
        }
    }

    #[test]
    fn what_amazons_sdks_retry_is_temporary() {
        for (status, code) in [
            (200, "InternalError"),
            (400, "KMS.ThrottlingException"),
            (400, "IDPCommunicationError"),
            (400, "RequestTimeout"),
            (400, "BadDigest"),
            (503, "SlowDown"),
        ] {
            assert!(refusal_of_upload(status, code, "").is_some_and(|error| error.is_temporary()), "{code}");
        }
    }
}
