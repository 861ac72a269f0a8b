# shellcheck shell=bash
# Functions for the `setup:` comments of the manual. run.py sets the deadline for their waits.

# Starts `ottla serve` as a job, and waits until it is ready.
start_broker() { # [OPTION]...
  local log
  log=$(mktemp)
  ottla serve "$@" &> "$log" &
  await_ready $! "$log"
}

# Starts the nodes 1 to 3 as three jobs, at 127.0.0.1:9092 to 9094, with their data in `one`, `two` and `three`.
start_cluster() { # [OPTION]...
  local names=([1]=one two three) pids=() logs id
  logs=$(mktemp -d)
  for id in 1 2 3; do
    ottla serve --data "${names[id]}" --listen "127.0.0.1:$((9091 + id))" --set "node.id=$id" \
      --join 127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094 "$@" &> "$logs/$id" &
    pids[id]=$!
  done
  for id in 1 2 3; do
    await_ready "${pids[id]}" "$logs/$id" || return
  done
  await_brokers 3
}

# Waits until the cluster lists this many running brokers. A node can be ready before the others know that.
await_brokers() { # COUNT
  until (($(ottla cluster --json | grep -o '"state":"running"' | wc -l) == $1)); do
    sleep 0.05
  done
}

# Puts the DuckDB of tests/foreign/setup.sh on the PATH. The wheel's launcher names its Python by a path that a page's
# machine may hide, so this takes the binary itself.
use_duckdb() {
  local binary=("$REPOSITORY"/target/foreign/duckdb/lib/python*/site-packages/duckdb_cli/duckdb)
  [[ -x ${binary[0]} ]] || { echo "DuckDB is missing: run tests/foreign/setup.sh" && return 1; }
  PATH=${binary[0]%/*}:$PATH
}

await_ready() { # PID LOG
  until grep -qs ' ready on ' "$2"; do
    kill -0 "$1" || { cat "$2" && return 1; }
    sleep 0.05
  done
}
