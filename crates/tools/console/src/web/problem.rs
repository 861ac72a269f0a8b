//! [`Problem`]: the reason why a request failed, and how the errors of the client library become one.

use std::io::ErrorKind;

use admin::results::{ItemStatus, Results};
use admin::schemas::RegistryError;
use client::{CallError, ConnectError, ErrorCode, PollError, Refusal, RequestError, SendError};
use net::http::BodyError;
use schemars::JsonSchema;
use serde::Serialize;

use super::param::Param;

const ADVICE_WHILE_UNAVAILABLE: &str = "Try again in a moment. The overview shows whether a node is down.";
/// The advice for a request without a response. A node stops reading the requests of a user who is over a quota.
pub(super) const ADVICE_AFTER_TIMEOUT: &str =
    "A node may be down or busy, which the overview shows, or a quota may delay your requests. Try again in a moment.";
const ADVICE_WITHOUT_REGISTRY: &str = "Check the address and the state of the schema registry, and try again.";
const ADVICE_AFTER_REFUSED_LOGIN: &str =
    "The console's own login may be outdated. If `ottla console` serves this, start it again with the new credentials.";

/// The reason why a request failed, and what to do about it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Problem {
    /// The HTTP status, such as 404.
    pub status: u16,
    /// Kafka's name of the error, such as `TOPIC_AUTHORIZATION_FAILED`, if a broker refused the request.
    pub code: Option<String>,
    /// The reason, in words for people. The wording may change with each release.
    pub message: String,
    /// The next step that may solve the problem.
    pub advice: Option<String>,
    /// The name of the parameter whose value is wrong.
    pub parameter: Option<&'static str>,
}

impl Problem {
    /// Creates a problem with an HTTP status.
    pub fn new(status: u16, message: impl Into<String>) -> Problem {
        Problem { status, code: None, message: message.into(), advice: None, parameter: None }
    }

    /// Creates the problem of a wrong value of `param`. A form shows the message at the field.
    pub fn invalid(param: &Param, message: impl Into<String>) -> Problem {
        Problem { parameter: Some(param.name), ..Problem::new(400, message) }
    }

    /// Fails with the reasons of all failures in `results`.
    pub fn check(results: &Results) -> Result<(), Problem> {
        let status = match results.failure() {
            None => return Ok(()),
            Some(ItemStatus::NotFound) => 404,
            Some(ItemStatus::Hidden) => 403,
            Some(_) => 409,
        };
        let reasons: Vec<String> = results.failures().map(|item| sentence(&item.to_string())).collect();
        Err(Problem::new(status, reasons.join(" ")))
    }

    /// Creates the problem of a thing that doesn't exist.
    pub fn not_found(message: impl Into<String>) -> Problem {
        Problem::new(404, message)
    }

    /// Creates the problem of a cluster that doesn't report `what`, a noun such as "the history of a node".
    pub fn only_ottla(what: &str) -> Problem {
        Problem::new(501, format!("This cluster does not report {what}.")).advice("Apache Kafka lacks this part.")
    }

    /// Creates the problem of a request that would change something through a read-only console.
    pub fn read_only() -> Problem {
        Problem::new(403, "This console is read-only, so nothing was changed.")
            .advice("Use the command line or a Kafka client instead.")
    }

    /// Creates the problem of a record that a producer had taken. The outcome is unknown unless no attempt can have
    /// stored the record: the last error says nothing about an earlier attempt whose response was lost.
    pub fn of_sent(error: SendError) -> Problem {
        let is_not_stored = match &error {
            SendError::Expired { .. } => true,
            SendError::Request(error) => matches!(
                error.code(),
                Some(
                    ErrorCode::MESSAGE_TOO_LARGE
                        | ErrorCode::RECORD_LIST_TOO_LARGE
                        | ErrorCode::INVALID_RECORD
                        | ErrorCode::INVALID_TIMESTAMP
                        | ErrorCode::INVALID_TOPIC_EXCEPTION
                        | ErrorCode::POLICY_VIOLATION
                        | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                )
            ),
            _ => false,
        };
        let problem = Problem::from(error).needing("Write on the topic");
        if is_not_stored {
            return problem;
        }
        let message = format!("The outcome is unknown: the record may have been stored. {}", problem.message);
        let problem = Problem { status: 504, message, ..problem };
        match problem.advice.as_deref() {
            Some(ADVICE_AFTER_REFUSED_LOGIN) => problem,
            Some(ADVICE_AFTER_TIMEOUT) => problem.advice(
                "A quota may delay your records, or a node may be down or busy. Look at the records before you repeat \
                 the request.",
            ),
            _ => problem.advice("Look at the records before you repeat it."),
        }
    }

