//! [`PageFrame`]: puts pages into the document that all share, with the notice of an action that has led there.

use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use client::Operation;
use config::ClusterLabel;

use super::cookie::Cookie;
use crate::route::without_denied_links;
use crate::ui::{self, Frame, Page, Section};
use crate::web::{Call, Problem, Reply, Url};

const HTML: &str = "text/html; charset=utf-8";
/// The time within which the browser must load the page for which a notice waits.
const NOTICE_AGE_MAX: Duration = Duration::from_secs(60);
/// The length of the longest notice with its path, in bytes. A cookie has room for 4 KiB.
const NOTICE_BYTES_MAX: usize = 2_000;

/// The parts of the document that are the same on all pages.
pub struct PageFrame {
    cluster: String,
    label: ClusterLabel,
}

impl PageFrame {
    /// Creates the frame for the cluster with this address.
    pub fn new(cluster: String, label: ClusterLabel) -> PageFrame {
        PageFrame { cluster, label }
    }

    /// Returns the document for a user who is let in.
    pub fn page(&self, call: &Call, section: Section, status: u16, page: Page, json: Option<Url>) -> Reply {
        let notice = notice_for(call);
        let frame = Frame {
            section: Some(section),
            user: call.user(),
            cluster: &self.cluster,
            label: &self.label,
            sees_cluster: call.permissions().allow_on_cluster(Operation::Describe),
            is_read_only: call.is_read_only(),
            notice: notice.as_deref(),
            form_token: call.request().visitor.form_token.reveal(),
            json,
        };
        let reply = Reply::bytes(
            status,
            HTML,
            without_denied_links(&ui::document(&frame, page).into_string(), call.permissions()),
        );
        if notice.is_some() { reply.cookie(&notice_cookie(call).removal()) } else { reply }
    }

    /// Returns the document that shows why a page has failed.
    pub fn problem(&self, call: &Call, section: Section, problem: &Problem) -> Reply {
        let title = match problem.status {
            403 => "Not allowed",
            404 => "Not found",
            429 => "Too many requests",
            501 => "Not supported",
            503 | 504 => "Not available",
            500.. => "Something failed",
            _ => "Invalid request",
        };
        self.page(call, section, problem.status, Page::new(title, ui::problem(problem)), None)
    }

    /// Returns the document without navigation, for somebody who is not let in yet.
    pub fn login_frame(&self, status: u16, page: Page) -> Reply {
        let frame = Frame {
            section: None,
            user: None,
            cluster: &self.cluster,
            label: &self.label,
            sees_cluster: false,
            is_read_only: false,
            notice: None,
            form_token: "",
            json: None,
        };
        Reply::bytes(status, HTML, ui::document(&frame, page).into_string())
    }

    /// Returns a redirect to `next`, and keeps `message` for the user's next view of that page.
    pub fn redirect_with_notice(&self, call: &Call, message: &str, next: &Url) -> Reply {
        let notice = format!("{} {message}", next.path());
        let notice = BASE64_URL_SAFE_NO_PAD.encode(&notice[..notice.floor_char_boundary(NOTICE_BYTES_MAX)]);
        Reply::redirect(next).cookie(&notice_cookie(call).brief_setting(&notice, NOTICE_AGE_MAX))
    }
}

/// Returns the cookie with the result of an action. It reaches any node, and no link can forge it.
fn notice_cookie(call: &Call) -> Cookie<'_> {
    Cookie::of(&call.request().headers, "-notice")
}

fn notice_for(call: &Call) -> Option<String> {
    // The script refreshes a page in another tab, and doesn't show notices.
    let cookie = notice_cookie(call).value().filter(|_| call.header("x-ottla-script").is_none())?;
    let notice = String::from_utf8(BASE64_URL_SAFE_NO_PAD.decode(cookie).ok()?).ok()?;
    notice.split_once(' ').filter(|(path, _)| *path == call.request().path).map(|(_, message)| message.to_owned())
}
