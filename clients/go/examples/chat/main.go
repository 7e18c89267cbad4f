// A chat with presence: chat NAME
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sort"
	"strings"
	"syscall"

	"grapevine.example/grapevine"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: chat NAME")
	}
	ctx, name := context.Background(), os.Args[1]
	client := must(grapevine.New(grapevine.Options{}))
	defer client.Close()
	go showMessages(must(client.Subscribe(ctx, grapevine.Filter{Topics: []string{"chat.message"}})))
	go showPeople(must(client.Lookup(ctx, "chat")).Changes(ctx))
	must(client.Register(ctx, grapevine.Service{Name: "chat", ID: name}))
	// A signal must let Close run, or it would count as a crash.
	running, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		defer stop()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			must(client.Publish(ctx, "chat.message", []byte(name+": "+lines.Text())))
		}
	}()
	<-running.Done()
}

func showMessages(messages *grapevine.Subscription) {
	for item := range messages.Items() {
		if event, ok := item.(grapevine.Event); ok {
			fmt.Println(string(event.Payload))
		} else {
			fmt.Println("* messages may be missing")
		}
	}
}

func showPeople(changes <-chan []grapevine.Instance) {
	shown := ""
	for instances := range changes {
		var ids []string
		for _, each := range instances {
			ids = append(ids, each.ID)
		}
		sort.Strings(ids)
		if names := strings.Join(ids, ", "); names != shown {
			fmt.Println("* here:", names)
			shown = names
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