    /// Returns the problem of a change that has begun: without a clear response, the change may have been made.
    pub fn of_change(problem: Problem) -> Problem {
        let advice = problem.advice.as_deref();
        if !matches!(advice, Some(ADVICE_WHILE_UNAVAILABLE | ADVICE_AFTER_TIMEOUT | ADVICE_WITHOUT_REGISTRY)) {
            return problem;
        }
        Problem { message: format!("The outcome is unknown. {}", problem.message), ..problem }.advice(
            "Look at the result before you repeat the request. The overview shows whether the cluster has a quorum.",
        )
    }

    /// Names the permission, such as "Read on the topic", in the advice of a denial. Leaves other problems as they are.
    pub fn needing(self, permission: &str) -> Problem {
        match self.is_denied() {
            true => {
                self.advice(format!("Ask an administrator for the permission {permission}. `ottla acl add` grants it."))
            }
            false => self,
        }
    }

    /// Sets the next step that may solve the problem.
    pub fn advice(self, text: impl Into<String>) -> Problem {
        Problem { advice: Some(text.into()), ..self }
    }

    /// Returns the message and the advice as one text.
    pub fn whole_text(&self) -> String {
        self.advice.as_ref().map_or_else(|| self.message.clone(), |advice| format!("{} {advice}", self.message))
    }

