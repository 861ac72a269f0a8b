# shellcheck shell=bash
# The assertions of the tests of the packages.

fail() {
  echo "FAILED: $1" >&2
  exit 1
}

prints() { # EXPECTED COMMAND...
  local output
  output=$("${@:2}") || fail "\`${*:2}\` exited with $?"
  [[ $output == "$1" ]] || fail "\`${*:2}\` printed '$output', not '$1'"
}

refuses() { # REASON COMMAND...
  local output
  if output=$("${@:2}" 2>&1); then fail "\`${*:2}\` succeeded"; fi
  [[ $output == *"$1"* ]] || fail "\`${*:2}\` printed '$output', not '$1'"
}

wait_until() { # COMMAND...
  local deadline=$((SECONDS + 120)) output
  until output=$("$@" 2>&1); do
    ((SECONDS < deadline)) || fail "\`$*\` still fails: $output"
    sleep 0.2
  done
}
