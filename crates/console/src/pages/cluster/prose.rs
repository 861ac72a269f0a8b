//! Shows the sentences that the command line prints, too.

use maud::{Markup, html};

use crate::ui;

/// Shows a sentence, with the parts between backticks as code.
pub fn prose(text: &str) -> Markup {
    html! {
        @for (index, part) in text.split('`').enumerate() {
            @if index % 2 == 0 { (ui::text(part)) } @else { (ui::code(part)) }
        }
    }
}
