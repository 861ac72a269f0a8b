//! [`RequestAclDenials`]: the operations that one request could not use, so that the audit log gets few lines for it.

use access::{AuthorizationDecision, Operation, Resource, ResourceType};
use parking_lot::Mutex;

/// The largest number of resources that one line of the audit log names.
const NAMES_MAX: usize = 10;

/// The denials of one request so far.
#[derive(Debug, Default)]
pub struct RequestAclDenials(Mutex<Vec<AuditedAclDecision>>);

/// The decision on an operation, for resources of one type.
#[derive(Debug, PartialEq, Eq)]
pub struct AuditedAclDecision {
    /// The operation that the client has used or wanted to use.
    pub operation: Operation,
    /// The type of the resources.
    pub kind: ResourceType,
    /// `true` if the client may use the operation.
    pub is_allowed: bool,
    /// The reason for the decision on the first resource.
    pub reason: String,
    /// The names of the first resources. There is at least one.
    pub names: Vec<String>,
    /// The number of further resources, whose names are left out.
    pub unnamed: u64,
}

impl AuditedAclDecision {
    /// Creates the decision on one resource.
    pub fn new(operation: Operation, resource: Resource<'_>, is_allowed: bool, reason: String) -> AuditedAclDecision {
        let names = vec![resource.name.to_owned()];
        AuditedAclDecision { operation, kind: resource.kind, is_allowed, reason, names, unnamed: 0 }
    }

    fn add(&mut self, name: &str) {
        if self.names.iter().any(|known| known == name) {
            return;
        }
        match self.names.len() < NAMES_MAX {
            true => self.names.push(name.to_owned()),
            false => self.unnamed += 1,
        }
    }
}

impl RequestAclDenials {
    /// Adds the denial of `operation` on `resource`.
    pub fn add(&self, operation: Operation, resource: Resource<'_>, decision: &AuthorizationDecision<'_>) {
        let mut all = self.0.lock();
        match all.iter_mut().find(|refused| (refused.operation, refused.kind) == (operation, resource.kind)) {
            Some(refused) => refused.add(resource.name),
            None => all.push(AuditedAclDecision::new(operation, resource, false, decision.to_string())),
        }
    }

    /// Removes all denials and returns them, one for each operation and type of resources.
    pub fn take(&self) -> Vec<AuditedAclDecision> {
        std::mem::take(&mut *self.0.lock())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_denials_of_one_operation_become_one_with_the_first_names() {
        let denials = RequestAclDenials::default();
        let topics: Vec<String> = (0..1_000).map(|number| format!("t{number}")).collect();
        for name in topics.iter().chain(&topics[..5]) {
            denials.add(Operation::Describe, Resource::topic(name), &AuthorizationDecision::NotAllowed);
        }
        denials.add(Operation::Read, Resource::topic("t1"), &AuthorizationDecision::NotAllowed);
        let taken = denials.take();
        let [described, read] = &taken[..] else { panic!("{taken:?}") };
        assert_eq!((&described.names[..], described.unnamed), (&topics[..10], 990));
        assert_eq!((&read.names[..], read.unnamed), (&topics[1..2], 0));
        assert!(denials.take().is_empty());
    }
}
