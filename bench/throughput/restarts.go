package main

import "time"

// measureAbsence stops the subscriber's daemon for two seconds, under 20,000 events a second.
func measureAbsence(string) []figure {
	const perSecond, absence = 20_000, 2 * time.Second
	p, all := connect(busOf("grapevine", bufferedPublisher), 1)
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		time.Sleep(*loadTime / 2)
		stopDaemons(1)
		time.Sleep(absence)
		startDaemons(1)
	}()
	payload, begun, sent := makePayload(smallBytes), time.Now(), int64(0)
	for ; time.Since(begun) < *loadTime+absence; time.Sleep(time.Millisecond) {
		for due := int64(time.Since(begun).Seconds() * perSecond); sent < due; {
			sent++
			p.send(stamp(payload, sent))
		}
	}
	p.flush()
	<-returned
	_, rate, lost := all.drain(sent, begun)
	_, _, disordered := all.totals()
	return []figure{rate, lost, {"disordered", float64(disordered)}}
}

// measureRestart times the first new event at a daemon that must fetch 30,000 retained ones.
func measureRestart(string) []figure {
	const retained = 30_000
	p, all := connect(busOf("grapevine", bufferedPublisher), 1)
	payload := makePayload(smallBytes)
	for number := range int64(retained) {
		p.send(stamp(payload, number+1))
	}
	p.flush()
	all.drain(retained, time.Now())
	stopDaemons(1)
	begun := time.Now()
	startDaemons(1)
	p.send(stamp(payload, retained+1))
	p.flush()
	await("the new event", func() bool {
		return metric("events_delivered_total", daemons[1]) > retained+1
	})
	arrived := time.Since(begun)
	_, _, lost := all.drain(retained+1, begun)
	return []figure{{"arrived_s", arrived.Seconds()}, lost}
}
