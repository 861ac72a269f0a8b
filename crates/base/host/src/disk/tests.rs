//! Tests that a simulated filesystem behaves like a real one: the same calls return the same results and leave the same
//! contents.

use std::sync::Arc;

use proptest::prelude::*;
use tempfile::TempDir;

use super::*;
use crate::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};

/// The operating system's filesystem and a simulated one, each with an empty directory.
struct RealAndSimDisk {
    _temporary: TempDir,
    sides: [(Disk, PathBuf); 2],
}

impl RealAndSimDisk {
    fn new() -> RealAndSimDisk {
        let temporary = tempfile::tempdir().unwrap();
        let sim = Disk::sim(SimDisk::new());
        sim.create_dir_all(Path::new("/root")).unwrap();
        let sides = [(Disk::real(), temporary.path().to_owned()), (sim, PathBuf::from("/root"))];
        RealAndSimDisk { _temporary: temporary, sides }
    }

    /// Calls `of` for the real and for the simulated filesystem, checks that the results are equal, and returns the
    /// result.
    fn same<T: PartialEq + std::fmt::Debug>(&self, of: impl Fn(&Disk, &Path) -> T) -> T {
        let [real, sim] = self.sides.each_ref().map(|(disk, root)| of(disk, root));
        assert_eq!(sim, real, "the simulated disk (left) differs");
        real
    }
}

/// Replaces an I/O error by its number (`errno`), so that the results of two filesystems can be compared.
fn answer<T>(result: io::Result<T>) -> Result<T, Option<i32>> {
    result.map_err(|error| error.raw_os_error())
}

#[test]
fn each_way_to_open_a_file_accepts_or_rejects_the_same_paths() {
    use OpenMode::*;
    let both = RealAndSimDisk::new();
    both.same(|disk, root| disk.open(&root.join("there"), CreateNew).unwrap().write_all_at(b"abc", 0).unwrap());
    for (name, how, verdict) in [
        ("there", Read, Ok(3)),
        ("there", ReadWrite, Ok(3)),
        ("there", Create, Ok(3)),
        ("there", CreateNew, Err(libc::EEXIST)),
        ("missing", Read, Err(libc::ENOENT)),
        ("missing", ReadWrite, Err(libc::ENOENT)),
        ("new", Create, Ok(0)),
        ("newer", CreateNew, Ok(0)),
        ("no/parent", Create, Err(libc::ENOENT)),
        ("there/below", Create, Err(libc::ENOTDIR)),
    ] {
        let len = both.same(|disk, root| answer(disk.open(&root.join(name), how).and_then(|file| file.len())));
        assert_eq!(len, verdict.map_err(Some), "{name} {how:?}");
    }
}

#[test]
fn a_file_opened_for_reading_cannot_be_changed() {
    let both = RealAndSimDisk::new();
    both.same(|disk, root| disk.open(&root.join("f"), OpenMode::Create).map(drop).unwrap());
    let read_only = |disk: &Disk, root: &Path| disk.open(&root.join("f"), OpenMode::Read).unwrap();
    assert_eq!(both.same(|d, r| answer(read_only(d, r).write_all_at(b"x", 0))), Err(Some(libc::EBADF)));
    assert_eq!(both.same(|d, r| answer(read_only(d, r).set_len(4))), Err(Some(libc::EINVAL)));
}

#[test]
fn a_write_of_more_slices_than_one_call_accepts_is_complete() {
    let both = RealAndSimDisk::new();
    let parts: Vec<Vec<u8>> = (0..3 * SLICES_PER_CALL).map(|i| vec![i as u8; i % 4]).collect();
    let bytes = both.same(|disk, root| {
        let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
        disk.open(&root.join("f"), OpenMode::Create).unwrap().write_all_vectored_at(&mut slices, 5).unwrap();
        disk.read(&root.join("f")).unwrap()
    });
    assert_eq!(bytes, [vec![0; 5], parts.concat()].concat());
}

#[test]
fn short_and_interrupted_writes_and_reads_are_continued() {
    let sim = SimDisk::new();
    let file = Disk::sim(sim.clone()).open(Path::new("/f"), OpenMode::Create).unwrap();
    for kind in [DiskOperationKind::Write, DiskOperationKind::Read] {
        sim.inject(DiskFault::next(kind, InjectedDiskFailure::Short(3)).times(2));
        sim.inject(DiskFault::next(kind, InjectedDiskFailure::Interrupted));
    }
    let mut slices = [IoSlice::new(b"ab"), IoSlice::new(b""), IoSlice::new(b"cdefgh")];
    file.write_all_vectored_at(&mut slices, 1).unwrap();
    let mut buffer = [0xff; 9];
    file.read_exact_at(&mut buffer, 0).unwrap();
    assert_eq!(&buffer, b"\0abcdefgh");
    assert_eq!(sim.op_count(), 4, "one creation and three writes");
}

