"""The binary in this wheel, and the command `ottla` that runs it."""

import os
import signal
import sys
from pathlib import Path
from typing import NoReturn

from ottla._errors import OttlaError


def binary() -> Path:
    path = Path(__file__).parent / "bin" / "ottla"
    if not path.exists():
        raise OttlaError(
            "Ottla needs Linux with glibc, and the wheel for the machine's processor; this wheel has no binary. "
            "On other systems, run Ottla's container image, for example with Testcontainers."
        )
    return path


def main() -> NoReturn:
    """Replaces this process with the binary, which so gets the signals and sets the exit code."""
    try:
        path = binary()
    except OttlaError as error:
        sys.exit(f"error: {error}")
    # Python ignores these signals, and the command of `ottla run` would inherit that.
    for ignored in signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(ignored, signal.SIG_DFL)
    os.execv(path, ["ottla", *sys.argv[1:]])
