//! [`Dispatcher`]: takes a request through the guards, the login and the limits to its route.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::ConsoleIngress;
use http::header::{ALLOW, AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, COOKIE, WWW_AUTHENTICATE};
use http::{HeaderMap, Response};
use net::http::{HttpRequest, RequestBody, ResponseBody};
use serde_json::json;
use tokio::sync::{Semaphore, watch};
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep, timeout};

use super::cookie::Cookie;
use super::guards::{self, Guards};
use super::logins::{Login, Logins};
use super::options::{Admission, ConsoleOptions};
use super::page_frame::PageFrame;
use super::places::Places;
use super::routes::{Routes, Target};
use super::{assets, ingress, login_page, single_sign_on};
use crate::route::Outcome;
use crate::ui::Section;
use crate::web::{Call, CallContext, CallRequest, Fields, Permit, Problem, Reply, Url, Visitor, set_prefix, within};
use crate::{registry_api, rest};

/// The size of the largest body of a request, in bytes.
const BODY_BYTES_MAX: usize = 8 << 20;
/// The size above which the response to a GET request counts as large, in bytes.
const LARGE_RESPONSE_BYTES: usize = 1 << 20;
/// The most memory for large responses that wait for their readers, in bytes. It holds the JSON of the largest record.
const LARGE_RESPONSES_BYTES_MAX: usize = 256 << 20;
/// The longest time for a route to respond, or to begin its stream.
const RESPONSE_DEADLINE: Duration = Duration::from_secs(60);
/// The time between two removals of sessions and clients that have expired.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// A group of paths whose errors have one format.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Surface {
    Pages,
    Api,
    RestProxy,
    Registry,
    Nothing,
}

impl Surface {
    fn of(path: &str) -> Surface {
        match path.split('/').nth(1) {
            Some("" | "ui") => Surface::Pages,
            Some("api") => Surface::Api,
            Some("topics" | "v3") => Surface::RestProxy,
            _ if registry_api::has_path(path) => Surface::Registry,
            _ => Surface::Nothing,
        }
    }

    /// Returns the response for a problem. It is plain text for pages, because the frame names the cluster.
    fn failure(self, problem: &Problem) -> Reply {
        match self {
            Surface::Api => Reply::json(problem.status, &json!({ "error": problem })),
            Surface::RestProxy => rest::failure(problem),
            Surface::Registry => registry_api::failure(problem),
            Surface::Pages | Surface::Nothing => {
                Reply::bytes(problem.status, "text/plain; charset=utf-8", format!("{}\n", problem.whole_text()))
            }
        }
    }
}

/// The state of a console that is in use.
pub struct Dispatcher {
    ingress: ConsoleIngress,
    has_tls: bool,
    guards: Guards,
    logins: Rc<Logins>,
    routes: Routes,
    places: Places,
    /// The memory for large responses. A permit is a byte.
    response_budget: Arc<Semaphore>,
    frame: PageFrame,
    context: Rc<CallContext>,
}

impl Dispatcher {
    /// Builds the routes, and starts the task that drops what has expired.
    pub fn start(options: ConsoleOptions) -> Rc<Dispatcher> {
        set_prefix(&options.ingress.path_prefix);
        let logins = Rc::new(Logins::new(&options));
        let context = CallContext::new(options.is_read_only, options.command_options, options.schema_registry);
        let swept = Rc::clone(&logins);
        spawn_local(async move {
            loop {
                sleep(SWEEP_INTERVAL).await;
                swept.sweep(Instant::now());
            }
        });
        Rc::new(Dispatcher {
            ingress: options.ingress,
            has_tls: options.tls.is_some(),
            guards: Guards { host_names: options.host_names },
            logins,
            routes: Routes::new(),
            places: Places::new(),
            response_budget: Arc::new(Semaphore::new(host::memory_budget(LARGE_RESPONSES_BYTES_MAX))),
            frame: PageFrame::new(options.cluster, options.label),
            context: Rc::new(context.serving_applications(!matches!(options.admission, Admission::Token(_)))),
        })
    }

    /// Returns the response to a request.
    pub async fn respond(self: Rc<Self>, mut request: HttpRequest) -> Response<ResponseBody> {
        ingress::restore(&mut request, &self.ingress, self.has_tls);
        let surface = Surface::of(request.head.uri.path());
        let media_type = (surface == Surface::Registry).then(|| registry_api::accepted_type(&request.head.headers));
        let mut reply = self.authenticate(request, surface).await.unwrap_or_else(|problem| surface.failure(&problem));
        if let Some(media_type) = media_type {
            reply = reply.header(CONTENT_TYPE, media_type);
        }
        let mut response = reply.into_response();
        guards::protect(response.headers_mut());
        response
    }

