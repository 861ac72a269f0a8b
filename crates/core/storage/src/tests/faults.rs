//! Tests of a log on a disk that crashes, fails, fills up, or has damaged or missing files.

mod corrupt_files;
mod crash_points;
mod damaged_ends;
mod full_disk;
mod io_errors;
mod lost_writes;
mod missing_segments;
mod random_scripts;
