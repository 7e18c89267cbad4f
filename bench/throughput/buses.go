package main

import (
	"github.com/nats-io/nats.go"
	"grapevine.example/grapevine"
)

const topic = "bench"

// A bus is a system, and the way in which its clients use it.
type bus struct {
	start     func(hostCount int)
	publisher func(host int) publisher
	subscribe func(host int, receive func(payload []byte))
}

type publisher struct {
	send  func(payload []byte) // Does not keep the payload.
	flush func()               // Waits until the server has accepted all events.
}

// busOf uses NATS through its library, and Grapevine through the given publisher.
func busOf(system string, ours func(host int) publisher) bus {
	if system == "nats" {
		return bus{startNATS, natsPublisher, natsSubscribe}
	}
	return bus{startGrapevine, ours, librarySubscribe}
}

func bufferedPublisher(host int) publisher {
	p := daemons[host].Publisher()
	return publisher{
		send:  func(payload []byte) { check(p.Publish(background, topic, payload)) },
		flush: func() { check(p.Flush(background)) },
	}
}

func singlePublisher(host int) publisher {
	return publisher{
		send:  func(payload []byte) { must(daemons[host].Publish(background, topic, payload)) },
		flush: func() {},
	}
}

func itemsOf(client *grapevine.Client) <-chan grapevine.Item {
	return must(client.Subscribe(background, grapevine.Filter{Topics: []string{topic}})).Items()
}

func librarySubscribe(host int, receive func([]byte)) {
	items := itemsOf(daemons[host])
	go func() {
		for item := range items {
			if event, isEvent := item.(grapevine.Event); isEvent {
				receive(event.Payload)
			}
		}
	}()
}

func natsPublisher(host int) publisher {
	link := must(nats.Connect(natsURL(host)))
	return publisher{
		send:  func(payload []byte) { check(link.Publish(topic, payload)) },
		flush: func() { check(link.Flush()) },
	}
}

func natsSubscribe(host int, receive func([]byte)) {
	link := must(nats.Connect(natsURL(host)))
	must(link.Subscribe(topic, func(message *nats.Msg) { receive(message.Data) }))
	check(link.Flush())
}
