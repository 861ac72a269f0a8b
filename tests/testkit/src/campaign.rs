//! The length of campaigns, which are tests that repeat something with random choices.

/// Returns whether campaigns run in full, which `OTTLA_CAMPAIGNS=full` asks for. Otherwise each runs a slice that is
/// the same every time.
pub fn is_full_campaign() -> bool {
    match std::env::var("OTTLA_CAMPAIGNS").unwrap_or_default().as_str() {
        "" | "slice" => false,
        "full" => true,
        other => panic!("OTTLA_CAMPAIGNS must be `slice` or `full`, not `{other}`"),
    }
}

/// Returns `full` if [`is_full_campaign`], and otherwise `slice`.
pub fn slice_or_full<T>(slice: T, full: T) -> T {
    if is_full_campaign() { full } else { slice }
}
