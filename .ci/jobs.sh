# shellcheck shell=bash
# Background jobs, for .ci/run and tests/extended. The script that reads this file calls `end_jobs` when it exits.

job_logs=$(mktemp -d)
declare -A job_pids=()

# Starts a command in the background. Its output goes to the file $job_logs/NAME.
begin() { # NAME COMMAND...
  local name=$1
  shift
  : > "$job_logs/$name"
  # Job control gives the command a process group, so that a failure elsewhere can end all of it.
  set -m
  "$@" < /dev/null >> "$job_logs/$name" 2>&1 &
  job_pids[$name]=$!
  set +m
}

# Prints all output of a job until it ends, and returns its status.
await() { # NAME
  local status=0
  tail --lines +1 --follow --pid "${job_pids[$1]}" "$job_logs/$1"
  wait "${job_pids[$1]}" || status=$?
  unset "job_pids[$1]"
  return "$status"
}

# Ends the jobs that nobody has awaited.
end_jobs() {
  local pid
  for pid in "${job_pids[@]}"; do kill -- "-$pid" 2> /dev/null || true; done
  rm -rf "$job_logs"
}

# Without these, an interrupt would leave the status 0 to the trap for the exit.
trap 'exit 130' INT
trap 'exit 143' TERM
