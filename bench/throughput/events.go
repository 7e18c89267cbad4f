package main

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Both systems drop what a subscriber cannot read, so a publisher stays within this lead of the
// slowest.
const (
	leadEventsMax = 16384
	leadBytesMax  = 8 << 20
)

func publishFor(length time.Duration, p publisher, all subscribers, size int, lead int64) int64 {
	var isOver atomic.Bool
	var sent, slowest int64
	payload := makePayload(size)
	time.AfterFunc(length, func() { isOver.Store(true) })
	for !isOver.Load() {
		if sent-slowest < lead {
			sent++
			p.send(stamp(payload, sent))
		} else if _, slowest, _ = all.totals(); sent-slowest >= lead {
			time.Sleep(200 * time.Microsecond)
		}
	}
	p.flush()
	return sent
}

// awaitDelivery returns the figures of an ordered publisher, once its events have arrived.
func awaitDelivery(all subscribers, sent int64, begun meter) []figure {
	received, rate, lost := all.drain(sent, begun.at)
	_, _, disordered := all.totals()
	figures := append([]figure{rate}, begun.costs(sent, received)...)
	figures = append(figures, lost, figure{"disordered", float64(disordered)})
	if daemons == nil {
		return figures
	}
	return append(figures, figure{"deaths", metric("deaths_total", daemons...)},
		figure{"feeds_ended", metric("feed_(?:yields|failures)_total", daemons...)},
		figure{"udp_dropped", numberIn("/proc/net/snmp", `Udp:(?: \d+){4} (\d+)`)})
}

func bulkEvents(hostCount, size int) func(string) []figure {
	return func(system string) []figure {
		p, all := connect(busOf(system, bufferedPublisher), hostCount)
		lead := int64(min(leadEventsMax, leadBytesMax/size))
		if *isUnbounded {
			lead = math.MaxInt64
		}
		begun := readMeter()
		sent := publishFor(*loadTime, p, all, size, lead)
		return awaitDelivery(all, sent, begun)
	}
}

// In measureSingleEvents, the publisher waits until its server has accepted each event.
func measureSingleEvents(system string) []figure {
	p, all := connect(busOf(system, singlePublisher), 3)
	waiting := publisher{send: func(payload []byte) { p.send(payload); p.flush() }, flush: p.flush}
	begun := readMeter()
	return awaitDelivery(all, publishFor(*loadTime, waiting, all, smallBytes, leadEventsMax), begun)
}

// script runs in the folder of this program, where `run` puts the files of libraries/.
func script(interpreter string, arguments ...string) *exec.Cmd {
	command := exec.Command(interpreter, arguments...)
	command.Dir, command.Stderr = filepath.Dir(must(os.Executable())), os.Stderr
	return command
}

// permitRounds keeps a script within the lead: each byte lets it publish one round of events.
// Lost events would stop the script for good, so the end of its input lifts the bound.
func permitRounds(input io.WriteCloser, all subscribers) {
	const eventsPerRound = 1000 // As in the scripts.
	defer input.Close()
	if *isUnbounded {
		return
	}
	var permitted int64
	for end := time.Now().Add(*loadTime + silenceMax); time.Now().Before(end); {
		received, _, _ := all.totals()
		rounds := (received+leadEventsMax)/eventsPerRound - permitted
		if _, err := input.Write(make([]byte, rounds)); err != nil {
			return // The script has ended.
		}
		permitted += rounds
		time.Sleep(time.Millisecond)
	}
}

func scriptEvents(interpreter, file string) func(string) []figure {
	return func(system string) []figure {
		_, all := connect(busOf(system, bufferedPublisher), 1)
		address := map[string]string{"grapevine": folderOf(0), "nats": natsURL(0)}[system]
		command := script(interpreter, file, system, address, fmt.Sprint(loadTime.Seconds()))
		output := bufio.NewReader(must(command.StdoutPipe()))
		input := must(command.StdinPipe())
		check(command.Start())
		go permitRounds(input, all)
		var sent int64
		var begunSeconds, usedSeconds float64
		must(fmt.Fscan(output, &begunSeconds, &sent, &usedSeconds))
		_, rate, lost := all.drain(sent, time.UnixMicro(int64(begunSeconds*1e6)))
		check(command.Wait())
		return []figure{rate, {"publisher_us", usedSeconds * 1e6 / float64(sent)}, lost}
	}
}

func measureBurst(string) []figure {
	const count = 100_000
	startGrapevine(2)
	command := script("python3", "subscribe.py", folderOf(1), fmt.Sprint(count))
	output := bufio.NewReader(must(command.StdoutPipe()))
	check(command.Start())
	must(fmt.Fscanf(output, "ready\n"))
	p, payload, begun := bufferedPublisher(0), makePayload(smallBytes), time.Now()
	for number := range int64(count) {
		p.send(stamp(payload, number+1))
	}
	p.flush()
	published := time.Since(begun)
	var received float64
	must(fmt.Fscan(output, &received))
	read := time.Since(begun)
	check(command.Wait())
	return []figure{{"read_s", read.Seconds()}, {"published_s", published.Seconds()},
		{"peak_MB", largestMB("VmHWM")}, {"lost", count - received}}
}

// In measureManyPublishers, an event's stamp is the time of its publication in microseconds.
func measureManyPublishers(system string) []figure {
	const hostCount, interval = 20, time.Millisecond
	b, origin := busOf(system, singlePublisher), time.Now()
	b.start(hostCount)
	all, delays := make(subscribers, hostCount), make([][]time.Duration, hostCount)
	var publishers []publisher
	for host := range hostCount {
		b.subscribe(host, func(payload []byte) {
			if sentAt := time.Duration(stampOf(payload)) * time.Microsecond; sentAt != 0 {
				delays[host] = append(delays[host], time.Since(origin)-sentAt)
			}
			all[host].receive(payload)
		})
		publishers = append(publishers, b.publisher(host))
	}
	for _, p := range publishers {
		all.awaitFirstEvent(p)
	}
	time.Sleep(time.Second) // Those events must not delay the measured ones.

	var group sync.WaitGroup
	sent, begun := max(int64(*loadTime/interval), 1), readMeter()
	for host, p := range publishers {
		group.Go(func() {
			payload := makePayload(smallBytes)
			for number := int64(host); number < sent; number += hostCount {
				due := begun.at.Add(time.Duration(number) * interval)
				// A publisher that is still in its previous call delays this event, and that
				// counts. The inaccuracy of the timer does not.
				if wait := time.Until(due); wait > 0 {
					time.Sleep(wait)
					due = time.Now()
				}
				p.send(stamp(payload, due.Sub(origin).Microseconds()))
			}
		})
	}
	group.Wait()
	received, rate, lost := all.drain(sent, begun.at)
	costs, times := begun.costs(sent, received), slices.Concat(delays...)
	return append([]figure{{"p50_ms", percentileMs(times, 50)}, {"p99_ms", percentileMs(times, 99)},
		rate, lost}, costs...)
}
