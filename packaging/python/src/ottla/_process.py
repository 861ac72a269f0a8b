"""The process of a temporary cluster."""

import json
import os
import subprocess
import threading
from contextlib import suppress
from typing import Any

from ottla._binary import binary
from ottla._errors import OttlaError

STOP_SECONDS_MAX = 30


class Process:
    """A running `ottla serve --temporary`. `ready` has the fields of the line that it prints when it serves."""

    def __init__(self, arguments: list[str]) -> None:
        # The kernel closes the pipe to stdin even if this process is killed, and the broker then stops.
        command = [str(binary()), "serve", "--temporary", "--stop-with-stdin", "--faults", *arguments]
        self._child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self._is_starting = True
        self._start_log = bytearray()
        self._log_copier = threading.Thread(target=self._copy_log, name="ottla-log", daemon=True)
        self._log_copier.start()
        try:
            self.ready = self._wait_until_ready()
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        with self._child as child:
            # The end of stdin is not enough here, because a forked process may hold the pipe open.
            child.terminate()
            with suppress(subprocess.TimeoutExpired):
                child.wait(STOP_SECONDS_MAX)
            child.kill()
            self._log_copier.join()

    def _wait_until_ready(self) -> dict[str, Any]:
        assert self._child.stdout
        if line := self._child.stdout.readline():
            self._is_starting = False
            return dict(json.loads(line))
        self._log_copier.join()
        reason = self._start_log.decode(errors="replace").strip()
        raise OttlaError(f"Ottla did not start (exit code {self._child.wait()}): {reason}")

    def _copy_log(self) -> None:
        assert self._child.stderr
        for line in self._child.stderr:
            if self._is_starting:
                self._start_log += line
            # Not `sys.stderr`, which a test may replace and close at any time.
            with suppress(OSError):
                os.write(2, line)
