//! [`Problem`]: the reason why a request failed, and how the errors of the client library become one.

use client::{CallError, ErrorCode, PollError, Refusal, RequestError, SendError};
use net::http::BodyError;
use schemars::JsonSchema;
use serde::Serialize;

use super::param::Param;

const ADVICE_WHILE_UNAVAILABLE: &str = "Try again in a moment. The overview shows whether a node is down.";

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

    /// Creates the problem of a thing that doesn't exist.
    pub fn not_found(message: impl Into<String>) -> Problem {
        Problem::new(404, message)
    }

    /// Creates the problem of a cluster that doesn't report `what`, a noun such as "the history of a node".
    pub fn only_ottla(what: &str) -> Problem {
        Problem::new(501, format!("This cluster does not report {what}."))
            .advice("Apache Kafka and older releases of Ottla lack this part.")
    }

    /// Creates the problem of a request that would change something through a read-only console.
    pub fn read_only() -> Problem {
        Problem::new(403, "This console is read-only, so nothing was changed.")
            .advice("Use the command line or a Kafka client instead.")
    }

    /// Sets the next step that may solve the problem.
    pub fn advice(self, text: impl Into<String>) -> Problem {
        Problem { advice: Some(text.into()), ..self }
    }

    /// Returns the message and the advice as one text.
    pub fn whole_text(&self) -> String {
        self.advice.as_ref().map_or_else(|| self.message.clone(), |advice| format!("{} {advice}", self.message))
    }

    /// Returns whether the user lacks a right.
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
            403 => Some("Ask an administrator for the right. `ottla acl add` grants one."),
            429 => Some("A quota limits these requests. Try again in a moment."),
            503 | 504 => Some(ADVICE_WHILE_UNAVAILABLE),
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
                failed(501).advice("The node runs Apache Kafka or an older release of Ottla, which lacks this part.")
            }
            RequestError::Call(CallError::TimedOut { .. }) => failed(504).advice(ADVICE_WHILE_UNAVAILABLE),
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

impl From<BodyError> for Problem {
    fn from(error: BodyError) -> Problem {
        Problem::new(error.status(), error.to_string())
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
