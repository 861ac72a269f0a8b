# shellcheck shell=bash
# The assertions that the three languages share. Each `check` runs in a copy of its folder, outside the checkout.
source "${REPOSITORY:?run tests/packages/applications/run}/tests/packages/checks.sh"

PATH=$PATH:/usr/sbin:/sbin
clusters=$(mktemp --directory --tmpdir="$PWD/..")

# Runs a command with no network but its own loopback, and with a proxy that is not there. Its clusters must be gone
# soon afterwards.
offline() { # COMMAND...
  local proxy=http://127.0.0.1:1 status=0 as_root=()
  ((EUID == 0)) || as_root=(--map-root-user)
  TMPDIR=$clusters http_proxy=$proxy HTTP_PROXY=$proxy no_proxy='' NO_PROXY='' NODE_USE_ENV_PROXY=1 \
    unshare --net "${as_root[@]}" sh -c 'ip link set lo up && exec "$@"' sh "$@" || status=$?
  wait_until nothing_is_left
  return "$status"
}

nothing_is_left() {
  # The variable marks the processes of this check, and a process that has ended has no variables.
  ! { grep --files-with-matches --no-messages --null-data --line-regexp "TMPDIR=$clusters" /proc/[0-9]*/environ ||
    true; } | grep . && ! compgen -G "$clusters/ottla-*"
}

# The command must start a cluster, print `started`, and end itself with SIGKILL.
cleans_up_after_kill() { # COMMAND...
  local status=0
  offline "$@" > killed.log || status=$?
  if ((status != 137)) || ! grep --quiet started killed.log; then fail "\`$*\` exited with $status: $(< killed.log)"; fi
}

is_the_command() { # PATH
  prints "ottla $VERSION" offline "$1" --version
  prints order-1 offline "$1" run --seed ../seed.json -- sh -c "'$1' consume orders -K | cut -d : -f 1"
  local status=0
  offline "$1" run -- sh -c 'exit 7' || status=$?
  ((status == 7)) || fail "$1 exited with $status, not with the code of its command"
}

# The command must start a cluster without options, clear its faults, stop it, and print its address.
takes_the_cluster_of_chaos() { # OTTLA COMMAND...
  # shellcheck disable=SC2016 # The shell that `ottla run` starts expands the script.
  local script='test "$("$@")" = "$OTTLA_BOOTSTRAP" && "$0" fault list --json | grep -q \"met\":0 && "$0" topic list'
  offline "$1" run --chaos 33 -- sh -c "$script" "$@" > /dev/null ||
    fail "\`${*:2}\` has not used the cluster of --chaos"
}
