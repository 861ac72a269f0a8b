# shellcheck shell=bash
# shellcheck disable=SC2034 # The examples use the variables.
# Creates the things that the examples of `--help` name. help_examples.rs runs these functions.

# Creates the files, topics and groups that each example gets a copy of.
create_all() {
  mkdir -p bin docs/reference backups etc/bash_completion.d .config/fish/completions usr/local/share/man/man1
  ln -s "$BINARY" bin/ottla
  for program in bin/pytest bin/go bin/mvn bin/systemctl; do
    printf '#!/bin/sh\n' > $program
  done
  printf '#!/bin/sh\ncat; echo\n' > work.sh
  chmod +x work.sh bin/{pytest,go,mvn,systemctl}
  echo a-long-password | tee FILE alice.txt admin.txt > password.txt
  echo 'order-17:paid' > orders.txt
  printf 'order-17\tpaid\n' > orders.tsv
  echo '{"total":12}' > orders.jsonl
  echo '{"topic":"orders","value":"paid"}' > seed.json
  echo orders,0,5 > offsets.csv
  echo num.partitions=3 > server.properties
  echo '"string"' > greeting.avsc
  echo '{"type":"object"}' > order.json
  echo 'syntax = "proto3"; message Address {}' > address.proto
  echo 'syntax = "proto3"; import "shop/address.proto"; message Order { Address to = 1; }' > order.proto
  ottla schema register address address.proto
  for n in {1..16}; do
    echo '{"type":"record","name":"Order","fields":[{"name":"total","type":"long","default":'"$n"'}]}' > order.avsc
    ottla schema register orders-value order.avsc
  done
  ottla topic create orders --partitions 4
  ottla topic create copy --partitions 4
  ottla topic create dlq.jobs --config errors.deadletterqueue.group.enable=true
  printf '{"total":%s}\n' {1..1200} | ottla produce orders --partition 0 --encode
  seq 1010 | ottla produce greetings
  for topic in jobs readings payments scratch personal-data; do
    echo one | ottla produce $topic
  done
  for group in readers writers; do
    ottla group reset $group --topic orders --topic greetings --to-earliest --execute
  done
  ottla config alter --group workers --set errors.deadletterqueue.topic.name=dlq.jobs
  ottla group reset workers --type share --topic jobs --to-earliest --execute
  ottla user add alice < password.txt
  ottla user add bob < password.txt
  ottla quota set --user alice producer_byte_rate=1000000
  ottla quota set --ip '*' connection_creation_rate=10000
  ottla backup backups/kafka
}

# Runs a command in the background, and waits for its first line.
start() {
  local lines
  exec {lines}< <(OTTLA_LOG=error exec "$@")
  read -r -u "$lines"
}

# Starts another cluster with these options, which the example then uses.
start_other() {
  start ottla serve --data other --listen "$FREE_3" "$@"
  OTTLA_BOOTSTRAP=$FREE_3
}

start_other_with_acls() {
  start_other --set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
    --set super.users=User:ANONYMOUS
  ottla acl add --user alice --do write --topic orders
  ottla acl add --user bob --do read --topic orders --group readers
  ottla acl add --user etl --do read --topic staging- --prefix
  ottla acl add --user mallory --deny --do all --topic '*'
}

# Starts another cluster, which knows the prepared one as `old`.
start_standby() {
  echo "bootstrap.servers=$OTTLA_BOOTSTRAP" > old.properties
  start_other --set "ottla.link.profiles.dir=$PWD" --set offsets.topic.num.partitions=1
}

delete_mirrored() { # TOPIC
  local source
  source=$(cut -d = -f 2 old.properties)
  ottla --bootstrap "$source" topic create "$1" --if-not-exists
  ottla link alter old --topics "$1"
  ottla link wait old
  ottla --bootstrap "$source" topic delete "$1"
  until ottla link status old | grep stopped; do sleep 0.1; done
}

start_two_more_nodes() {
  start ottla serve --data second --listen "$FREE_2" --join "$OTTLA_BOOTSTRAP"
  start ottla serve --data third --listen "$FREE_4" --join "$OTTLA_BOOTSTRAP"
  # A node can be ready before the others know that.
  until ottla cluster --json | command jq -e '[.brokers[] | select(.state == "running")] | length == 3'; do
    sleep 0.1
  done
}

# Starts a temporary cluster with faults, and with the topic and the group of the examples.
start_with_faults() {
  local lines ready
  exec {lines}< <(OTTLA_LOG=error exec ottla serve --temporary --faults --nodes 3)
  read -r -u "$lines" ready
  OTTLA_BOOTSTRAP=$(jq -r .bootstrap <<< "$ready")
  OTTLA_FAULTS=$(jq -r .faults <<< "$ready")
  export OTTLA_FAULTS
  ottla topic create orders --partitions 2
  # Refused if node 1 leads already.
  ottla fault move-leader orders --partition 1 --node 1 || true
  echo one | ottla produce orders
  if [[ $1 == *rebalance* ]]; then start ottla consume orders --group billing --follow; fi
  if [[ $1 == *start-node* ]]; then ottla fault stop-node 2; fi
}

