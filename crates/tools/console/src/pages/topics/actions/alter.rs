//! The action that changes the settings of a topic.

use admin::config_keys::{ConfigKeyError, check_unset};
use admin::formatting::{plural, size};
use admin::topics::configs::{TopicConfigs, span};
use admin::topics::registry_topic::SchemaLoss;
use client::{
    Admin, ConfigResource, ConfigSource, ErrorCode, OffsetSpec, Timestamp, Topic, TopicConfig, UNFINISHED_RESTORE,
};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::schema_loss::{self, LOSE_SCHEMAS};
use super::settings_field::{self, Settings, at_field};
use crate::links;
use crate::pages::topics::findings::{self, TopicFinding};
use crate::pages::topics::lookup::{self, ID, TOPIC};
use crate::pages::topics::reports::{Bounds, NamedPartition, Offsets, Replicas, length, partitions_of};
use crate::pages::topics::tiering::{TopicTiering, is_tiered};
use crate::records::LOCAL_START;
use crate::route::{Action, Done, wait_until_visible};
use crate::ui::{self, Column, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, sentence, within};

const SET: Param = Param::new("set", "Set", ParamKind::Lines, "The settings that get a value, each as KEY=VALUE.")
    .example("retention.ms=86400000");
const UNSET: Param =
    Param::new("unset", "Reset", ParamKind::Lines, "The keys of the settings that return to their defaults.");

/// The keys of the settings that decide which records a topic keeps.
const RETENTION_KEYS: [&str; 3] = ["cleanup.policy", "retention.ms", "retention.bytes"];

/// The plan to change the settings of a topic. Either all changes take effect or none.
#[derive(Serialize, JsonSchema)]
pub struct AlterTopic {
    /// The name of the topic.
    topic: String,
    /// The id of the topic.
    id: String,
    /// The settings that change.
    changes: Vec<TopicSettingChange>,
    /// The risks of the plan, such as records that retention will delete.
    warnings: Vec<TopicFinding>,
}

/// The change of one setting of a topic.
#[derive(Serialize, JsonSchema)]
struct TopicSettingChange {
    /// Kafka's key of the setting.
    key: String,
    /// The value that applies now; null if there is none.
    before: Option<String>,
    /// The value that will apply; null for a default that the cluster doesn't tell.
    after: Option<String>,
    /// `true` if the setting returns to its default.
    reset: bool,
}

impl Action for AlterTopic {
    const NAME: &'static str = "alter-topic";
    const TITLE: &'static str = "Change settings";
    const SUMMARY: &'static str = "Changes the settings of a topic, while clients keep running.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ID, SET, UNSET, LOSE_SCHEMAS];

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(lookup::prefilled_id(call).await)
    }

    async fn plan(call: &Call) -> Result<AlterTopic, Problem> {
        let (admin, topic) = (call.admin(), lookup::previewed_topic(call).await?);
        let (set, unset) = requested(call)?;
        let (resource, configs) =
            (ConfigResource::Topic(topic.name.clone()), lookup::configs(call, &topic.name).await?);
        check_unset(&resource, &unset, &admin).await.map_err(|error| match error {
            ConfigKeyError::Request(error) => error.into(),
            unknown => Problem::invalid(&UNSET, sentence(&unknown.to_string())),
        })?;
        let mut defaults = Settings::new();
        if !unset.is_empty() {
            let keys: Vec<&str> = unset.iter().map(String::as_str).collect();
            // A default that stays unknown gets a warning of its own.
            defaults =
                within(PART_DEADLINE, admin.describe_topic_defaults(&topic.name, &keys)).await.unwrap_or_default();
        }
        let before = TopicConfigs(&configs);
        let change = |key: String, after: Option<String>, reset| TopicSettingChange {
            before: before.find(&key).and_then(|config| config.value.clone()),
            key,
            after,
            reset,
        };
        let mut changes: Vec<_> = set.into_iter().map(|(key, value)| change(key, Some(value), false)).collect();
        changes.extend(unset.into_iter().map(|key| change(key.clone(), defaults.get(&key).cloned(), true)));
        let requested = requests(&changes);
        let loss = SchemaLoss::of_changes(requested.iter().map(|(key, value)| (key.as_str(), value.as_deref())));
        schema_loss::check(call, loss, &topic.name).await?;
        let validated = admin.validate_configs(&resource, &requested).await;
        validated.map_err(|error| at_field(error.into(), &[(ErrorCode::INVALID_CONFIG, SET)]))?;
        let after = changed(&configs, &changes);
        let mut warnings = retention_warnings(call, &topic, before, TopicConfigs(&after), call.now()).await;
        if is_tiered(before) && !is_tiered(TopicConfigs(&after)) {
            warnings.insert(0, end_of_tiering_warning(&admin, &topic).await);
        }
        warnings.extend(changes.iter().filter_map(|change| change.warning(&topic)));
        Ok(AlterTopic { id: topic.id.to_string(), topic: topic.name, changes, warnings })
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!([self.id, self.changes])
    }

    fn command(&self, call: &Call) -> Command {
        let add = |command: Command, (key, value): (String, Option<String>)| match value {
            Some(value) => command.option("--set", format!("{key}={value}")),
            None => command.option("--unset", key),
        };
        requests(&self.changes).into_iter().fold(schema_loss::command(call, &["topic", "alter"]).arg(&self.topic), add)
    }

    fn preview(&self) -> Html {
        let row = |TopicSettingChange { key, before, after, reset }: &TopicSettingChange| {
            let after = html! {
                @if let Some(value) = after { (settings_field::value(key, value)) " " }
                @if *reset { (ui::badge(Tone::Neutral, "Default")) }
            };
            vec![ui::code(key), ui::optional(before.as_deref(), |value| settings_field::value(key, value)), after]
        };
        let columns = [Column::text("Setting"), Column::text("Now"), Column::text("Then")];
        html! {
            (findings::callouts(&self.warnings))
            (ui::table("Changes", &columns, self.changes.iter().map(row).collect()))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let admin = call.admin();
        admin.alter_topic_configs(&self.topic, &requests(&self.changes)).await?;
        let is_visible = async || {
            let configs = lookup::configs(call, &self.topic).await.unwrap_or_default();
            self.changes.iter().all(|change| change.is_in(TopicConfigs(&configs)))
        };
        wait_until_visible(is_visible).await;
        let message = format!("Changed {} of topic {}.", plural(self.changes.len() as u64, "setting"), self.topic);
        Ok(Done { message, next: links::topic_settings(&self.topic) })
    }
}

