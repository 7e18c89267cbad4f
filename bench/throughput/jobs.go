package main

import (
	"log"
	"sync"
	"time"
)

const (
	jobHostCount = 3
	memoryRow    = "jobs/memory"
)

// ledger records the runs of jobs by the numbers in their payloads.
type ledger struct {
	// One subscriber stands for the group. Jobs have no order, so its highest number counts them.
	group subscribers

	mutex    sync.Mutex
	hasRun   []uint64 // A bit for each job.
	repeated int64
	runs     [jobHostCount]int64
	warmUps  [jobHostCount]int64
}

func (l *ledger) record(host int, payload []byte) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	number := stampOf(payload)
	if number == 0 {
		l.warmUps[host]++
		return
	}
	l.runs[host]++
	word, bit := int(number/64), uint64(1)<<(number%64)
	for len(l.hasRun) <= word {
		l.hasRun = append(l.hasRun, 0)
	}
	if l.hasRun[word]&bit != 0 {
		l.repeated++
		return
	}
	l.hasRun[word] |= bit
	// The publisher refills the backlog in steps, so that both systems can batch its jobs.
	done, step := l.group[0].received.Add(1), max(*backlogMax/20, 1)
	l.group[0].highest.Store(done - done%step)
}

// warmUp returns when each worker has had a job, and none is left.
func (l *ledger) warmUp(q queue) {
	const jobsPerRound = 1000 // More than the slots of all workers.
	await("a first job at each worker", func() bool {
		for range jobsPerRound {
			q.publisher.send(makePayload(smallBytes))
		}
		q.publisher.flush()
		await("the end of the first jobs", q.isEmpty)
		l.mutex.Lock()
		defer l.mutex.Unlock()
		return min(l.warmUps[0], l.warmUps[1], l.warmUps[2]) > 0
	})
}

func startJobs(system string, slots int) (queue, *ledger) {
	open := openGroup
	if system == "nats" {
		open = openJetStream
	}
	q, l := open(), &ledger{group: make(subscribers, 1)}
	for host := range jobHostCount {
		q.work(host, slots, func(payload []byte) { l.record(host, payload) })
	}
	l.warmUp(q)
	return q, l
}

func (l *ledger) measure(q queue, length time.Duration) []figure {
	begun := readMeter()
	sent := publishFor(length, q.publisher, l.group, smallBytes, *backlogMax)
	done, rate, lost := l.group.drain(sent, begun.at)
	ended := time.Now()
	if done == sent {
		// A job that a server still keeps can be repeated.
		await("the servers to forget the finished jobs", q.isEmpty)
	}
	settled := figure{"settled_ms", time.Since(ended).Seconds() * 1e3}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	least := float64(min(l.runs[0], l.runs[1], l.runs[2])) / float64(max(done, 1))
	return append([]figure{rate, lost, {"repeated", float64(l.repeated)}, {"least_share", least},
		settled}, begun.costs(sent, done)...)
}

func jobs(slots int) func(string) []figure {
	return func(system string) []figure {
		q, l := startJobs(system, slots)
		return l.measure(q, *loadTime)
	}
}

func measureJobMemory(system string) []figure {
	q, l := startJobs(system, 64)
	go func() {
		interval := min(time.Minute, *memoryTime)
		var before int64
		for begun, elapsed := time.Now(), time.Duration(0); ; elapsed += interval {
			time.Sleep(time.Until(begun.Add(elapsed)))
			done := l.group[0].received.Load()
			log.Printf("# %5v: per_s=%.0f resident_MB=%.1f", elapsed,
				float64(done-before)/interval.Seconds(), sizesMB("VmRSS"))
			before = done
		}
	}()
	return l.measure(q, *memoryTime)
}
