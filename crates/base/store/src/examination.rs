//! Tests a store with each kind of request that backups and tiered storage make, for `ottla doctor`.

use std::ops::ControlFlow;
use std::path::Path;

use deletion::{DirKind, Reason};
use host::{Disk, Rng};

use crate::error::{SYNCHRONIZE_CLOCKS, StoreError};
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

/// Tests the store with the URL or path `place`. Writes three small objects and removes them. Leaves out the checks
/// that an earlier failure makes impossible.
pub fn examine(disk: &Disk, place: &Path) -> Vec<StoreCheck> {
    let store = match Location::parse(place).and_then(|location| Store::open(disk, &location)) {
        Ok(store) => store,
        Err(error) => return vec![StoreCheck::Failed { step: "open the store".to_owned(), error }],
    };
    let keys = [(); 3].map(|()| format!("ottla-doctor-{}", Rng::os().next_u64()));
    let [key, ..] = &keys;
    let listed = is_listed(&store, key).and_then(|_| store.folders(&format!("{key}/"))).map(drop);
    let is_reached = matches!(listed, Ok(()) | Err(StoreError::Denied(_)));
    let mut checks = connection_checks(&store);
    checks.push(outcome("list", &format!("list {}", store.name_of("").display()), listed.clone()));
    if !is_reached {
        return checks;
    }
    let written = store.put(key, CONTENT, Condition::Always).map(drop);
    checks.push(outcome("write", "write an object", written.clone()));
    if written.is_ok() {
        checks.extend(object_checks(&store, &keys, listed.is_ok()));
        let deleted = keys.iter().try_for_each(|key| store.discard(DirKind::TestedStore, key, &Reason::Outdated));
        checks.push(outcome("delete", &format!("delete the objects {}", keys.join(", ")), deleted));
    }
    checks
}

/// Returns the checks that need the object `written`. The two other keys are unused.
fn object_checks(store: &Store, [written, copy, created]: &[String; 3], may_list: bool) -> Vec<StoreCheck> {
    let read = check_read(store, written, may_list);
    let mut checks = vec![outcome("read", "read the object at once", read.clone())];
    if read.is_ok() {
        let copied = store.copy(written, copy).and_then(|()| check_read(store, copy, may_list));
        checks.extend([
            outcome("missing", "tell that an object is missing", check_missing(store, created)),
            outcome("ranges", "read a range of the object", check_range(store, written)),
            outcome("copy", "copy the object", copied),
            outcome("conditions", "rely on conditional writes", check_conditions(store, created)),
        ]);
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
            false => StoreCheck::Risky { subject, text, advice: SYNCHRONIZE_CLOCKS },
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

/// Amazon refuses the read of a missing object to a user who may not list the bucket.
fn check_missing(store: &Store, key: &str) -> Result<(), StoreError> {
    match store.get(key, CONTENT.len() as u64) {
        Err(StoreError::Missing) => Ok(()),
        Err(error) => Err(error),
        Ok(_) => Err(StoreError::Unexpected("the store returns an object that nobody has written".to_owned())),
    }
}

fn check_conditions(store: &Store, key: &str) -> Result<(), StoreError> {
    let checked = store.put(key, CONTENT, Condition::Absent).and_then(|_| store.check_conditions(key));
    match checked.and_then(|version| store.put(key, CONTENT.trim_ascii_end(), Condition::Unchanged(&version))) {
        Err(StoreError::Conflict) => Err(StoreError::NoConditions),
        written => written.map(drop),
    }
}
