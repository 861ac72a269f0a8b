//! The errors of the console and of the cluster, in the format of a schema registry.

use client::{ErrorCode, RequestError};
use http::Method;
use serde_json::json;

use super::media_types::PREFERRED_TYPE;
use crate::web::{Problem, Reply};

/// Returns the response for a problem that has kept a request from the registry, or the response from the user.
pub fn failure(problem: &Problem) -> Reply {
    let error_code: u32 = match problem.status {
        401 => 40101,
        403 => 40301,
        429 => 42901,
        500 => 50001,
        504 => 50002,
        502 | 503 => 50003,
        status => status.into(),
    };
    let error = json!({ "error_code": error_code, "message": problem.whole_text() });
    Reply::bytes(problem.status, PREFERRED_TYPE, error.to_string())
}

/// Returns the problem of a request with `method` to which the registry has not responded.
pub fn problem_of(error: &RequestError, method: &Method) -> Problem {
    if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) {
        return Problem::new(501, "This cluster has no schema registry.")
            .advice("Apache Kafka has none, and `ottla.registry.enable=false` switches it off.");
    }
    let problem = Problem::from(error);
    let problem = if method.is_safe() { problem } else { Problem::of_change(problem) };
    let status = match problem.status {
        403 | 429 | 500.. => problem.status,
        // Clients would take 404 or 409 for a verdict on their schema, and not try again.
        _ if error.is_retriable() => 503,
        _ => 500,
    };
    Problem { status, ..problem }
}

#[cfg(test)]
mod tests {
    use client::Refusal;

    use super::*;

    #[test]
    fn an_error_of_the_cluster_is_no_verdict_on_a_schema() {
        for (code, status) in [
            (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, 503),
            (ErrorCode::NOT_LEADER_OR_FOLLOWER, 503),
            (ErrorCode::REQUEST_TIMED_OUT, 504),
            (ErrorCode::INVALID_REPLICATION_FACTOR, 500),
            (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, 403),
            (ErrorCode::UNSUPPORTED_VERSION, 501),
        ] {
            let refusal = Refusal { code, subject: "the schema registry".to_owned(), message: None };
            assert_eq!(problem_of(&refusal.into(), &Method::GET).status, status, "{}", code.name());
        }
    }
}
