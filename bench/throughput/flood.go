package main

import (
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"grapevine.example/grapevine"
)

func measureFlood(system string) []figure {
	p, all := connect(busOf(system, bufferedPublisher), 3)
	stalled := itemsOf(newClient(1))
	p.send(makePayload(smallBytes))
	first := (<-stalled).(grapevine.Event)
	must(daemons[2].Register(background, grapevine.Service{Name: "web", Port: 80}))
	await("the service", func() bool { return resolve(0) == nil && resolve(1) == nil })

	// The probe is a process of its own, so that it never waits for the goroutines of the flood.
	probe := exec.Command(must(os.Executable()), "-inside", "probe", "-flood", floodTime.String())
	probed := make(chan []figure)
	go func() { probed <- must(figuresOf(probe)) }()
	begun := readMeter()
	sent := publishFor(*floodTime, p, all, smallBytes, math.MaxInt64)
	figures := append(awaitDelivery(all, sent, begun), <-probed...)

	gap, errorCount := readStalled(stalled, first.Sequence+1, sent)
	counted := metric("subscribers_missed_total", daemons[1])
	if counted < gap {
		errorCount++
	}
	return append(figures, figure{"gap", gap}, figure{"gap_metric", counted},
		figure{"gap_errors", errorCount})
}

// readStalled checks that events and gaps cover each sequence from `next` on exactly once, up to
// the event with the last stamp, and that the gaps are as long as the events that are missing.
func readStalled(items <-chan grapevine.Item, next uint64, sent int64) (gap, errorCount float64) {
	cover := func(first, last uint64) {
		if first != next {
			errorCount++
		}
		next = last + 1
	}
	var received, number int64
	for number < sent {
		select {
		case item := <-items:
			switch item := item.(type) {
			case grapevine.Event:
				cover(item.Sequence, item.Sequence)
				if number = stampOf(item.Payload); number != 0 {
					received++
				}
			case grapevine.Gap:
				cover(item.First, item.Last)
				gap += float64(item.Last - item.First + 1)
			case nil: // The subscription has ended.
				return gap, errorCount + 1
			}
		case <-time.After(silenceMax):
			return gap, errorCount + 1
		}
	}
	if gap != float64(sent-received) {
		errorCount++
	}
	return gap, errorCount
}

func resolve(host int) error {
	dial := func(_ context.Context, network, _ string) (net.Conn, error) {
		return net.Dial(network, addressOf(host)+":8600")
	}
	resolver := net.Resolver{PreferGo: true, Dial: dial}
	_, err := resolver.LookupIP(background, "ip4", "web.service.grapevine.internal.")
	return err
}

// sample times an action at least once, and then again and again until ctx ends.
func sample(ctx context.Context, pause time.Duration, action func(count int)) []time.Duration {
	var times []time.Duration
	for ; times == nil || ctx.Err() == nil; time.Sleep(pause) {
		begun := time.Now()
		action(len(times) + 1)
		times = append(times, time.Since(begun))
	}
	return times
}

func sampleDNS(ctx context.Context, host int) (times []time.Duration, failed float64) {
	times = sample(ctx, 20*time.Millisecond, func(int) {
		if resolve(host) != nil {
			failed++
		}
	})
	return times, failed
}

// probeServices asks the publisher's host and a subscriber's by DNS. It also registers instances
// on the first, and waits for them on the second.
func probeServices() []figure {
	flood, cancel := context.WithTimeout(background, *floodTime)
	defer cancel()
	var group sync.WaitGroup
	var p99Ms, failed [2]float64
	for host := range p99Ms {
		group.Go(func() {
			times, failures := sampleDNS(flood, host)
			p99Ms[host], failed[host] = percentileMs(times, 99), failures
		})
	}
	client, lookup := newClient(0), must(newClient(1).Lookup(background, "probe"))
	times := sample(flood, max(time.Second, *floodTime/30), func(count int) {
		service := grapevine.Service{Name: "probe", ID: fmt.Sprint("probe-", count), Port: count}
		must(client.Register(background, service))
		check(lookup.Wait(background, count))
	})
	group.Wait()
	return []figure{{"dns_p99_ms", slices.Max(p99Ms[:])}, {"dns_failed", failed[0] + failed[1]},
		{"registration_max_ms", percentileMs(times, 100)}}
}
