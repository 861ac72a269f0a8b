//! The units of a download, each of which takes one request.

use std::path::Path;
use std::sync::Arc;

use host::Disk;
use record::crc32c;
use wire::Message;

use crate::chunk::Chunk;
use crate::encoding::decode;
use crate::error::TierError;
use crate::manifest::Page;
use crate::names::{ObjectName, Place};
use crate::object_store::ObjectStore;
use crate::segment_index::{ChunkRange, SegmentIndex};

/// The bytes by which an index may exceed its listed size. One that a repair has written may have more producers.
const INDEX_SLACK_BYTES: u64 = 2 << 20;

/// The address of something that never changes. The number is the size of a page or an index in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Part {
    Page(Place, ObjectName, u64),
    Index(Place, ObjectName, u64),
    Chunk(Place, ObjectName, ChunkRange),
}

/// The checked content of a [`Part`].
#[derive(Clone, Debug)]
pub enum Loaded {
    Page(Arc<Page>),
    Index(Arc<SegmentIndex>),
    Chunk(Arc<Chunk>),
}

impl Part {
    pub fn bytes(&self) -> u64 {
        match *self {
            Part::Page(.., bytes) | Part::Index(.., bytes) => bytes,
            Part::Chunk(.., range) => u64::from(range.len as u32),
        }
    }

    /// Downloads and checks the part. A chunk gets a file without a name on the disk of `dir`, or else in memory.
    pub fn download(&self, store: &dyn ObjectStore, dir: Option<&Path>) -> Result<Loaded, TierError> {
        Ok(match *self {
            Part::Page(place, name, bytes) => Loaded::Page(whole(store, &place.key(&name.page()), bytes)?),
            Part::Index(place, name, bytes) => {
                let key = place.key(&name.index());
                let index = Some(whole::<SegmentIndex>(store, &key, bytes)?).filter(|index| index.extent.name == name);
                Loaded::Index(index.ok_or_else(|| TierError::Damaged { object: store.name_of(&key) })?)
            }
            Part::Chunk(place, name, range) => {
                let key = place.key(&name.batches(range.object));
                let bytes = store.at(&key, |store, key| store.range(key, range.bytes()))?;
                if crc32c(&bytes) != range.crc as u32 {
                    return Err(TierError::Damaged { object: store.name_of(&key) });
                }
                Loaded::Chunk(Arc::new(Chunk::new(&bytes, Disk::real().unnamed_file(dir)?)?))
            }
        })
    }
}

fn whole<T: for<'a> Message<'a>>(store: &dyn ObjectStore, key: &str, bytes: u64) -> Result<Arc<T>, TierError> {
    let object = store.at(key, |store, key| store.get(key, 2 * bytes + INDEX_SLACK_BYTES))?;
    decode(&object.bytes, store.name_of(key)).map(Arc::new)
}
