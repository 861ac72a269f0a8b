use maud::Html;

use super::*;
use crate::web::{Param, ParamKind, Problem, Url};

const HOSTILE: &str = "<b>\"\u{1b}\u{202e}";

/// Returns the text of `markup` without its tags.
fn shown(markup: Html) -> String {
    markup.into_string().split('<').filter_map(|piece| piece.split('>').next_back()).collect()
}

#[test]
fn foreign_text_stays_text() {
    let frame = Frame {
        section: Some(Section::Topics),
        user: Some(HOSTILE),
        cluster: "localhost:9092",
        label: &config::ClusterLabel { name: HOSTILE.to_owned(), color: String::new() },
        sees_cluster: true,
        is_read_only: false,
        notice: Some(HOSTILE),
        form_token: "",
        json: None,
    };
    let parts = [
        name(HOSTILE),
        text(HOSTILE),
        prose(&format!("`{HOSTILE}`")),
        link(HOSTILE, Url::page("/")),
        badge(Tone::Good, HOSTILE),
        code(HOSTILE),
        code_block(HOSTILE),
        problem(&Problem::new(400, HOSTILE).advice(HOSTILE)),
        facts(vec![(HOSTILE, dash())]),
        chart("Lag", Unit::Count, 0..1, &[Series { label: HOSTILE, points: Vec::new() }]),
        document(&frame, Page::new(HOSTILE, dash()).parent(HOSTILE, Url::page("/"))),
    ];
    for html in parts.map(Html::into_string) {
        assert!(html.contains(r"&lt;b&gt;&quot;\u{1b}\u{202e}"), "{html}");
        assert!(!html.contains("<b>") && !html.contains(['\u{1b}', '\u{202e}']), "{html}");
    }
}

#[test]
fn a_name_is_never_empty_and_never_huge() {
    assert_eq!(shown(name("")), "(empty)");
    assert_eq!(shown(name(&"ä".repeat(249))), "ä".repeat(249));
    assert_eq!(shown(name(&"ä".repeat(16_000))), "ä".repeat(300) + "…");
}

#[test]
fn numbers_of_64_bits_keep_all_digits() {
    assert_eq!(shown(count(u64::MAX)), "18,446,744,073,709,551,615");
    assert_eq!(shown(count(i64::MIN)), "-9,223,372,036,854,775,808");
    assert_eq!(shown(offset(i64::MAX)), "9223372036854775807");
}

#[test]
fn times_are_shown_in_utc_or_as_a_distance() {
    let times = [time(1500), time(-1), ago(133_000, 0), ago(0, 5000), ago(900, 0)];
    assert_eq!(times.map(shown), ["1970-01-01 00:00:01 +00:00", "–", "2 min 13 s ago", "in 5 s", "just now"]);
}

#[test]
fn a_password_never_comes_back_in_a_page() {
    let password = Param::new("password", "Password", ParamKind::Password, "The password.");
    assert!(!field(&password, "secret", None).into_string().contains("secret"));
}

#[test]
fn enter_previews_and_nothing_can_be_applied_without_a_preview() {
    let form = ActionForm {
        title: "Delete topic",
        summary: "Deletes a topic.",
        url: Url::action("delete-topic"),
        is_destructive: true,
        is_read_only: false,
        hidden: Vec::new(),
        fields: Vec::new(),
        preview: None,
        problem: None,
    };
    let html = action_form(&form).into_string();
    let buttons: Vec<&str> = html.split(r#"name="step""#).skip(1).collect();
    assert!(buttons[0].contains(r#"value="preview""#), "{html}");
    assert!(buttons[1].contains(r#"value="apply" disabled"#), "{html}");
}
