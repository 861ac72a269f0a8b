//! The state of the balancer in the active controller, and the actions that switch it.

use admin::cluster::balance::{APPLY_HINT, NO_BALANCER, set_mode};
use admin::cluster::status_poll::ClusterStatus;
use admin::formatting::{plural, size};
use client::{Admin, BalancerAction, BalancerStatus};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::{nodes, survey};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, Url, sentence, within};

const MODES: &[(&str, &str)] = &[
    ("continuous", "Whenever the cluster is uneven"),
    ("join", "After a node has joined or was drained"),
    ("off", "Never"),
];
const MODE: Param =
    Param::new("mode", "Balance", ParamKind::Choice(MODES), "The times at which the cluster balances itself.")
        .required();

/// The balancer, which moves replicas and leaders by itself.
#[derive(Serialize, JsonSchema)]
pub struct BalancerState {
    /// The value of `ottla.balance`: `off`, `join` or `continuous`.
    mode: String,
    /// The activity: `idle`, `moving`, `paused` or `stuck`.
    state: String,
    /// The reason for the activity, for people.
    reason: Option<String>,
    /// True if the pause lasts until somebody ends it.
    is_paused_by_operator: bool,
    /// The nodes that the balancer keeps empty.
    draining: Vec<i32>,
    /// The number of running moves that the balancer has begun.
    running_moves: u64,
    /// The number of moves in the balancer's latest plan that have not begun.
    planned_moves: u64,
    /// The bytes that the planned moves copy.
    planned_bytes: u64,
}

impl BalancerState {
    /// Asks the active controller. Fails with the status 501 if the cluster has no balancer.
    pub async fn load(status: &ClusterStatus) -> Result<BalancerState, Problem> {
        survey::check_controller(status)?;
        let described = within(PART_DEADLINE, status.admin.describe_balancer()).await?;
        described.map(BalancerState::of).ok_or_else(no_balancer)
    }

    fn of(status: BalancerStatus) -> BalancerState {
        BalancerState {
            mode: status.mode,
            state: status.state,
            reason: Some(status.reason).filter(|reason| !reason.is_empty()),
            is_paused_by_operator: status.is_paused_by_operator,
            draining: survey::numbers(&status.draining),
            running_moves: status.moves.len() as u64,
            planned_moves: status.planned_moves,
            planned_bytes: status.planned_bytes,
        }
    }

    /// Shows the state as a list of facts.
    pub fn show(&self) -> Html {
        let tone = match self.state.as_str() {
            "stuck" => Tone::Warning,
            "moving" => Tone::Good,
            _ => Tone::Neutral,
        };
        let state = html! {
            (nodes::state_badge(tone, &self.state))
            @if let Some(reason) = &self.reason { " " (ui::text(&sentence(reason))) }
        };
        let mut facts = vec![("State", state), ("Balances", ui::text(mode_words(&self.mode)))];
        if self.running_moves + self.planned_moves > 0 {
            let (running, planned, bytes) = (self.running_moves, self.planned_moves, size(self.planned_bytes));
            facts.push(("Moves", ui::text(&format!("{running} running, {planned} planned with {bytes}"))));
        }
        let cancel = |id: i32| ui::link("Cancel drain", Url::action("cancel-drain").with("node", id));
        let drains = self.draining.iter().map(|id| ("Keeps empty", html! { (nodes::link(*id)) " · " (cancel(*id)) }));
        facts.extend(drains);
        ui::facts(facts)
    }

    /// Returns the buttons that apply in the present state.
    pub fn buttons(&self) -> Html {
        html! {
            (ui::button("Set mode", Url::action(SetBalancerMode::NAME)))
            @if self.is_paused_by_operator {
                (ui::button("Resume", Url::action(ResumeBalancer::NAME)))
            } @else {
                (ui::button("Pause balancer", Url::action(PauseBalancer::NAME)))
            }
            @if self.running_moves > 0 { (ui::danger_button("Cancel moves", Url::action(CancelMoves::NAME))) }
        }
    }
}

fn mode_words(mode: &str) -> &str {
    MODES.iter().find(|(value, _)| *value == mode).map_or(mode, |(_, words)| words)
}

fn no_balancer() -> Problem {
    Problem::new(501, sentence(NO_BALANCER)).advice(sentence(APPLY_HINT))
}

/// The balancer before a change.
#[derive(Serialize, JsonSchema)]
struct BalancerBefore {
    /// The state of the balancer before the change.
    balancer: BalancerState,
    #[serde(skip)]
    admin: Admin,
}

impl BalancerBefore {
    async fn load(call: &Call) -> Result<BalancerBefore, Problem> {
        let status = survey::status(call).await?;
        Ok(BalancerBefore { balancer: BalancerState::load(&status).await?, admin: status.admin })
    }

    fn preview(&self, effect: &str) -> Html {
        html! { p { (effect) } (self.balancer.show()) }
    }

    async fn switch(self, action: BalancerAction, message: &str) -> Result<Done, Problem> {
        within(survey::CHANGE_DEADLINE, self.admin.alter_balancer(action)).await?;
        Ok(Done { message: message.to_owned(), next: links::cluster() })
    }
}

