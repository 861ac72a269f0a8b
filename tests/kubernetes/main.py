"""Starts Kubernetes, and runs the scenarios or a command. `run` calls this as the first process of its namespaces."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import threading
import traceback

from cluster import control_plane, dns, kubelet, kubelet_server, machine, provider
from scenarios import lifecycle, secure, single, values
from scenarios.release import REPOSITORY, step

SCENARIOS = {"values": values.run, "lifecycle": lifecycle.run, "secure": secure.run, "single": single.run}


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/kubernetes/run")
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", help=", ".join(SCENARIOS))
    parser.add_argument("--shell", nargs=argparse.REMAINDER, help="run a shell or a command instead of the scenarios")
    arguments = parser.parse_args()
    if unknown := set(arguments.scenarios) - set(SCENARIOS):
        parser.error(f"no such scenario: {', '.join(unknown)}")
    if os.getpid() != 1:
        parser.error("this program changes mounts and routes, so only tests/kubernetes/run may start it")
    threading.excepthook = lambda failure: abort(failure.exc_value)
    try:
        start_kubernetes()
        if arguments.shell is not None:
            # Ctrl-C is for the command.
            signal.signal(signal.SIGINT, lambda *_: None)
            return subprocess.call(arguments.shell or ["bash"])
        for name in arguments.scenarios or SCENARIOS:
            step(f"--- {name}")
            SCENARIOS[name]()
    except Exception as error:
        abort(error)
    step("all scenarios passed")
    return 0


def start_kubernetes() -> None:
    machine.prepare()
    provider.connect_machines()
    control_plane.start()
    provider.start()
    dns.start()
    kubelet_server.start(kubelet.start())
    control_plane.wait_for_controllers()
    step(f"Kubernetes runs; logs are in {machine.LOGS}, volumes in {machine.VOLUMES}")


def abort(error: BaseException | None) -> None:
    """Keeps the logs and ends the run, from any thread. The kernel then ends all processes of the namespace."""
    try:
        traceback.print_exception(error)
        kept = REPOSITORY / "target/kubernetes"
        shutil.rmtree(kept, ignore_errors=True)
        shutil.copytree(machine.LOGS, kept)
        print(f"the logs are in {kept}", file=sys.stderr)
        subprocess.call(["kubectl", "get", "pods", "--all-namespaces", "--output=wide", "--request-timeout=10s"])
    finally:
        os._exit(1)


if __name__ == "__main__":
    sys.exit(main())
