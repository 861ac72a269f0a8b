//! [`PageFrame`]: puts pages into the document that all share, with the notice of an action that has led there.

use std::cell::RefCell;
use std::time::Duration;

use tokio::time::Instant;

use super::expiring::Expiring;
use crate::ui::{self, Frame, Page, Section};
use crate::web::{Call, Problem, Reply, Url};

const HTML: &str = "text/html; charset=utf-8";
/// The time within which the browser must load the page for which a notice waits.
const NOTICE_AGE_MAX: Duration = Duration::from_secs(60);
/// The largest number of notices that wait for their pages.
const NOTICES_MAX: usize = 256;

/// The result of an action, which the next page shows once. It stays on the server, so that no link can forge one.
struct Notice {
    form_token: String,
    path: String,
    message: String,
}

/// The parts of the document that are the same on all pages.
pub struct PageFrame {
    cluster: String,
    notices: RefCell<Expiring<Notice>>,
}

impl PageFrame {
    /// Creates the frame for the cluster with this address.
    pub fn new(cluster: String) -> PageFrame {
        PageFrame { cluster, notices: RefCell::new(Expiring::new(NOTICES_MAX)) }
    }

    /// Returns the document for a user who is let in.
    pub fn page(&self, call: &Call, section: Section, status: u16, page: Page, json: Option<Url>) -> Reply {
        let notice = self.take_notice(call);
        let frame = Frame {
            section: Some(section),
            user: call.user(),
            cluster: &self.cluster,
            is_read_only: call.is_read_only(),
            notice: notice.as_deref(),
            form_token: call.request().visitor.form_token.reveal(),
            json,
        };
        Reply::bytes(status, HTML, ui::document(&frame, page).into_string())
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
    pub fn entrance(&self, status: u16, page: Page) -> Reply {
        let frame = Frame {
            section: None,
            user: None,
            cluster: &self.cluster,
            is_read_only: false,
            notice: None,
            form_token: "",
            json: None,
        };
        Reply::bytes(status, HTML, ui::document(&frame, page).into_string())
    }

    /// Returns a redirect to `next`, and keeps `message` for the user's next view of that page.
    pub fn redirect_with_notice(&self, call: &Call, message: String, next: &Url) -> Reply {
        let form_token = call.request().visitor.form_token.reveal().to_owned();
        let mut notices = self.notices.borrow_mut();
        notices.remove(|notice| notice.form_token == form_token && notice.path == next.path());
        notices.insert(Notice { form_token, path: next.path().to_owned(), message }, Instant::now() + NOTICE_AGE_MAX);
        Reply::redirect(next)
    }

    fn take_notice(&self, call: &Call) -> Option<String> {
        // The script refreshes a page in another tab, and doesn't show notices.
        if call.header("x-ottla-script").is_some() {
            return None;
        }
        let request = call.request();
        let is_due =
            |notice: &Notice| notice.path == request.path && request.visitor.form_token.matches(&notice.form_token);
        let mut notices = self.notices.borrow_mut();
        let message = std::mem::take(&mut notices.find(Instant::now(), is_due)?.value.message);
        notices.remove(is_due);
        Some(message)
    }
}
