//! The health of the cluster in one sentence, with the findings of `ottla cluster`.

use admin::cluster::finding::{Finding, FindingSubject, Severity};
use admin::cluster::overview::ClusterOverview;
use admin::cluster::status_poll::{ClusterStatus, QuorumState};
use admin::formatting::plural;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::survey;
use crate::links;
use crate::ui::{self, Tone};
use crate::web::{Problem, sentence};

/// The health of the cluster. Only topics count that the user may describe.
#[derive(Serialize, JsonSchema)]
pub struct ClusterHealth {
    /// The verdict: `good`, `warning`, `bad` if clients get errors or there is no quorum, or `unknown`.
    pub tone: Tone,
    /// The verdict in one sentence, for people.
    summary: String,
    /// The reason why there may be more problems than those listed.
    incomplete: Option<Problem>,
    /// Everything that is known to be wrong, the worst first. `ottla cluster --check` fails on the same.
    problems: Vec<ClusterFinding>,
    /// The advice on things that are no problem yet.
    notes: Vec<String>,
}

/// One thing that is wrong with the cluster.
#[derive(Serialize, JsonSchema)]
pub struct ClusterFinding {
    /// The effect: `bad` if clients get errors or there is no quorum, and otherwise `warning`.
    tone: Tone,
    /// The statement of what is wrong, for people.
    message: String,
    /// The next step, for people. Commands stand between backticks.
    advice: String,
    /// The id of the node that has the problem, if it is one node's.
    node: Option<i32>,
    #[serde(skip)]
    is_of_partitions: bool,
}

impl ClusterHealth {
    /// Returns the health of a cluster about which nothing is known.
    pub fn unknown(reason: Problem) -> ClusterHealth {
        let summary = "The health of the cluster is unknown.".to_owned();
        ClusterHealth { tone: Tone::Unknown, summary, incomplete: Some(reason), problems: vec![], notes: vec![] }
    }

    /// Judges the cluster. A lost quorum is known also without an `overview`.
    pub fn of(status: &ClusterStatus, overview: Result<&ClusterOverview, &Problem>) -> ClusterHealth {
        let (findings, incomplete) = match overview {
            Ok(overview) => (overview.problems.clone(), incomplete_reason(status, overview)),
            Err(problem) => (status.outage().into_iter().collect(), Some(problem.clone())),
        };
        let mut problems: Vec<ClusterFinding> = findings.iter().map(ClusterFinding::of).collect();
        problems.sort_by_key(|problem| std::cmp::Reverse(problem.tone));
        let count = plural(problems.len() as u64, "problem");
        let (tone, summary) = match (problems.first().map(|worst| worst.tone), overview) {
            _ if matches!(status.quorum, QuorumState::Lost) => (Tone::Bad, "The cluster has no quorum.".to_owned()),
            (Some(Tone::Bad), _) => (Tone::Bad, format!("A part of the cluster is out of service: it has {count}.")),
            (Some(tone), _) => (tone, format!("The cluster needs attention: it has {count}.")),
            (None, Ok(overview)) if incomplete.is_none() => (Tone::Good, healthy(overview)),
            (None, _) => (Tone::Unknown, "The health of the cluster is unknown.".to_owned()),
        };
        let notes = overview.ok().filter(|overview| overview.health.is_some()).map(ClusterOverview::notes);
        // The table of the nodes has that note.
        let hidden = overview.ok().and_then(ClusterOverview::hidden_topics);
        let notes =
            notes.iter().flatten().filter(|note| Some(*note) != hidden.as_ref()).map(|note| sentence(note)).collect();
        ClusterHealth { tone, summary, incomplete, problems, notes }
    }

    /// Shows the sentence, and below it the problems with their remedies.
    pub fn show(&self) -> Html {
        let incomplete = self.incomplete.as_ref().map(|reason| {
            html! { (ui::text(&reason.message)) @if let Some(advice) = &reason.advice { " " (ui::prose(advice)) } }
        });
        let rows = self.problems.iter().map(ClusterFinding::row).collect();
        let columns =
            [ui::Column::text("Severity"), ui::Column::text("Problem, and what to do"), ui::Column::buttons()];
        html! {
            (ui::callout(self.tone, html! { strong { (self.summary) } }, incomplete))
            @if !self.problems.is_empty() { (ui::card("Problems", ui::table("Problems", &columns, rows))) }
        }
    }

    /// Shows the advice that is no problem.
    pub fn show_notes(&self) -> Html {
        html! { @for note in &self.notes { (ui::callout(Tone::Neutral, ui::prose(note), None)) } }
    }
}

impl ClusterFinding {
    /// Puts a finding into sentences.
    pub fn of(finding: &Finding) -> ClusterFinding {
        ClusterFinding {
            tone: tone_of(finding),
            message: sentence(&finding.text),
            advice: sentence(&finding.remedy),
            node: if let FindingSubject::Node(id) = finding.subject { Some(id.0) } else { None },
            is_of_partitions: finding.subject == FindingSubject::Partitions,
        }
    }

    /// Shows the finding as a message of its own.
    pub fn show(&self) -> Html {
        ui::callout(self.tone, ui::text(&self.message), Some(ui::prose(&self.advice)))
    }

    fn row(&self) -> Vec<Html> {
        let button = match self.node {
            Some(id) => ui::button(&format!("Node {id}"), links::node(id)),
            None if self.is_of_partitions => ui::button("Affected topics", links::topics().with("problems", true)),
            None => html! {},
        };
        vec![
            ui::badge(self.tone, if self.tone == Tone::Bad { "Outage" } else { "Warning" }),
            html! { div { strong { (ui::text(&self.message)) } } div { (ui::prose(&self.advice)) } },
            button,
        ]
    }
}

/// Returns the tone in which pages show a finding.
pub fn tone_of(finding: &Finding) -> Tone {
    match finding.severity {
        Severity::Warning => Tone::Warning,
        Severity::Outage => Tone::Bad,
    }
}

/// Returns the reason why `overview` may lack problems; `None` if all that it needs was answered.
fn incomplete_reason(status: &ClusterStatus, overview: &ClusterOverview) -> Option<Problem> {
    let of_quorum = match &status.quorum {
        QuorumState::Unreported(error) => Some(Problem::from(error)),
        QuorumState::Working(_) | QuorumState::Lost => None,
    };
    let of_disks = overview.disks.iter().filter_map(|disks| match &disks.dirs {
        Some(answer) => answer.as_ref().err().map(Problem::from),
        None => Some(survey::absent(disks.node)),
    });
    // Brokers that lack a request have nothing to tell by it.
    let unanswered = of_quorum.into_iter().chain(of_disks).find(|problem| problem.status != 501);
    survey::check_right(status).err().or(unanswered)
}

fn healthy(overview: &ClusterOverview) -> String {
    let nodes = match overview.nodes.len() {
        1 => "its node runs".to_owned(),
        nodes => format!("all {nodes} nodes run"),
    };
    match overview.partitions() {
        _ if overview.hidden_topics().is_some() => format!("The cluster is healthy as far as you may see it: {nodes}."),
        0 => format!("The cluster is healthy: {nodes}."),
        _ => format!("The cluster is healthy: {nodes}, and all partitions are in sync."),
    }
}
