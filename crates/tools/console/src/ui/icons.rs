//! Small line drawings on a grid of 16 by 16. An icon only decorates a text, so screen readers skip it.

use maud::{Output, ToHtml, html};

/// The SVG path of a drawing.
#[derive(Clone, Copy)]
pub struct Icon(&'static str);

pub const OVERVIEW: Icon = Icon("M1.5 8.5h3l2-5.5 3 10 2-4.5h3");
pub const TOPICS: Icon = Icon("M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3");
pub const SCHEMAS: Icon = Icon(
    "M6 2.25C4.5 2.25 4 2.9 4 4.25v1.5C4 7 3.4 7.8 2 8c1.4.2 2 1 2 2.25v1.5c0 1.35.5 2 2 2M10 2.25c1.5 0 2 .65 2 \
     2v1.5C12 7 12.6 7.8 14 8c-1.4.2-2 1-2 2.25v1.5c0 1.35-.5 2-2 2",
);
pub const GROUPS: Icon = Icon(
    "M6 2.75a2.25 2.25 0 1 0 .01 0M1.75 13.5v-.5a3.2 3.2 0 0 1 3.2-3.2h2.1a3.2 3.2 0 0 1 3.2 \
     3.2v.5M10.75 2.9a2.25 2.25 0 0 1 0 4.2M12.25 10a3.2 3.2 0 0 1 2 3v.5",
);
pub const QUEUES: Icon = Icon("M2 9l1.8-6h8.4L14 9v4H2zM2 9h3.5l1 1.75h3l1-1.75H14");
pub const TRANSACTIONS: Icon = Icon("M2.5 5h11M11 2.5L13.5 5 11 7.5M13.5 11h-11M5 8.5L2.5 11 5 13.5");
pub const CLIENTS: Icon = Icon("M6 1.75V5M10 1.75V5M3.75 5h8.5v2.25a4.25 4.25 0 0 1-8.5 0zM8 11.5v3");
pub const ACCESS: Icon = Icon("M8 1.75l5.25 2v4c0 3.2-2.2 5.4-5.25 6.5-3.05-1.1-5.25-3.3-5.25-6.5v-4z");
pub const CLUSTER: Icon = Icon("M2.25 2.5h11.5V7H2.25zM2.25 9h11.5v4.5H2.25zM4.75 4.75h.5M4.75 11.25h.5");

pub const GOOD: Icon = Icon("M8 1.75a6.25 6.25 0 1 0 .01 0M5.5 8.25l1.75 1.75 3.25-3.75");
pub const INFORMATION: Icon = Icon("M8 1.75a6.25 6.25 0 1 0 .01 0M8 7.5V11M8 5.1v.1");
pub const UNKNOWN: Icon =
    Icon("M8 1.75a6.25 6.25 0 1 0 .01 0M6.3 6.3a1.75 1.75 0 1 1 2.5 1.7c-.5.25-.8.5-.8 1M8 11.2v.1");
pub const WARNING: Icon = Icon("M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1");
pub const BAD: Icon = Icon("M8 1.75a6.25 6.25 0 1 0 .01 0M6 6l4 4M10 6l-4 4");

pub const COPY: Icon = Icon("M5.75 5.75h8v8h-8zM10.25 3.5V2.25h-8v8H3.5");
pub const THEME: Icon = Icon("M13.75 9.5A6 6 0 1 1 6.5 2.25a5.25 5.25 0 0 0 7.25 7.25z");
pub const LOG_OUT: Icon = Icon("M6.5 2.5h-4v11h4M6.5 8H14M11.25 5.25L14 8l-2.75 2.75");

impl ToHtml for Icon {
    fn append_html_to(&self, output: &mut Output) {
        output.push(html! { svg.icon viewBox="0 0 16 16" aria-hidden="true" { path d=(self.0) {} } });
    }
}