#[test]
fn reads_end_at_the_end_of_the_file() {
    let both = RealAndSimDisk::new();
    let file = |disk: &Disk, root: &Path| disk.open(&root.join("f"), OpenMode::Create).unwrap();
    both.same(|d, r| file(d, r).write_all_at(b"0123456789", 0).unwrap());
    for (position, read) in [(0, 4), (8, 2), (10, 0), (1 << 40, 0)] {
        assert_eq!(both.same(|d, r| answer(file(d, r).read_at(&mut [0; 4], position))), Ok(read), "at {position}");
    }
    let kind = both.same(|d, r| file(d, r).read_exact_at(&mut [0; 4], 7).unwrap_err().kind());
    assert_eq!(kind, io::ErrorKind::UnexpectedEof);
}

#[test]
fn allocating_ahead_keeps_the_length() {
    let both = RealAndSimDisk::new();
    let len = both.same(|disk, root| {
        let file = disk.open(&root.join("f"), OpenMode::Create).unwrap();
        file.write_all_at(b"abc", 0).unwrap();
        file.allocate_ahead(0, 1 << 20).unwrap();
        file.len().unwrap()
    });
    assert_eq!(len, 3);
}

#[test]
fn a_directory_is_locked_until_the_lock_is_dropped() {
    let both = RealAndSimDisk::new();
    both.same(|disk, root| {
        let held = disk.lock_dir(root).unwrap();
        assert_eq!(disk.lock_dir(root).unwrap_err().kind(), io::ErrorKind::WouldBlock);
        drop(held);
        disk.lock_dir(root).map(drop).unwrap();
    });
}

#[test]
fn a_removed_file_can_be_read_through_open_handles() {
    let both = RealAndSimDisk::new();
    both.same(|disk, root| {
        let file = Arc::new(disk.open(&root.join("f"), OpenMode::Create).unwrap());
        file.write_all_at(b"abc", 0).unwrap();
        disk.remove_file(&root.join("f")).unwrap();
        disk.open(&root.join("f"), OpenMode::CreateNew).unwrap().write_all_at(b"new", 0).unwrap();
        let mut buffer = [0; 3];
        file.read_exact_at(&mut buffer, 0).unwrap();
        assert_eq!(&buffer, b"abc");
    });
}

#[test]
fn write_atomic_replaces_what_was_there_and_any_leftover() {
    let both = RealAndSimDisk::new();
    let names = both.same(|disk, root| {
        let path = root.join("checkpoint");
        disk.open(&root.join("checkpoint.tmp"), OpenMode::Create).unwrap().write_all_at(&[7; 99], 0).unwrap();
        disk.write_atomic(&path, b"first").unwrap();
        assert_eq!(disk.read(&path).unwrap(), b"first");
        disk.write_atomic(&path, b"2nd").unwrap();
        assert_eq!(disk.read(&path).unwrap(), b"2nd");
        disk.read_dir(root).unwrap()
    });
    assert_eq!(names, [DirEntry { name: "checkpoint".into(), is_dir: false }]);
}

#[test]
fn a_private_file_can_be_opened_by_its_owner_only() {
    let both = RealAndSimDisk::new();
    both.same(|disk, root| {
        // An interrupted call may have left a file that others can open.
        disk.open(&root.join("key.tmp"), OpenMode::Create).unwrap().write_all_at(&[7; 99], 0).unwrap();
        disk.write_private(&root.join("key"), b"first").unwrap();
        disk.write_private(&root.join("key"), b"2nd").unwrap();
        assert_eq!(disk.read(&root.join("key")).unwrap(), b"2nd");
        assert!(!disk.exists(&root.join("key.tmp")).unwrap());
    });
    let mode = rustix::fs::stat(both.sides[0].1.join("key")).unwrap().st_mode;
    assert_eq!(mode & 0o777, 0o600);
}

#[test]
fn both_disks_report_their_free_space() {
    let both = RealAndSimDisk::new();
    both.same(|disk, root| {
        let (available, total) = (disk.available_bytes(root).unwrap(), disk.total_bytes(root).unwrap());
        assert!(0 < available && available <= total, "{available} of {total}");
    });
    assert_eq!(both.same(|disk, root| answer(disk.available_bytes(&root.join("no")))), Err(Some(libc::ENOENT)));
}

#[test]
fn only_a_real_file_has_a_descriptor() {
    let both = RealAndSimDisk::new();
    let [real, sim] = both.sides.each_ref().map(|(disk, root)| disk.open(&root.join("f"), OpenMode::Create).unwrap());
    assert!(real.fd().is_some());
    assert!(sim.fd().is_none());
}

