package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"grapevine.example/grapevine"
)

// A queue is a running system that gives each job to one worker.
type queue struct {
	publisher publisher
	work      func(host, slots int, run func(payload []byte))
	isEmpty   func() bool // Whether the servers keep no unfinished job.
}

func openGroup() queue {
	startGrapevine(jobHostCount)
	work := func(host, slots int, run func([]byte)) {
		must(newClient(host).Work(background, topic, "bench",
			func(_ context.Context, job grapevine.Job) error {
				run(job.Payload)
				return nil
			}, grapevine.WorkOptions{Concurrency: slots}))
	}
	hasJobs := func(daemon *grapevine.Client) bool {
		type list struct {
			Groups []struct{ Waiting, Running int }
		}
		groups := must(grapevine.Request[list](background, daemon, "GET", "groups", nil)).Groups
		return len(groups) == 0 || groups[0].Waiting+groups[0].Running > 0
	}
	isEmpty := func() bool { return !slices.ContainsFunc(daemons, hasJobs) }
	return queue{bufferedPublisher(0), work, isEmpty}
}

func jetStreamAt(host int) jetstream.JetStream {
	return must(jetstream.New(must(nats.Connect(natsURL(host)))))
}

// awaitSuccess repeats a request while the servers elect their leaders.
func awaitSuccess(what string, request func(context.Context) error) {
	await(what, func() bool {
		ctx, cancel := context.WithTimeout(background, time.Second)
		defer cancel()
		return request(ctx) == nil
	})
}

func openJetStream() queue {
	startNATSWith(jobHostCount, func(host int) string {
		return `jetstream {max_memory_store: 1G, store_dir: "` + folderOf(host) + `"}`
	})
	manager := jetStreamAt(0)
	var stream jetstream.Stream
	var consumer jetstream.Consumer
	awaitSuccess("the stream", func(ctx context.Context) (err error) {
		stream, err = manager.CreateStream(ctx, jetstream.StreamConfig{Name: "bench",
			Subjects: []string{topic}, Retention: jetstream.WorkQueuePolicy,
			Storage: jetstream.MemoryStorage, Replicas: jobHostCount})
		return err
	})
	awaitSuccess("the consumer", func(ctx context.Context) (err error) {
		consumer, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "bench",
			AckPolicy: jetstream.AckExplicitPolicy, MemoryStorage: true, MaxAckPending: -1})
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
		must(must(jetStreamAt(host).Consumer(background, "bench", "bench")).Consume(
			func(message jetstream.Msg) {
				run(message.Data())
				check(message.Ack())
			}, jetstream.PullMaxMessages(slots), jetstream.ConsumeErrHandler(report)))
	}
	isEmpty := func() bool { return must(stream.Info(background)).State.Msgs == 0 }
	return queue{natsPublisher(must(strconv.Atoi(strings.TrimPrefix(leader, "h")))), work, isEmpty}
}
