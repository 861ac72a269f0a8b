//! [`RecentRefusals`]: the latest refused logins, failed TLS handshakes and denied requests of a node, for
//! DescribeRefusals. A node keeps them in memory, with or without an audit log.
//!
//! Repeats of a refusal share one entry. The entries of one kind from one network are a *source*, which has a limit of
//! its own, so a flood displaces mostly itself. Only a thread that refuses something takes the lock.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use access::{Operation, Resource, ResourceType};
use host::Clock;
use parking_lot::{Mutex, MutexGuard};
use wire::ApiKey;
use wire::messages::describe_refusals::{DENIED_REQUEST, FAILED_HANDSHAKE, REFUSED_LOGIN};

/// The most entries of a node. With the longest texts they take about 1.2 MB.
const ENTRIES_MAX: usize = 1000;
/// The most entries of one source.
const SOURCE_ENTRIES_MAX: usize = 100;
/// The time for which an entry is safe from newer ones of its source, in milliseconds. So a flood of different refusals
/// allocates for at most [`SOURCE_ENTRIES_MAX`] of them in this time.
const SAFE_MS: u64 = 1000;
/// The number of bytes that an entry keeps of a name. The names of topics are shorter.
const NAME_BYTES_MAX: usize = 255;
/// The number of bytes that an entry keeps of a reason.
const REASON_BYTES_MAX: usize = 500;

thread_local! {
    /// The refusals of the node whose event loop runs on this thread. Requests reach them through the thread, so that
    /// an allowed request pays for no reference count.
    static OF_EVENT_LOOP: RefCell<Option<Arc<RecentRefusals>>> = const { RefCell::new(None) };
}

/// The latest refusals of a node. Nothing is allocated before the first one.
pub struct RecentRefusals {
    clock: Clock,
    hasher: RandomState,
    entries: Mutex<Entries>,
}

/// One refusal with its repeats.
#[derive(Clone, Debug)]
pub struct RecordedRefusal {
    /// The kind of the refusal, as a number of the message DescribeRefusals.
    pub kind: i8,
    /// The address from which the client has connected.
    pub address: IpAddr,
    /// The user of a denied request, or the name that the client has claimed in a login.
    pub user: Option<Box<str>>,
    /// The name of the listener of a login or a handshake; empty for a denied request.
    pub listener: Box<str>,
    /// The content of a denied request; `None` for other kinds.
    pub denied: Option<DeniedOperation>,
    /// The reason for the latest repeat.
    pub reason: Box<str>,
    /// `true` if only the beginning of the user's or the resource's name is kept.
    pub is_cut: bool,
    /// The number of times that the node has refused the same.
    pub count: u64,
    /// The time of the first refusal, in milliseconds since 1970.
    pub first_ms: i64,
    /// The time of the latest refusal, in milliseconds since 1970.
    pub last_ms: i64,
}

/// An operation that ACLs have denied.
#[derive(Clone, Debug)]
pub struct DeniedOperation {
    /// The API of the request.
    pub api: ApiKey,
    /// The operation that the request needs.
    pub operation: Operation,
    pub resource_type: ResourceType,
    pub resource_name: Box<str>,
}

/// The refusals that a node had at one moment.
#[derive(Debug)]
pub struct RefusalsSnapshot {
    /// The refusals, the latest first.
    pub refusals: Vec<RecordedRefusal>,
    /// The number of refusals since the start of the node that are in no entry.
    pub forgotten: u64,
}

#[derive(Default)]
struct Entries {
    /// The entries of each source, which is a kind and a network. No list is empty, and each has its latest entry last.
    by_source: BTreeMap<(i8, IpAddr), Vec<Entry>>,
    len: usize,
    forgotten: u64,
}

struct Entry {
    /// A hash of all that repeats have in common. Clients don't know its key, so they can't make two refusals collide.
    fingerprint: u64,
    refusal: RecordedRefusal,
}

/// A refusal that is happening, with borrowed texts.
struct Attempt<'a> {
    kind: i8,
    address: IpAddr,
    user: Option<&'a str>,
    listener: &'a str,
    denied: Option<(ApiKey, Operation, Resource<'a>)>,
}

impl RecentRefusals {
    /// Creates the refusals of a node that has refused nothing yet. Their times are those of `clock`.
    pub fn new(clock: Clock) -> RecentRefusals {
        RecentRefusals { clock, hasher: RandomState::new(), entries: Mutex::default() }
    }

    /// Makes these refusals the place for the requests that ACLs deny on the calling thread, an event loop.
    pub fn install(self: &Arc<RecentRefusals>) {
        OF_EVENT_LOOP.with_borrow_mut(|installed| _ = installed.get_or_insert_with(|| Arc::clone(self)));
    }

    /// Stores that a client could not log in at `listener`. `user` is the name that the client has claimed. No argument
    /// may contain a password or a token.
    pub fn refused_login(&self, address: IpAddr, listener: &str, user: Option<&str>, reason: &str) {
        self.add(&Attempt { kind: REFUSED_LOGIN, address, user, listener, denied: None }, reason, &reason);
    }

