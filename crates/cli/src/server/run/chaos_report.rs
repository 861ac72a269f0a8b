//! [`ChaosReport`]: the lines on stderr by which `ottla run --chaos` says what it does.

use std::convert::Infallible;
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use admin::escape::{KeptControlChars, escaped};
use admin::formatting::plural;
use faults::FaultInjector;
use tokio::time::Instant;

/// The faults of one run with `--chaos`.
pub struct ChaosReport {
    seed: u64,
    count: Arc<AtomicU64>,
}

impl ChaosReport {
    /// Creates the report of the chaos with this seed.
    pub fn new(seed: u64) -> ChaosReport {
        ChaosReport { seed, count: Arc::default() }
    }

    /// Begins the chaos, and returns the future that continues it. Each fault gets a line when it happens, so that it
    /// stands beside the output of the test that meets it.
    pub fn begin(&self, injector: Arc<FaultInjector>) -> impl Future<Output = Infallible> + use<> {
        let (count, start) = (Arc::clone(&self.count), Instant::now());
        faults::chaos(injector, self.seed, move |fault| {
            count.fetch_add(1, Ordering::Relaxed);
            let fault = escaped(fault.as_bytes(), KeptControlChars::Nothing);
            say(&format!("chaos at {:.2} s: {fault}", start.elapsed().as_secs_f64()));
        })
    }

    /// Prints the last line, and returns the exit code of a run whose command has ended with `code`.
    pub fn end(&self, code: i32, has_had_client: bool) -> i32 {
        say(&format!("chaos with seed {} has made {}", self.seed, plural(self.count.load(Ordering::Relaxed), "fault")));
        if has_had_client || code != 0 {
            return code;
        }

        say("error: no client has used the cluster of --chaos, so no test has met a fault");
        say(
            "hint: its address is in OTTLA_BOOTSTRAP; a fixture takes this cluster only if it has no options of its own",
        );
        1
    }
}

/// Writes `line` in one piece, because the command writes to stderr too. A closed stderr must not end the run.
fn say(line: &str) {
    let _ = io::stderr().write_all(format!("{line}\n").as_bytes());
}