/// Returns the settings that are to get a value, and the keys of those that are to be reset.
fn requested(call: &Call) -> Result<(Settings, Vec<String>), Problem> {
    let set = settings_field::parse(call, &SET)?;
    let mut unset: Vec<String> = settings_field::lines(call, &UNSET)?.into_iter().map(str::to_owned).collect();
    unset.sort_unstable();
    unset.dedup();
    if let Some(key) = unset.iter().find(|key| set.contains_key(*key)) {
        return Err(Problem::invalid(&UNSET, format!("`{key}` can't be both set and reset.")));
    }
    if set.is_empty() && unset.is_empty() {
        return Err(Problem::invalid(&SET, "Name a setting to set, or one to reset."));
    }
    Ok((set, unset))
}

/// Returns `changes` as the client library takes them.
fn requests(changes: &[TopicSettingChange]) -> Vec<(String, Option<String>)> {
    changes.iter().map(|change| (change.key.clone(), change.after.clone().filter(|_| !change.reset))).collect()
}

/// Returns `configs` with the values that they have after `changes`.
fn changed(configs: &[TopicConfig], changes: &[TopicSettingChange]) -> Vec<TopicConfig> {
    let changed = |config: &TopicConfig| match changes.iter().find(|change| change.key == config.key) {
        Some(change) => TopicConfig { value: change.after.clone(), ..config.clone() },
        None => config.clone(),
    };
    configs.iter().map(changed).collect()
}

impl TopicSettingChange {
    /// Returns whether `configs` show the change.
    fn is_in(&self, configs: TopicConfigs<'_>) -> bool {
        let own = configs.find(&self.key).filter(|config| config.source == ConfigSource::Topic);
        match own {
            None => self.reset,
            // A broker may write a value in another form, such as a list without spaces.
            Some(config) => !self.reset && (config.value == self.after || config.value != self.before),
        }
    }

