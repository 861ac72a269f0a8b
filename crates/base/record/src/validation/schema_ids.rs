//! Collects the schema ids of a produced batch while its records are checked, so that they are read only once.

use std::collections::BTreeMap;

use super::invalid_batch::InvalidBatch;
use super::produce_rules::ProduceRules;
use crate::batch::records::Headers;
use crate::framing::{Framed, SchemaId, Side};

/// The largest number of different ids in one batch. Each may cost a request to the registry.
const IDS_MAX: usize = 1000;

/// The first use of a schema id in the keys of a batch, or in its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaIdUse {
    /// The schema that the record names.
    pub id: SchemaId,
    /// The part of the record that has this schema.
    pub side: Side,
    /// The index of the record in the batch, from 0.
    pub index: i32,
}

/// The schema ids in the records that were read so far.
pub(crate) struct SchemaIdCollector {
    /// The sides that need an id: keys first, then values.
    required: [bool; 2],
    /// The id of the last key, and that of the last value. Nearly all records repeat them.
    last: [Option<SchemaId>; 2],
    /// The index of the first record with each id.
    first_uses: BTreeMap<(Side, SchemaId), i32>,
}

impl SchemaIdCollector {
    /// Returns `None` unless `rules` require schema ids.
    #[inline]
    pub(crate) fn new(rules: &ProduceRules) -> Option<SchemaIdCollector> {
        let required = rules.schema_ids_required;
        rules.requires_schema_ids().then(|| SchemaIdCollector {
            required,
            last: [None; 2],
            first_uses: BTreeMap::new(),
        })
    }

    /// Adds the ids of the record `index`. Fails if it lacks a required one, and does so again if it is added again.
    #[inline(always)]
    pub(crate) fn add(
        &mut self,
        index: i32,
        [key, value]: [Option<&[u8]>; 2],
        headers: Headers<'_>,
    ) -> Result<(), InvalidBatch> {
        if headers.len() == 0 && self.repeats(Side::Key, key) && self.repeats(Side::Value, value) {
            return Ok(());
        }
        self.add_side(index, Side::Key, key, headers)?;
        self.add_side(index, Side::Value, value, headers)
    }

    /// Returns the first use of each id, in the order of the records.
    pub(crate) fn finish(self) -> Box<[SchemaIdUse]> {
        let uses = self.first_uses.into_iter().map(|((side, id), index)| SchemaIdUse { id, side, index });
        let mut uses: Box<[_]> = uses.collect();
        uses.sort_by_key(|used| used.index);
        uses
    }

    /// Returns whether `data` needs no id, or begins with that of the last record. Far cheaper than [`Framed::of`].
    #[inline(always)]
    fn repeats(&self, side: Side, data: Option<&[u8]>) -> bool {
        match (data.filter(|_| self.required[side as usize]), &self.last[side as usize]) {
            (None, _) => true,
            (Some(&[0, a, b, c, d, ..]), Some(SchemaId::Number(last))) => i32::from_be_bytes([a, b, c, d]) == *last,
            _ => false,
        }
    }

    #[inline(always)]
    fn add_side(
        &mut self,
        index: i32,
        side: Side,
        data: Option<&[u8]>,
        headers: Headers<'_>,
    ) -> Result<(), InvalidBatch> {
        let Some(data) = data.filter(|_| self.required[side as usize]) else { return Ok(()) };
        let header = headers.filter(|header| header.key == side.header().as_bytes()).last();
        let header = header.and_then(|header| header.value);
        let framed = Framed::of(data, header);
        // Confluent's deserializers read only the header if there is one, whatever the data begins with.
        if header.is_some() && !framed.as_ref().is_some_and(Framed::has_id_in_header) {
            return Err(InvalidBatch::MalformedSchemaIdHeader { side, index });
        }

        match framed {
            Some(Framed { id, .. }) if self.last[side as usize] == Some(id) => Ok(()),
            Some(Framed { id, .. }) => self.add_other(SchemaIdUse { id, side, index }),
            None => Err(InvalidBatch::NoSchemaId { side, index }),
        }
    }

    #[cold]
    fn add_other(&mut self, SchemaIdUse { id, side, index }: SchemaIdUse) -> Result<(), InvalidBatch> {
        self.first_uses.entry((side, id)).or_insert(index);
        if self.first_uses.len() > IDS_MAX {
            return Err(InvalidBatch::TooManySchemaIds { side, index, max: IDS_MAX });
        }
        self.last[side as usize] = Some(id);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
