//! [`Rules`]: access rules, arranged so that a decision looks at few of them.
//!
//! ```text
//! principal --hash table--> its rules, sorted by the type of the resource, the kind of the pattern, and the name
//! ```
//!
//! A decision searches the rules of the client's principal and those of `User:*`: for the name of the resource, for each beginning of
//! the name that some rule has, and for `*`. So the number of rules for other principals and resources hardly matters.

use std::collections::HashMap;
use std::sync::Arc;

use crate::acl::{Acl, EVERY_NAME, Resource};
use crate::acl_hosts::Hosts;
use crate::acl_types::{Operation, Pattern, Permission, ResourceType};
use crate::client_identity::Client;

/// The principal in rules that are about all clients.
const EVERYBODY: &str = "User:*";

/// Access rules, arranged for fast decisions.
#[derive(Debug, Default)]
pub struct Rules {
    by_principal: HashMap<Arc<str>, SortedRules>,
    all: SortedRules,
}

/// Rules that are sorted by [`Rule::key`].
#[derive(Debug, Default)]
struct SortedRules(Vec<Rule>);

#[derive(Debug, Clone)]
struct Rule {
    acl: Arc<Acl>,
    hosts: Hosts,
    /// The bits of the operations that the rule allows or denies, also those that it only implies.
    operations: i32,
}

impl FromIterator<Arc<Acl>> for Rules {
    fn from_iter<I: IntoIterator<Item = Arc<Acl>>>(acls: I) -> Rules {
        let all = SortedRules::new(acls.into_iter().map(Rule::new).collect());
        let mut by_principal: HashMap<Arc<str>, SortedRules> = HashMap::new();
        // Taken in sorted order, so the list of each principal is sorted too.
        for rule in &all.0 {
            by_principal.entry(Arc::clone(&rule.acl.principal)).or_default().0.push(rule.clone());
        }
        Rules { by_principal, all }
    }
}

impl Rules {
    /// Returns the rule that decides whether the client may use `operation` on `resource`: one that denies it, or else one that allows
    /// it. Returns `None` if no rule is about that.
    pub fn decide(&self, client: &Client<'_>, operation: Operation, resource: Resource<'_>) -> Option<&Acl> {
        let mut allowing = None;
        for rule in self.of(client).flat_map(|rules| rules.matching(resource)) {
            if rule.operations & operation.bit() == 0 || !rule.hosts.contains(client.host) {
                continue;
            }
            match rule.acl.permission {
                Permission::Deny => return Some(&rule.acl),
                // The search goes on, because a denial wins however unspecific it is.
                Permission::Allow => allowing = allowing.or(Some(&*rule.acl)),
            }
        }
        allowing
    }

    /// Returns the rule that decides whether the client may use `operation` on any resource of the type `kind`. Returns `None` if no rule
    /// allows it, or if other rules deny it wherever one does.
    pub fn decide_any(&self, client: &Client<'_>, operation: Operation, kind: ResourceType) -> Option<&Acl> {
        // As in Apache Kafka, operations that a rule only implies don't count here.
        let applies = |rule: &Rule| {
            matches!(rule.acl.operation, named if named == operation || named == Operation::All)
                && rule.hosts.contains(client.host)
        };
        let rules = || self.of(client).flat_map(|rules| rules.of_type(kind)).filter(|rule| applies(rule));
        let for_every_name =
            |permission| rules().find(|rule| rule.acl.permission == permission && rule.acl.is_for_every_name());
        if let Some(rule) = for_every_name(Permission::Deny).or_else(|| for_every_name(Permission::Allow)) {
            return Some(&rule.acl);
        }
        let denies = |rule: &Rule| rule.acl.permission == Permission::Deny && applies(rule);
        let is_denied = |acl: &Acl| {
            let name = &*acl.resource_name;
            self.of(client).any(|rules| {
                rules.prefixes(Resource { kind, name }).flatten().any(denies)
                    || acl.pattern == Pattern::Literal && rules.named(Resource { kind, name }).iter().any(denies)
            })
        };
        let mut allowing = rules().filter(|rule| rule.acl.permission == Permission::Allow);
        allowing.find(|rule| !is_denied(&rule.acl)).map(|rule| &*rule.acl)
    }

