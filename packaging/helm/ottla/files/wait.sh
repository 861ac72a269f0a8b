#!/bin/sh
# Waits until Kubernetes may restart the pods, from the last one down. Usage: wait.sh REPLICAS [OPTION]...
set -u
replicas=$1
shift
cluster=$(ottla cluster --json "$@") || cluster=

# Prints the ids in a list of the cluster's description, lowest first. The image has no jq.
ids() {
  printf %s "$cluster" | grep -Eo "\"$1\":\[(\{[^}]*\},?)*" | grep -o '"id":[0-9]*' | cut -d: -f2 | sort -n
}

# A wrong value stops an upgrade at the last pod. The repair begins there too, and must not wait for it.
only_last_are_down() {
  first_down=$(ids down | head -n 1)
  running=$(ids brokers)
  [ -n "$first_down" ] && [ -n "$running" ] || return 1
  for id in $running; do
    [ "$id" -lt "$first_down" ] || [ "$id" -ge "$replicas" ] || return 1
  done
}

if only_last_are_down; then
  echo "node $first_down is down, but no other pod restarts before it is back or drained"
else
  exec ottla cluster wait --allow-outage --timeout=4m "$@"
fi
