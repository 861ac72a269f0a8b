//! The decisions of links. Nothing here does I/O or reads a clock.

pub mod acls;
pub mod checkpoint;
pub mod cursor;
pub mod selection;
pub mod streams;
pub mod topics;

use metadata::Image;
use record::{BrokerId, Uuid};

/// Returns the broker that coordinates a link. Each broker has a rank for the link, so the coordinator stays when
/// another broker leaves.
pub fn coordinator_of(image: &Image, link: Uuid) -> BrokerId {
    let rank = |id: &BrokerId| record::crc32c(&[&link.0[..], &id.0.to_be_bytes()].concat());
    let able = image.brokers().filter(|broker| broker.is_active() && broker.is_ottla());
    able.map(|broker| broker.id).max_by_key(rank).unwrap_or(BrokerId::NONE)
}