    /// Responds to the requests that need no login, and passes those of users who are let in to their routes.
    async fn authenticate(self: &Rc<Self>, request: HttpRequest, surface: Surface) -> Result<Reply, Problem> {
        let head = &request.head;
        self.guards.check(&head.method, &head.headers)?;
        if surface == Surface::Nothing {
            return Err(no_route());
        }
        if let Some(asset) = assets::respond(head) {
            return Ok(asset);
        }
        let query = Fields::parse(head.uri.query().unwrap_or_default().as_bytes())?;
        if surface == Surface::Pages
            && let Some(reply) = login_page::follow_link(&self.logins, &self.frame, &request, &query).await
        {
            return Ok(reply);
        }
        match head.uri.path() {
            "/" | "/ui" => Ok(registry_api::greeting(head).unwrap_or_else(|| Reply::redirect(&Url::page("/")))),
            login_page::PATH => login_page::respond(&self.logins, &self.frame, request, &query).await,
            login_page::TO_PROVIDER | single_sign_on::CALLBACK => {
                Ok(single_sign_on::respond(&self.logins, &self.frame, &request, &query).await)
            }
            _ => match self.logins.authenticate(&request).await {
                Ok((login, visitor)) => Ok(self.serve(request, query, login, visitor).await),
                // The node of the session may only be away.
                Err(problem) if problem.status == 401 && head.uri.path() == "/ui/logout" && !head.method.is_safe() => {
                    self.logins.end_session_later(&request)?;
                    Ok(self.ask_for_login(&request, surface, &problem).cookie(&Cookie::of(&head.headers, "").removal()))
                }
                Err(problem) if problem.status == 401 => Ok(self.ask_for_login(&request, surface, &problem)),
                Err(problem) => Err(problem),
            },
        }
    }

    fn ask_for_login(&self, request: &HttpRequest, surface: Surface, problem: &Problem) -> Reply {
        let headers = &request.head.headers;
        let has_login_page = surface == Surface::Pages && !matches!(self.logins.admission, Admission::Anonymous);
        if has_login_page && !headers.contains_key(AUTHORIZATION) {
            return login_page::redirect_from(&request.head);
        }
        // A challenge for Basic makes a browser ask for a password in a dialog, and keep it beyond a logout.
        let is_browser = headers.contains_key("sec-fetch-site") || headers.contains_key(COOKIE);
        let scheme = if matches!(self.logins.admission, Admission::Login) && !is_browser { "Basic" } else { "Bearer" };
        surface.failure(problem).header(WWW_AUTHENTICATE, &format!("{scheme} realm=\"ottla\""))
    }

    /// Responds to the request of a user who is let in.
    async fn serve(self: &Rc<Self>, request: HttpRequest, query: Fields, login: Login, visitor: Visitor) -> Reply {
        let HttpRequest { head, body, .. } = request;
        let (target, path_fields) = self.routes.target_of(&head).unzip();
        let (alive, login_ended) = watch::channel(());
        let mut parts = CallRequest {
            context: Rc::clone(&self.context),
            visitor: Rc::new(visitor),
            version: head.version,
            path: head.uri.path().to_owned(),
            path_fields: path_fields.unwrap_or_default(),
            query,
            headers: head.headers,
            body: Bytes::new(),
            login: login_ended,
        };
        let Some(target) = target else { return self.failure(&Call::new(parts), Section::Overview, &no_route()) };
        let section = target.section();
        if !target.methods().contains(&head.method.as_str()) {
            let allowed = target.methods().join(", ");
            let problem = Problem::new(405, format!("This path takes only {allowed}."));
            return self.failure(&Call::new(parts), section, &problem).header(ALLOW, &allowed);
        }
        let only_reads = head.method.is_safe();
        let place = match self.receive(&mut parts, body, only_reads).await {
            Ok(place) => place,
            Err(problem) => return self.failure(&Call::new(parts), section, &problem),
        };
        let call = Call::new(parts);
        let (outcome, place) = match only_reads {
            true => (within(RESPONSE_DEADLINE, self.routes.respond(&target, &call, true)).await, Some(place)),
            false => self.change(target, call.clone(), place).await,
        };
        let outcome = match outcome {
            Ok(Outcome::Logout) => self.logins.end_session(&login).await.map(|()| Outcome::Logout),
            other => other,
        };
        let reply = outcome
            .map(|outcome| self.reply_for(outcome, &call, section))
            // The response to a change must not be replaced by a refusal.
            .and_then(|reply| if only_reads { charged(reply, &self.response_budget) } else { Ok(reply) })
            .unwrap_or_else(|problem| self.failure(&call, section, &problem));
        drop(call);
        if !alive.is_closed() {
            spawn_local(Rc::clone(&self.logins).watch(login, alive));
        }
        // A response that its user doesn't read keeps that user's place, which bounds the number of responses.
        reply.holding(place)
    }

