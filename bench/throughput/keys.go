package main

import (
	"fmt"
	"log"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const storeHostCount = 3

// The clients of a store use Grapevine's host 0, or etcd's leader.
type store struct {
	put      func(key string)
	get      func(key string) (isFound bool)
	keyCount func(host int) int64
}

// keyOf scatters the numbers, so that keys are not written in their order.
func keyOf(number int64) string { return fmt.Sprintf("key-%08x", uint32(number)*2654435761) }

func openStore(system string) store {
	value := makePayload(smallBytes)
	if system == "etcd" {
		return openEtcd(string(value))
	}
	startGrapevine(storeHostCount)
	return store{
		put:      func(key string) { must(daemons[0].Put(background, key, value, 0)) },
		get:      func(key string) bool { return must(daemons[0].Get(background, key)) != nil },
		keyCount: func(host int) int64 { return int64(metric("state_cells", daemons[host])) },
	}
}

func openEtcd(value string) store {
	startEtcd(storeHostCount)
	var members []*etcd.Client
	for host := range storeHostCount {
		address := addressOf(host) + ":2379"
		await("a server", func() bool {
			link, err := net.Dial("tcp", address)
			return err == nil && link.Close() == nil
		})
		config := etcd.Config{Endpoints: []string{address}, Logger: zap.NewNop()}
		members = append(members, must(etcd.New(config)))
	}
	await("a leader", func() bool {
		members, servers = append(members[1:], members[0]), append(servers[1:], servers[0])
		status, err := members[0].Status(background, members[0].Endpoints()[0])
		return err == nil && status.Leader == status.Header.MemberId
	})
	read := func(host int, key string) *etcd.GetResponse {
		return must(members[host].Get(background, key, etcd.WithSerializable()))
	}
	return store{
		put: func(key string) { must(members[0].Put(background, key, value)) },
		get: func(key string) bool { return read(0, key).Count == 1 },
		// The revision begins at 1, and each write adds a key.
		keyCount: func(host int) int64 { return read(host, "none").Header.Revision - 1 },
	}
}

// repeatCall runs a loop for each client. The numbers count from 1 over all clients.
func repeatCall(clientCount int, call func(number int64)) (int64, []figure) {
	var count atomic.Int64
	var group sync.WaitGroup
	times, begun := make([][]time.Duration, clientCount), time.Now()
	for client := range clientCount {
		group.Go(func() {
			for at := time.Now(); at.Sub(begun) < *loadTime; at = time.Now() {
				call(count.Add(1))
				times[client] = append(times[client], time.Since(at))
			}
		})
	}
	group.Wait()
	rate, all := float64(count.Load())/time.Since(begun).Seconds(), slices.Concat(times...)
	return count.Load(), []figure{{"per_s", rate},
		{"p50_ms", percentileMs(all, 50)}, {"p99_ms", percentileMs(all, 99)}}
}

func keyWrites(clientCount int) func(string) []figure {
	return func(system string) []figure {
		s := openStore(system)
		s.put(keyOf(0))
		before, begun := s.keyCount(0), readMeter()
		count, figures := repeatCall(clientCount, func(number int64) { s.put(keyOf(number)) })
		ended := time.Now()
		await("all copies", func() bool { return min(s.keyCount(1), s.keyCount(2)) >= before+count })
		figures = append(figures, figure{"copied_ms", time.Since(ended).Seconds() * 1e3})
		return append(figures, begun.costs(count, count)...)
	}
}

func keyReads(clientCount int) func(string) []figure {
	const keyCount = 200
	return func(system string) []figure {
		s := openStore(system)
		for number := range int64(keyCount) {
			s.put(keyOf(number))
		}
		begun := readMeter()
		count, figures := repeatCall(clientCount, func(number int64) {
			if key := keyOf(number % keyCount); !s.get(key) {
				log.Fatalf("error: %s was written, but is missing", key)
			}
		})
		return append(figures, begun.costs(count, count)...)
	}
}
