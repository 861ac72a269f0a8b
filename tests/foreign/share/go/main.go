// Command serve is a worker of a share group with franz-go: `serve HOST:PORT GROUP TOPIC`. ../../README.md describes the
// jobs.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const patience = 60 * time.Second

var statuses = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}

// job has the fields of all kinds of jobs.
type job struct {
	Op    string
	Types []string
}

// worker has a share consumer, and the records of its last poll.
type worker struct {
	client *kgo.Client
	held   []*kgo.Record
	// refused has the errors of acknowledgements, which the client reports from another goroutine.
	refused error
	lock    sync.Mutex
}

func main() {
	w := &worker{}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(os.Args[1]),
		kgo.ShareGroup(os.Args[2]),
		kgo.ConsumeTopics(os.Args[3]),
		kgo.ShareAckCallback(w.noteResults),
		// An acknowledgement waits for the fetch in flight, which by default lasts 5 s if there are no records.
		kgo.FetchMaxWait(200*time.Millisecond),
	)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	w.client = client
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var asked job
		if in.Decode(&asked) != nil {
			return
		}
		ok, err := w.do(asked)
		answer := map[string]any{"ok": ok}
		if err != nil {
			answer = map[string]any{"error": err.Error()}
		}
		if out.Encode(answer) != nil {
			return
		}
	}
}

func (w *worker) do(asked job) (any, error) {
	switch asked.Op {
	case "poll":
		return w.poll()
	case "acknowledge":
		for at, record := range w.held {
			record.Ack(statuses[asked.Types[at]])
		}
		return nil, w.flush()
	case "renew":
		w.client.MarkAcks(kgo.AckRenew, w.held...)
		return nil, w.flush()
	case "close":
		w.client.Close()
		return nil, nil
	default:
		return nil, fmt.Errorf("there is no job %q", asked.Op)
	}
}

func (w *worker) poll() (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	fetches := w.client.PollFetches(ctx)
	for _, failed := range fetches.Errors() {
		if !errors.Is(failed.Err, context.DeadlineExceeded) {
			return nil, failed.Err
		}
	}
	w.held = fetches.Records()
	records := []map[string]any{}
	for _, r := range w.held {
		records = append(records, map[string]any{"offset": r.Offset, "value": string(r.Value), "deliveries": r.DeliveryCount()})
	}
	return records, nil
}

// flush sends the acknowledgements, and returns the errors with which the broker has refused any.
func (w *worker) flush() error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := w.client.FlushAcks(ctx)
	w.lock.Lock()
	defer w.lock.Unlock()
	return errors.Join(err, w.refused)
}

func (w *worker) noteResults(_ *kgo.Client, results kgo.ShareAckResults) {
	w.lock.Lock()
	defer w.lock.Unlock()
	w.refused = errors.Join(w.refused, results.Error())
}
