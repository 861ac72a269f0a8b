//! Gives an internal topic that grows to three replicas `min.insync.replicas=2`, as a new one gets it (ADR 16).

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::decide::{
    AlterConfigs, ConfigChange, ConfigOperation, ConfigRefusal, ConfigRules, ResourceConfigChanges,
};
use metadata::topic_growth::{SAFE_IN_SYNC, SAFE_REPLICAS, has_open_min_in_sync};
use metadata::{ConfigResource, Image, MetadataOp};

const MIN_IN_SYNC: &str = "min.insync.replicas";

/// Returns the change of the config of `topic`, whose partitions are about to be raised to `factor` replicas. Returns
/// `None` if they won't reach three now, if they have three already, or if somebody has chosen a value.
pub(super) fn before_raise(image: &Image, topic: &Arc<str>, factor: usize) -> Option<MetadataOp> {
    let known = image.topic(topic)?;
    let takers = image.brokers().filter(|broker| broker.is_active() && image.takes_partitions(broker)).count();
    let grows = factor.min(takers) >= SAFE_REPLICAS
        && known.partitions.iter().any(|partition| partition.replicas.len() < SAFE_REPLICAS);
    (grows && has_open_min_in_sync(image, known)).then(|| {
        let change = ConfigChange {
            key: MIN_IN_SYNC.to_owned(),
            operation: ConfigOperation::Set,
            value: Some(SAFE_IN_SYNC.to_owned()),
        };
        let changes =
            ResourceConfigChanges { resource: ConfigResource::Topic(Arc::clone(topic)), changes: vec![change] };
        let rules = Arc::new(AcceptAllConfigRules);
        MetadataOp::AlterConfigs(AlterConfigs {
            resources: vec![changes],
            replace: false,
            validate_only: false,
            chooses_min_isr: true,
            rules,
        })
    })
}

/// The rules for a change that the controller has made itself.
#[derive(Debug)]
struct AcceptAllConfigRules;

impl ConfigRules for AcceptAllConfigRules {
    fn check(&self, _: &ConfigResource, _: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
        Ok(())
    }

    fn list_default(&self, _: &ConfigResource, _: &str) -> Option<&'static str> {
        None
    }
}
