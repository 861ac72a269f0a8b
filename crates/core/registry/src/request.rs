//! [`Request`]: a request of the HTTP API.

mod query;
mod route;

use percent_encoding::percent_decode_str;

pub(crate) use self::query::Query;
pub(crate) use self::route::{Route, Selector, Shape, Verb};
use crate::contexts::{DEFAULT_CONTEXT, qualify};
use crate::limits::{BODY_BYTES_MAX, TARGET_BYTES_MAX};
use crate::response::{Code, Response};

/// A request whose route and parameters are valid.
pub struct Request {
    pub(crate) route: Route,
    /// The subject in the path, with its context; empty if the path has none.
    pub(crate) subject: String,
    pub(crate) query: Query,
    /// The unparsed body. Parsing is slow, so it follows the permission check, and runs outside the event loops.
    pub(crate) body: Vec<u8>,
}

/// The cost and the effect of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// A request for one item, which parses no schema.
    Lookup,
    /// A request that changes nothing, but may parse schemas or make a long list.
    Read,
    /// A request that may have records.
    Write,
}

impl Request {
    /// Parses a request. `target` is the path with the query, still percent-encoded.
    ///
    /// # Errors
    /// The response for a request that is too large, has no route, or has an invalid version or parameter.
    pub fn parse(method: &str, target: &str, body: &[u8]) -> Result<Request, Response> {
        if target.len() > TARGET_BYTES_MAX {
            return Err(Code::TargetTooLong.because(&format!("The URL has more than {TARGET_BYTES_MAX} bytes.")));
        }
        if body.len() > BODY_BYTES_MAX {
            return Err(Code::BodyTooLarge.because(&format!("The body has more than {BODY_BYTES_MAX} bytes.")));
        }
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let segments = path.trim_start_matches('/').trim_end_matches('/').split_terminator('/');
        let decoded: Result<Vec<_>, _> = segments.map(|segment| percent_decode_str(segment).decode_utf8()).collect();
        let decoded = decoded.map_err(|_| Code::BadRequest.because("The path is not UTF-8."))?;
        let segments: Vec<&str> = decoded.iter().map(|segment| &**segment).collect();
        let (context, path) = match &segments[..] {
            ["contexts", context, path @ ..] if !path.is_empty() => {
                (Some(format!(".{}", context.trim_matches(':').trim_start_matches('.'))), path)
            }
            path => (None, path),
        };
        let (route, subject) = Route::parse(method, path, context.as_deref().unwrap_or(DEFAULT_CONTEXT))?;
        let mut query = Query::parse(query)?;
        if let Some(context) = &context {
            query.subject = qualify(context, &query.subject).into_owned();
            query.subject_prefix = Some(qualify(context, &query.subject_prefix.unwrap_or_default()).into_owned());
        }
        Ok(Request { route, subject, query, body: body.to_vec() })
    }

    /// Returns the cost and the effect of the request.
    pub fn kind(&self) -> RequestKind {
        match self.route {
            Route::Root | Route::Types | Route::Config(Verb::Get) | Route::Mode(Verb::Get) => RequestKind::Lookup,
            Route::ById(..) | Route::ByGuid(_) | Route::Version(..)
                if !self.query.wants_descriptor() && !self.query.wants_resolved() =>
            {
                RequestKind::Lookup
            }
            Route::Register | Route::DeleteSubject | Route::DeleteVersion(_) | Route::Config(_) | Route::Mode(_) => {
                RequestKind::Write
            }
            _ => RequestKind::Read,
        }
    }

    /// Returns the name of the operation, such as `RegisterSchema`, and its subject, for the audit log.
    pub fn describe(&self) -> (&'static str, Option<&str>) {
        (self.route.name(), Some(self.subject.as_str()).filter(|subject| !subject.is_empty()))
    }
}
