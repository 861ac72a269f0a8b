//! Decides on the registrations of controllers (KIP-919), which tell other nodes their listeners and features. The
//! quorum itself doesn't need them.

use crate::Image;
use crate::decide::decision::ControllerDecision;
use crate::records::{RegisterControllerRecord, UnregisterBrokerRecord};

/// Registers a controller that has started. The latest registration under a node id counts.
///
/// A node that has given up the role of a broker repeats its registration. That removes its broker once it is fenced
/// and has no partitions. The broker would otherwise look like a node that is down.
pub(crate) fn register(image: &Image, intent: &RegisterControllerRecord) -> ControllerDecision<()> {
    let is_known = image.controllers().any(|known| **known == *intent);
    let mut records = if is_known { Vec::new() } else { vec![intent.clone().into()] };
    let id = intent.controller_id;
    let has_partitions =
        || image.topics().iter().any(|topic| topic.partitions.iter().any(|partition| partition.replicas.contains(&id)));
    if let Some(broker) = image.broker(id).filter(|broker| intent.has_no_broker() && broker.fenced && !has_partitions())
    {
        records.push(UnregisterBrokerRecord { broker_id: id, broker_epoch: broker.epoch }.into());
    }
    ControllerDecision { records, reply: () }
}

#[cfg(test)]
mod tests {
    use record::BrokerId;

    use super::*;
    use crate::features::ONLY_CONTROLLER;
    use crate::records::FeatureRange;
    use crate::testing::{brokers, committed, uuid};

    #[test]
    fn a_controller_registers_once_for_each_process() {
        let registration = |process| RegisterControllerRecord {
            controller_id: BrokerId(7),
            incarnation_id: uuid(process),
            ..Default::default()
        };
        let image = brokers(&[1], &[]);
        let image = committed(&image, &register(&image, &registration(1)));
        assert_eq!(register(&image, &registration(1)).records, [], "the response to the first request was lost");
        let image = committed(&image, &register(&image, &registration(2)));
        assert_eq!(image.controllers().map(|known| known.incarnation_id).collect::<Vec<_>>(), [uuid(2)]);
    }

    #[test]
    fn a_node_that_is_only_a_controller_loses_its_fenced_broker() {
        let registration =
            |node, features| RegisterControllerRecord { controller_id: BrokerId(node), features, ..Default::default() };
        let only = || vec![FeatureRange { name: ONLY_CONTROLLER.into(), ..Default::default() }];
        let image = brokers(&[1], &[2]);
        for (node, features, stays) in [(1, only(), true), (2, Vec::new(), true), (2, only(), false)] {
            let image = committed(&image, &register(&image, &registration(node, features)));
            assert_eq!(image.broker(BrokerId(node)).is_some(), stays);
            assert_eq!(image.is_only_controller(BrokerId(node)), !stays);
        }
    }
}
