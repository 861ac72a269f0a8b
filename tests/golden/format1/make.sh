#!/usr/bin/env bash
# Creates the golden directories of data format 1 anew, with the binary of 0.1.0: tests/golden/format1/make.sh
#
# Git needs its revision, and cargo builds it, which takes minutes. The topics, records, configs and groups are the same in each
# run, but ids and timestamps are not.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cd "$here/../../.."
rm -rf "$here/clean" "$here/killed"
OTTLA_UPGRADE_FROM=0.1.0 OTTLA_GOLDEN=$here \
  cargo test -p ottla --test e2e directories_of_an_earlier_revision_are_upgraded -- --nocapture
rm "$here"/{clean,killed}/stderr
du -sh --apparent-size "$here"
