//! [`Dialect`]: the names that one use of expressions has, and the error of an expression that doesn't fit them.

/// The variables of one use of expressions, and its words for errors.
pub struct Dialect {
    /// The names of the variables.
    pub variables: &'static [&'static str],
    /// The variable whose fields people most likely mean by an unknown name.
    pub main_variable: &'static str,
    /// A valid expression.
    pub example: &'static str,
}

/// The reason why a text is no usable expression, in words for the user.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidExpression(String);

impl InvalidExpression {
    pub(crate) fn new(reason: impl ToString) -> InvalidExpression {
        InvalidExpression(reason.to_string())
    }
}
