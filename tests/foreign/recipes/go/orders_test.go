// A test with franz-go, and a broker of its own for each test.
package orders

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startBroker returns the addresses of a broker that stops at the end of the test.
func startBroker(t *testing.T) []string {
	broker := exec.Command("ottla", "serve", "--temporary", "--stop-with-stdin", "--seed", "../seed.json")
	broker.Stderr = os.Stderr
	stdin, err := broker.StdinPipe()
	check(t, err)
	stdout, err := broker.StdoutPipe()
	check(t, err)
	check(t, broker.Start())
	t.Cleanup(func() {
		check(t, stdin.Close())
		check(t, broker.Wait())
	})
	var ready struct{ Bootstrap string }
	check(t, json.NewDecoder(stdout).Decode(&ready))
	return strings.Split(ready.Bootstrap, ",")
}

func TestAGroupReadsTheSeedAndANewOrder(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers(startBroker(t)...), kgo.ConsumerGroup("test"), kgo.ConsumeTopics("orders"))
	check(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	order := &kgo.Record{Topic: "orders", Key: []byte("order-2"), Value: []byte(`{"total":7}`)}
	check(t, client.ProduceSync(ctx, order).FirstErr())
	var values []string
	for len(values) < 2 {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	}
	if !slices.Equal(values, []string{`{"total":12}`, `{"total":7}`}) {
		t.Fatalf("read %q", values)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