    /// Returns a warning if the change can cost `topic` records or availability.
    fn warning(&self, topic: &Topic) -> Option<TopicFinding> {
        let message = match (self.key.as_str(), self.after.as_deref()) {
            _ if self.before == self.after => return None,
            (key, None) if RETENTION_KEYS.contains(&key) => {
                format!("The cluster does not report its default of {key}, which may delete records.")
            }
            (UNFINISHED_RESTORE, None) => "The topic will serve clients although its restore is unfinished.".to_owned(),
            (UNFINISHED_RESTORE, Some(_)) => "The topic will serve no clients while it has this setting.".to_owned(),
            ("unclean.leader.election.enable", Some(value)) if value.eq_ignore_ascii_case("true") => {
                "A replica that is out of sync may become the leader, which loses records.".to_owned()
            }
            ("min.insync.replicas", Some(value)) => {
                let min: usize = value.parse().ok()?;
                let blocked = topic.partitions.iter().filter(|one| one.isr.len() < min.min(one.replicas.len())).count();
                let blocked = plural(Some(blocked as u64).filter(|count| *count > 0)?, "partition");
                format!("{blocked} will refuse records with acks=all until more replicas are in sync.")
            }
            _ => return None,
        };
        Some(TopicFinding::warning(&message))
    }
}

/// Returns a warning for each rule of retention that becomes stricter, with the records that it will delete.
async fn retention_warnings(
    call: &Call,
    topic: &Topic,
    before: TopicConfigs<'_>,
    after: TopicConfigs<'_>,
    now: Timestamp,
) -> Vec<TopicFinding> {
    let (stricter, partitions) = (after.retention().stricter_than(before.retention()), partitions_of(topic));
    let (admin, mut warnings) = (&call.admin(), Vec::new());
    if let Some(ms) = stricter.ms {
        let since = Timestamp(now.0.saturating_sub_unsigned(ms).max(0));
        let loss = records_before(admin, &partitions, OffsetSpec::At(since)).await;
        let rule = format!("records older than {}", span(ms));
        warnings.push(loss_warning(&rule, loss.ok(), |records| plural(records, "record")));
    }
    if let Some(limit) = stricter.bytes {
        let loss = if is_tiered(before) {
            TopicTiering::load(admin, topic).await.ok().and_then(|tiering| tiering.bytes_above(limit))
        } else {
            let replicas = Replicas::load(call, &partitions).await;
            let excess =
                |named: &NamedPartition<'_>| Some(replicas.of_leader(*named).ok()?.size_bytes.saturating_sub(limit));
            partitions.iter().map(excess).sum()
        };
        let rule = format!("the oldest records of a partition with more than {}", size(limit));
        warnings.push(loss_warning(&rule, loss, size));
    }
    if stricter.is_compacted {
        let message = "Compaction will delete all records but the last one of each key, and those without a key.";
        warnings.push(TopicFinding::new(Tone::Bad, message).advice("New records without a key will be refused."));
    }
    warnings
}

/// Returns the warning for turning tiered storage off. Brokers may release more segments until the change applies.
async fn end_of_tiering_warning(admin: &Admin, topic: &Topic) -> TopicFinding {
    let loss = records_before(admin, &partitions_of(topic), LOCAL_START).await;
    let amount = loss.map_or_else(|_| "an unknown number".to_owned(), |records| plural(records, "record"));
    let message =
        format!("Turning tiering off permanently deletes the records that only the store has: {amount} at present.");
    let advice = format!("To keep them, run `ottla tier download {}` instead.", topic.name);
    TopicFinding::new(Tone::Bad, &message).advice(&advice)
}

/// Returns the number of records in front of the offsets that the lookup `kept` finds.
async fn records_before(admin: &Admin, partitions: &[NamedPartition<'_>], kept: OffsetSpec) -> Result<u64, Problem> {
    let (bounds, first_kept) = tokio::join!(Bounds::load(admin, partitions), Offsets::load(admin, partitions, kept));
    let mut sum: u64 = 0;
    for named in partitions {
        let all = bounds.of(*named)?;
        sum = sum.saturating_add(length(&(all.start..first_kept.of(*named)?.map_or(all.end, |offset| offset.0))));
    }
    Ok(sum)
}

/// Returns the warning for a `rule` of retention that deletes the amount `loss` at once; `None` is an unknown amount.
fn loss_warning(rule: &str, loss: Option<u64>, in_words: fn(u64) -> String) -> TopicFinding {
    let (tone, now) = match loss {
        Some(0) => (Tone::Neutral, "There are none at present".to_owned()),
        Some(loss) => (Tone::Bad, format!("That deletes up to {} at once and permanently", in_words(loss))),
        None => (Tone::Warning, "It is unknown how many there are at present".to_owned()),
    };
    let finding = TopicFinding::new(tone, &format!("Retention will delete {rule}. {now}."));
    if loss == Some(0) { finding } else { finding.advice("To keep them, fork the topic first with retention.ms=-1.") }
}
