package main

import (
	"log"
	"sync"
	"time"
)

const (
	jobHostCount = 3
	manySlots    = 64
	memoryRow    = "jobs/memory"
)

// A load is the way in which the publisher and the workers use a queue.
type load struct {
	slots     int
	isWaiting bool // The publisher waits for the acknowledgement of each job.
}

var (
	inBatches = load{slots: manySlots}
	singly    = load{slots: manySlots, isWaiting: true}
	toOneSlot = load{slots: 1}
)

// backlog is smaller for one slot, which could take a minute to finish the usual one.
func (l load) backlog() int64 {
	if l.slots == 1 {
		return max(*backlogMax/10, 1)
	}
	return *backlogMax
}

// ledger records the runs of jobs by the numbers in their payloads.
type ledger struct {
	// One subscriber stands for the group. Jobs have no order, so its highest number counts them.
	group subscribers
	load  load

	mutex    sync.Mutex
	hasRun   []uint64 // A bit for each job.
	repeated int64
	runs     [jobHostCount]int64
	warmUps  [jobHostCount]int64
}

func newLedger(with load) *ledger { return &ledger{group: make(subscribers, 1), load: with} }

// record returns how many jobs are done, or 0 if this run does not count.
func (l *ledger) record(host int, payload []byte) int64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	number := stampOf(payload)
	if number == 0 {
		l.warmUps[host]++
		return 0
	}
	l.runs[host]++
	word, bit := int(number/64), uint64(1)<<(number%64)
	for len(l.hasRun) <= word {
		l.hasRun = append(l.hasRun, 0)
	}
	if l.hasRun[word]&bit != 0 {
		l.repeated++
		return 0
	}
	l.hasRun[word] |= bit
	// The publisher refills the backlog in steps, so that both systems can batch its jobs.
	done, step := l.group[0].received.Add(1), max(l.load.backlog()/20, 1)
	l.group[0].highest.Store(done - done%step)
	return done
}

// warmUp returns when each worker has had a job, and none is left.
func (l *ledger) warmUp(q queue) {
	jobsPerRound := 30 * l.load.slots // More than all workers hold at once, with the default -pull.
	await("a first job at each worker", func() bool {
		for range jobsPerRound {
			q.batched.send(makePayload(smallBytes))
		}
		q.batched.flush()
		await("the end of the first jobs", q.isEmpty)
		l.mutex.Lock()
		defer l.mutex.Unlock()
		return min(l.warmUps[0], l.warmUps[1], l.warmUps[2]) > 0
	})
}

func startJobs(system string, d durability, with load) (queue, *ledger) {
	open := openGroup
	if system == "nats" {
		open = openJetStream
	}
	q, l := open(d), newLedger(with)
	for host := range jobHostCount {
		q.work(host, with.slots, func(payload []byte) { l.record(host, payload) })
	}
	l.warmUp(q)
	return q, l
}

func (l *ledger) measure(q queue, length time.Duration) []figure {
	p, begun := q.batched, readMeter()
	if l.load.isWaiting {
		p = q.waiting
	}
	sent := publishFor(length, p, l.group, smallBytes, l.load.backlog())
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

func jobs(d durability, with load) func(string) []figure {
	return func(system string) []figure {
		q, l := startJobs(system, d, with)
		return l.measure(q, *loadTime)
	}
}

func measureJobMemory(system string) []figure {
	q, l := startJobs(system, defaults, inBatches)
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
