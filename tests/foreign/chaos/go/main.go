// Command count counts with franz-go, as ../../README.md describes.
package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	count = 300
	step  = 10
	work  = 50 * time.Millisecond
)

func main() {
	cluster := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("OTTLA_BOOTSTRAP"), ",")...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100 * time.Millisecond),
	}
	writeNumbers(context.Background(), cluster)
	copyNumbers(context.Background(), cluster)
}

func writeNumbers(ctx context.Context, cluster []kgo.Opt) {
	client, err := kgo.NewClient(cluster...)
	check(err)
	defer client.Close()
	for number := range int32(count) {
		record := &kgo.Record{Topic: "numbers", Partition: number % 3, Value: []byte(strconv.Itoa(int(number)))}
		client.Produce(ctx, record, func(_ *kgo.Record, err error) { check(err) })
		if number%step == 0 {
			time.Sleep(work)
		}
	}
	check(client.Flush(ctx))
}

func copyNumbers(ctx context.Context, cluster []kgo.Opt) {
	session, err := kgo.NewGroupTransactSession(append(cluster,
		kgo.ConsumerGroup("copier"),
		kgo.ConsumeTopics("numbers"),
		kgo.TransactionalID("copier"),
		kgo.HeartbeatInterval(300*time.Millisecond),
		kgo.SessionTimeout(6*time.Second),
	)...)
	check(err)
	defer session.Close()
	copied := map[string]bool{}
	for len(copied) < count {
		records := session.PollRecords(ctx, step).Records()
		check(session.Begin())
		written := kgo.AbortingFirstErrPromise(session.Client())
		for _, read := range records {
			session.Produce(ctx, &kgo.Record{Topic: "copies", Partition: read.Partition, Value: read.Value}, written.Promise())
		}
		time.Sleep(work)
		committed, err := session.End(ctx, written.Err() == nil)
		check(err)
		if committed {
			for _, read := range records {
				copied[string(read.Value)] = true
			}
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
