//! `ottla topic rules`: shows the rules for topics, and the topics that break one.

use admin::access::names::user_name;
use admin::topics::rules::{self, TopicRule};
use client::Admin;
use serde_json::json;

use crate::command_error::CommandError;
use crate::output::OutputFormat;

/// Show the rules for topics, and the existing topics that break one
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic rules
  ottla topic rules --user alice --json

`ottla apply` sets the rules. A topic that is older than a rule may break it.")]
pub struct TopicRulesArgs {
    /// Value of `user` in the rules [default: an empty name]
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
}

/// Prints each rule, and then each violation.
pub async fn run(args: &TopicRulesArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let configs = rules::configs(admin).await?;
    let rules = TopicRule::all(&configs.iter().map(|(key, value)| (&**key, &**value)).collect());
    let rules = rules.map_err(CommandError::failed)?;
    let violations = rules::violations(admin, &rules, user_name(args.user.as_deref().unwrap_or_default())).await?;
    for TopicRule { name, message, .. } in &rules {
        let check = &configs[&format!("{}{name}", rules::PREFIX)];
        output.line(&format!("rule `{name}`: {check}"), &json!({"rule": name, "check": check, "message": message}))?;
    }
    for (topic, violation) in &violations {
        output
            .line(&format!("topic `{topic}` breaks {violation}"), &json!({"topic": topic, "violation": violation}))?;
    }
    if violations.is_empty() && !output.json {
        output.line(if rules.is_empty() { "there are no rules" } else { "no topic breaks a rule" }, &json!(null))?;
    }
    Ok(())
}
