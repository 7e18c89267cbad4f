package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"grapevine.example/grapevine"
)

// A queue is a running system that gives each job to one worker.
type queue struct {
	// The server acknowledges each job. `batched` waits for that in flush, and `waiting` in send.
	batched, waiting publisher
	work             func(host, slots int, run func(payload []byte))
	isEmpty          func() bool // Whether the servers keep no unfinished job.
}

// A durability has the settings that decide whether an acknowledgement waits for the disk.
type durability struct{ agentFlags, jetStreamConfig string }

var (
	flushed   = durability{jetStreamConfig: "sync_interval: always"}
	defaults  = durability{} // Grapevine flushes, and JetStream does not.
	unflushed = durability{agentFlags: "--job-ack memory"}
)

// unfinishedAt returns -1 if the daemon does not know the group.
func unfinishedAt(daemon *grapevine.Client) int64 {
	type list struct {
		Groups []struct{ Waiting, Running int64 }
	}
	groups := must(grapevine.Request[list](background, daemon, "GET", "groups", nil)).Groups
	if len(groups) == 0 {
		return -1
	}
	return groups[0].Waiting + groups[0].Running
}

func openGroup(d durability) queue {
	*agentFlags += " " + d.agentFlags
	startGrapevine(jobHostCount)
	work := func(host, slots int, run func([]byte)) {
		must(newClient(host).Work(background, topic, "bench",
			func(_ context.Context, job grapevine.Job) error {
				run(job.Payload)
				return nil
			}, grapevine.WorkOptions{Concurrency: slots}))
	}
	hasJobs := func(daemon *grapevine.Client) bool { return unfinishedAt(daemon) != 0 }
	isEmpty := func() bool { return !slices.ContainsFunc(daemons, hasJobs) }
	return queue{bufferedPublisher(0), singlePublisher(0), work, isEmpty}
}

func jetStreamAt(host int, options ...jetstream.JetStreamOpt) jetstream.JetStream {
	return must(jetstream.New(must(nats.Connect(natsURL(host))), options...))
}

func batchedJetStreamPublisher(host int) publisher {
	var pending sync.WaitGroup
	link := jetStreamAt(host, jetstream.WithPublishAsyncMaxPending(*windowMax),
		jetstream.WithPublishAsyncAckHandler(
			func(jetstream.JetStream, *nats.Msg, *jetstream.PubAck) { pending.Done() }),
		jetstream.WithPublishAsyncErrHandler(
			func(_ jetstream.JetStream, _ *nats.Msg, err error) { check(err) }))
	// By default, a publish fails if the window stays full for 200 ms.
	timeout := jetstream.WithStallWait(time.Minute)
	send := func(payload []byte) {
		pending.Add(1)
		// The library keeps the payload for a retry.
		must(link.PublishAsync(topic, bytes.Clone(payload), timeout))
	}
	return publisher{send, pending.Wait}
}

func waitingJetStreamPublisher(host int) publisher {
	link := jetStreamAt(host)
	return publisher{
		send:  func(payload []byte) { must(link.Publish(background, topic, payload)) },
		flush: func() {},
	}
}

// awaitSuccess repeats a request while the servers elect their leaders.
func awaitSuccess(what string, request func(context.Context) error) {
	await(what, func() bool {
		ctx, cancel := context.WithTimeout(background, time.Second)
		defer cancel()
		return request(ctx) == nil
	})
}

func openJetStream(d durability) queue {
	startNATSWith(jobHostCount, func(host int) string {
		return fmt.Sprintf("jetstream {\nstore_dir: %q\n%s\n}", folderOf(host), d.jetStreamConfig)
	})
	manager := jetStreamAt(0)
	var stream jetstream.Stream
	var consumer jetstream.Consumer
	awaitSuccess("the stream", func(ctx context.Context) (err error) {
		stream, err = manager.CreateStream(ctx, jetstream.StreamConfig{Name: "bench",
			Subjects: []string{topic}, Retention: jetstream.WorkQueuePolicy,
			Storage: jetstream.FileStorage, Replicas: jobHostCount})
		return err
	})
	awaitSuccess("the consumer", func(ctx context.Context) (err error) {
		consumer, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "bench",
			AckPolicy: jetstream.AckExplicitPolicy, MaxAckPending: -1,
			MemoryStorage: *isConsumerInMemory})
		return err
	})
	leader := must(stream.Info(background)).Cluster.Leader
	// Left to chance, the place of the consumer's leader would add a hop to some runs.
	awaitSuccess("one leader for the stream and its consumer", func(ctx context.Context) error {
		info, err := consumer.Info(ctx)
		if err != nil || info.Cluster.Leader == leader {
			return err
		}
		const stepDown = "$JS.API.CONSUMER.LEADER.STEPDOWN.bench.bench"
		_, err = manager.Conn().RequestWithContext(ctx, stepDown,
			fmt.Appendf(nil, `{"placement": {"preferred": %q}}`, leader))
		return errors.Join(errors.New("the leader is moving"), err)
	})
	report := func(_ jetstream.ConsumeContext, err error) { log.Print(err) }
	// Consume asks for more only after the function has returned, and so after the acknowledgement.
	work := func(host, slots int, run func([]byte)) {
		if slots > 1 { // A worker with one slot is meant to hold no job that another could run.
			slots = *pullMax
		}
		must(must(jetStreamAt(host).Consumer(background, "bench", "bench")).Consume(
			func(message jetstream.Msg) {
				run(message.Data())
				check(message.Ack())
			}, jetstream.PullMaxMessages(slots), jetstream.ConsumeErrHandler(report)))
	}
	isEmpty := func() bool { return must(stream.Info(background)).State.Msgs == 0 }
	host := must(strconv.Atoi(strings.TrimPrefix(leader, "h")))
	return queue{batchedJetStreamPublisher(host), waitingJetStreamPublisher(host), work, isEmpty}
}
