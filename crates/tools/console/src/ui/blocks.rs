//! The large parts of a page: cards, figures, lists of facts, and messages.

use maud::{Html, ToHtml, html};

use super::inline::{code, prose, text};
use super::tone::Tone;
use crate::web::{Part, Problem};

/// Returns a box with a heading.
pub fn card(title: &str, body: Html) -> Html {
    card_with(title, Html::default(), body)
}

/// Returns a box with buttons beside its heading.
pub fn card_with(title: &str, buttons: Html, body: Html) -> Html {
    html! {
        section.card {
            header { h2 { (text(title)) } div.buttons { (buttons) } }
            div.stack { (body) }
        }
    }
}

/// Puts cards or charts side by side where there is room.
pub fn columns(cards: Html) -> Html {
    html! { div.columns { (cards) } }
}

/// Returns a row of large figures with their labels.
pub fn stats(items: Vec<(&str, Html)>) -> Html {
    labelled("stats", &items)
}

/// Returns a list of labels with their values.
pub fn facts(items: Vec<(&str, Html)>) -> Html {
    labelled("facts", &items)
}

fn labelled(class: &str, items: &[(&str, Html)]) -> Html {
    html! {
        dl class=(class) {
            @for (label, value) in items { div { dt { (text(label)) } dd { (value) } } }
        }
    }
}

/// Returns a message that stands out, with advice on what to do.
pub fn callout(tone: Tone, message: impl ToHtml, advice: Option<Html>) -> Html {
    rendered_callout(tone, message.to_html(), advice)
}

fn rendered_callout(tone: Tone, message: Html, advice: Option<Html>) -> Html {
    html! {
        div class={ "callout " (tone.class()) } {
            span.sign role="img" aria-label=(tone.word()) { (tone.icon()) }
            div {
                div.message { (message) }
                @if let Some(advice) = advice { div.advice { (advice) } }
            }
        }
    }
}

/// Returns the content of a list without entries, which says how to make the first one.
pub fn empty(title: &str, how_to_begin: Html) -> Html {
    html! { div.empty { p.title { (text(title)) } div.begin { (how_to_begin) } } }
}

/// Returns a remark in small, muted letters.
pub fn note(remark: impl ToHtml) -> Html {
    html! { div.note { (remark) } }
}

/// Shows a part of a page if it is known, and otherwise the reason why it is unknown.
pub fn part<T>(part: &Part<T>, show: impl FnOnce(&T) -> Html) -> Html {
    match part {
        Part::Known(value) => show(value),
        Part::Unknown { unknown } if unknown.is_denied() => unknown_because(unknown),
        Part::Unknown { unknown } => explained(Tone::Unknown, unknown),
    }
}

/// Returns the reason why figures are unknown. A missing permission is no fault, and stands out less.
pub fn unknown_because(reason: &Problem) -> Html {
    match reason.is_denied() {
        true => note(text(&reason.message)),
        false => callout(Tone::Unknown, text(&reason.message), reason.advice.as_deref().map(prose)),
    }
}

/// Returns the reason why a request failed, with its advice.
pub fn problem(problem: &Problem) -> Html {
    html! { div.problem role="alert" { (explained(Tone::Bad, problem)) } }
}

fn explained(tone: Tone, problem: &Problem) -> Html {
    let error_name = problem.code.as_deref().filter(|name| !problem.message.contains(name));
    let message = html! { (text(&problem.message)) @if let Some(name) = error_name { " " (code(name)) } };
    rendered_callout(tone, message, problem.advice.as_deref().map(prose))
}
