//! The messages above a page or in a preview: findings, and the reasons why figures are unknown.

use std::time::Duration;

use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::ui::{self, Page, Tone};
use crate::web::{Problem, sentence};

/// The largest number of reasons that a page gives for its unknown figures.
const REASONS_MAX: usize = 5;
/// The time between two refreshes of a page that has unknown figures.
const REFRESH_WHILE_UNKNOWN: Duration = Duration::from_secs(5);

/// A fact about a topic or about a planned change that deserves attention.
#[derive(Serialize, JsonSchema)]
pub struct TopicFinding {
    /// The severity of the finding.
    pub tone: Tone,
    /// The finding, in words for people.
    pub message: String,
    /// The step that solves the problem.
    pub advice: Option<String>,
}

impl TopicFinding {
    /// Creates a finding. The message may begin in lower case, as the warnings of the command line do.
    pub fn new(tone: Tone, message: &str) -> TopicFinding {
        TopicFinding { tone, message: sentence(message), advice: None }
    }

    /// Creates a finding with the tone of a warning.
    pub fn warning(message: &str) -> TopicFinding {
        TopicFinding::new(Tone::Warning, message)
    }

    /// Sets the step that solves the problem.
    pub fn advice(self, advice: &str) -> TopicFinding {
        TopicFinding { advice: Some(advice.to_owned()), ..self }
    }
}

/// Shows each finding as a callout.
pub fn callouts(findings: &[TopicFinding]) -> Html {
    html! {
        @for finding in findings {
            (ui::callout(finding.tone, ui::text(&finding.message), finding.advice.as_deref().map(ui::prose)))
        }
    }
}

/// The reasons why figures are null, each once.
#[derive(Default, Serialize, JsonSchema)]
#[serde(transparent)]
pub struct UnknownFigures(Vec<Problem>);

impl UnknownFigures {
    /// Returns the value of `result`, or stores its problem and returns `None`.
    pub fn note<T>(&mut self, result: Result<T, Problem>) -> Option<T> {
        result.map_err(|problem| self.add(problem)).ok()
    }

    /// Stores `problem`, unless it is known already or many others are.
    pub fn add(&mut self, problem: Problem) {
        // A broker denies a permission for each topic with another message.
        let is_same =
            |known: &Problem| known.message == problem.message || (known.code.is_some() && known.code == problem.code);
        if self.0.len() < REASONS_MAX && !self.0.iter().any(is_same) {
            self.0.push(problem);
        }
    }

    /// Stores the reasons of `other` too.
    pub fn extend(&mut self, other: UnknownFigures) {
        other.0.into_iter().for_each(|problem| self.add(problem));
    }

    /// Returns whether all figures are known.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Makes `page` refresh itself if a reason may pass, as when a leader is still opening a log.
    pub fn refresh_until_known(&self, page: Page) -> Page {
        if self.0.iter().all(Problem::is_denied) { page } else { page.refreshing(REFRESH_WHILE_UNKNOWN) }
    }

    /// Shows each reason.
    pub fn callouts(&self) -> Html {
        html! {
            @for problem in &self.0 { (ui::unknown_because(problem)) }
        }
    }
}

/// Shows a number of records or partitions, or that the number is unknown.
pub fn count(number: Option<u64>) -> Html {
    number.map_or_else(ui::unknown, ui::count)
}

/// Shows a size, or that the size is unknown.
pub fn size(bytes: Option<u64>) -> Html {
    bytes.map_or_else(ui::unknown, ui::size)
}
