# shellcheck shell=bash
# The story of teams.rs. `ottla` acts as the operator. `topics` and `producer` are Kafka's tools.

# Runs a command, whose output must have the text in the first argument.
says() {
  local said
  said=$("${@:2}" 2>&1) || true
  [[ $said == *"$1"* ]] || { echo "expected '$1' from '${*:2}', but got: $said" >&2 && exit 1; }
}
as_shop() { "$@" --bootstrap-server "$OTTLA_BOOTSTRAP" --command-config shop.properties; }
# Runs a statement of Python, in which `admin` and `producer` belong to the team billing.
as_billing() {
  "$PYTHON" -c "
import os
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
login = {'bootstrap.servers': os.environ['OTTLA_BOOTSTRAP'], 'security.protocol': 'SASL_PLAINTEXT',
         'sasl.mechanism': 'SCRAM-SHA-512', 'sasl.username': 'billing', 'sasl.password': os.environ['PASSWORD']}
admin, producer = AdminClient(login), Producer(login | {'on_delivery': lambda error, _: print(error or 'stored')})
$1
producer.flush()"
}

export PASSWORD=the-password-of-a-team
cat > shop.properties << EOF
security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="$PASSWORD";
EOF
cat > platform.yaml << 'EOF'
owns: [{user: [shop, billing]}]
users:
  - {name: shop, password: {env: PASSWORD}}
  - {name: billing, password: {env: PASSWORD}}
acls:
  - {user: shop, topic: shop-, prefix: true, operations: all}
  - {user: billing, topic: billing-, prefix: true, operations: all}
  - {user: billing, topic: shop-customers, operations: write}
rules:
  - {name: replicas, check: topic.replication_factor >= 3, message: a topic needs three replicas}
  - {name: partitions, check: topic.partitions <= 6 || user == "shop", message: only the shop may have many partitions}
EOF
says 'made' ottla apply platform.yaml

# No team can endanger the cluster.
says 'a topic needs three replicas' as_shop topics --create --topic shop-cheap --replication-factor 1
says 'Created' as_shop topics --create --topic shop-customers --partitions 8 --config cleanup.policy=compact
create="admin.create_topics([NewTopic('billing-invoices', %d, config={'confluent.value.schema.validation': 'true'})])"
says 'POLICY_VIOLATION' as_billing "${create/\%d/50}['billing-invoices'].result()"
as_billing "${create/\%d/3}['billing-invoices'].result()"
says 'only the shop' as_billing "admin.create_partitions([NewPartitions('billing-invoices', 7)])['billing-invoices'].result()"

# Only records with a registered schema get into the invoices.
echo '"long"' > invoice.avsc
says 'with id 1' ottla schema register billing-invoices-value invoice.avsc
says 'stored' as_billing "producer.produce('billing-invoices', b'\0\0\0\0\1\2')"
says 'INVALID_RECORD' as_billing "producer.produce('billing-invoices', b'plain')"
ottla topic create shop-orders --config confluent.value.schema.validation=true >&2
says 'has no schema id' as_shop producer --topic shop-orders <<< plain

# The two clients put one customer into different partitions.
as_shop producer --topic shop-customers --reader-property parse.key=true <<< $'alice\tSECRET-of-java\nbob\tstays' >&2
says 'stored' as_billing "producer.produce('shop-customers', 'SECRET-of-librdkafka', 'alice')"

# Deleting a line revokes the permission.
sed -i /shop-customers/d platform.yaml
says 'delete ACL' ottla apply platform.yaml --allow prune
says 'TOPIC_AUTHORIZATION_FAILED' as_billing "producer.produce('shop-customers', 'later', 'alice')"

[[ $(grep -rlF SECRET-of "$TMPDIR" | wc -l) == 6 ]]
says 'needs Alter on the cluster' env OTTLA_PASSWORD=$PASSWORD \
  ottla erase --key alice --topic shop-customers --execute --as shop
says 'erased; wrote 2 tombstones, and no file of its 24 replicas' ottla erase --key alice --topic shop-customers --execute
[[ -z $(grep -rlF SECRET-of "$TMPDIR" || true) && $(ottla consume shop-customers --latest) == bob:stays ]]
echo 'all is as promised'
