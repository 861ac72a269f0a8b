//! The invariant that no process of a machine takes the registration from a later one.

use std::collections::BTreeMap;

use metadata::Image;
use record::Uuid;

use super::violation::Violation;
use crate::network::packet::MachineId;

/// The processes that have started, by the ids in their registrations.
#[derive(Debug, Default)]
pub(crate) struct ProcessOrder(BTreeMap<Uuid, StartedProcess>);

#[derive(Clone, Copy, Debug)]
struct StartedProcess {
    machine: MachineId,
    /// The number of its start among those of all machines.
    boot: u64,
}

impl ProcessOrder {
    pub(crate) fn started(&mut self, incarnation: Uuid, machine: MachineId, boot: u64) {
        self.0.insert(incarnation, StartedProcess { machine, boot });
    }

    /// Checks the registrations that have changed between the metadata `before` and `after`.
    pub(crate) fn check(&self, before: &Image, after: &Image) -> Result<(), Violation> {
        for broker in after.brokers() {
            let replaced = before.broker(broker.id).and_then(|known| self.0.get(&known.incarnation));
            if let (Some(replaced), Some(present)) = (replaced, self.0.get(&broker.incarnation))
                && present.machine == replaced.machine
                && present.boot < replaced.boot
            {
                return Err(Violation(format!("a dead process has deposed its successor on node {}", present.machine)));
            }
        }
        Ok(())
    }
}
