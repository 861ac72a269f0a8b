//! Forms, which follow from the declarations of parameters: fields, the filter of a list, and the form of an action.

use maud::{Html, html};

use super::blocks::{callout, problem};
use super::inline::{command, name, text};
use super::tone::Tone;
use crate::web::{Call, Command, Param, ParamKind, Problem, Url};

/// The id of the form that [`filters`] returns.
pub const FILTERS_ID: &str = "filters";
const MISTAKE_ID: &str = "filters-mistake";

/// The state of an action's form.
pub struct ActionForm<'a> {
    /// The label of the button that applies the action.
    pub title: &'a str,
    /// The sentence that says what the action does.
    pub summary: &'a str,
    /// The address to which the form is sent.
    pub url: Url,
    /// True if the action destroys something.
    pub is_destructive: bool,
    /// True if the console applies no action.
    pub is_read_only: bool,
    /// The names and values of hidden fields. The script replaces them together with the preview.
    pub hidden: Vec<(&'static str, String)>,
    /// The parameters with their values. The items of a list are joined by line feeds.
    pub fields: Vec<(&'a Param, String)>,
    /// The effect of the present values, and the command that has this effect.
    pub preview: Option<(Html, Command)>,
    /// The reason why the present values have no preview, or why the action failed.
    pub problem: Option<&'a Problem>,
}

/// Returns the form of an action: the fields, and beside them the preview with the buttons.
pub fn action_form(form: &ActionForm<'_>) -> Html {
    let error_of = |param: &Param| {
        form.problem.filter(|problem| problem.parameter == Some(param.name)).map(|problem| problem.message.as_str())
    };
    let is_editable = form.fields.iter().any(|(param, _)| !matches!(param.kind, ParamKind::Fixed));
    html! {
        p.summary { (form.summary) }
        form.action.editable[is_editable] method="post" action=(form.url) autocomplete="off" data-action {
            @if !form.fields.is_empty() {
                div.fields { @for (param, value) in &form.fields { (field(param, value, error_of(param))) } }
            }
            (outcome(form))
        }
    }
}

/// Returns the part of an action's form that the script replaces while the user types.
fn outcome(form: &ActionForm<'_>) -> Html {
    let has_password = form.fields.iter().any(|(param, _)| matches!(param.kind, ParamKind::Password));
    let can_apply = form.preview.is_some() && !form.is_read_only;
    html! {
        section.card id="outcome" {
            header { h2 { "What will happen" } }
            div.stack.result aria-live="polite" {
                @if let Some(reason) = form.problem { (problem(reason)) }
                @if let Some((preview, line)) = &form.preview {
                    div.stack.preview { (preview) }
                    div.equivalent { div.note { "The same in a terminal" } (command(line)) }
                    @if has_password { noscript { div.note { "Enter the password again before you continue." } } }
                }
            }
            p.hint hidden[form.preview.is_some() || form.problem.is_some()] {
                "Fill in the form to see a preview. Nothing changes until you confirm it."
            }
            @if form.is_read_only {
                (callout(Tone::Neutral, "This console is read-only, so it only shows the command.", None))
            }
            footer.buttons {
                @for (key, value) in &form.hidden { input type="hidden" name=(key) value=(value); }
                button.quiet.scripted type="button" data-back { "Back" }
                // Enter in a field presses the first button that submits, so that button must not apply.
                button name="step" value="preview" { "Preview" }
                button.primary.danger[form.is_destructive] name="step" value="apply" disabled[!can_apply] {
                    (form.title)
                }
            }
        }
    }
}

/// Returns the field for a parameter with its label, its help and its `error`. A password is never filled in.
pub fn field(param: &Param, value: &str, error: Option<&str>) -> Html {
    field_with(param, value, error, None)
}

/// Returns a field that a password manager may fill. `autocomplete` says with what, such as `username`.
pub fn login_field(param: &Param, value: &str, autocomplete: &'static str) -> Html {
    field_with(param, value, None, Some(autocomplete))
}

fn field_with(param: &Param, value: &str, error: Option<&str>, autocomplete: Option<&'static str>) -> Html {
    let id = id_of(param);
    let described_by = format!("{id}-error {id}-help");
    let control =
        control(param, value, Place::Form { described_by: &described_by, is_invalid: error.is_some(), autocomplete });
    html! {
        div.field.flag[matches!(param.kind, ParamKind::Flag)] {
            @match param.kind {
                ParamKind::Fixed => { span.label { (param.label) } div.fixed { (name(value)) } (control) }
                ParamKind::Flag => { (control) label for=(id) { (param.label) } }
                _ => { label for=(id) { (param.label) } (control) }
            }
            p.error id={ (id) "-error" } data-error { @if let Some(error) = error { (text(error)) } }
            @if !matches!(param.kind, ParamKind::Fixed) { p.help id={ (id) "-help" } { (param.whole_help(true)) } }
        }
    }
}

/// Returns a form that loads the present page with other values of `params`. The key `/` moves the focus there.
/// If one of the values is wrong, its field is marked, and the reason follows.
pub fn filters(call: &Call, params: &[Param], button: &str) -> Html {
    let is_invalid = |param: &Param| call.mistake().is_some_and(|mistake| mistake.parameter == Some(param.name));
    html! {
        form.filters id=(FILTERS_ID) method="get" role="search" autocomplete="off" data-keep {
            @for param in params {
                @let control = control(param, &value_of(call, param), Place::Filter { is_invalid: is_invalid(param) });
                @let label = html! { label for=(id_of(param)) { (param.label) } };
                @match param.kind {
                    ParamKind::Fixed => { @if call.text(param).is_some() { (control) } }
                    ParamKind::Flag => { div.field.flag { (control) (label) } }
                    ParamKind::Choice(_) | ParamKind::Integer | ParamKind::Number => { div.field { (label) (control) } }
                    _ => { div.field.wide { (label) (control) } }
                }
            }
            button { (button) }
        }
        @if let Some(mistake) = call.mistake() { div id=(MISTAKE_ID) { (problem(mistake)) } }
    }
}

fn value_of(call: &Call, param: &Param) -> String {
    match param.kind {
        ParamKind::Flag => call.flag(param).to_string(),
        ParamKind::Lines => call.lines(param).join("\n"),
        _ => call.text(param).unwrap_or_default().to_owned(),
    }
}

fn id_of(param: &Param) -> String {
    format!("field-{}", param.name)
}

/// The kind of form in which a control stands.
#[derive(Clone, Copy)]
enum Place<'a> {
    /// The help and the error are below the control, in the elements with the ids `described_by`.
    Form { described_by: &'a str, is_invalid: bool, autocomplete: Option<&'static str> },
    /// The help is a tool tip, and the error is below the form.
    Filter { is_invalid: bool },
}

