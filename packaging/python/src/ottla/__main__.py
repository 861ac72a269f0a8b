"""Runs the binary as `python -m ottla`."""

from ottla._binary import main

main()
