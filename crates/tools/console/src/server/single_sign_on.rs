//! The browser's way to the identity provider and back: the code flow of OpenID Connect with PKCE (RFC 7636).
//!
//! The state of an attempt is in a cookie, because the browser may return to another node.

use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use client::Password;
use http::header::{LOCATION, REFRESH};
use maud::html;
use net::http::{HttpRequest, network_of};

use super::cookie::Cookie;
use super::identity_provider::IdentityProvider;
use super::login_page::{self, page_or_first};
use super::logins::Logins;
use super::page_frame::PageFrame;
use crate::ui::Page;
use crate::web::{Fields, Problem, Reply, base_url, secret};

/// The path to which the provider sends the browser back.
pub const CALLBACK: &str = "/ui/login/callback";
/// The time that a user has at the provider.
const ATTEMPT_TIME: Duration = Duration::from_secs(15 * 60);
/// The length of the longest address to which an attempt returns. A cookie has room for 4 KiB.
const NEXT_BYTES_MAX: usize = 2_000;

/// Responds to a request for [`login_page::TO_PROVIDER`] or [`CALLBACK`].
pub async fn respond(logins: &Logins, frame: &PageFrame, request: &HttpRequest, query: &Fields) -> Reply {
    let next = page_or_first(query.first("next").filter(|next| next.len() <= NEXT_BYTES_MAX));
    let reply = match &logins.provider {
        None => Err(Problem::not_found("This console has no single sign-on.")),
        Some(provider) if request.head.uri.path() == login_page::TO_PROVIDER => start(provider, request, &next).await,
        Some(provider) => finish(provider, logins, frame, request, query).await,
    };
    reply.unwrap_or_else(|problem| {
        frame.login_frame(problem.status, login_page::page(logins, &next, "", Some(&problem)))
    })
}

async fn start(provider: &IdentityProvider, request: &HttpRequest, next: &str) -> Result<Reply, Problem> {
    let verifier = secret::random();
    let state = secret::derived(&verifier, "state");
    let challenge = BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.reveal().as_bytes()));
    let fields = [
        ("redirect_uri", &*callback_url(request)),
        ("state", state.reveal()),
        ("code_challenge", &challenge),
        ("code_challenge_method", "S256"),
    ];
    let url = provider.login_url(&network_of(request.peer).to_string(), &fields).await?;
    let attempt = format!("{}.{}", verifier.reveal(), BASE64_URL_SAFE_NO_PAD.encode(next));
    Ok(Reply::empty(303)
        .header(LOCATION, &url)
        .cookie(&cookie(request, state.reveal()).brief_setting(&attempt, ATTEMPT_TIME)))
}

async fn finish(
    provider: &IdentityProvider,
    logins: &Logins,
    frame: &PageFrame,
    request: &HttpRequest,
    query: &Fields,
) -> Result<Reply, Problem> {
    let field = |name| query.first(name).unwrap_or_default();
    let cookie = cookie(request, field("state"));
    let attempt = cookie.value().and_then(|attempt| attempt.split_once('.'));
    let attempt =
        attempt.filter(|(verifier, _)| secret::derived(&Password::new(*verifier), "state").matches(field("state")));
    let (verifier, next) = attempt.ok_or_else(|| {
        Problem::new(400, "This login has not begun in this browser, or has taken too long.").advice("Log in again.")
    })?;
    if let Some(error) = query.first("error") {
        let reason = format!("{error:.100}: {:.300}", field("error_description"));
        return Err(Problem::new(401, format!("The identity provider has refused the login: {reason}")));
    }
    let grant = [
        ("grant_type", "authorization_code"),
        ("code", field("code")),
        ("code_verifier", verifier),
        ("redirect_uri", &callback_url(request)),
    ];
    let tokens = provider.tokens(&network_of(request.peer).to_string(), &grant).await?;
    let session = logins.log_in_with(tokens, request.peer, &request.head.headers).await;
    let session = session.map_err(|problem| problem.advice("The log of the node and its refusals have the reason."))?;
    let next = page_or_first(str::from_utf8(&BASE64_URL_SAFE_NO_PAD.decode(next).unwrap_or_default()).ok());
    // After a redirect the browser would still come from the provider's site, and leave out the session's cookie.
    let page =
        frame.login_frame(200, Page::new("Logged in", html! { a.button href=(next) data-leaves { "Continue" } }));
    Ok(page.header(REFRESH, &format!("0; url={next}")).cookie(&session).cookie(&cookie.removal()))
}

fn callback_url(request: &HttpRequest) -> String {
    base_url(&request.head.headers) + CALLBACK
}

/// Returns the cookie of the attempt with `state`. Several tabs may log in at a time.
fn cookie<'r>(request: &'r HttpRequest, state: &str) -> Cookie<'r> {
    Cookie::of(&request.head.headers, &format!("-login-{state:.6}"))
}
