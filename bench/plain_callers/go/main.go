// The command is one side of a Pair in bench/plain.py. Its arguments are call|subscribe [TOPIC].
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"grapevine.example/grapevine"
)

const payloadBytes = 128

var delays []any

func main() {
	// A server's calls have a context that can end, which costs more than the background.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if port := os.Getenv("REDIS_PORT"); port != "" {
		useRedis(ctx, os.Args[1] == "call", port)
	} else {
		useGrapevine(ctx, os.Args[1] == "call")
	}
}

func useGrapevine(ctx context.Context, isCaller bool) {
	client := must(grapevine.New(grapevine.Options{}))
	if isCaller {
		must(client.Put(ctx, "key", []byte(strings.Repeat("v", payloadBytes)), 0))
		call(func(topic string, payload []byte) { must(client.Publish(ctx, topic, payload)) },
			func() { must(client.Get(ctx, "key")) })
		return
	}
	subscription := must(client.Subscribe(ctx, grapevine.Filter{Topics: os.Args[2:]}))
	fmt.Println("ready")
	for item := range subscription.Items() {
		receive(string(item.(grapevine.Event).Payload))
	}
}

func useRedis(ctx context.Context, isCaller bool, port string) {
	client := redis.NewClient(&redis.Options{Addr: os.Getenv("REDIS_HOST") + ":" + port})
	if isCaller {
		must(client.Set(ctx, "key", strings.Repeat("v", payloadBytes), 0).Result())
		call(func(topic string, payload []byte) { must(client.Publish(ctx, topic, payload).Result()) },
			func() { must(client.Get(ctx, "key").Result()) })
		return
	}
	subscription := client.Subscribe(ctx, os.Args[2])
	must(subscription.Receive(ctx)) // The confirmation.
	fmt.Println("ready")
	for message := range subscription.Channel() {
		receive(message.Payload)
	}
}

func call(publish func(topic string, payload []byte), get func()) {
	fmt.Println("ready")
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var name, topic string
		var lengthMs, pauseMs time.Duration
		check(input.Decode(&[]any{&name, &topic, &lengthMs, &pauseMs}))
		count, begun, used := 0, time.Now(), processorTime()
		for ; count == 0 || time.Since(begun) < lengthMs*time.Millisecond; count++ {
			if name == "get" {
				get()
			} else {
				publish(topic, fmt.Appendf(nil, "%0*d", payloadBytes, time.Now().UnixNano()))
			}
			time.Sleep(pauseMs * time.Millisecond)
		}
		figures := []any{count, time.Since(begun).Seconds(), (processorTime() - used).Seconds()}
		publish(topic, []byte("end"))
		check(json.NewEncoder(os.Stdout).Encode(figures))
	}
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func receive(text string) {
	if text == "end" {
		fmt.Println(delays...)
		delays = nil
	} else {
		delays = append(delays, time.Now().UnixNano()-must(strconv.ParseInt(text, 10, 64)))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
