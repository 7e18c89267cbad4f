package main

import (
	"bytes"
	"math"
	"sync/atomic"
	"time"
)

const (
	smallBytes = 128
	stampBytes = 9 // A payload begins with a number in letters. Events with 0 are not counted.
	silenceMax = 10 * time.Second
)

// stamp writes the number so that payloads sort by it.
func stamp(payload []byte, number int64) []byte {
	for index := range stampBytes {
		payload[stampBytes-1-index] = 'a' + byte(number>>(4*index)&15)
	}
	return payload
}

func stampOf(payload []byte) (number int64) {
	for _, letter := range payload[:stampBytes] {
		number = number<<4 | int64(letter-'a')
	}
	return number
}

func makePayload(size int) []byte { return stamp(bytes.Repeat([]byte("event "), size)[:size], 0) }

type subscriber struct {
	received, highest, disordered atomic.Int64
	isReached                     atomic.Bool
	_                             [64]byte // Keeps subscribers in separate cache lines.
}

func (s *subscriber) receive(payload []byte) {
	number := stampOf(payload)
	if number == 0 {
		s.isReached.Store(true)
		return
	}
	if number > s.highest.Load() {
		s.highest.Store(number)
	} else {
		s.disordered.Add(1)
	}
	s.received.Add(1)
}

type subscribers []subscriber

// connect starts host 0 with a publisher, and `count` other hosts with a subscriber each.
func connect(b bus, count int) (publisher, subscribers) {
	b.start(count + 1)
	all := make(subscribers, count)
	for index := range all {
		b.subscribe(index+1, all[index].receive)
	}
	p := b.publisher(0)
	all.awaitFirstEvent(p)
	return p, all
}

func (all subscribers) awaitFirstEvent(p publisher) {
	for index := range all {
		await("a first event", func() bool {
			p.send(makePayload(smallBytes))
			p.flush()
			return all[index].isReached.Load()
		})
	}
}

func (all subscribers) totals() (received, slowest, disordered int64) {
	slowest = math.MaxInt64
	for index := range all {
		received += all[index].received.Load()
		slowest = min(slowest, all[index].highest.Load())
		disordered += all[index].disordered.Load()
	}
	return received, slowest, disordered
}

// drain waits until all events have arrived, or none for silenceMax.
func (all subscribers) drain(sent int64, begun time.Time) (received int64, rate, lost figure) {
	expected, last := sent*int64(len(all)), time.Now()
	for ; received < expected && time.Since(last) < silenceMax; time.Sleep(time.Millisecond) {
		if now, _, _ := all.totals(); now > received {
			received, last = now, time.Now()
		}
	}
	rate = figure{"per_s", float64(received) / float64(len(all)) / last.Sub(begun).Seconds()}
	return received, rate, figure{"lost", float64(expected - received)}
}
