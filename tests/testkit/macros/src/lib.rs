//! The attribute that registers a test with the harness of the crate `testkit`.

use proc_macro::{TokenStream, TokenTree};

/// Registers a function as a test. Each argument is a reason why the test is an extended one: `long`, `slow`,
/// `needs_root`, `needs_tools` or `needs_optimized`. A test without arguments is a quick one.
#[proc_macro_attribute]
pub fn test(marks: TokenStream, mut function: TokenStream) -> TokenStream {
    let is_fn = |token: &TokenTree| matches!(token, TokenTree::Ident(word) if word.to_string() == "fn");
    let name = function.clone().into_iter().skip_while(|token| !is_fn(token)).nth(1);
    let name = name.expect("#[test] stands before a function");
    let marks: Vec<&str> = marks.into_iter().filter_map(|token| variant(&token.to_string())).collect();
    let registration = format!(
        "::testkit::submit! {{
            ::testkit::Test {{ path: concat!(module_path!(), \"::{name}\"), marks: &[{}], run: {name} }}
        }}",
        marks.join(", ")
    );
    function.extend(registration.parse::<TokenStream>().expect("the registration is valid Rust"));
    function
}

/// Returns the variant of `testkit::Mark` for one token of the attribute's arguments; `None` for a comma.
fn variant(token: &str) -> Option<&'static str> {
    match token {
        "," => None,
        "long" => Some("::testkit::Mark::Long"),
        "slow" => Some("::testkit::Mark::Slow"),
        "needs_root" => Some("::testkit::Mark::NeedsRoot"),
        "needs_tools" => Some("::testkit::Mark::NeedsTools"),
        "needs_optimized" => Some("::testkit::Mark::NeedsOptimized"),
        other => panic!("expected `long`, `slow`, `needs_root`, `needs_tools` or `needs_optimized`, found `{other}`"),
    }
}
