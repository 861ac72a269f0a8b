//! An ext4 filesystem for one broker, in a file on a loop device. It can lose power and fill up.

use std::fs::File;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

/// A Perl program that calls `EXT4_IOC_SHUTDOWN` without writing the journal. All data that was not synced is lost, and
/// every later write fails.
const SHUTDOWN: &str = "sysopen(my $dir, $ARGV[0], 0200000) or die $!; my $how = pack('L', 2); $| = 1; print \"ready\\n\"; <STDIN>; \
     ioctl($dir, 0x8004587d, $how) or die $!;";

/// A mounted filesystem. Dropping it unmounts it and frees the loop device, even if the test fails.
pub struct LoopFilesystem {
    device: Option<String>,
    mounted: bool,
    /// The temporary directory with the image file and the mount point. It is removed after the filesystem is
    /// unmounted.
    home: TempDir,
}

impl LoopFilesystem {
    /// Creates and mounts a filesystem of `bytes` bytes. The error is the reason why this machine cannot do that.
    pub fn mount(bytes: u64) -> Result<LoopFilesystem, String> {
        if !rustix::process::geteuid().is_root() {
            return Err("only root can mount a filesystem".to_owned());
        }
        let home = tempfile::Builder::new().prefix("ottla-image-").tempdir().map_err(|error| error.to_string())?;
        let mut image = LoopFilesystem { device: None, mounted: false, home };
        let file = image.home.path().join("image");
        File::create(&file).and_then(|file| file.set_len(bytes)).map_err(|error| error.to_string())?;
        std::fs::create_dir(image.mount_point()).map_err(|error| error.to_string())?;
        run("perl", &["-e", "exit 0"])?;
        run("mkfs.ext4", &["-q", "-F", "-m", "0", "-E", "lazy_itable_init=1,lazy_journal_init=1", path(&file)])?;
        image.device = Some(run("losetup", &["--find", "--show", path(&file)])?.trim().to_owned());
        image.mount_again()?;
        Ok(image)
    }

    /// Returns the path of the directory where the filesystem is mounted.
    pub fn mount_point(&self) -> PathBuf {
        self.home.path().join("mnt")
    }

    /// Simulates a power failure of the filesystem. `note` is called directly before, so that the test can record the
    /// time. The broker may still run afterwards, but none of its writes reach the disk.
    pub fn cut_power(&self, note: impl FnOnce()) {
        let mut perl = Command::new("perl")
            .args(["-e", SHUTDOWN, path(&self.mount_point())])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("perl is there");
        // Perl starts before the time is noted, so that as little as possible lies between the note and the cut.
        let mut ready = [0; 6];
        perl.stdout.take().expect("piped").read_exact(&mut ready).expect("the filesystem is mounted");
        note();
        perl.stdin.take().expect("piped").write_all(b"now\n").expect("perl waits");
        assert!(perl.wait().expect("perl ends").success(), "the ioctl shuts ext4 down");
    }

    /// Unmounts and mounts the filesystem, which replays the journal as the next boot would. No process may have files
    /// open on it.
    pub fn reboot(&mut self) {
        self.unmount().expect("no file is open on the filesystem");
        // Another test's mount namespace may have a copy of the mount, and the next mount would then get the same
        // failed filesystem. Removing the mount point ends all copies.
        std::fs::remove_dir(self.mount_point()).and_then(|()| std::fs::create_dir(self.mount_point())).unwrap();
        self.mount_again().expect("the filesystem can be mounted again");
    }

    fn mount_again(&mut self) -> Result<(), String> {
        let device = self.device.clone().expect("a device was made");
        run("mount", &["-t", "ext4", &device, path(&self.mount_point())])?;
        self.mounted = true;
        Ok(())
    }

    fn unmount(&mut self) -> Result<(), String> {
        run("umount", &[path(&self.mount_point())])?;
        self.mounted = false;
        Ok(())
    }
}

impl Drop for LoopFilesystem {
    fn drop(&mut self) {
        if self.mounted && self.unmount().is_err() {
            let _ = run("umount", &["--lazy", path(&self.mount_point())]);
        }
        if let Some(device) = &self.device {
            let _ = run("losetup", &["--detach", device]);
        }
    }
}

fn path(path: &Path) -> &str {
    path.to_str().expect("paths of temporary files are UTF-8")
}

/// Runs a program and returns its stdout. The error contains its stderr.
fn run(program: &str, arguments: &[&str]) -> Result<String, String> {
    let Output { status, stdout, stderr } =
        Command::new(program).args(arguments).output().map_err(|error| format!("{program}: {error}"))?;
    if status.success() {
        Ok(String::from_utf8_lossy(&stdout).into_owned())
    } else {
        Err(format!("{program}: {}", String::from_utf8_lossy(&stderr).trim()))
    }
}
