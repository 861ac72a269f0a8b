//! The heading and the tabs that the pages of one topic share.

use maud::Html;

use crate::links;
use crate::ui::{self, Page};

/// Returns the page for the tab `tab` of `topic`.
pub fn topic_page(topic: &str, tab: &str, body: Html) -> Page {
    Page::new(topic, body).parent("Topics", links::topics()).tabs(ui::topic_tabs(topic, tab))
}
