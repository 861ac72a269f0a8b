//! The small parts of a page: names, links, buttons, numbers and times.

use std::borrow::Cow;
use std::time::Duration;

use admin::escape::{KeptControlChars, escaped, on_one_line};
use admin::formatting;
use client::Timestamp;
use maud::{Html, html};
use schema::Format;

use super::icons;
use super::tone::Tone;
use crate::web::{Command, Url};

/// The number of characters after which a name is cut. Each topic name fits, and a client id may have 32,767 bytes.
const NAME_CHARS_MAX: usize = 300;
/// The length from which a block of code may need a scroll bar, which the keyboard has to reach.
const LONG_CODE_BYTES: usize = 400;
const LONG_CODE_LINES: usize = 12;
/// The length from which a word of a command may be broken although it looks like an option.
const OPTION_BYTES_MAX: usize = 28;

/// Shows a name that a client has chosen. Control characters and those that reverse the direction become escapes.
pub fn name(name: &str) -> Html {
    html! { span.name.muted[name.is_empty()] { (shown_name(name)) } }
}

/// Returns the text that stands for a name on a page. The text is never empty.
pub(super) fn shown_name(name: &str) -> Cow<'_, str> {
    match name.char_indices().nth(NAME_CHARS_MAX) {
        Some((end, _)) => format!("{}…", on_one_line(&name[..end])).into(),
        None if name.is_empty() => "(empty)".into(),
        None => on_one_line(name),
    }
}

/// Shows a sentence that may contain foreign text, with control characters as escapes.
pub fn text(sentence: &str) -> Html {
    html! { (on_one_line(sentence)) }
}

/// Shows a sentence that the command line prints too, with the parts between backticks as code.
pub fn prose(sentence: &str) -> Html {
    html! {
        @for (index, part) in sentence.split('`').enumerate() {
            @if index % 2 == 0 { (text(part)) } @else { (code(part)) }
        }
    }
}

/// Returns a link whose label is shown as by [`name`].
pub fn link(label: &str, url: Url) -> Html {
    html! { a.name href=(url) { (shown_name(label)) } }
}

/// Returns a link that looks like a button.
pub fn button(label: &str, url: Url) -> Html {
    html! { a.button href=(url) { (text(label)) } }
}

/// Returns the button for the main action of a page.
pub fn primary_button(label: &str, url: Url) -> Html {
    html! { a.button.primary href=(url) { (text(label)) } }
}

/// Returns the button for an action that destroys something.
pub fn danger_button(label: &str, url: Url) -> Html {
    html! { a.button.danger href=(url) { (text(label)) } }
}

/// Shows a state in a word or two.
pub fn badge(tone: Tone, state: &str) -> Html {
    html! { span class={ "badge " (tone.class()) } { (shown_name(state)) } }
}

/// Shows a command line with a button that copies it.
pub fn command(command: &Command) -> Html {
    let line = command.to_string();
    let line = escaped(line.as_bytes(), KeptControlChars::Layout);
    // A browser would break the line between the hyphens of an option and its name.
    let words = html! {
        @for (index, word) in line.split(' ').enumerate() {
            @if index > 0 { " " }
            @if word.starts_with("--") && word.len() < OPTION_BYTES_MAX { (figure(word)) } @else { (word) }
        }
    };
    html! {
        div.command {
            (preformatted(&line, words))
            (copy_button())
        }
    }
}

/// Returns the button that copies the code beside it.
pub fn copy_button() -> Html {
    html! { button.quiet.scripted type="button" data-copy title="Copy" { (icons::COPY) span.unseen { "Copy" } } }
}

/// Shows a setting, a value or a short command within a sentence.
pub fn code(code: &str) -> Html {
    html! { code { (text(code)) } }
}

/// Shows text of several lines with its layout. Other control characters become escapes.
pub fn code_block(code: &str) -> Html {
    preformatted(code, html! { (escaped(code.as_bytes(), KeptControlChars::Layout)) })
}

fn preformatted(code: &str, shown: Html) -> Html {
    let is_long = code.len() > LONG_CODE_BYTES || code.lines().count() > LONG_CODE_LINES;
    html! { pre.long[is_long] tabindex=[is_long.then_some("0")] { code { (shown) } } }
}

