//! Reports the disk space of deleted topics whose logs are kept for an undelete.

use config::Config;
use host::Disk;
use storage::{KeptTopic, LogDir};

use super::finding::DoctorFinding;

/// Returns a finding for each log directory that keeps logs of deleted topics.
pub fn examine(disk: &Disk, config: &Config) -> Vec<DoctorFinding> {
    let finding = |path: &std::path::PathBuf| {
        // An unreadable directory has a finding from `data_dirs.rs` already.
        let ids = LogDir::new(disk.clone(), path.clone()).root().contents().ok()?.kept;
        let topics: Vec<KeptTopic> = ids.into_iter().filter_map(|id| KeptTopic::read(disk, path, id).ok()?).collect();
        let largest = topics.iter().max_by_key(|topic| topic.bytes())?;
        let (name, _) = largest.logs.first()?.partition()?;
        let text = format!(
            "{} keeps {} bytes of deleted topics for an undelete (topics: {}, the largest: {name}); they go when their \
             time is over or the disk runs low on space",
            path.display(),
            topics.iter().map(KeptTopic::bytes).sum::<u64>(),
            topics.len(),
        );
        Some(DoctorFinding::ok("deleted", text))
    };
    config.log_dirs.iter().filter_map(finding).collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use host::SimDisk;
    use record::{Timestamp, Uuid};

    use super::*;

    #[test]
    fn the_bytes_of_kept_topics_are_reported() {
        let (disk, mut config) = (Disk::sim(SimDisk::new()), Config::default());
        config.log_dirs = vec!["/data".into()];
        let dir = LogDir::new(disk.clone(), "/data".into());
        for (name, bytes) in [("small-0", 2), ("large-0", 40)] {
            let (id, log) = (Uuid([bytes; 16]), Path::new("/data").join(name));
            disk.create_dir_all(&log).unwrap();
            assert_eq!(examine(&disk, &config).is_empty(), name == "small-0");
            disk.write_atomic(&log.join("00000000000000000000.log"), &vec![0; bytes.into()]).unwrap();
            let logs = vec![dir.describe_to_keep(name, id).unwrap()];
            dir.kept_logs().keep(vec![KeptTopic { id, since: Timestamp(0), until: Timestamp(1), logs }]).unwrap();
        }
        let text = &examine(&disk, &config)[0].text;
        assert!(text.contains("keeps 42 bytes") && text.contains("topics: 2, the largest: large"), "{text}");
    }
}