    /// Returns whether any rule is about `resource`, for whichever client.
    pub fn has_any_for(&self, resource: Resource<'_>) -> bool {
        self.all.matching(resource).next().is_some()
    }

    /// Returns the rules that may be about the client: those of its principal, and those of everybody.
    fn of(&self, client: &Client<'_>) -> impl Iterator<Item = &SortedRules> {
        [client.principal, EVERYBODY].into_iter().filter_map(|principal| self.by_principal.get(principal))
    }
}

impl SortedRules {
    fn new(mut rules: Vec<Rule>) -> SortedRules {
        rules.sort_by(|one, other| one.key().cmp(&other.key()));
        SortedRules(rules)
    }

    /// Returns the rules that are about `resource`, the most specific ones first.
    fn matching<'r>(&'r self, resource: Resource<'_>) -> impl Iterator<Item = &'r Rule> {
        let for_every_name = match resource.name {
            // `named(resource)` has these already.
            EVERY_NAME => &[],
            _ => self.named(Resource { kind: resource.kind, name: EVERY_NAME }),
        };
        self.named(resource).iter().chain(self.prefixes(resource).flatten()).chain(for_every_name)
    }

    /// Returns the rules that have the name of `resource` as a whole.
    fn named(&self, Resource { kind, name }: Resource<'_>) -> &[Rule] {
        let key = (kind, Pattern::Literal, name.as_bytes());
        let rules = &self.0[self.0.partition_point(|rule| rule.key() < key)..];
        &rules[..rules.iter().take_while(|rule| rule.key() == key).count()]
    }

    /// Returns the rules that have a beginning of the name of `resource`, in one slice for each of these beginnings, the longest first.
    fn prefixes<'r, 'n>(&'r self, Resource { kind, name }: Resource<'n>) -> Prefixes<'r, 'n> {
        Prefixes { rules: &self.0, kind, name: name.as_bytes() }
    }

    fn of_type(&self, kind: ResourceType) -> &[Rule] {
        let rules = &self.0[self.0.partition_point(|rule| rule.acl.resource_type < kind)..];
        &rules[..rules.partition_point(|rule| rule.acl.resource_type == kind)]
    }
}

/// An iterator over the rules with a beginning of a name.
struct Prefixes<'r, 'n> {
    /// The rules that may still follow, sorted by [`Rule::key`].
    rules: &'r [Rule],
    kind: ResourceType,
    /// The longest beginning of the name that a rule in `rules` can have.
    name: &'n [u8],
}

impl<'r> Iterator for Prefixes<'r, '_> {
    type Item = &'r [Rule];

    fn next(&mut self) -> Option<&'r [Rule]> {
        loop {
            // All beginnings of a name are sorted before the name. The last rule before it has one, or shows how long they can be.
            let key = (self.kind, Pattern::Prefixed, self.name);
            let rules = &self.rules[..self.rules.partition_point(|rule| rule.key() <= key)];
            let (kind, pattern, prefix) = rules.last()?.key();
            if (kind, pattern) != (self.kind, Pattern::Prefixed) {
                return None;
            }
            if self.name.starts_with(prefix) {
                let (earlier, found) =
                    rules.split_at(rules.partition_point(|rule| rule.key() < (kind, pattern, prefix)));
                self.rules = earlier;
                return Some(found);
            }
            let common = self.name.iter().zip(prefix).take_while(|(one, other)| one == other).count();
            (self.rules, self.name) = (rules, &self.name[..common]);
        }
    }
}

impl Rule {
    fn new(acl: Arc<Acl>) -> Rule {
        // As in Kafka, only an allowed operation implies another: to deny Read does not deny Describe.
        let implied = match (acl.permission, acl.operation) {
            (_, Operation::All) => i32::MAX,
            (Permission::Allow, Operation::Read | Operation::Write | Operation::Delete | Operation::Alter) => {
                Operation::Describe.bit()
            }
            (Permission::Allow, Operation::AlterConfigs) => Operation::DescribeConfigs.bit(),
            _ => 0,
        };
        Rule { hosts: Hosts::parse(&acl.host), operations: acl.operation.bit() | implied, acl }
    }

    fn key(&self) -> (ResourceType, Pattern, &[u8]) {
        (self.acl.resource_type, self.acl.pattern, self.acl.resource_name.as_bytes())
    }
}

#[cfg(test)]
mod tests;
