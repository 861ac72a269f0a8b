// The Kafka module of Testcontainers for Go starts the image, and franz-go uses the broker.
package kafka_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestPlaintext(t *testing.T) {
	brokers, err := start(t).Brokers(t.Context())
	check(t, err)
	checkClient(t, kgo.SeedBrokers(brokers...))
}

func TestTLS(t *testing.T) {
	container := start(t, kafka.WithTLS())
	brokers, err := container.BrokersTLS(t.Context())
	check(t, err)
	config, err := container.TLSConfig()
	check(t, err)
	checkClient(t, kgo.SeedBrokers(brokers...), kgo.DialTLSConfig(config))
}

func start(t *testing.T, options ...testcontainers.ContainerCustomizer) *kafka.KafkaContainer {
	began := time.Now()
	container, err := kafka.Run(t.Context(), os.Getenv("OTTLA_IMAGE"), options...)
	// The module's shell is the first process and ignores SIGTERM, so a graceful stop would only wait.
	testcontainers.CleanupContainer(t, container, testcontainers.StopTimeout(0))
	check(t, err)
	t.Logf("ready after %d ms", time.Since(began).Milliseconds())
	return container
}

// checkClient checks that a group reads a committed transaction, and not the aborted one before it.
func checkClient(t *testing.T, connection ...kgo.Opt) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	producer, err := kgo.NewClient(append(connection, kgo.TransactionalID("test"), kgo.AllowAutoTopicCreation(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	check(t, err)
	defer producer.Close()
	transact := func(value string, end kgo.TransactionEndTry) {
		check(t, producer.BeginTransaction())
		check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr())
		check(t, producer.EndTransaction(ctx, end))
	}
	transact("aborted", kgo.TryAbort)
	transact("committed", kgo.TryCommit)

	consumer, err := kgo.NewClient(append(connection, kgo.ConsumerGroup("test"), kgo.ConsumeTopics("orders"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	check(t, err)
	defer consumer.Close()
	fetches := consumer.PollFetches(ctx)
	check(t, fetches.Err())
	if records := fetches.Records(); len(records) != 1 || string(records[0].Value) != "committed" {
		t.Fatalf("read %v", records)
	}
	check(t, consumer.CommitUncommittedOffsets(ctx))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
