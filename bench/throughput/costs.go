package main

import (
	"bufio"
	"bytes"
	"fmt"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

const (
	overlayURL     = "://localhost/v1/overlays/bench/"
	idleTimeFactor = 4 // Idle hosts do so little that they need a longer measurement.
)

// eventCost uses no batches at either end, so that two programs do the same work.
func eventCost(newPublisher func(host int) publisher) func(string) []figure {
	return func(string) []figure {
		p, all := connect(bus{startGrapevine, newPublisher, streamSubscribe}, 3)
		begun := readMeter()
		sent := publishFor(*loadTime, p, all, smallBytes, leadEventsMax)
		received, rate, lost := all.drain(sent, begun.at)
		return append(begun.costs(sent, received), rate, lost)
	}
}

func measureIdle(string) []figure {
	const hostCount = 4
	startGrapevine(hostCount)
	time.Sleep(11 * time.Second) // A daemon releases its start-up code after 10 s.
	traffic := func() float64 { return numberIn("/proc/net/dev", `lo:\s*(\d+)`) }
	begun, before := readMeter(), traffic()
	time.Sleep(*loadTime * idleTimeFactor)
	hostSeconds := hostCount * time.Since(begun.at).Seconds()
	return []figure{{"us_per_s", (readMeter().serversUs - begun.serversUs) / hostSeconds},
		{"bytes_per_s", (traffic() - before) / hostSeconds}, {"resident_MB", largestMB("VmRSS")}}
}

func parallelPublisher(host int) publisher {
	const callerCount = 64
	var open sync.WaitGroup
	queue, single := make(chan []byte), singlePublisher(host)
	for range callerCount {
		go func() {
			for payload := range queue {
				single.send(payload)
				open.Done()
			}
		}()
	}
	return publisher{flush: open.Wait, send: func(payload []byte) {
		open.Add(1)
		queue <- bytes.Clone(payload)
	}}
}

func dialerOf(host int) func(_, _ string) (net.Conn, error) {
	return func(_, _ string) (net.Conn, error) { return net.Dial("unix", folderOf(host)+"/api.sock") }
}

func socketPublisher(host int) publisher {
	const openMax = 128 // The daemon lets so many publishes of one WebSocket wait.
	dialer := websocket.Dialer{NetDial: dialerOf(host), ReadBufferSize: 64 << 10}
	socket, _, err := dialer.Dial("ws"+overlayURL+"stream", nil)
	check(err)
	open := 0
	readAnswers := func(left int) {
		for open > left {
			_, answer, err := socket.ReadMessage()
			check(err)
			if bytes.Contains(answer, []byte(`"type":"error"`)) {
				log.Fatalf("error: the daemon refused an event: %s", answer)
			}
			if !bytes.Contains(answer, []byte(`"type":"heartbeat"`)) {
				open--
			}
		}
	}
	return publisher{flush: func() { readAnswers(0) }, send: func(payload []byte) {
		if open == openMax {
			readAnswers(openMax / 2)
		}
		message := fmt.Appendf(nil, `{"type":"publish","topic":"%s","payload":"%s"}`, topic, payload)
		check(socket.WriteMessage(websocket.TextMessage, message))
		open++
	}}
}

// streamSubscribe reads server-sent events, and extracts only the stamp.
func streamSubscribe(host int, receive func([]byte)) {
	client := http.Client{Transport: &http.Transport{Dial: dialerOf(host), ReadBufferSize: 64 << 10}}
	answer := must(client.Get("http" + overlayURL + "events?topic=" + topic))
	lines := bufio.NewReaderSize(answer.Body, 64<<10)
	go func() {
		for {
			line := must(lines.ReadSlice('\n'))
			if _, rest, isEvent := bytes.Cut(line, []byte(`"payload":"`)); isEvent {
				receive(rest[:stampBytes])
			}
		}
	}()
}