fn balance_command(call: &Call) -> Command {
    call.command(&["cluster", "balance"])
}

/// The change of `ottla.balance`.
#[derive(Serialize, JsonSchema)]
pub struct SetBalancerMode {
    /// The new mode.
    mode: String,
    #[serde(flatten)]
    before: BalancerBefore,
}

impl Action for SetBalancerMode {
    const NAME: &'static str = "set-balancer-mode";
    const TITLE: &'static str = "Set mode";
    const SUMMARY: &'static str = "Sets when the cluster moves replicas and leaders by itself to spread them evenly.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[MODE];

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(vec![(MODE.name, BalancerBefore::load(call).await?.balancer.mode)])
    }

    async fn plan(call: &Call) -> Result<SetBalancerMode, Problem> {
        Ok(SetBalancerMode { mode: call.required(&MODE).to_owned(), before: BalancerBefore::load(call).await? })
    }

    /// Returns nothing, because the switch does the same whichever moves run.
    fn basis(&self) -> serde_json::Value {
        serde_json::Value::Null
    }

    fn command(&self, call: &Call) -> Command {
        balance_command(call).option("--mode", &self.mode)
    }

    fn preview(&self) -> Html {
        self.before.preview(match self.mode.as_str() {
            "continuous" => "The balancer will check once a minute, and move replicas at a limited rate. It is now:",
            "join" => "The balancer will move replicas only after a node has joined or was drained. It is now:",
            _ => "The balancer will carry out only drains. It is now:",
        })
    }

    async fn apply(self, _call: &Call) -> Result<Done, Problem> {
        within(survey::CHANGE_DEADLINE, set_mode(&self.mode, &self.before.admin)).await?.ok_or_else(no_balancer)?;
        Ok(Done { message: format!("Set the mode of the balancer to {}.", self.mode), next: links::cluster() })
    }
}

/// The pause of the balancer.
#[derive(Serialize, JsonSchema)]
pub struct PauseBalancer(BalancerBefore);

impl Action for PauseBalancer {
    const NAME: &'static str = "pause-balancer";
    const TITLE: &'static str = "Pause balancer";
    const SUMMARY: &'static str = "Lets the balancer begin no more moves, also for drains.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[];

    async fn plan(call: &Call) -> Result<PauseBalancer, Problem> {
        BalancerBefore::load(call).await.map(PauseBalancer)
    }

    /// Returns nothing, because the switch does the same whichever moves run.
    fn basis(&self) -> serde_json::Value {
        serde_json::Value::Null
    }

    fn command(&self, call: &Call) -> Command {
        balance_command(call).flag("--pause", true)
    }

    fn preview(&self) -> Html {
        self.0.preview("Running moves will continue, and the pause lasts until somebody ends it. The balancer is now:")
    }

    async fn apply(self, _call: &Call) -> Result<Done, Problem> {
        self.0.switch(BalancerAction::Pause, "Paused the balancer.").await
    }
}

/// The end of the balancer's pause.
#[derive(Serialize, JsonSchema)]
pub struct ResumeBalancer(BalancerBefore);

impl Action for ResumeBalancer {
    const NAME: &'static str = "resume-balancer";
    const TITLE: &'static str = "Resume balancer";
    const SUMMARY: &'static str = "Ends the pause of the balancer.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[];

    async fn plan(call: &Call) -> Result<ResumeBalancer, Problem> {
        BalancerBefore::load(call).await.map(ResumeBalancer)
    }

    /// Returns nothing, because the switch does the same whichever moves run.
    fn basis(&self) -> serde_json::Value {
        serde_json::Value::Null
    }

    fn command(&self, call: &Call) -> Command {
        balance_command(call).flag("--resume", true)
    }

    fn preview(&self) -> Html {
        self.0.preview("The balancer will begin the moves that its mode and the drains demand. It is now:")
    }

    async fn apply(self, _call: &Call) -> Result<Done, Problem> {
        self.0.switch(BalancerAction::Resume, "Resumed the balancer.").await
    }
}

/// The cancellation of the balancer's moves.
#[derive(Serialize, JsonSchema)]
pub struct CancelMoves(BalancerBefore);

impl Action for CancelMoves {
    const NAME: &'static str = "cancel-moves";
    const TITLE: &'static str = "Cancel moves";
    const SUMMARY: &'static str = "Pauses the balancer, and cancels its running moves. Moves of other tools continue.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<CancelMoves, Problem> {
        BalancerBefore::load(call).await.map(CancelMoves)
    }

    /// Returns nothing, because the switch does the same whichever moves run.
    fn basis(&self) -> serde_json::Value {
        serde_json::Value::Null
    }

    fn command(&self, call: &Call) -> Command {
        balance_command(call).flag("--cancel", true)
    }

    fn preview(&self) -> Html {
        let moves = plural(self.0.balancer.running_moves, "move");
        self.0.preview(&format!("{moves} will end, and partitions keep their old replicas. The balancer is now:"))
    }

    async fn apply(self, _call: &Call) -> Result<Done, Problem> {
        self.0.switch(BalancerAction::Cancel, "Cancelled the moves of the balancer, and paused it.").await
    }
}