#[derive(Clone, Debug)]
enum Step {
    CreateDir(PathBuf),
    Write(PathBuf, u64, usize),
    SetLen(PathBuf, u64),
    Rename(PathBuf, PathBuf),
    RemoveFile(PathBuf),
    RemoveDir(PathBuf),
    RemoveEmptyDir(PathBuf),
    Sync(PathBuf),
    SyncDir(PathBuf),
    WriteAtomic(PathBuf, usize),
}

impl Step {
    fn take(&self, disk: &Disk, root: &Path) -> io::Result<()> {
        let at = |path: &Path| root.join(path);
        match self {
            Step::CreateDir(path) => disk.create_dir_all(&at(path)),
            Step::Write(path, position, len) => {
                let bytes: Vec<u8> = (1..=*len).map(|i| i as u8).collect();
                disk.open(&at(path), OpenMode::Create)?.write_all_at(&bytes, *position)
            }
            Step::SetLen(path, len) => disk.open(&at(path), OpenMode::ReadWrite)?.set_len(*len),
            Step::Rename(from, to) => disk.rename(&at(from), &at(to)),
            Step::RemoveFile(path) => disk.remove_file(&at(path)),
            Step::RemoveDir(path) => disk.remove_dir_all(&at(path)),
            Step::RemoveEmptyDir(path) => disk.remove_dir(&at(path)),
            Step::Sync(path) => disk.open(&at(path), OpenMode::ReadWrite)?.sync_all(),
            Step::SyncDir(path) => disk.sync_dir(&at(path)),
            Step::WriteAtomic(path, len) => disk.write_atomic(&at(path), &vec![9; *len]),
        }
    }
}

/// Generates paths from a few names, so that the random steps of a test often use the same files.
fn path() -> impl Strategy<Value = PathBuf> {
    let name = || prop::sample::select(vec!["a", "b", "c"]);
    prop::collection::vec(name(), 1..4).prop_map(|names| names.iter().collect())
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => path().prop_map(Step::CreateDir),
        4 => (path(), 0..2000_u64, 0..1500_usize).prop_map(|(path, position, len)| Step::Write(path, position, len)),
        1 => (path(), 0..3000_u64).prop_map(|(path, len)| Step::SetLen(path, len)),
        4 => (path(), path()).prop_map(|(from, to)| Step::Rename(from, to)),
        1 => path().prop_map(Step::RemoveFile),
        1 => path().prop_map(Step::RemoveDir),
        1 => path().prop_map(Step::RemoveEmptyDir),
        1 => path().prop_map(Step::Sync),
        1 => path().prop_map(Step::SyncDir),
        1 => (path(), 0..100_usize).prop_map(|(path, len)| Step::WriteAtomic(path, len)),
    ]
}

/// Returns the relative paths of all files and directories below `dir`, with the contents of the files and `None` for
/// directories.
fn content(disk: &Disk, dir: &Path) -> Vec<(String, Option<Vec<u8>>)> {
    let mut found = Vec::new();
    for DirEntry { name, is_dir } in disk.read_dir(dir).unwrap() {
        let path = dir.join(&name);
        if is_dir {
            let below = content(disk, &path);
            found.push((name.clone(), None));
            found.extend(below.into_iter().map(|(rest, bytes)| (format!("{name}/{rest}"), bytes)));
        } else {
            let bytes = disk.read(&path).unwrap();
            assert_eq!(disk.metadata_len(&path).unwrap(), bytes.len() as u64);
            found.push((name, Some(bytes)));
        }
    }
    found
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn random_steps_have_the_same_results_on_both_disks(steps in prop::collection::vec(step(), 1..40)) {
        let both = RealAndSimDisk::new();
        for step in &steps {
            both.same(|disk, root| answer(step.take(disk, root))).ok();
            both.same(content);
        }
    }
}

#[test]
fn an_unknown_filesystem_is_never_synced_as_a_whole() {
    let error = Disk::real().open_filesystem(Path::new("/proc")).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::Unsupported);
}

#[test]
fn a_real_filesystem_is_synced_and_keeps_its_identity() {
    let dir = tempfile::tempdir().unwrap();
    let disk = Disk::real();
    match disk.open_filesystem(dir.path()) {
        Err(error) if error.kind() == io::ErrorKind::Unsupported => testkit::cannot_run(error),
        opened => opened.unwrap().sync().unwrap(),
    }
    let identity = disk.cache_identity(dir.path()).unwrap();
    assert_eq!(disk.cache_identity(dir.path()).unwrap(), identity);
    // The other mount has another identity, if it exists and the kernel numbers mounts.
    assert!(identity.is_none() || disk.cache_identity(Path::new("/proc")).unwrap() != identity);
}
