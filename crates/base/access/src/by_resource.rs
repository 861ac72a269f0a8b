//! [`ByResource`]: finds what belongs to the patterns that match a resource.

use std::sync::Arc;

use rpds::HashTrieMapSync;

use crate::acl::{Acl, EVERY_NAME, Resource};
use crate::acl_types::{Pattern, ResourceType};

/// A list of items for each resource pattern of ACLs. Clones share the lists.
#[derive(Debug, Clone)]
pub struct ByResource<T>(Vec<Patterns<T>>);

/// The patterns of one kind for one type of resources. There is at least one.
#[derive(Debug, Clone)]
struct Patterns<T> {
    kind: (ResourceType, Pattern),
    by_name: HashTrieMapSync<Arc<str>, Vec<T>>,
    /// The lengths of the names in ascending order, each with the number of such names.
    lengths: Vec<(usize, usize)>,
}

impl<T> Default for ByResource<T> {
    fn default() -> ByResource<T> {
        ByResource(Vec::new())
    }
}

impl<T: Clone> ByResource<T> {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Changes the items for the pattern of `acl`.
    pub fn edit(&mut self, acl: &Acl, change: impl FnOnce(&mut Vec<T>)) {
        let kind = (acl.resource_type, acl.pattern);
        let at = self.0.binary_search_by_key(&kind, |patterns| patterns.kind).unwrap_or_else(|at| {
            self.0.insert(at, Patterns { kind, by_name: HashTrieMapSync::default(), lengths: Vec::new() });
            at
        });
        self.0[at].edit(&acl.resource_name, change);
        self.0.retain(|patterns| !patterns.by_name.is_empty());
    }

    /// Returns the items of the patterns that match `resource`, the most specific ones first.
    pub fn matching(&self, resource: Resource<'_>) -> impl Iterator<Item = &T> {
        let for_every_name = match resource.name {
            // `named(resource)` has these already.
            EVERY_NAME => &[],
            _ => self.named(Resource { kind: resource.kind, name: EVERY_NAME }),
        };
        self.named(resource).iter().chain(self.prefixes(resource)).chain(for_every_name)
    }

    /// Returns the items of the pattern that has the name of `resource` as a whole.
    pub fn named(&self, Resource { kind, name }: Resource<'_>) -> &[T] {
        self.patterns(kind, Pattern::Literal).map_or(&[], |patterns| patterns.named(name))
    }

    /// Returns the items of the patterns that have a beginning of the name of `resource`, the longest first.
    pub fn prefixes(&self, Resource { kind, name }: Resource<'_>) -> impl Iterator<Item = &T> {
        self.patterns(kind, Pattern::Prefixed).into_iter().flat_map(move |patterns| {
            let beginnings = patterns.lengths.iter().rev().filter_map(move |(len, _)| name.get(..*len));
            beginnings.flat_map(|beginning| patterns.named(beginning))
        })
    }

    /// Returns the items of all patterns for resources of the type `kind`.
    pub fn of_type(&self, kind: ResourceType) -> impl Iterator<Item = &T> {
        self.0.iter().filter(move |patterns| patterns.kind.0 == kind).flat_map(|all| all.by_name.values().flatten())
    }

    fn patterns(&self, kind: ResourceType, pattern: Pattern) -> Option<&Patterns<T>> {
        self.0.iter().find(|patterns| patterns.kind == (kind, pattern))
    }
}

impl<T: Clone> Patterns<T> {
    fn named(&self, name: &str) -> &[T] {
        self.by_name.get(name).map_or(&[], Vec::as_slice)
    }

    fn edit(&mut self, name: &Arc<str>, change: impl FnOnce(&mut Vec<T>)) {
        let (mut items, before) = (self.named(name).to_vec(), self.by_name.size());
        change(&mut items);
        items.shrink_to_fit();
        match items.is_empty() {
            true => _ = self.by_name.remove_mut(name),
            false => self.by_name.insert_mut(Arc::clone(name), items),
        }
        let at = self.lengths.binary_search_by_key(&name.len(), |(len, _)| *len).unwrap_or_else(|at| {
            self.lengths.insert(at, (name.len(), 0));
            at
        });
        self.lengths[at].1 = self.lengths[at].1 + self.by_name.size() - before;
        self.lengths.retain(|(_, names)| *names > 0);
    }
}
