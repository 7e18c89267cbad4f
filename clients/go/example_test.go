package grapevine_test

import (
	"context"
	"log"
	"net"
	"time"

	"grapevine.example/grapevine"
)

func ExampleLookup_Call() {
	ctx, client := context.Background(), must(grapevine.New(grapevine.Options{}))
	defer client.Close()
	logs := must(client.Lookup(ctx, "logs"))
	err := logs.Call(ctx, grapevine.NotIdempotent, func(instance *grapevine.Instance) error {
		connection, err := net.DialTimeout("tcp", instance.Endpoint(), 2*time.Second)
		if err != nil {
			return grapevine.NotSent(err)
		}
		defer connection.Close()
		_, err = connection.Write([]byte("hello\n"))
		return grapevine.NoAnswer(err)
	})
	if err != nil {
		log.Print(err)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
