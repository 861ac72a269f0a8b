# shellcheck shell=bash
# Creates the things that the rows of table.txt name. table.rs runs these functions.

# Runs a command as a user who may do everything with the names that begin with `open`, and nothing else.
half() {
  OTTLA_USER=half ottla "$@"
}

# Runs a command at the source of the links.
at_source() {
  env -u OTTLA_USER ottla --bootstrap "$SOURCE" "$@"
}

# Runs a command at a new cluster without an authorizer.
without_acls() {
  ottla run -- ottla "$@"
}

create_all() {
  create_topics
  create_groups
  create_access
  create_files
  create_links
  ottla backup copy
  ottla topic create later
}

create_topics() {
  ottla topic create open --config cleanup.policy=compact
  ottla topic create secret --config cleanup.policy=compact
  ottla topic create plain
  for topic in open secret plain; do
    echo k:v | ottla produce $topic -K
  done
  ottla topic create secret-gone
  ottla topic create twice
  ottla topic delete secret-gone twice
  ottla topic create twice
  ottla topic delete twice
  echo '"string"' | tee text.avsc | ottla schema register secret-value -
  ottla schema register frozen-value text.avsc
  ottla schema mode frozen-value --set READONLY
  echo '"int"' > number.avsc
}

create_groups() {
  for group in open secret; do
    ottla group reset $group --topic open --topic secret --to-earliest --execute
  done
  ottla group reset secret-queue --type share --topic secret --to-earliest --execute
}

create_access() {
  ottla user add half <<< "$OTTLA_PASSWORD"
  ottla acl add --user half --do all --topic open --group open --transactional-id open --prefix
  ottla acl add --user '*' --do describe --topic pl --prefix
  ottla quota set --user half producer_byte_rate=10MB
}

create_files() {
  echo 'topics: [{name: open}, {name: secret, configs: {segment.ms: 1d}}]' > both.yaml
  echo 'owns: [{topic: "open,secret"}]' > owns-nothing.yaml
  echo '{owns: [{topic: plain}], topics: [{name: plain}]}' > plain.yaml
  printf 'topic,partition,lag\nopen,0,1\n' > lags.csv
  mkdir empty
  ottla profile add known
}

# The link `old` runs, and matches a topic that the source hides. The link `ended` has failed over.
create_links() {
  echo "bootstrap.servers=$SOURCE" | tee old.properties > ended.properties
  for topic in mirrored mirrored-secret former; do
    at_source topic create $topic
  done
  at_source acl add --user somebody --do read --topic mirrored-secret
  ottla link create ended --topics former --schemas=false --checkpoint-interval 200ms
  ottla link wait ended
  ottla link failover ended --yes
  ottla link create old --topics 'mirrored.*' --schemas=false --checkpoint-interval 200ms
  ottla link wait old
}

# Prints all that a refused command must leave as it is.
state() {
  ottla export
  ottla topic describe --json | grep -o '"name":"[^"]*"\|"earliest":[0-9]*\|"latest":[0-9]*'
  ottla topic list --deleted --json | grep -o '"id":"[^"]*"'
  ottla group lag --trend 0s
  ottla schema list
  ottla link list --json | grep -o '"state":"[a-z_]*"'
}