    /// Returns whether the user lacks a permission.
    pub fn is_denied(&self) -> bool {
        self.status == 403
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Problem {
        Problem::from(&refusal)
    }
}

impl From<&Refusal> for Problem {
    fn from(refusal: &Refusal) -> Problem {
        let status = status_of(refusal.code);
        let reason = match (&refusal.message, refusal.code) {
            (Some(message), _) => message.as_str(),
            (None, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => "there is no such topic or partition",
            (None, code) => code.message(),
        };
        let advice = match status {
            _ if refusal.code == ErrorCode::INVALID_TOPIC_EXCEPTION && refusal.message.is_none() => Some(
                "A topic's name has up to 249 of the characters a-z, A-Z, 0-9, `.`, `_` and `-`. Only brokers write to \
                 internal topics.",
            ),
            403 => Some("Ask an administrator for the permission. `ottla acl add` grants one."),
            429 => Some("A quota limits these requests. Try again in a moment."),
            503 => Some(ADVICE_WHILE_UNAVAILABLE),
            504 => Some(ADVICE_AFTER_TIMEOUT),
            _ => None,
        };
        Problem {
            code: Some(refusal.code.name().to_owned()),
            advice: advice.map(str::to_owned),
            ..Problem::new(status, sentence(&format!("{}: {reason}", refusal.subject)))
        }
    }
}

impl From<RequestError> for Problem {
    fn from(error: RequestError) -> Problem {
        Problem::from(&error)
    }
}

impl From<&RequestError> for Problem {
    fn from(error: &RequestError) -> Problem {
        let failed = |status| Problem::new(status, sentence(&error.to_string()));
        match error {
            RequestError::Refused(refusal) => Problem::from(refusal),
            RequestError::Call(CallError::Unsupported { .. }) => {
                failed(501).advice("The node runs Apache Kafka, which lacks this part.")
            }
            RequestError::Call(CallError::TimedOut { .. }) => failed(504).advice(ADVICE_AFTER_TIMEOUT),
            RequestError::Call(CallError::Connect(ConnectError::Io { source, .. }))
                if source.kind() == ErrorKind::PermissionDenied =>
            {
                failed(503).advice(ADVICE_AFTER_REFUSED_LOGIN)
            }
            RequestError::Call(CallError::Connect(_) | CallError::Closed { .. }) => {
                failed(503).advice(ADVICE_WHILE_UNAVAILABLE)
            }
            RequestError::Call(_) => failed(502),
        }
    }
}

impl From<PollError> for Problem {
    fn from(error: PollError) -> Problem {
        let status = match &error {
            PollError::Request(error) => return Problem::from(error),
            PollError::OffsetOutOfRange { .. } | PollError::NoOffset { .. } => 404,
            PollError::Truncated { .. } => 409,
            PollError::Corrupt { .. } => 502,
        };
        Problem::new(status, sentence(&error.to_string()))
    }
}

impl From<SendError> for Problem {
    fn from(error: SendError) -> Problem {
        let status = match &error {
            SendError::Request(error) => return Problem::from(&**error),
            SendError::NoSuchPartition { .. } => 404,
            SendError::TooLarge { .. } | SendError::TooLargeForRequest { .. } => 413,
            SendError::Blocked { .. } | SendError::Expired { .. } | SendError::Closed | SendError::Ended => 503,
        };
        Problem::new(status, sentence(&error.to_string()))
    }
}

impl From<RegistryError> for Problem {
    fn from(error: RegistryError) -> Problem {
        match error {
            RegistryError::Absent => Problem::new(501, "This cluster has no schema registry.").advice(
                "Apache Kafka has none, and a broker can switch it off. To use another \
                 registry, start `ottla console --schema-registry URL`.",
            ),
            RegistryError::Cluster(error) => error.into(),
            // The status 401 would say that the user's login at the console has ended.
            RegistryError::Refused { status: 401, message, .. } => {
                Problem::new(502, sentence(&format!("the schema registry refuses the console's login: {message}")))
                    .advice(ADVICE_AFTER_REFUSED_LOGIN)
            }
            RegistryError::Refused { status: status @ 400..500, message, .. } => {
                Problem::new(if status == 422 { 400 } else { status }, sentence(&message))
            }
            // The registry lacks a part of its topic, and the message has the remedy.
            RegistryError::Refused { code: 50001, message, .. } => Problem::new(503, sentence(&message)),
            RegistryError::Refused { message, .. } => {
                Problem::new(503, sentence(&message)).advice(ADVICE_WHILE_UNAVAILABLE)
            }
            RegistryError::Unreachable(_) => {
                Problem::new(503, sentence(&error.to_string())).advice(ADVICE_WITHOUT_REGISTRY)
            }
            RegistryError::Invalid(_) => Problem::new(400, sentence(&error.to_string())),
        }
    }
}

impl From<BodyError> for Problem {
    fn from(error: BodyError) -> Problem {
        Problem::new(error.status(), error.to_string())
    }
}

/// Returns `None` in place of the error for a subject or a version that doesn't exist.
pub fn if_found<T>(result: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the HTTP status for an error of Kafka.
fn status_of(code: ErrorCode) -> u16 {
    match code {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
        | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        | ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED => 403,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::UNKNOWN_TOPIC_ID
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::UNKNOWN_MEMBER_ID
        | ErrorCode::TRANSACTIONAL_ID_NOT_FOUND
        | ErrorCode::RESOURCE_NOT_FOUND
        | ErrorCode::BROKER_ID_NOT_REGISTERED
        | ErrorCode::LOG_DIR_NOT_FOUND
        | ErrorCode::VOTER_NOT_FOUND => 404,
        ErrorCode::TOPIC_ALREADY_EXISTS
        | ErrorCode::NON_EMPTY_GROUP
        | ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC
        | ErrorCode::REBALANCE_IN_PROGRESS
        | ErrorCode::REASSIGNMENT_IN_PROGRESS
        | ErrorCode::NO_REASSIGNMENT_IN_PROGRESS
        | ErrorCode::ELECTION_NOT_NEEDED
        | ErrorCode::CONCURRENT_TRANSACTIONS
        | ErrorCode::INVALID_TXN_STATE
        | ErrorCode::DUPLICATE_VOTER
        | ErrorCode::TOPIC_DELETION_DISABLED => 409,
        ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE => 413,
        ErrorCode::THROTTLING_QUOTA_EXCEEDED => 429,
        ErrorCode::UNSUPPORTED_VERSION | ErrorCode::SECURITY_DISABLED => 501,
        ErrorCode::UNKNOWN_SERVER_ERROR => 502,
        ErrorCode::REQUEST_TIMED_OUT => 504,
        ErrorCode::BROKER_NOT_AVAILABLE => 503,
        code if code.is_retriable() => 503,
        _ => 400,
    }
}

/// Returns a text of the client library or of a command with a full stop, and a capital if it begins with a plain word.
pub fn sentence(text: &str) -> String {
    let mut sentence = text.to_owned();
    // A host name at the start keeps its spelling.
    let first_word = text.split(' ').next().unwrap_or_default();
    if !first_word.is_empty() && first_word.bytes().all(|letter| letter.is_ascii_lowercase()) {
        sentence[..1].make_ascii_uppercase();
    }
    if !sentence.ends_with(['.', '?', '!']) {
        sentence.push('.');
    }
    sentence
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(code: ErrorCode) -> RequestError {
        Refusal { subject: "topic `t`".to_owned(), code, message: None }.into()
    }

    #[test]
    fn nobody_is_told_to_repeat_a_change_that_may_have_been_made() {
        let timed_out = || refused(ErrorCode::REQUEST_TIMED_OUT);
        for problem in [Problem::from(timed_out()), Problem::of_sent(timed_out().into())] {
            assert!(problem.whole_text().contains("quota"));
            let text = Problem::of_change(problem).whole_text();
            assert!(text.matches("outcome is unknown").count() == 1 && !text.contains("Try again"), "{text}");
        }
        assert!(!Problem::of_change(refused(ErrorCode::TOPIC_ALREADY_EXISTS).into()).message.contains("unknown"));
    }

    #[test]
    fn a_refused_login_blames_no_node() {
        let address = client::Address { host: "a".to_owned(), port: 1 };
        let error = ConnectError::Io { address, source: ErrorKind::PermissionDenied.into() };
        let problem = Problem::from(RequestError::Call(CallError::Connect(error)));
        assert_eq!(problem.advice.as_deref(), Some(ADVICE_AFTER_REFUSED_LOGIN));
    }
}
