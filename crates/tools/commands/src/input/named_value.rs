//! Options whose values are those of an enum from a crate that doesn't know the command line.

use clap::builder::{PossibleValuesParser, TypedValueParser};

/// Returns the parser for one of `all`, by its `name`. The help and the completions list the names.
pub fn one_of<T: Copy + Send + Sync>(
    all: &'static [T],
    name: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    PossibleValuesParser::new(all.iter().copied().map(name))
        .map(move |text| *all.iter().find(|one| name(**one) == text).expect("clap accepts only these names"))
}