    /// Waits for a place, and then reads the body of a change into `parts`.
    async fn receive(&self, parts: &mut CallRequest, body: RequestBody, only_reads: bool) -> Result<Permit, Problem> {
        let place = self.places.take(parts, only_reads).await?;
        if !only_reads {
            check_encoding(&parts.headers)?;
            parts.body = body.read(BODY_BYTES_MAX).await?;
        }
        Ok(place)
    }

    /// Has `target` respond to a change, on a task of its own: the deadline ends the wait, but not the work half way.
    /// Returns the place, unless the task still has it.
    async fn change(
        self: &Rc<Self>,
        target: Target,
        call: Call,
        place: Permit,
    ) -> (Result<Outcome, Problem>, Option<Permit>) {
        let dispatcher = Rc::clone(self);
        let task = spawn_local(async move { (dispatcher.routes.respond(&target, &call, false).await, Some(place)) });
        let problem = match timeout(RESPONSE_DEADLINE, task).await {
            Ok(Ok(finished)) => return finished,
            Ok(Err(error)) => {
                tracing::error!(%error, "a request to the console has failed");
                Problem::new(500, "The console has failed, and the outcome is unknown. Its log has the reason.")
            }
            Err(_) => Problem::new(504, "The request is still running, so its outcome is unknown."),
        };
        (Err(problem.advice("Look at the result before you repeat the request.")), None)
    }

    fn reply_for(&self, outcome: Outcome, call: &Call, section: Section) -> Reply {
        match outcome {
            Outcome::Page { status, page, json } => self.frame.page(call, section, status, *page, json),
            Outcome::Notice { message, next } => self.frame.redirect_with_notice(call, &message, &next),
            Outcome::Logout => {
                Reply::redirect(&Url::page("/login")).cookie(&Cookie::of(&call.request().headers, "").removal())
            }
            Outcome::Reply(reply) => reply,
        }
    }

    fn failure(&self, call: &Call, section: Section, problem: &Problem) -> Reply {
        match Surface::of(&call.request().path) {
            Surface::Pages => self.frame.problem(call, section, problem),
            surface => surface.failure(problem),
        }
    }
}

/// Returns `reply`, which takes its bytes from `budget` until it is sent if it is large.
fn charged(reply: Reply, budget: &Arc<Semaphore>) -> Result<Reply, Problem> {
    let Some(len) = reply.whole_len().filter(|&len| len > LARGE_RESPONSE_BYTES) else { return Ok(reply) };
    match Arc::clone(budget).try_acquire_many_owned(len.min(host::memory_budget(LARGE_RESPONSES_BYTES_MAX)) as u32) {
        Ok(charge) => Ok(reply.holding(charge)),
        Err(_) => Err(Problem::new(503, "Too many large responses are being sent.").advice("Try again in a moment.")),
    }
}

fn no_route() -> Problem {
    Problem::not_found("There is nothing at this address.")
        .advice("The pages begin at /ui/, and /api/v1/openapi.json describes the API.")
}

fn check_encoding(headers: &HeaderMap) -> Result<(), Problem> {
    match headers.get(CONTENT_ENCODING).is_none_or(|encoding| encoding == "identity") {
        true => Ok(()),
        false => Err(Problem::new(415, "The body must not be compressed.")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_responses_share_a_budget() {
        let budget = Arc::new(Semaphore::new(LARGE_RESPONSE_BYTES + 1));
        let respond = |len: usize| charged(Reply::bytes(200, "text/plain", vec![0_u8; len]), &budget);
        let unread = respond(LARGE_RESPONSE_BYTES + 1).unwrap();
        assert!(respond(LARGE_RESPONSE_BYTES + 1).is_err() && respond(LARGE_RESPONSE_BYTES).is_ok());
        drop(unread);
        assert!(respond(LARGE_RESPONSE_BYTES + 1).is_ok());
    }
}
