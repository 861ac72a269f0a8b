//! The login page, and the link with a token that `ottla console` prints.

use client::Password;
use http::header::LOCATION;
use http::request::Parts;
use http::{Method, Uri};
use maud::{Html, html};
use net::http::HttpRequest;

use super::logins::Logins;
use super::options::Admission;
use super::page_frame::PageFrame;
use crate::ui::{self, Page};
use crate::web::{Credentials, Fields, Param, ParamKind, Problem, Reply, Url, prefix};

/// The path of the login page.
pub const PATH: &str = "/ui/login";
/// The path that leads to the identity provider.
pub const TO_PROVIDER: &str = "/ui/login/oidc";
/// The size of the largest login form, in bytes. Tokens with many claims have several kilobytes.
const FORM_BYTES_MAX: usize = 32 << 10;

const USER: Param = Param::new("user", "User", ParamKind::Text, "").required();
const PASSWORD: Param = Param::new("password", "Password", ParamKind::Password, "").required();
const BEARER_TOKEN: Param =
    Param::new("token", "Token", ParamKind::Password, "An access token of your identity provider.").required();
const OWN_TOKEN: Param = Param { help: "The token in the link that `ottla console` has printed.", ..BEARER_TOKEN };

/// Returns the redirect to the login page, which leads back to the page of `head`.
pub fn redirect_from(head: &Parts) -> Reply {
    // After a POST the browser would return with a GET, which the route may not take.
    let next = head.uri.path_and_query().filter(|_| head.method == Method::GET);
    Reply::redirect(&Url::page("/login").with_some("next", next.map(|next| format!("{}{next}", prefix()))))
}

/// Responds to a request for the login page, whose query is `query`.
pub async fn respond(
    logins: &Logins,
    frame: &PageFrame,
    request: HttpRequest,
    query: &Fields,
) -> Result<Reply, Problem> {
    let next = &page_or_first(query.first("next"));
    let onward = Reply::empty(303).header(LOCATION, next);
    if matches!(logins.admission, Admission::Anonymous) {
        return Ok(onward);
    }
    if request.head.method != Method::POST {
        return Ok(frame.login_frame(200, page(logins, next, "", None)));
    }
    let fields = Fields::parse(&request.body.read(FORM_BYTES_MAX).await?)?;
    let user = fields.first(USER.name).unwrap_or_default();
    let credentials = match fields.first(BEARER_TOKEN.name) {
        Some(token) => Credentials::Bearer(token.trim().to_owned()),
        None => {
            let password = Password::new(fields.first(PASSWORD.name).unwrap_or_default());
            Credentials::Password { user: user.to_owned(), password }
        }
    };
    Ok(match logins.log_in(credentials, request.peer, &request.head.headers).await {
        Ok(cookie) => onward.cookie(&cookie),
        Err(problem) => frame.login_frame(problem.status, page(logins, next, user, Some(&problem))),
    })
}

/// Responds to a link with `?token=`; `None` for other requests. The redirect takes the token out of the address bar.
pub async fn follow_link(logins: &Logins, frame: &PageFrame, request: &HttpRequest, query: &Fields) -> Option<Reply> {
    let takes_links = matches!(logins.admission, Admission::Token(_)) && request.head.method == Method::GET;
    let token = query.first(OWN_TOKEN.name).filter(|_| takes_links)?;
    let next = Url::new(request.head.uri.path(), query.0.clone()).without(OWN_TOKEN.name).to_string();
    let next = &page_or_first(Some(&next));
    Some(match logins.log_in(Credentials::Bearer(token.to_owned()), request.peer, &request.head.headers).await {
        Ok(cookie) => Reply::empty(303).header(LOCATION, next).cookie(&cookie),
        Err(problem) => frame.login_frame(problem.status, page(logins, next, "", Some(&problem))),
    })
}

/// Returns `target` if it is a page of the console, and otherwise the first page.
pub fn page_or_first(target: Option<&str>) -> String {
    let page = target.filter(|target| target.strip_prefix(prefix()).is_some_and(is_page));
    page.map_or_else(|| Url::page("/").to_string(), str::to_owned)
}

/// Returns whether `target` is a page of the console, so that a link to the login can lead nowhere else.
fn is_page(target: &str) -> bool {
    let Ok(uri) = target.parse::<Uri>() else { return false };
    // Browsers resolve `..` also if it is encoded, and take `\` for `/`.
    let path = uri.path().to_ascii_lowercase().replace("%2e", ".");
    let stays_within = !path.contains('\\') && path.split('/').all(|segment| segment != "..");
    target.starts_with("/ui/") && target.bytes().all(|byte| byte.is_ascii_graphic()) && stays_within
}

/// Returns the form, which leads to the page `next`.
pub fn page(logins: &Logins, next: &str, user: &str, problem: Option<&Problem>) -> Page {
    let form = |fields: Html, button: &str| {
        html! {
            form.stack method="post" action=(Url::page("/login").with("next", next)) {
                (fields)
                button.primary[logins.provider.is_none()] { (button) }
            }
        }
    };
    let body = html! {
        @if let Some(problem) = problem { (ui::problem(problem)) }
        @if matches!(logins.admission, Admission::Token(_)) {
            (form(ui::field(&OWN_TOKEN, "", None), "Log in"))
        } @else {
            @if logins.provider.is_some() {
                @let start = Url::new(TO_PROVIDER, Vec::new()).with("next", next);
                (ui::primary_button("Log in with single sign-on", start))
            }
            @let password = ui::login_field(&PASSWORD, "", "current-password");
            (form(html! { (ui::login_field(&USER, user, "username")) (password) }, "Log in"))
            details {
                summary { "Use a token instead" }
                (form(ui::field(&BEARER_TOKEN, "", None), "Log in with the token"))
            }
        }
    };
    Page::new("Log in", body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_login_leads_only_to_pages() {
        assert!(is_page("/ui/group?id=..%2F&x=/../"));
        for target in [
            "//example.com/ui/",
            "http://a/ui/",
            "/api/v1/",
            "/ui/../topics",
            "/ui/%2E./x",
            "/ui/..\\x",
            "/ui/\r\nA: b",
        ] {
            assert!(!is_page(target), "{target}");
        }
    }
}