/// Shows that there is no value.
pub fn dash() -> Html {
    html! { span.muted { "–" } }
}

/// Shows that a value could not be read.
pub fn unknown() -> Html {
    html! { span.muted { "unknown" } }
}

/// Shows a number with all its digits in groups of three, such as `1,234`.
pub fn count(number: impl Into<i128>) -> Html {
    grouped(number.into())
}

fn grouped(number: i128) -> Html {
    let digits =
        u64::try_from(number.unsigned_abs()).map_or_else(|_| number.unsigned_abs().to_string(), formatting::count);
    figure(&if number < 0 { format!("-{digits}") } else { digits })
}

/// Shows an offset or an id as plain digits, which can be pasted into a command.
pub fn offset(offset: i64) -> Html {
    figure(&offset.to_string())
}

/// Shows a size with a binary unit, and the exact number as its tool tip.
pub fn size(bytes: u64) -> Html {
    html! { span.figure title=(formatting::plural(bytes, "byte")) { (formatting::size(bytes)) } }
}

/// Shows a throughput, such as `1.5 MiB/s`.
pub fn rate(bytes_per_second: f64) -> Html {
    figure(&rate_text(bytes_per_second))
}

pub(super) fn rate_text(bytes_per_second: f64) -> String {
    format!("{}/s", formatting::size(bytes_per_second.round() as u64))
}

/// Shows a length of time with its two largest units, or in milliseconds if it is shorter than a second.
pub fn duration(duration: Duration) -> Html {
    match duration.as_millis() {
        ms @ 1..1000 => figure(&format!("{ms} ms")),
        _ => figure(&formatting::duration(duration)),
    }
}

fn figure(figure: &str) -> Html {
    html! { span.figure { (figure) } }
}

/// Shows a time in UTC, which the script changes to the viewer's zone. Kafka's -1 for no time becomes a dash.
pub fn time(ms: i64) -> Html {
    if Timestamp(ms) == Timestamp::NONE {
        return dash();
    }
    let utc = formatting::time(Timestamp(ms));
    let seconds = utc.split('.').next().unwrap_or_default().replace('T', " ");
    html! { time datetime=(utc) title=(utc) data-time=(utc) { (seconds) " +00:00" } }
}

/// Shows the distance of a time from now, such as `2 min 13 s ago` and `in 5 s`.
pub fn ago(now_ms: i64, ms: i64) -> Html {
    if Timestamp(ms) == Timestamp::NONE {
        return dash();
    }
    let (utc, distance) = (formatting::time(Timestamp(ms)), Duration::from_millis(now_ms.abs_diff(ms)));
    let words = match formatting::duration(distance) {
        _ if distance.as_secs() == 0 => "just now".to_owned(),
        distance if ms > now_ms => format!("in {distance}"),
        distance => format!("{distance} ago"),
    };
    html! { time datetime=(utc) title=(utc) { (words) } }
}

/// Shows a fraction from 0 to 1 as a bar and in percent.
pub fn meter(fraction: f64, tone: Tone) -> Html {
    if !fraction.is_finite() {
        return dash();
    }
    let percent = fraction * 100.0;
    html! {
        span class={ "meter " (tone.class()) } {
            svg aria-hidden="true" { rect width=(format!("{:.1}%", percent.clamp(0.0, 100.0))) height="100%" {} }
            span.figure { (format!("{percent:.0}%")) }
            @if tone >= Tone::Warning { span.sign role="img" aria-label=(tone.word()) { (tone.icon()) } }
        }
    }
}

/// Shows a value if there is one, and otherwise a dash.
pub fn optional<T>(value: Option<T>, show: impl FnOnce(T) -> Html) -> Html {
    value.map_or_else(dash, show)
}

/// Returns the name that people use for a format of schemas.
pub fn format_name(format: Format) -> &'static str {
    match format {
        Format::Avro => "Avro",
        Format::Protobuf => "Protobuf",
        Format::Json => "JSON Schema",
    }
}

/// Shows the ids of nodes in their order, or a dash for none.
pub fn nodes(ids: &[i32]) -> Html {
    let ids: Vec<String> = ids.iter().map(i32::to_string).collect();
    if ids.is_empty() {
        dash()
    } else {
        html! { span.nodes { (ids.join(", ")) } }
    }
}
