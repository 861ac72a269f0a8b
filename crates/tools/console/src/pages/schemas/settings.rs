//! The compatibility level and the mode, of a subject or of the whole registry, and the actions that set them.

use admin::access::names;
use admin::schemas::{Registry, RegistryError, Setting};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::shared::{self, REGISTRY_DEADLINE, action_url};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Part, Problem, within};

/// The choice that removes a setting.
const UNSET: &str = "default";
const SUBJECT: Param =
    Param { is_required: false, help: "The subject. Without one, the default of all is set.", ..shared::SUBJECT };
const LEVEL: Param = Param::new(
    "level",
    "Level",
    ParamKind::Choice(&[
        ("BACKWARD", "BACKWARD"),
        ("BACKWARD_TRANSITIVE", "BACKWARD_TRANSITIVE"),
        ("FORWARD", "FORWARD"),
        ("FORWARD_TRANSITIVE", "FORWARD_TRANSITIVE"),
        ("FULL", "FULL"),
        ("FULL_TRANSITIVE", "FULL_TRANSITIVE"),
        ("NONE", "NONE"),
        (UNSET, "The default"),
    ]),
    "The rule that a new version must keep. Versions that exist are not checked again.",
)
.required();
const MODE: Param = Param::new(
    "mode",
    "Mode",
    ParamKind::Choice(&[
        ("READWRITE", "READWRITE"),
        ("READONLY", "READONLY"),
        ("IMPORT", "IMPORT"),
        (UNSET, "The default"),
    ]),
    "The changes that the registry takes.",
)
.required();

/// The settings that are in force for a subject, or the defaults of the registry.
#[derive(Serialize, JsonSchema)]
pub(super) struct SchemaSettings {
    /// The rule that a new version must keep, such as `BACKWARD`.
    pub(super) compatibility: Part<SchemaSetting>,
    /// The changes that the registry takes, such as `READWRITE`.
    pub(super) mode: Part<SchemaSetting>,
}

/// The value of a setting.
#[derive(Serialize, JsonSchema)]
pub(super) struct SchemaSetting {
    /// The value that is in force.
    pub(super) value: String,
    /// False if a subject has the value from the registry's default.
    is_own: bool,
}

impl From<Setting> for SchemaSetting {
    fn from(Setting { value, is_own }: Setting) -> SchemaSetting {
        SchemaSetting { value, is_own }
    }
}

impl SchemaSettings {
    pub(super) async fn load(registry: &Registry, subject: Option<&str>) -> SchemaSettings {
        let (compatibility, mode) = tokio::join!(
            within(PART_DEADLINE, registry.compatibility(subject)),
            within(PART_DEADLINE, registry.mode(subject)),
        );
        let part = |setting: Result<Setting, Problem>| Part::from(setting.map(SchemaSetting::from));
        SchemaSettings { compatibility: part(compatibility), mode: part(mode) }
    }

    /// Returns the cards with both settings of `subject`, or with the defaults.
    pub(super) fn cards(&self, subject: Option<&str>) -> Html {
        let card = |title: &str, action: &str, setting: &Part<SchemaSetting>| {
            let button = html! {
                a.button href=(action_url(action, subject)) { "Change" span.unseen { " " (title.to_lowercase()) } }
            };
            let show = |setting: &SchemaSetting| {
                html! {
                    div {
                        (ui::code(&setting.value))
                        @if subject.is_some() && !setting.is_own { " " span.note { "by default" } }
                        p.note.schema-meaning { (meaning(&setting.value)) }
                    }
                }
            };
            ui::card_with(title, button, ui::part(setting, show))
        };
        html! {
            (card("Compatibility", SetCompatibility::NAME, &self.compatibility))
            (card("Mode", SetSchemaMode::NAME, &self.mode))
        }
    }
}

/// Returns the effect of a level or a mode in words; an empty text for a value that only another registry has.
pub(super) fn meaning(value: &str) -> &'static str {
    match value {
        "BACKWARD" => "A new version must read the records of the latest one. Upgrade consumers first.",
        "BACKWARD_TRANSITIVE" => "A new version must read the records of all versions. Upgrade consumers first.",
        "FORWARD" => "The latest version must read the records of a new one. Upgrade producers first.",
        "FORWARD_TRANSITIVE" => "All versions must read the records of a new one. Upgrade producers first.",
        "FULL" => "A new version and the latest one must read each other's records.",
        "FULL_TRANSITIVE" => "A new version and all others must read each other's records.",
        "NONE" => "A new version is not compared with others, so it may break consumers.",
        "READWRITE" => "Schemas can be registered and deleted.",
        "READONLY" => "No schema can be registered or deleted.",
        "IMPORT" => "Schemas are registered with given ids and versions, without a check of compatibility.",
        _ => "",
    }
}

