//! Field types that own their values, for messages that outlive the bytes from which they were decoded, such as the
//! records of the metadata log. Messages between clients and brokers use the borrowed types, which allocate nothing,
//! or put these types into a [`Deferred`](crate::Deferred).

use std::sync::Arc;

use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerId, Timestamp};

use crate::{DecodeError, DecodeErrorKind, Field, Nullable, Reader, Writer};

impl Field<'_> for Arc<str> {
    fn read(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        Self::read_nullable(r, version)?.ok_or_else(|| r.error(DecodeErrorKind::Null))
    }

    fn write(&self, w: &mut Writer<'_>, _version: i16) {
        w.nullable_string(Some(self));
    }
}

impl Nullable<'_> for Arc<str> {
    fn read_nullable(r: &mut Reader<'_>, _version: i16) -> Result<Option<Self>, DecodeError> {
        Ok(r.nullable_string()?.map(|text| if r.only_checks() { Arc::default() } else { text.into() }))
    }

    fn write_nullable(this: Option<&Self>, w: &mut Writer<'_>, _version: i16) {
        w.nullable_string(this.map(|string| &**string));
    }
}

/// Encodes a byte string. For an array of other elements, see the implementation for [`Vec`].
impl Field<'_> for Arc<[u8]> {
    fn read(r: &mut Reader<'_>, _version: i16) -> Result<Self, DecodeError> {
        let bytes = r.nullable_bytes()?.ok_or_else(|| r.error(DecodeErrorKind::Null))?;
        Ok(if r.only_checks() { Arc::default() } else { bytes.into() })
    }

    fn write(&self, w: &mut Writer<'_>, _version: i16) {
        w.nullable_bytes(Some(self));
    }
}

/// Encodes an array. The vector grows with the elements that are decoded, not by the number that the bytes declare.
impl<'a, T: Field<'a>> Field<'a> for Vec<T> {
    fn read(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        Self::read_nullable(r, version)?.ok_or_else(|| r.error(DecodeErrorKind::Null))
    }

    fn write(&self, w: &mut Writer<'_>, version: i16) {
        w.len(Some(self.len()));
        self.iter().for_each(|element| element.write(w, version));
    }
}

impl<'a, T: Field<'a>> Nullable<'a> for Vec<T> {
    fn read_nullable(r: &mut Reader<'a>, version: i16) -> Result<Option<Self>, DecodeError> {
        let Some(count) = r.count()? else { return Ok(None) };
        if r.only_checks() {
            return (0..count).try_for_each(|_| T::read(r, version).map(drop)).map(|()| Some(Vec::new()));
        }
        (0..count).map(|_| T::read(r, version)).collect::<Result<_, _>>().map(Some)
    }

    fn write_nullable(this: Option<&Self>, w: &mut Writer<'_>, version: i16) {
        match this {
            Some(this) => this.write(w, version),
            None => w.len(None),
        }
    }
}

/// Implements [`Field`] for the types of crate `record` that stand for one integer.
macro_rules! ids {
    ($($id:ident($int:ty)),*) => {$(
        impl Field<'_> for $id {
            const FIXED_LEN: usize = size_of::<$int>();

            #[inline]
            fn read(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
                <$int>::read(r, version).map($id)
            }

            #[inline]
            fn write(&self, w: &mut Writer<'_>, version: i16) {
                self.0.write(w, version);
            }
        }
    )*};
}
ids!(BrokerId(i32), LeaderEpoch(i32), PartitionIndex(i32), Offset(i64), ProducerId(i64), Timestamp(i64));

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Message;

    #[derive(Debug, PartialEq, Message)]
    struct Owned {
        name: Arc<str>,
        rack: Option<Arc<str>>,
        salt: Arc<[u8]>,
        replicas: Vec<BrokerId>,
        racks: Option<Vec<Option<Arc<str>>>>,
    }

    #[derive(Debug, PartialEq, Message)]
    struct Borrowed<'a> {
        name: &'a str,
        rack: Option<&'a str>,
        salt: &'a [u8],
        replicas: crate::Array<'a, i32>,
        racks: Option<crate::Array<'a, Option<&'a str>>>,
    }

    fn encoded<'a>(message: &impl Message<'a>, flexible: bool) -> Vec<u8> {
        let (mut bytes, mut cuts) = (Vec::new(), Vec::new());
        let mut w = Writer::new(&mut bytes, &mut cuts);
        w.set_flexible(flexible);
        message.encode(&mut w, 0);
        bytes
    }

    #[test]
    fn owned_fields_have_the_bytes_of_borrowed_ones() {
        for (rack, racks) in [(None, None), (Some("r"), Some(vec![None, Some("s")]))] {
            let replicas = [BrokerId(1), BrokerId(-2)];
            let owned = Owned {
                name: "n".into(),
                rack: rack.map(Arc::from),
                salt: [1, 2].into(),
                replicas: replicas.to_vec(),
                racks: racks.clone().map(|racks| racks.into_iter().map(|rack| rack.map(Arc::from)).collect()),
            };
            let (salt, replicas) = (&[1, 2][..], replicas.iter().map(|id| id.0).collect());
            let borrowed = Borrowed { name: "n", rack, salt, replicas, racks: racks.map(Into::into) };
            for flexible in [false, true] {
                let bytes = encoded(&owned, flexible);
                assert_eq!(bytes, encoded(&borrowed, flexible));
                let mut r = Reader::new(&bytes);
                r.set_flexible(flexible);
                assert_eq!(Owned::decode(&mut r, 0).as_ref(), Ok(&owned));
                assert_eq!(r.finish(), Ok(()));
            }
        }
    }

    #[test]
    fn a_declared_count_is_compared_with_the_bytes() {
        let mut r = Reader::new(&[0x7f, 0xff, 0xff, 0xff, 1]);
        assert_eq!(Vec::<BrokerId>::read(&mut r, 0).unwrap_err().reason, DecodeErrorKind::FalseCount);
    }
}
