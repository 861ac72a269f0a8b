//! The tests of a program, as the attribute `#[test]` registers them.

/// A registered test.
pub struct Test {
    /// The path of the test's function, beginning with the name of the crate.
    pub path: &'static str,
    /// The reasons why the test is an extended one; empty for a quick test.
    pub marks: &'static [Mark],
    /// The test's function.
    pub run: fn(),
}

inventory::collect!(Test);

/// A reason why a test is an extended one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// A campaign, or a test with much data or long waits.
    Long,
    /// A long test that runs only with the full campaigns.
    Slow,
    /// A test that needs root, for example to mount a filesystem.
    NeedsRoot,
    /// A test that needs foreign clients or tools.
    NeedsTools,
    /// A test that needs an optimized build, or is too slow without one.
    NeedsOptimized,
}

impl Test {
    /// Returns all tests of this program, ordered by name.
    pub(crate) fn all() -> Vec<&'static Test> {
        let mut tests: Vec<&Test> = inventory::iter::<Test>.into_iter().collect();
        tests.sort_by_key(|test| test.path);
        tests
    }

    /// Returns the path without the name of the crate, as Rust's own harness shows it.
    pub(crate) fn name(&self) -> &'static str {
        self.path.split_once("::").map_or(self.path, |(_, name)| name)
    }

    pub(crate) fn crate_name(&self) -> &'static str {
        self.path.split_once("::").map_or(self.path, |(name, _)| name)
    }

    pub(crate) fn is_extended(&self) -> bool {
        !self.marks.is_empty()
    }

    /// Returns whether the test runs only with the full campaigns.
    pub(crate) fn needs_full_run(&self) -> bool {
        self.marks.iter().any(|mark| matches!(mark, Mark::Slow | Mark::NeedsOptimized))
    }
}

impl Mark {
    pub(crate) fn text(self) -> &'static str {
        match self {
            Mark::Long => "takes long",
            Mark::Slow => "is slow",
            Mark::NeedsRoot => "needs root",
            Mark::NeedsTools => "needs foreign tools",
            Mark::NeedsOptimized => "needs an optimized build",
        }
    }
}