    /// Stores that a client could not complete the TLS handshake at `listener`.
    pub fn failed_handshake(&self, address: IpAddr, listener: &str, reason: &str) {
        self.add(&Attempt { kind: FAILED_HANDSHAKE, address, user: None, listener, denied: None }, reason, &reason);
    }

    /// Returns a copy of all entries.
    pub fn snapshot(&self) -> RefusalsSnapshot {
        let entries = self.lock();
        let all = entries.by_source.values().flat_map(|source| source.iter().rev());
        let mut refusals: Vec<RecordedRefusal> = all.map(|entry| entry.refusal.clone()).collect();
        let forgotten = entries.forgotten;
        drop(entries);
        refusals.sort_by_key(|refusal| std::cmp::Reverse(refusal.last_ms));
        RefusalsSnapshot { refusals, forgotten }
    }

    /// Counts `attempt`. Only attempts with the same `variant` are repeats of each other.
    fn add(&self, attempt: &Attempt<'_>, variant: &str, reason: &dyn Display) {
        let Attempt { kind, address, user, listener, denied } = *attempt;
        let denied = denied.map(|(api, operation, on)| (api.0, operation, on.kind, cut(on.name, NAME_BYTES_MAX + 1)));
        let user = user.map(|user| cut(user, NAME_BYTES_MAX + 1));
        let fingerprint = self.hasher.hash_one((address.to_canonical(), user, listener, denied, variant));
        let (source, now_ms) = ((kind, network_of(address)), self.clock.now_ms());
        let mut entries = self.lock();
        let Entries { by_source, len, forgotten } = &mut *entries;
        let own = by_source.entry(source).or_default();
        if let Some(at) = own.iter().rposition(|entry| entry.fingerprint == fingerprint) {
            let refusal = &mut own[at].refusal;
            refusal.count += 1;
            // The ACL that decides may have changed. A flood of repeats formats the reason once in a millisecond.
            if refusal.last_ms != now_ms {
                (refusal.last_ms, refusal.reason) = (now_ms, kept_reason(reason));
            }
            own[at..].rotate_left(1);
            return;
        }
        if own.len() == SOURCE_ENTRIES_MAX {
            if own[0].refusal.last_ms.abs_diff(now_ms) < SAFE_MS {
                *forgotten += 1;
                return;
            }
            *forgotten += own.remove(0).refusal.count;
            *len -= 1;
        }
        own.push(Entry { fingerprint, refusal: attempt.recorded(reason, now_ms) });
        *len += 1;
        if *len > ENTRIES_MAX {
            entries.forget_oldest();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock()
    }
}

/// Stores that ACLs have denied `user` an operation in a request of `api`. Does nothing outside of an event loop.
pub(crate) fn denied(address: IpAddr, user: &str, asked: (ApiKey, Operation, Resource<'_>), reason: &dyn Display) {
    let attempt = Attempt { kind: DENIED_REQUEST, address, user: Some(user), listener: "", denied: Some(asked) };
    // A thread that is ending may have dropped its reference already.
    let _ = OF_EVENT_LOOP.try_with(|installed| {
        if let Some(refusals) = &*installed.borrow() {
            refusals.add(&attempt, "", reason);
        }
    });
}

impl Entries {
    /// Removes the entry whose latest repeat is the oldest.
    fn forget_oldest(&mut self) {
        let oldest = self.by_source.iter_mut().min_by_key(|(_, entries)| entries[0].refusal.last_ms);
        let (&source, entries) = oldest.expect("a full node has entries");
        self.forgotten += entries.remove(0).refusal.count;
        self.len -= 1;
        // Without this, many sources with one entry each could keep the room of a hundred.
        entries.shrink_to(2 * entries.len());
        if entries.is_empty() {
            self.by_source.remove(&source);
        }
    }
}

impl Attempt<'_> {
    fn recorded(&self, reason: &dyn Display, now_ms: i64) -> RecordedRefusal {
        let names = [self.user, self.denied.map(|(_, _, resource)| resource.name)];
        RecordedRefusal {
            kind: self.kind,
            address: self.address.to_canonical(),
            user: self.user.map(|user| cut(user, NAME_BYTES_MAX).into()),
            listener: cut(self.listener, NAME_BYTES_MAX).into(),
            denied: self.denied.map(|(api, operation, resource)| DeniedOperation {
                api,
                operation,
                resource_type: resource.kind,
                resource_name: cut(resource.name, NAME_BYTES_MAX).into(),
            }),
            reason: kept_reason(reason),
            is_cut: names.into_iter().flatten().any(|name| name.len() > NAME_BYTES_MAX),
            count: 1,
            first_ms: now_ms,
            last_ms: now_ms,
        }
    }
}

/// Returns an IPv4 address itself, and the network (`/64`) of an IPv6 address, all of which one machine may use.
pub(crate) fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address => address,
    }
}

fn kept_reason(reason: &dyn Display) -> Box<str> {
    cut(&reason.to_string(), REASON_BYTES_MAX).into()
}

fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

#[cfg(test)]
mod tests;
