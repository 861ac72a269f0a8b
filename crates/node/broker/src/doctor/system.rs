//! Checks the clock, the kernel, and the limits of the process and its control group.

use config::Config;
use host::system;

use super::finding::DoctorFinding;

/// The number of allowed open files below which `ottla doctor` warns: a few hundred clients and partitions need that
/// many.
const DESCRIPTORS_MIN: u64 = 10_000;
/// The memory limit of the control group, in bytes, below which `ottla doctor` warns, because little page cache is left
/// for fetches.
const MEMORY_MIN: u64 = 256 << 20;
/// The start of 2024, in seconds since 1970. A clock that shows an earlier time was never set.
const EPOCH_SECONDS_MIN: i64 = 1_704_067_200;

/// Checks the limits, the clock and the kernel of the machine, and adds the results to `findings`.
pub fn examine(config: &Config, findings: &mut Vec<DoctorFinding>) {
    findings.push(descriptors(config));
    findings.push(clock());
    findings.push(kernel());
    if let Some((limit, file)) = system::memory_limit() {
        let text = format!("the control group allows {} MiB ({})", limit >> 20, file.display());
        findings.push(match limit < MEMORY_MIN {
            true => DoctorFinding::warn(
                "memory",
                text,
                "the limit includes the page cache, so fetches read from the disk; allow 512 MiB or more",
            ),
            false => DoctorFinding::ok("memory", text),
        });
    }
    writeback(findings);
}

fn descriptors(config: &Config) -> DoctorFinding {
    // The broker raises its soft limit to the hard limit.
    let (soft, hard) = system::open_files_limits();
    let text = |limit: u64| {
        format!("the process may open {limit} files (soft limit {})", soft.map_or("none".into(), |n| n.to_string()))
    };
    match hard {
        None => DoctorFinding::ok("descriptors", "the number of open files has no limit"),
        Some(hard) if hard < DESCRIPTORS_MIN => {
            let advice = format!(
                "raise the limit (LimitNOFILE= in systemd, ulimit -Hn, --ulimit nofile): each connection needs a descriptor, and max.connections is {}",
                config.connections.max
            );
            DoctorFinding::warn("descriptors", text(hard), advice)
        }
        Some(hard) => DoctorFinding::ok("descriptors", text(hard)),
    }
}

fn clock() -> DoctorFinding {
    let seconds = host::Clock::real().now_ms() / 1000;
    match seconds < EPOCH_SECONDS_MIN {
        true => {
            let text = format!("the clock shows {seconds} seconds after 1970");
            DoctorFinding::fail(
                "clock",
                text,
                "set the clock, which retention and timestamps need; run chrony or systemd-timesyncd",
            )
        }
        false => DoctorFinding::ok("clock", "the clock is set"),
    }
}

fn kernel() -> DoctorFinding {
    let release = system::read_text("/proc/sys/kernel/osrelease").unwrap_or_default();
    let release = release.trim();
    let disk = host::Disk::real();
    if !disk.sync_filesystem_reports_errors() {
        let text = format!("Linux {release}: syncfs hides errors before Linux 5.17");
        return DoctorFinding::warn(
            "kernel",
            text,
            "the broker syncs each file on its own, so --durable, startup, shutdown and the creation of topics are \
             slower with many partitions; use a newer kernel",
        );
    }
    match disk.cache_identity(std::path::Path::new("/")) {
        Ok(Some(_)) => DoctorFinding::ok("kernel", format!("Linux {release} has all required features")),
        _ => {
            let text = format!("Linux {release}: statx has no unique mount ids before Linux 6.8");
            DoctorFinding::warn("kernel", text, "recovery after kill -9 takes as long as after a power failure")
        }
    }
}

/// Checks the kernel's limits on unwritten data in the page cache. With much of it, one flush takes long.
fn writeback(findings: &mut Vec<DoctorFinding>) {
    let read = |name: &str| system::read_text(&format!("/proc/sys/vm/{name}")).ok()?.trim().parse::<u64>().ok();
    if let (Some(ratio), Some(background)) = (read("dirty_ratio"), read("dirty_background_ratio")) {
        let text = format!("vm.dirty_ratio={ratio}, vm.dirty_background_ratio={background}");
        let advice =
            "a flush may wait until gigabytes of other data are written; usual values for a broker are 20 and 5";
        findings.push(match ratio > 40 {
            true => DoctorFinding::warn("writeback", text, advice),
            false => DoctorFinding::ok("writeback", text),
        });
    }
}
