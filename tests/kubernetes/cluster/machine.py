"""The private machine on which everything runs: its directories, its network, and its processes."""

import ipaddress
import os
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

STATE = Path("/run/kubernetes")
LOGS = STATE / "logs"
VOLUMES = STATE / "volumes"
# The image's /usr: that of this machine, with the binary under test.
IMAGE_USR = STATE / "usr"
# Whether machines, pods and Services have addresses of IPv6 instead of IPv4. `run --ipv6` sets the variable.
IS_IPV6 = os.environ.get("CLUSTER_IP_VERSION") == "6"


def in_family(ipv4: str) -> str:
    """Returns the address, or ADDRESS/BITS, that stands for `ipv4` in this cluster."""
    if not IS_IPV6:
        return ipv4
    address, _, bits = ipv4.partition("/")
    return str(ipaddress.ip_address(f"fd00::{address}")) + (f"/{96 + int(bits)}" if bits else "")


def with_port(address: str, port: int) -> str:
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


# The address of the API server and of DNS, and the gateway of pods.
ADDRESS = in_family("10.0.0.1")
FAMILY = socket.AF_INET6 if IS_IPV6 else socket.AF_INET


def prepare() -> None:
    """Sets up the new namespaces. All state is in memory, so that none outlives them."""
    resolver = Path("/etc/resolv.conf").resolve()
    run("mount", "-n", "-t", "tmpfs", "-o", "size=16g,mode=755", "tmpfs", "/run")
    os.umask(0o022)
    layer = STATE / "layer"
    for directory in (LOGS, VOLUMES, IMAGE_USR, layer / "bin"):
        directory.mkdir(parents=True)
    shutil.copy(os.environ["OTTLA_BINARY"], layer / "bin/ottla")
    run("mount", "-t", "overlay", "-o", f"lowerdir={layer}:/usr", "overlay", IMAGE_USR)
    if IS_IPV6:
        # Otherwise each new address would be unusable for a second, while the kernel looks for a duplicate.
        Path("/proc/sys/net/ipv6/conf/default/accept_dad").write_text("0")
    ip("link set lo up", "link add name outside type bridge", f"address add {in_family('10.0.0.1/24')} dev outside")
    # The route leads nowhere, but a packet for a Service needs one before kube-proxy's rules see it.
    ip("link set outside up", f"route add {'::/0' if IS_IPV6 else 'default'} dev outside")
    Path("/proc/sys/net", "ipv6/conf/all/forwarding" if IS_IPV6 else "ipv4/ip_forward").write_text("1")
    (STATE / "resolv.conf").write_text(f"nameserver {ADDRESS}\nsearch cluster.local\n")
    if resolver.is_relative_to("/run"):
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.touch()
    run("mount", "--bind", STATE / "resolv.conf", resolver)
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("HELM_", "OTTLA_", "KUBE")):
            del os.environ[name]
    os.environ.update(PATH=f"{layer}/bin:{os.environ['PATH']}", KUBECONFIG=f"{STATE}/kubeconfig")
    os.environ.update(KUBECACHEDIR=f"{STATE}/cache", HELM_CACHE_HOME=f"{STATE}/cache")


def run(*command: str | Path, stdin: str = "") -> str:
    """Returns the output of a command that must succeed."""
    ended = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False, timeout=600)
    assert ended.returncode == 0, f"{' '.join(map(str, command))} failed:\n{ended.stdout}{ended.stderr}"
    return ended.stdout


def ip(*commands: str, namespace: str | None = None) -> None:
    run("ip", *(["-netns", namespace] if namespace else []), "-batch", "-", stdin="\n".join(commands) + "\n")


def in_background(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def wait_until(what: str, condition: Callable[[], object], seconds: float = 240) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"after {seconds} s, it is still not true that {what}"
        time.sleep(0.5)
