#!/usr/bin/env -S python3 -B
"""Runs the commands that the manual shows, and compares their output with the page.

Without arguments, it runs all pages of docs/start and docs/guides that have `console` blocks. OTTLA_BINARY names the
program to test; the default is target/debug/ottla.

The blocks of a page run in order, in one bash, on a private machine made of Linux namespaces. The working directory and
HOME are /home/alice, the host name is `node1`, and 10.0.0.1 to 10.0.0.9 (`node1` to `node9`) are local addresses.
/home/alice, /var/lib/ottla, /etc/ottla, /mnt and /tmp are empty. $REPOSITORY is this repository, read-only.

In a `console` block:
  $ COMMAND      is continued by a final `\\`, `|` or `&&`, by an open quote, or by a here-document. The next lines are
                 its whole output, stdout and stderr. Its exit code must be 0.
  $ COMMAND &    runs in the background. The test waits for the lines shown, and ignores the others. `kill %1` and
                 `wait %1` work; after `kill -9`, bash may have forgotten the job before `wait`.
  ...            matches anything within a line. A line of only `...` matches any number of lines.
Runs of blanks are equal, and empty lines don't count. Dates, times, durations, ids and the version after `ottla` match
any value of the same shape.

Comments:
  <!-- test: until -->      repeats each command of the next block until it passes
  <!-- test: fails -->      expects a non-zero exit code from each command of the next block; `until fails` does both
  <!-- setup: COMMANDS -->  runs hidden commands, on one or several lines; each must succeed. setup.sh defines
                            `start_broker [OPTIONS]` (job %1), `start_cluster [OPTIONS]` (jobs %1 to %3),
                            `await_brokers COUNT` and `use_duckdb`.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import machine
import page
import shell

REPOSITORY = Path(__file__).resolve().parents[2]


def main() -> int:
    arguments = parse_arguments()
    binary = Path(os.environ.get("OTTLA_BINARY", REPOSITORY / "target/debug/ottla")).resolve()
    if not binary.is_file():
        sys.exit(f"{binary} is missing: run `cargo build`, or set OTTLA_BINARY")
    if arguments.inside:
        return run_inside(arguments, binary)
    chosen = [path for path in arguments.pages or default_pages() if path not in arguments.skip]
    pages = [path for path in chosen if page.is_testable(path.read_text("utf-8"))]
    if not pages:
        sys.exit("no page has a `console` block")
    passed = [run_page(path, arguments) for path in pages]
    print(f"{sum(passed)} of {len(pages)} pages passed")
    return 0 if all(passed) else 1


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pages", nargs="*", type=Path, metavar="PAGE")
    parser.add_argument("--skip", action="append", default=[], type=Path, metavar="PAGE", help="leave out this page")
    parser.add_argument("--timeout", type=float, default=60, metavar="SECONDS", help="deadline of each command")
    parser.add_argument("--keep-going", action="store_true", help="continue a page after a mismatch")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    return parser.parse_args()


def default_pages() -> list[Path]:
    folders = [Path(os.path.relpath(REPOSITORY / "docs" / name)) for name in ("start", "guides")]
    return [path for folder in folders for path in sorted(folder.glob("*.md"))]


def run_page(path: Path, arguments: argparse.Namespace) -> bool:
    """Runs this program again for one page, in new namespaces. Returns whether the page passed."""
    start = time.monotonic()
    options = [f"--timeout={arguments.timeout}", *(["--keep-going"] if arguments.keep_going else [])]
    with tempfile.TemporaryDirectory(prefix="ottla-manual-") as scratch:
        command = [*machine.UNSHARE, sys.executable, "-B", __file__, "--inside", scratch, *options, path]
        passed = subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode == 0
    print(f"{'ok' if passed else 'FAILED'} {path} ({time.monotonic() - start:.1f} s)", flush=True)
    return passed


def run_inside(arguments: argparse.Namespace, binary: Path) -> int:
    [path] = arguments.pages
    try:
        steps = page.parse(path.read_text("utf-8"))
    except page.PageError as error:
        sys.exit(f"{path}:{error}")
    environment = machine.prepare(arguments.inside, binary, REPOSITORY)
    bash = shell.Shell(machine.SCRATCH, environment, arguments.timeout)
    status = 0
    for step in steps:
        if failure := bash.check(step):
            status = 1
            print(f"{path}:{step.line}: {failure.reason}\n$ {step.command}")
            print("--- expected", *step.expected, "--- real", failure.output.rstrip(), "---", sep="\n", flush=True)
            if failure.is_fatal or not arguments.keep_going:
                break
    return status


if __name__ == "__main__":
    sys.exit(main())
