//! Reads the elements of binary formats.

/// The bytes that are left to read.
pub(super) struct Input<'b>(pub &'b [u8]);

impl<'b> Input<'b> {
    pub(super) fn take(&mut self, len: impl TryInto<usize>) -> Option<&'b [u8]> {
        self.0.split_off(..len.try_into().ok()?)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    pub(super) fn varint(&mut self) -> Option<u64> {
        let bytes = self.take(self.0.iter().take(10).position(|byte| *byte < 0x80)? + 1)?;
        bytes.iter().rev().try_fold(0, |sum: u64, byte| Some(sum.checked_mul(0x80)? | u64::from(byte & 0x7f)))
    }
}

/// Returns `bytes` as text, unless they have other control characters than those of the layout.
pub fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_binary = |byte: &u8| *byte < b' ' && !matches!(byte, b'\t' | b'\n' | b'\r');
    str::from_utf8(bytes).ok().filter(|_| !bytes.iter().any(is_binary))
}