fn control(param: &Param, value: &str, place: Place<'_>) -> Html {
    let (id, key, is_required) = (id_of(param), param.name, param.is_required && param.default.is_none());
    let placeholder = param.default.or(param.example);
    let (described_by, invalid, tip, no_choice) = match place {
        Place::Form { described_by, is_invalid, .. } => {
            (Some(described_by), is_invalid.then_some("true"), None, "Not set")
        }
        Place::Filter { is_invalid } => {
            (is_invalid.then_some(MISTAKE_ID), is_invalid.then_some("true"), Some(param.whole_help(true)), "Any")
        }
    };
    let rows = match (place, param.kind) {
        (Place::Filter { .. }, _) => 1,
        (_, ParamKind::Multiline) => 6,
        _ => 3,
    };
    let is_password = matches!(param.kind, ParamKind::Password);
    let autocomplete = if let Place::Form { autocomplete, .. } = place { autocomplete } else { None };
    html! {
        @match param.kind {
            ParamKind::Fixed => { input type="hidden" name=(key) value=(value); }
            ParamKind::Flag => {
                input type="checkbox" id=(id) name=(key) value="true" checked[value == "true"] title=[tip]
                    aria-describedby=[described_by] aria-invalid=[invalid];
            }
            ParamKind::Choice(choices) => {
                @let chosen = if value.is_empty() { param.default.unwrap_or_default() } else { value };
                select id=(id) name=(key) required[is_required] title=[tip] aria-describedby=[described_by]
                    aria-invalid=[invalid] {
                    @if param.default.is_none() && choices.iter().all(|(choice, _)| !choice.is_empty()) {
                        option value="" { @if is_required { "Choose…" } @else { (no_choice) } }
                    }
                    @for (choice, label) in choices { option value=(choice) selected[*choice == chosen] { (label) } }
                }
            }
            ParamKind::Multiline | ParamKind::Lines => {
                // Browsers drop a line feed that follows the tag, which must not be one of the value.
                textarea id=(id) name=(key) rows=(rows) required[is_required] placeholder=[placeholder] title=[tip]
                    spellcheck="false" aria-describedby=[described_by] aria-invalid=[invalid] { "\n" (value) }
            }
            // Numbers are text too, because a browser rounds the value of a field for numbers to 53 bits.
            ParamKind::Text | ParamKind::Integer | ParamKind::Number | ParamKind::Password => {
                input type=(if is_password { "password" } else { "text" }) id=(id) name=(key) required[is_required]
                    value=[(!is_password).then_some(value)] placeholder=[placeholder] title=[tip] spellcheck="false"
                    autocapitalize="none" autocomplete=[autocomplete] aria-describedby=[described_by]
                    aria-invalid=[invalid] data-takes-time[param.takes_time];
            }
        }
    }
}
