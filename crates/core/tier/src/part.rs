//! The units of a download, each of which takes one request.

use std::path::Path;
use std::sync::Arc;

use host::Disk;
use record::Crc32c;
use wire::Message;

use crate::chunk::{Chunk, ChunkWriter};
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
                let mut writer = ChunkWriter::new(Disk::real().unnamed_file(dir)?);
                stream_chunk(store, (place, name, range), &mut |piece| writer.add(piece))?;
                Loaded::Chunk(Arc::new(writer.finish()?))
            }
        })
    }

    /// Downloads and checks the part, without keeping it.
    pub fn check(&self, store: &dyn ObjectStore) -> Result<(), TierError> {
        match *self {
            Part::Chunk(place, name, range) => stream_chunk(store, (place, name, range), &mut |_| ()),
            Part::Page(..) | Part::Index(..) => self.download(store, None).map(drop),
        }
    }
}

/// Passes the pieces of a chunk to `take`, and then compares its checksum.
fn stream_chunk(
    store: &dyn ObjectStore,
    (place, name, range): (Place, ObjectName, ChunkRange),
    take: &mut dyn FnMut(&[u8]),
) -> Result<(), TierError> {
    let (key, mut crc) = (place.key(&name.batches(range.object)), Crc32c::default());
    let mut add = |piece: &[u8]| {
        crc.add(piece);
        take(piece);
    };
    store.at(&key, |store, key| store.stream(key, range.bytes(), &mut add))?;
    if crc.value() == range.crc as u32 { Ok(()) } else { Err(TierError::Damaged { object: store.name_of(&key) }) }
}

fn whole<T: for<'a> Message<'a>>(store: &dyn ObjectStore, key: &str, bytes: u64) -> Result<Arc<T>, TierError> {
    let object = store.at(key, |store, key| store.get(key, 2 * bytes + INDEX_SLACK_BYTES))?;
    decode(&object.bytes, store.name_of(key)).map(Arc::new)
}
