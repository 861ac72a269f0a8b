//! The names that files own. Within them, what the files don't have is drift.

use admin::access::{acls, quotas};
use client::{Acl, Pattern, QuotaOwner, ResourceType};

use crate::location::Location;

/// A kind of thing whose names a file can own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Topic,
    Group,
    User,
}

/// The names of one entry of `owns`.
#[derive(Clone, Debug)]
pub(crate) enum Claim {
    Cluster,
    Name(Kind, String),
    Prefix(Kind, String),
}

/// The claims of all files, each with its entry.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ownership(pub Vec<(Location, Claim)>);

impl Ownership {
    /// Returns whether the files own any name of this kind.
    pub fn has_any(&self, kind: Kind) -> bool {
        let is_of_kind = |claim: &Claim| match claim {
            Claim::Cluster => true,
            Claim::Name(own, _) | Claim::Prefix(own, _) => *own == kind,
        };
        self.find(is_of_kind).is_some()
    }

    /// Returns the entry that owns `name`.
    pub fn of(&self, kind: Kind, name: &str) -> Option<&Location> {
        let exact = || self.find(|claim| matches!(claim, Claim::Name(own, owned) if *own == kind && owned == name));
        self.of_prefix(kind, name).or_else(exact)
    }

    /// Returns the entry that owns all names that begin with `prefix`.
    fn of_prefix(&self, kind: Kind, prefix: &str) -> Option<&Location> {
        self.find(|claim| match claim {
            Claim::Cluster => true,
            Claim::Prefix(own, owned) => *own == kind && prefix.starts_with(owned),
            Claim::Name(..) => false,
        })
    }

    /// Returns the entry that owns the user of `acl`, or all topics or groups to which it applies.
    pub fn of_acl(&self, acl: &Acl) -> Option<&Location> {
        let of_resource = |kind| match acl.pattern {
            Pattern::Prefixed => self.of_prefix(kind, &acl.resource_name),
            _ if &*acl.resource_name == "*" => None,
            _ => self.of(kind, &acl.resource_name),
        };
        let of_resource = match acl.resource_type {
            ResourceType::Topic => of_resource(Kind::Topic),
            ResourceType::Group => of_resource(Kind::Group),
            _ => None,
        };
        of_resource.or_else(|| self.of_user(acls::short_principal(&acl.principal)))
    }

    /// Returns an entry that owns some of the topics or groups to which `acl` applies.
    pub fn reached_by(&self, acl: &Acl) -> Option<&Location> {
        let kind = match acl.resource_type {
            ResourceType::Topic => Kind::Topic,
            ResourceType::Group => Kind::Group,
            _ => return None,
        };
        self.find(|claim| match claim {
            Claim::Cluster => true,
            Claim::Name(owned_kind, _) | Claim::Prefix(owned_kind, _) if *owned_kind != kind => false,
            Claim::Name(_, owned) | Claim::Prefix(_, owned) => match acl.pattern {
                Pattern::Prefixed => owned.starts_with(&*acl.resource_name),
                _ => acl.is_for_every_name() || **owned == *acl.resource_name,
            },
        })
    }

    /// Returns the entry that owns the user of a quota.
    pub fn of_quota(&self, owner: &QuotaOwner) -> Option<&Location> {
        self.of_user(quotas::property(owner, quotas::USER))
    }

    /// Anything that is for nobody in particular, or for everybody, belongs to the owner of the cluster.
    fn of_user(&self, user: Option<&str>) -> Option<&Location> {
        match user.filter(|user| *user != "*") {
            Some(user) => self.of(Kind::User, user),
            None => self.of_cluster(),
        }
    }

    /// Returns the entry that owns the whole cluster.
    pub fn of_cluster(&self) -> Option<&Location> {
        self.find(|claim| matches!(claim, Claim::Cluster))
    }

    fn find(&self, fits: impl Fn(&Claim) -> bool) -> Option<&Location> {
        self.0.iter().find(|(_, claim)| fits(claim)).map(|(location, _)| location)
    }
}
