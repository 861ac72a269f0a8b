#!/bin/sh
# Creates `backup` and `data` anew. The argument is the binary of Ottla 0.16.0.
set -eu
ottla=$(realpath "$1")
cd "$(dirname "$0")"
rm -rf backup data
address=127.0.0.1:19516
"$ottla" serve --data data --console off --set "listeners=PLAINTEXT://$address" --set log.retention.ms=-1 \
    --set offsets.topic.num.partitions=1 --set group.initial.rebalance.delay.ms=0 &
node=$!
trap 'kill -INT $node; wait $node' EXIT
run() { "$ottla" "$@" --bootstrap "$address"; }
for _ in $(seq 100); do run topic list && break; sleep 0.2; done

run topic create orders --partitions 1
run topic create gone --partitions 1
printf 'one\ntwo\n' | run produce orders
echo lost | run produce gone
run quota set --client-id reports consumer_byte_rate=1000000
run backup ./backup
run consume orders --group readers
echo three | run produce orders
run topic delete gone
run backup ./backup