# Brings about the state that the example $1 needs.
prepare() {
  case $1 in
    'ottla fault'*) start_with_faults "$1" ;;
    *production.yaml*) echo 'topics: [{name: invoices, replication_factor: 3}]' > production.yaml ;;
    *'ottla acl'*) start_other_with_acls ;;
    *'ottla link create'*) start_standby ;;
    *'ottla link'*)
      start_standby
      if [[ $1 == *resync* ]]; then ottla topic create orders; fi
      ottla link create old --topics orders --checkpoint-interval 200ms
      if [[ $1 == *acknowledge* ]]; then delete_mirrored scratch; fi
      if [[ $1 == *delete* ]]; then ottla link failover old --yes; fi ;;
    *'ottla apply'*'--check'*) ottla export > cluster.yaml ;;
    *'ottla apply'*) echo 'topics: [{name: invoices, partitions: 6}]' > cluster.yaml ;;
    *'--unset log.retention.ms'*) ottla config alter --broker-defaults --set log.retention.ms=86400000 ;;
    *'--type consumer'*) start ottla consume jobs --group new --follow --protocol consumer ;;
    *'cluster recover'*)
      mkdir -p var/lib
      cp -r ottla-data var/lib/ottla ;;
    *'topic create'*) start_other ;;
    *'topic delete-key'* | *'ottla erase'* | *--latest*)
      ottla topic create customers --config cleanup.policy=compact
      printf 'cust-17:gold\n\0\0\0\0\0\0\0*:silver\n' | ottla produce customers -K ;;
    *'topic undelete'* | *'topic discard'*)
      TOPIC_ID=$(ottla topic describe orders --json | jq -r .id)
      ottla topic delete greetings orders ;;
    *'ottla tier'*)
      start_other --set remote.log.manager.task.interval.ms=100
      ottla topic create orders --config remote.storage.enable=true --config local.retention.ms=1
      echo one | ottla produce orders
      until [[ $(ottla tier status --json) == *'"earliest_local":1'* ]]; do sleep 0.1; done ;;
    *'topic adopt'*)
      start_other
      kill $!
      wait $!
      cp -r ottla-data/orders-? other
      start_other ;;
    *'topic replicas 3'*) start_two_more_nodes ;;
    *'cluster drain'* | *'cluster wait'* | *'cluster remove'*)
      start_other
      start_two_more_nodes
      ottla cluster wait ;;
    *'register orders-value order.'[pj]*) ottla schema compatibility orders-value --set NONE ;;
    *'schema compatibility'*--unset) ottla schema compatibility orders-value --set FULL ;;
    *'schema mode'*--unset) ottla schema mode orders-value --set READONLY ;;
    *'schema import'*)
      REGISTRY=$FREE_4
      start_other --console "$REGISTRY"
      ottla schema mode --set IMPORT ;;
    *registry.example*)
      REGISTRY=$FREE_4
      start_other --console "$REGISTRY"
      ottla schema register orders-value order.avsc ;;
    *'group describe'* | *'group explain'* | *remove-member*)
      start ottla consume jobs --group readers --follow --instance-id reader-3 ;;
    *'--from end'* | *'ottla top '* | *'ottla clients'*)
      while echo more; do sleep 0.1; done | ottla produce greetings & ;;
    *'--skip 0:17'*)
      seq 17 | ottla produce jobs
      ottla consume jobs --queue workers --ack reject --max 18
      until [[ $(ottla consume dlq.jobs --json | wc -l) == 18 ]]; do sleep 0.1; done ;;
    *--chaos*) echo 'echo one | ottla produce greetings' >> bin/mvn ;;
    # A copy beside the original has the schemas of its cluster.
    *'ottla restore'*' --to '*) ;;
    *'ottla restore'*) start_other ;;
    *'ottla health'*)
      export OTTLA_METRICS=$FREE_4
      start_other ;;
    *'ottla cert'*)
      ottla cert authority --data ottla-data
      ottla cert authority --data var/lib/ottla ;;
    *ca.pem* | *node.pem*)
      start_other --tls --tls-anyone
      ottla cert node --data other
      cp other/tls/ca.pem . ;;
    *fullchain.pem*)
      start ottla serve --data other --listen "$FREE_3" --tls
      tee fullchain.pem > privkey.pem < other/tls/server.pem ;;
    *'topic list --as alice'*) start_other --login --as alice --password-file FILE ;;
    *'user add'*'--as admin'*) start_other --login --as admin --password-file admin.txt ;;
    *client.properties*) echo "bootstrap.servers=$OTTLA_BOOTSTRAP" > client.properties ;;
    *--profile* | *'profile list'* | *'profile remove'*)
      ottla profile add staging
      ottla profile add production ;;
    *fpath*) fpath=(. .) ;;
  esac
  case $1 in
    *'cluster remove'*)
      kill $!
      until [[ $(ottla cluster) == *down* ]]; do sleep 0.1; done ;;
    *'ottla doctor --store'*) ;;
    # The broker of the test has the default directory.
    *'ottla serve'* | *'ottla doctor'*)
      mkdir empty
      find . -maxdepth 1 -type f -exec cp {} empty \;
      cd empty || exit ;;
  esac
}

# Runs jq, but fails if its filter names a field that the input lacks, or has at another place.
jq() {
  local input field
  if [[ $EXAMPLE == *'ottla top '* ]]; then input=$(head -n 1); else input=$(cat); fi
  # shellcheck disable=SC2013 # The name of a field has no space.
  for field in $(grep -oE '\.[a-z_]+' <<< "${*: -1}"); do
    if [[ $input != *"\"${field#.}\":"* ]]; then
      echo "the output has no field $field: ${input:0:500}" >&2
      return 1
    fi
  done
  input=$(command jq "$@" <<< "$input")
  if [[ $(sort -u <<< "$input") == null ]]; then
    echo 'jq prints only null' >&2
    return 1
  fi
  echo "$input"
}
