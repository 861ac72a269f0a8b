//! Links development builds to a fixed address.
//!
//! Tests start the binary thousands of times, and relocating an unoptimized one takes most of the time of a start.
//! Optimized builds stay position-independent, so that the system can randomize their addresses.

fn main() {
    let is = |name, value: &str| std::env::var(name).is_ok_and(|found| found == value);
    if is("PROFILE", "debug") && is("CARGO_CFG_TARGET_ENV", "gnu") {
        println!("cargo::rustc-link-arg=-no-pie");
    }
    println!("cargo::rerun-if-changed=build.rs");
}
