//! [`Reply`]: the response to a request, whole or as a stream.

use bytes::Bytes;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, LOCATION};
use http::{HeaderName, HeaderValue, Response, StatusCode};
use net::http::{BodySender, Gone, ResponseBody};
use serde::Serialize;

use super::url::Url;

/// The response to a request.
pub struct Reply(Box<Response<ResponseBody>>);

impl Reply {
    fn new(status: u16, body: ResponseBody) -> Reply {
        let mut response = Response::new(body);
        *response.status_mut() = StatusCode::from_u16(status).expect("the console uses valid statuses");
        Reply(Box::new(response))
    }

    /// Creates a response without a body.
    pub fn empty(status: u16) -> Reply {
        Reply::new(status, ResponseBody::whole(Bytes::new()))
    }

    /// Creates a response with `value` as JSON.
    pub fn json(status: u16, value: &impl Serialize) -> Reply {
        Reply::bytes(status, "application/json", serde_json::to_vec(value).expect("all keys of maps are text"))
    }

    /// Creates a response with a whole body.
    pub fn bytes(status: u16, content_type: &'static str, body: impl Into<Bytes>) -> Reply {
        Reply::new(status, ResponseBody::whole(body.into())).header(CONTENT_TYPE, content_type)
    }

    /// Creates a response that makes the browser get another page.
    pub fn redirect(to: &Url) -> Reply {
        Reply::empty(303).header(LOCATION, &to.to_string())
    }

    /// Makes the browser save the body as a file. Characters that are not safe in a file name become `_`.
    pub fn attachment(self, file_name: &str) -> Reply {
        let name = file_name.replace(|one: char| !one.is_ascii_alphanumeric() && !"._-".contains(one), "_");
        self.header(CONTENT_DISPOSITION, &format!("attachment; filename=\"{name}\""))
    }

    /// Creates a response whose body follows piece by piece. The body ends when the sender is dropped.
    pub fn stream(content_type: &'static str) -> (Reply, BodySender) {
        let (body, sender) = ResponseBody::stream();
        (Reply::new(200, body).header(CONTENT_TYPE, content_type), sender)
    }

    /// Creates a response of server-sent events. The response ends when the sender is dropped.
    pub fn events() -> (Reply, EventSender) {
        let (reply, sender) = Reply::stream("text/event-stream");
        // Without the header, nginx holds events back until its buffer is full.
        (reply.header(HeaderName::from_static("x-accel-buffering"), "no"), EventSender(sender))
    }

    /// Sets a header. The value must contain no control characters.
    pub fn header(mut self, name: HeaderName, value: &str) -> Reply {
        self.0.headers_mut().insert(name, HeaderValue::from_str(value).expect("the console encodes header values"));
        self
    }

    /// Keeps `guard` until a whole body has been sent. A stream drops `guard` at once.
    pub fn holding(self, guard: impl Send + 'static) -> Reply {
        Reply(Box::new(self.0.map(|body| body.holding(Box::new(guard)))))
    }

    /// Returns the response for the HTTP server.
    pub fn into_response(self) -> Response<ResponseBody> {
        *self.0
    }
}

/// The sender of server-sent events. Few events wait in memory; after that the sender waits for the reader.
pub struct EventSender(BodySender);

impl EventSender {
    /// Sends an event of the type `event`. A reader that reconnects returns the last `id` as `Last-Event-ID`.
    pub async fn send(&self, event: &str, id: Option<&str>, data: &str) -> Result<(), Gone> {
        self.0.send(event_text(event, id, data).into()).await
    }

    /// Sends a comment, so that proxies keep a quiet stream open.
    pub async fn keep_alive(&self) -> Result<(), Gone> {
        self.0.send(Bytes::from_static(b":\n\n")).await
    }

    /// Waits until the reader has left.
    pub async fn closed(&self) {
        self.0.closed().await;
    }
}

/// Returns the text of a server-sent event. Each line of `data` is a field, so that data can't begin another event.
fn event_text(event: &str, id: Option<&str>, data: &str) -> String {
    let mut text = format!("event: {event}\n");
    if let Some(id) = id {
        text.extend(["id: ", &id.replace(['\r', '\n'], ""), "\n"]);
    }
    for line in data.replace("\r\n", "\n").split(['\r', '\n']) {
        text.extend(["data: ", line, "\n"]);
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_breaks_in_data_begin_no_event() {
        let text = event_text("record", Some("0:1"), "a\r\n\revent: end");
        assert_eq!(text, "event: record\nid: 0:1\ndata: a\ndata: \ndata: event: end\n\n");
    }
}
