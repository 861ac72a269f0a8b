//! Copies the configs of share groups. Without its dead-letter topic, a queue would skip the records that it gives up.
//!
//! The link removes no config, because an operator may have prepared one that the source doesn't know.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use backup::cut::TopicCut;
use client::{Admin, Config, ConfigOrigin, ConfigResource};
use config::describe::ConfigLayers;
use config_types::keys::DEAD_LETTER_TOPIC;
use metadata::Image;
use wire::messages::commit_link::{GroupConfigs, LinkState, MirrorConfig};

use super::groups;
use super::quiet::GROUPS_AT_A_TIME;
use crate::commits::{self, Edit};
use crate::context::Context;
use crate::decide::selection::Selection;
use crate::error::LinkError;
use crate::source::Source;

/// The configs that decide when a queue gives up a record, and that a group may have from its brokers.
const INHERITED: [&str; 2] = ["share.delivery.count.limit", "share.record.lock.duration.ms"];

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
        let kinds: BTreeMap<&str, bool> = offsets.map(|one| (&*one.group, one.is_share)).collect();
        let in_cut: BTreeSet<&str> = kinds.iter().filter_map(|(group, is_share)| is_share.then_some(*group)).collect();
        // Only its configs show the kind of a group without offsets.
        let listed = self.configured.iter().flatten().map(String::as_str);
        let mut unknown: BTreeSet<&str> = listed.filter(|group| !kinds.contains_key(group)).collect();
        let mut read = Vec::new();
        for groups in Vec::from_iter(&in_cut | &unknown).chunks(GROUPS_AT_A_TIME) {
            let described = admin.describe_configs_in_batch(ConfigResource::Group, groups).await?.into_iter();
            read.extend(
                described.filter_map(|(group, configs)| Some((set_for(&group, configs.as_ref().ok()?), configs.ok()?))),
            );
        }
        read.retain(|(set, _)| !unknown.remove(&*set.group) || set.configs.iter().any(is_for_share_groups));
        store(source, read.iter().map(|(set, _)| set).filter(|set| !has_all(&source.cx.image(), set)).collect())
            .await?;
        let mut differing = &in_cut | &read.iter().map(|(set, _)| &*set.group).collect();
        for (settled, _) in read.iter().filter(|(set, described)| works_alike(&source.cx, &set.group, described)) {
            differing.remove(&*settled.group);
        }
        let progress = source.cx.progress.of(source.link.id);
        let mut report = progress.report.lock();
        report.differing_share_groups = differing.into_iter().map(Arc::from).collect();
        report.knows_share_configs = self.configured.is_some() && unknown.is_empty();
        Ok(())
    }
}

fn is_for_share_groups(config: &MirrorConfig) -> bool {
    ["share.", "ottla.share.", "errors.deadletterqueue."].iter().any(|prefix| config.name.starts_with(prefix))
}

/// Returns those of `configs` that were set for `group`.
fn set_for(group: &str, configs: &[Config]) -> GroupConfigs {
    let own = configs.iter().filter(|one| one.origin == ConfigOrigin::Group);
    let configs =
        own.filter_map(|one| Some(MirrorConfig { name: one.key.as_str().into(), value: one.value.as_deref()?.into() }));
    GroupConfigs { group: group.into(), configs: configs.collect() }
}

fn has_all(image: &Image, wanted: &GroupConfigs) -> bool {
    let stored = image.group_configs().of(&wanted.group);
    wanted.configs.iter().all(|one| stored.and_then(|stored| stored.value(&one.name)) == Some(&one.value))
}

/// Returns whether a group has the configs that the source has `described`, and the dead-letter topic that they name.
fn works_alike(cx: &Context, group: &str, described: &[Config]) -> bool {
    let image = cx.image();
    let stored = image.group_configs().of(group);
    let effective = ConfigLayers::new(&cx.node.config, &*image).group(group);
    let here = |key: &str| effective.iter().find(|one| one.name == key)?.value.as_deref();
    let there = |key: &str| described.iter().find(|one| one.key == key)?.value.as_deref();
    let of_source = described.iter().filter(|one| one.origin == ConfigOrigin::Group || INHERITED.contains(&&*one.key));
    let own = stored.into_iter().flat_map(|stored| stored.iter()).map(|(key, _)| &**key);
    of_source.map(|one| &*one.key).chain(own).all(|key| here(key) == there(key))
        && there(DEAD_LETTER_TOPIC).is_none_or(|topic| topic.is_empty() || image.topic(topic).is_some())
}

/// Sets `configs`, except those of groups that may have had members here.
async fn store(source: &Source, configs: Vec<&GroupConfigs>) -> Result<(), LinkError> {
    for some in configs.chunks(GROUPS_AT_A_TIME) {
        let names = some.iter().map(|one| Arc::clone(&one.group)).collect();
        let unused = groups::unused(&source.cx, source.link.id, names).await?;
        if unused.is_empty() {
            continue;
        }
        let edit: Edit<'_> = &|_, request| {
            if request.link.state == LinkState::Running {
                request.group_configs =
                    some.iter().copied().filter(|one| unused.contains(&one.group)).cloned().collect();
            }
            Ok(())
        };
        commits::change(&source.cx, source.link.id, edit).await?;
    }
    Ok(())
}
