//! Copies the configs of share groups. Without its dead-letter topic, a queue would skip the records that it gives up.
//!
//! The link removes no config, because an operator may have prepared one that the source doesn't know.

use std::collections::BTreeSet;
use std::sync::Arc;

use backup::cut::TopicCut;
use client::{Admin, Config, ConfigOrigin, ConfigResource};
use metadata::Image;
use wire::messages::commit_link::{GroupConfigs, LinkState, MirrorConfig};

use super::groups;
use super::quiet::GROUPS_AT_A_TIME;
use crate::commits::{self, Edit};
use crate::decide::selection::Selection;
use crate::error::LinkError;
use crate::progress::lock;
use crate::source::Source;

const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// The copy of the configs, during one tenure of the link's coordinator.
#[derive(Default)]
pub struct ShareConfigs {
    /// The chosen groups that have configs at the source; `None` if the link may not list them.
    configured: Option<Vec<String>>,
}

impl ShareConfigs {
    /// Lists the groups with configs. A queue whose workers have not run yet is in no cut.
    pub async fn list(admin: &Admin, selection: &Selection) -> Result<ShareConfigs, LinkError> {
        let configured = match admin.list_config_resources(ConfigResource::Group).await {
            Err(error) if error.code().is_some_and(|code| !code.is_retriable()) => None,
            // Kafka has this list since it has share groups.
            listed => Some(listed?.into_iter().flatten().filter(|group| selection.has_group(group)).collect()),
        };
        Ok(ShareConfigs { configured })
    }

    /// Copies the configs of the listed share groups, and of those in `cut`. Reports the groups that may still differ.
    pub async fn follow(&self, source: &Source, admin: &Admin, cut: &[TopicCut]) -> Result<(), LinkError> {
        let offsets = cut.iter().flat_map(|topic| topic.offsets.iter().flatten());
        let in_cut: BTreeSet<&str> = offsets.filter(|one| one.is_share).map(|one| &*one.group).collect();
        let mut differing = &in_cut | &self.configured.iter().flatten().map(String::as_str).collect();
        let mut read = Vec::new();
        for groups in Vec::from_iter(differing.clone()).chunks(GROUPS_AT_A_TIME) {
            let described = admin.describe_configs_in_batch(ConfigResource::Group, groups).await?.into_iter();
            read.extend(described.filter_map(|(group, configs)| Some(set_for(&group, configs.ok()?))));
        }
        let is_share = |of: &GroupConfigs| in_cut.contains(&*of.group) || of.configs.iter().any(is_for_share_groups);
        store(source, read.iter().filter(|one| is_share(one) && !has_all(&source.cx.image(), one)).cloned().collect())
            .await?;
        for settled in read.iter().filter(|one| !is_share(one) || works_alike(&source.cx.image(), one)) {
            differing.remove(&*settled.group);
        }
        let progress = source.cx.progress.of(source.link.id);
        let mut report = lock(&progress.report);
        report.differing_share_groups = differing.into_iter().map(Arc::from).collect();
        report.knows_share_configs = self.configured.is_some();
        Ok(())
    }
}

fn is_for_share_groups(config: &MirrorConfig) -> bool {
    ["share.", "ottla.share.", "errors.deadletterqueue."].iter().any(|prefix| config.name.starts_with(prefix))
}

/// Returns those of `configs` that were set for `group`.
fn set_for(group: &str, configs: Vec<Config>) -> GroupConfigs {
    let own = configs.into_iter().filter(|one| one.origin == ConfigOrigin::Group);
    let configs = own.filter_map(|one| Some(MirrorConfig { name: one.key.into(), value: one.value?.into() }));
    GroupConfigs { group: group.into(), configs: configs.collect() }
}

fn has_all(image: &Image, wanted: &GroupConfigs) -> bool {
    let stored = image.group_configs().of(&wanted.group);
    wanted.configs.iter().all(|one| stored.and_then(|stored| stored.value(&one.name)) == Some(&one.value))
}

/// Returns whether a group has exactly the `wanted` configs, and the dead-letter topic that they name.
fn works_alike(image: &Image, wanted: &GroupConfigs) -> bool {
    let count = image.group_configs().of(&wanted.group).map_or(0, |stored| stored.iter().count());
    let topic = wanted.configs.iter().find(|one| &*one.name == DEAD_LETTER_TOPIC && !one.value.is_empty());
    count == wanted.configs.len() && has_all(image, wanted) && topic.is_none_or(|one| image.topic(&one.value).is_some())
}

/// Sets `configs`, except those of groups that have had members here.
async fn store(source: &Source, mut configs: Vec<GroupConfigs>) -> Result<(), LinkError> {
    if configs.is_empty() {
        return Ok(());
    }
    let used = groups::used_share_groups(&source.cx, source.link.id).await?;
    configs.retain(|one| !used.contains(&one.group));
    for some in configs.chunks(GROUPS_AT_A_TIME) {
        let edit: Edit<'_> = &|_, request| {
            if request.link.state == LinkState::Running {
                request.group_configs = some.to_vec();
            }
            Ok(())
        };
        commits::change(&source.cx, source.link.id, edit).await?;
    }
    Ok(())
}
