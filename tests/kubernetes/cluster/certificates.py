"""Makes certificates with openssl."""

from pathlib import Path

from .machine import run


def issue(directory: Path, names: list[str]) -> None:
    """Writes tls.crt and tls.key for `names`, such as `DNS:host`. Creates the CA, ca.crt, if the directory has none."""
    directory.mkdir(exist_ok=True)
    new = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "365"]
    ca, ca_key = directory / "ca.crt", directory / "ca.key"
    if not ca.exists():
        run(*new, "-subj", "/CN=CA", "-addext", "keyUsage=keyCertSign", "-out", ca, "-keyout", ca_key)
    new += ["-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={','.join(names)}", "-subj", "/CN=test"]
    run(*new, "-CA", ca, "-CAkey", ca_key, "-out", directory / "tls.crt", "-keyout", directory / "tls.key")
