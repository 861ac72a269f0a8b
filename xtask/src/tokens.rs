//! Functions that search the tokens of a Rust file for patterns. They search the arguments of macros too, but not the
//! text of comments and strings.

use proc_macro2::{TokenStream, TokenTree};

/// Calls `see` with each token together with the next two tokens of its group, or fewer at the end of the group. An
/// outer group comes before the groups in it.
pub(crate) fn windows(tokens: &TokenStream, see: &mut impl FnMut(&[TokenTree])) {
    let tokens: Vec<TokenTree> = tokens.clone().into_iter().collect();
    for start in 0..tokens.len() {
        see(&tokens[start..tokens.len().min(start + 3)]);
        if let TokenTree::Group(group) = &tokens[start] {
            windows(&group.stream(), see);
        }
    }
}

/// Returns whether `token` is the identifier or keyword `word`.
pub(crate) fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(ident) if ident == word)
}

/// Returns whether `token` is the punctuation character `mark`.
pub(crate) fn is_mark(token: &TokenTree, mark: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == mark)
}

/// Returns the line number of `token`, from 1.
pub(crate) fn line(token: &TokenTree) -> usize {
    token.span().start().line
}
