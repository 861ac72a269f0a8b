//! Applies the configs in the cluster metadata to the open replicas.

use std::sync::Arc;

use config::{TopicConfig, cordoned_log_dirs, effective_settings};
use metadata::image::Links;
use metadata::{Configs, Image, Topic};
use replica::needs_reconfiguring;
use storage::FlushEveryMessageTopics;

use super::{HostedLogs, ReplicationContext};
use crate::internal_topics::{SHARE_STATE_TOPIC, is_internal};
use crate::partition::TopicSettings;
use crate::view::{HostedTopic, View};

impl HostedLogs {
    /// Applies the topic settings and cordoned directories of the metadata `image` to the open partitions of `view`.
    /// Returns whether the settings of any partition changed.
    pub fn configure(&mut self, view: &View, image: &Image) -> bool {
        let own = image.broker_configs(self.broker).and_then(|configs| configs.value(cordoned_log_dirs::KEY));
        let entries = own.map_or_else(|| self.static_cordoned.clone(), cordoned_log_dirs::entries);
        self.opener.dirs.cordon(&entries);
        let ReplicationContext { throttles, rates, remote_store, .. } = &self.replication;
        remote_store.configure(image, self.broker);
        throttles.set_rates(effective_settings::throttled_rates(*rates, image, self.broker));
        let defaults = self.defaults_of(image);
        let defaults_changed = defaults != self.defaults;
        self.defaults = defaults;

        let has_other_links = !Arc::ptr_eq(view.image().links(), image.links());
        let topics = if defaults_changed || has_other_links {
            image.topics().iter().collect()
        } else {
            image.changed_topics(view.image())
        };

        let mut has_changed = false;
        for topic in topics {
            let Some(hosted) = view.topic_by_id(topic.id) else { continue };
            // Before the settings, which may let producers in.
            update_offset_floors(hosted, view.image().links(), image.links());
            if !defaults_changed && !needs_reconfiguring(topic, view.image(), image) {
                continue;
            }

            let settings = TopicSettings::new(self.topic_config(topic));
            for partition in hosted.open_partitions() {
                partition.set_remote_log(image.remote_logs().of_topic(topic.id), remote_store);
                partition.set_config(Arc::clone(&settings));
            }
            has_changed = true;
        }
        has_changed
    }

    /// Replaces the topic settings from the configuration file. The next [`HostedLogs::configure`] applies them.
    pub fn set_static_defaults(&mut self, defaults: TopicConfig) {
        self.static_defaults = defaults;
    }

    /// Returns the topics that have `flush.messages=1` in the metadata `image`, which follows that of `view`. Returns
    /// no topics in a cluster of one broker, whose logs are never compared.
    pub fn synced_topics(&mut self, view: &View, image: &Image) -> FlushEveryMessageTopics {
        for topic in image.topics().deleted_since(view.image().topics()) {
            self.syncs_by_own_config.remove(&topic.id);
        }
        for topic in image.topics().changed_since(view.image().topics()) {
            match topic.configs.value("flush.messages") {
                Some(value) => self.syncs_by_own_config.insert(topic.id, value.trim().parse() == Ok(1)),
                None => self.syncs_by_own_config.remove(&topic.id),
            };
        }
        if image.brokers().nth(1).is_none() {
            return FlushEveryMessageTopics::default();
        }
        let by_default = self.defaults_of(image).log_config().flush_messages == 1;
        let exceptions = self.syncs_by_own_config.iter().filter(|(_, syncs)| **syncs != by_default);
        FlushEveryMessageTopics { by_default, exceptions: exceptions.map(|(id, _)| *id).collect() }
    }

    /// Returns the settings for topics without own values: the configuration file, overridden by the dynamic configs of
    /// all brokers, overridden by those of this broker.
    fn defaults_of(&self, image: &Image) -> TopicConfig {
        let own = image.broker_configs(self.broker).map(|configs| &**configs);
        let defaults = effective_settings::topic_defaults(&self.static_defaults, pairs(image.default_broker_configs()));
        own.map_or(defaults.clone(), |own| effective_settings::topic_defaults(&defaults, pairs(own)))
    }

    /// Returns the settings of a topic: its own values, and the defaults for all other keys.
    pub(super) fn topic_config(&self, topic: &Topic) -> TopicConfig {
        let (mut config, invalid) = self.defaults.with_stored(pairs(&topic.configs));
        // The records of consumer groups never expire, whoever created `__consumer_offsets` and with whatever configs.
        config.cleanup.deletes &= !is_internal(&topic.name);
        // An update of a share partition doesn't replace earlier records with its key.
        config.cleanup.compacts &= &*topic.name != SHARE_STATE_TOPIC;
        for reason in invalid {
            tracing::warn!(
                topic = &*topic.name,
                reason = reason.to_string(),
                "this version does not understand a stored config of the topic"
            );
        }
        config
    }

    /// Returns the settings that apply to topics which don't set values themselves.
    pub fn defaults(&self) -> &TopicConfig {
        &self.defaults
    }
}

fn pairs(configs: &Configs) -> impl Iterator<Item = (&str, &str)> {
    configs.iter().map(|(key, value)| (&**key, &**value))
}

/// Gives the partitions of a topic that is or was a mirror the lowest offsets for producers.
fn update_offset_floors(topic: &HostedTopic, before: &Arc<Links>, links: &Arc<Links>) {
    let has_floors = |links: &Links| links.mirror(topic.id).is_some_and(|mirror| !mirror.ends.is_empty());
    if Arc::ptr_eq(before, links) || !has_floors(before) && !has_floors(links) {
        return;
    }
    // A gap takes a sync in every partition, for which the changes of leaders on this thread must not wait.
    let link_leaves_gap = links.filling(topic.id).is_some_and(|link| link.gap > 0);
    for open in topic.open_partitions() {
        let floor = links.offset_floor(topic.id, open.index()).unwrap_or_default();
        open.set_offset_floor(floor);
        if !link_leaves_gap && open.is_led_here() && open.reader().end().offset < floor {
            // After a failure, each append tries again and reports the error.
            let _ = open.reach_offset_floor();
        }
    }
}
