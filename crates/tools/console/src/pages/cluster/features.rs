//! The features of the cluster (KIP-584), with the levels that its brokers support.

use admin::cluster::feature_levels::{ClusterFeatures, FeatureLevels};
use admin::cluster::status_poll::ClusterStatus;
use maud::{Html, html};

use super::survey;
use crate::ui::{self, Column, Tone};
use crate::web::{Call, PART_DEADLINE, Problem, within};

/// Asks the running brokers for their features.
pub async fn load(status: &ClusterStatus) -> Result<Vec<FeatureLevels>, Problem> {
    let brokers = status.description.brokers.iter().map(|registered| &registered.broker);
    let brokers: Vec<_> = brokers.filter(|broker| survey::is_serving(status, broker.id)).cloned().collect();
    if brokers.is_empty() {
        return Err(Problem::new(503, "No broker is in service."));
    }
    Ok(within(PART_DEADLINE, ClusterFeatures::load(&brokers, &status.admin)).await?.features)
}

/// Shows the features in a table, and the command that tries to raise them.
pub fn show(features: &[FeatureLevels], call: &Call) -> Html {
    let row = |feature: &FeatureLevels| {
        let level = if feature.level == 0 { ui::badge(Tone::Neutral, "Off") } else { ui::count(feature.level) };
        vec![ui::name(&feature.name), level, ui::count(feature.highest), ui::nodes(&feature.limited_by)]
    };
    let columns =
        [Column::text("Feature"), Column::number("Level"), Column::number("Highest"), Column::text("Limited by")];
    html! {
        (ui::table("Features", &columns, features.iter().map(row).collect()))
        @if features.iter().any(|feature| feature.level < feature.highest) {
            (ui::note("Raise levels only when no node has to go back to an earlier release."))
            (ui::command(&call.command(&["cluster", "features", "raise"]).flag("--dry-run", true)))
        }
    }
}
