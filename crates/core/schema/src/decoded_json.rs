//! [`DecodedJson`]: a payload as JSON, with the numbers that its schema calls decimals.

/// A payload as JSON on one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodedJson {
    /// The decoded payload, as JSON on one line.
    pub text: String,
    /// The byte offsets in `text` at which decimals begin, ascending. JSON spells them like floating-point numbers.
    pub decimal_starts: Vec<usize>,
}
