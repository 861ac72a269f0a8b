#!/usr/bin/env python3
"""Prints the list of the third-party code in the binary for this machine, and the texts of its licences.

The texts come from all directories of each crate, so they include those of bundled code, such as the C libraries AWS-LC
and Zstandard. Code that is copied into `crates/`, such as a script for the console, needs its licence file beside it.
This script needs only Cargo and Python, so that it also runs in the build stage of the image.
"""

from __future__ import annotations

import html
import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parent.parent
LICENSE_FILE = re.compile(r"(^|\.)(licen[cs]e|copying|copyright|notice|unlicense)(?!.*\.rs$)", re.IGNORECASE)
STANDARD_TEXTS = {"Apache-2.0": REPOSITORY / "LICENSE", "MIT": REPOSITORY / "packaging/licenses/MIT.txt"}
INTRODUCTION = """Third-party code in Ottla

The binary contains the components below. Their licences follow the list, with those of the code that they bundle.
Where a component offers a choice, all its texts are here, and Ottla uses it under a permissive one.
"""


@dataclass(frozen=True)
class Component:
    """A crate or library in the binary. `texts` has its licences and notices, by the names of their files."""

    name: str
    license: str
    texts: dict[str, str]


def main() -> None:
    components = [*map(component_of, linked_crates()), standard_library()]
    if copied := license_files(REPOSITORY / "crates"):
        components.append(Component("Code copied into Ottla", "see the texts", copied))
    sys.stdout.buffer.write(document(components).encode())


def linked_crates() -> list[dict[str, Any]]:
    """Returns Cargo's metadata of the third-party crates in the binary."""
    # `cargo metadata` alone would add the crates of features that only tests enable.
    tree = output_of("cargo tree --locked --package ottla --edges normal,no-proc-macro --prefix none --color never")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    host = output_of("rustc --print host-tuple")
    crates = json.loads(output_of(f"cargo metadata --locked --format-version 1 --filter-platform {host}"))["packages"]
    return [crate for crate in crates if crate["source"] and (crate["name"], f"v{crate['version']}") in linked]


def component_of(crate: dict[str, Any]) -> Component:
    name, expression = f"{crate['name']} {crate['version']}", crate["license"] or "see the texts"
    texts = license_files(Path(crate["manifest_path"]).parent)
    authors = ", ".join(crate["authors"]) or f"the authors of {crate['name']}"
    return Component(name, expression, texts or standard_text(name, expression, authors))


def license_files(directory: Path) -> dict[str, str]:
    paths = sorted(path for path in directory.rglob("*") if LICENSE_FILE.search(path.name) and path.is_file())
    return {str(path.relative_to(directory)): path.read_text("utf-8-sig", "replace") for path in paths}


def standard_text(name: str, expression: str, authors: str) -> dict[str, str]:
    """Returns the text for a component that is published without one. Exits if its licence has no text here."""
    for choice, path in STANDARD_TEXTS.items():
        if " AND " not in expression and choice in re.split(" OR |/", expression):
            return {f"{choice}, copyright {authors}": path.read_text("utf-8")}
    sys.exit(f"error: {name} has no licence file; add the text of '{expression}' to STANDARD_TEXTS in {__file__}")


def standard_library() -> Component:
    name, expression = "The Rust standard library", "MIT OR Apache-2.0"
    texts = standard_text(name, expression, "The Rust Project Developers")
    # The toolchains of rustup have this page, but those of some distributions don't.
    notices = Path(output_of("rustc --print sysroot"), "share/doc/rust/COPYRIGHT-library.html")
    if notices.exists():
        text = html.unescape(re.sub("<[^>]*>", "", notices.read_text("utf-8")))
        texts[notices.name] = re.sub(r"\n\s*\n", "\n\n", text)
    return Component(name, expression, texts)


def document(components: list[Component]) -> str:
    """Returns the list of the components, and each distinct text once, below the components that have it."""
    owners: dict[str, list[str]] = {}
    for component in components:
        for file, text in component.texts.items():
            owners.setdefault(text.strip("\n"), []).append(f"{component.name}: {file}")
    lines = [INTRODUCTION, *(f"{component.name:<40} {component.license}" for component in components)]
    for text, names in owners.items():
        lines += ["", "=" * 80, *names, "=" * 80, "", text]
    return "\n".join(lines) + "\n"


def output_of(command: str) -> str:
    result = subprocess.run(command.split(), cwd=REPOSITORY, stdout=subprocess.PIPE, encoding="utf-8", check=False)
    if result.returncode:
        sys.exit(f"error: `{command}` failed")
    return result.stdout.strip()


if __name__ == "__main__":
    main()