/// The plan to change a setting.
#[derive(Serialize, JsonSchema)]
struct SettingChange {
    /// The subject; null for the default of all subjects.
    subject: Option<String>,
    /// The present value.
    old: SchemaSetting,
    /// The new value; null if the setting is removed, so that the default applies.
    new: Option<String>,
}

impl SettingChange {
    async fn checked(call: &Call, param: &Param, old: Setting) -> Result<SettingChange, Problem> {
        let new = Some(call.required(param)).filter(|&value| value != UNSET).map(str::to_owned);
        // An import copies subjects, whatever their names are.
        if let Some(subject) = call.text(&SUBJECT).filter(|_| new.as_ref().is_some_and(|new| new != "IMPORT")) {
            let checked = names::check_subject(&call.registry(), subject).await;
            checked.map_err(|error| Problem::invalid(&SUBJECT, format!("The setting would not apply: {error}.")))?;
        }
        Ok(SettingChange { subject: call.text(&SUBJECT).map(str::to_owned), old: old.into(), new })
    }

    fn command(&self, call: &Call, word: &str) -> Command {
        let command = self.subject.iter().fold(call.schema_command(&["schema", word]), Command::arg);
        command.option_some("--set", self.new.as_deref()).flag("--unset", self.new.is_none())
    }

    fn preview(&self) -> Html {
        let scope =
            self.subject.as_deref().map_or_else(|| ui::text("Each subject without a setting of its own"), ui::name);
        let new = self.new.as_deref().map_or_else(|| ui::text("The default"), ui::code);
        html! {
            (ui::facts(vec![("Applies to", scope), ("Now", ui::code(&self.old.value)), ("Afterwards", new)]))
            @if let Some(new) = self.new.as_deref() {
                @let is_risky = matches!(new, "NONE" | "READONLY" | "IMPORT");
                (ui::callout(if is_risky { Tone::Warning } else { Tone::Neutral }, meaning(new), None))
            }
        }
    }

    /// Returns the result of the change of `setting`, such as "mode".
    fn done(&self, setting: &str) -> Done {
        let subject = self.subject.as_deref();
        let (scope, value) = (subject.unwrap_or("the registry"), self.new.as_deref().unwrap_or("the default"));
        let next = subject.map_or_else(links::schemas, links::subject);
        Done { message: format!("Set the {setting} of {scope} to {value}."), next }
    }
}

fn of_setting(error: RegistryError) -> Problem {
    Problem::from(error).needing("AlterConfigs on the subject's topic, or for the default on the cluster")
}

/// The plan to change a compatibility level.
#[derive(Serialize, JsonSchema)]
#[serde(transparent)]
pub struct SetCompatibility(SettingChange);

impl Action for SetCompatibility {
    const NAME: &'static str = "set-compatibility";
    const TITLE: &'static str = "Set compatibility";
    const SUMMARY: &'static str = "Sets the rule that new versions must keep, for one subject or as the default.";
    const SECTION: Section = Section::Schemas;
    const PARAMS: &'static [Param] = &[SUBJECT, LEVEL];

    async fn plan(call: &Call) -> Result<SetCompatibility, Problem> {
        let old = within(REGISTRY_DEADLINE, call.registry().compatibility(call.text(&SUBJECT))).await?;
        Ok(SetCompatibility(SettingChange::checked(call, &LEVEL, old).await?))
    }

    fn command(&self, call: &Call) -> Command {
        self.0.command(call, "compatibility")
    }

    fn preview(&self) -> Html {
        self.0.preview()
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        call.registry()
            .set_compatibility(self.0.subject.as_deref(), self.0.new.as_deref())
            .await
            .map_err(of_setting)?;
        Ok(self.0.done("compatibility level"))
    }
}

/// The plan to change a mode.
#[derive(Serialize, JsonSchema)]
#[serde(transparent)]
pub struct SetSchemaMode(SettingChange);

impl Action for SetSchemaMode {
    const NAME: &'static str = "set-schema-mode";
    const TITLE: &'static str = "Set mode";
    const SUMMARY: &'static str = "Sets which changes the registry takes, for one subject or as the default.";
    const SECTION: Section = Section::Schemas;
    const PARAMS: &'static [Param] = &[SUBJECT, MODE];

    async fn plan(call: &Call) -> Result<SetSchemaMode, Problem> {
        let old = within(REGISTRY_DEADLINE, call.registry().mode(call.text(&SUBJECT))).await?;
        Ok(SetSchemaMode(SettingChange::checked(call, &MODE, old).await?))
    }

    fn command(&self, call: &Call) -> Command {
        self.0.command(call, "mode")
    }

    fn preview(&self) -> Html {
        self.0.preview()
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        call.registry().set_mode(self.0.subject.as_deref(), self.0.new.as_deref()).await.map_err(of_setting)?;
        Ok(self.0.done("mode"))
    }
}
