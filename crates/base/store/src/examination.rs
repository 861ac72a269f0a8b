//! Tests a store with one small object, for `ottla doctor`.

use std::ops::ControlFlow;
use std::path::Path;

use deletion::{DirKind, Reason};
use host::{Disk, Rng};

use crate::error::StoreError;
use crate::location::Location;
use crate::object::Condition;
use crate::store::{Backend, Store};

const CONTENT: &[u8] = b"`ottla doctor` has written this object as a test. It may be deleted.\n";
/// The difference between the clocks from which a check warns, in seconds. S3 refuses requests from 900 on.
const SKEW_SECONDS_MAX: u64 = 300;

/// The result of one check of a store.
#[derive(Debug)]
pub enum StoreCheck {
    /// The check found no problem.
    Passed { subject: &'static str, text: String },
    /// The store works, but with a risk.
    Risky { subject: &'static str, text: String, advice: &'static str },
    /// The store can't be used. `step` is what the check has tried.
    Failed { step: String, error: StoreError },
}

/// Tests the store with the URL or path `place`. Writes one object and removes it. Leaves out the checks that an
/// earlier failure makes impossible.
pub fn examine(disk: &Disk, place: &Path) -> Vec<StoreCheck> {
    let store = match Location::parse(place).and_then(|location| Store::open(disk, &location)) {
        Ok(store) => store,
        Err(error) => return vec![StoreCheck::Failed { step: "open the store".to_owned(), error }],
    };
    let key = format!("ottla-doctor-{}", Rng::os().next_u64());
    let listed = is_listed(&store, &key).map(drop);
    let is_reached = matches!(listed, Ok(()) | Err(StoreError::Denied(_)));
    let mut checks = connection_checks(&store);
    checks.push(outcome("list", &format!("list {}", store.name_of("").display()), listed.clone()));
    if !is_reached {
        return checks;
    }
    let written = store.put(&key, CONTENT, Condition::Always).map(drop);
    checks.push(outcome("write", "write an object", written.clone()));
    if written.is_ok() {
        let read = check_read(&store, &key, listed.is_ok());
        checks.push(outcome("read", "read the object at once", read.clone()));
        if read.is_ok() {
            checks.push(outcome("ranges", "read a range of the object", check_range(&store, &key)));
            checks.push(outcome("conditions", "rely on conditional writes", check_conditions(&store, &key)));
        }
        let deleted = store.discard(DirKind::TestedStore, &key, &Reason::Outdated);
        checks.push(outcome("delete", &format!("delete the object {key}"), deleted));
    }
    checks
}

fn outcome(subject: &'static str, step: &str, result: Result<(), StoreError>) -> StoreCheck {
    match result {
        Ok(()) => StoreCheck::Passed { subject, text: format!("can {step}") },
        Err(error) => StoreCheck::Failed { step: step.to_owned(), error },
    }
}

/// Returns the checks of the settings, the encryption and the clock, after a first request.
fn connection_checks(store: &Store) -> Vec<StoreCheck> {
    let Backend::Bucket(bucket) = &store.backend else { return Vec::new() };
    let mut checks = vec![StoreCheck::Passed { subject: "settings", text: bucket.description.clone() }];
    if !bucket.is_protected {
        let text = "objects cross the network without encryption".to_owned();
        checks.push(StoreCheck::Risky { subject: "tls", text, advice: "use an endpoint with https://" });
    }
    checks.extend(bucket.skew_seconds().map(|seconds| {
        let (subject, text) = ("clock", format!("the clocks of this machine and the store differ by {seconds} s"));
        match seconds < SKEW_SECONDS_MAX {
            true => StoreCheck::Passed { subject, text },
            false => StoreCheck::Risky { subject, text, advice: StoreError::Clock.advice() },
        }
    }));
    checks
}

fn is_listed(store: &Store, key: &str) -> Result<bool, StoreError> {
    let mut is_found = false;
    store.list(key, |listed, _| {
        is_found = listed == key;
        ControlFlow::Break(())
    })?;
    Ok(is_found)
}

fn check_read(store: &Store, key: &str, may_list: bool) -> Result<(), StoreError> {
    if store.get(key, CONTENT.len() as u64)?.bytes != CONTENT {
        return Err(StoreError::Unexpected("the store returns other bytes than it got".to_owned()));
    }
    if may_list && !is_listed(store, key)? {
        return Err(StoreError::Unexpected("the store does not list a new object".to_owned()));
    }
    Ok(())
}

fn check_range(store: &Store, key: &str) -> Result<(), StoreError> {
    if store.range(key, 7..13)? == CONTENT[7..13] { Ok(()) } else { Err(StoreError::NoRanges) }
}

fn check_conditions(store: &Store, key: &str) -> Result<(), StoreError> {
    store.check_conditions(key)?;
    let version = store.get(key, CONTENT.len() as u64)?.version;
    match store.put(key, CONTENT.trim_ascii_end(), Condition::Unchanged(&version)) {
        Err(StoreError::Conflict) => Err(StoreError::NoConditions),
        written => written.map(drop),
    }
}
