// Does what ../grpc-python/call.py does.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/xds"
)

// text stands in for generated messages.
type text struct{}

func (text) Name() string                { return "proto" }
func (text) Marshal(any) ([]byte, error) { return nil, nil }
func (text) Unmarshal(data []byte, into any) error {
	*into.(*string) = string(data)
	return nil
}

func call(channel *grpc.ClientConn, number int) {
	start := time.Now().UnixMilli()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var answer string
	if err := channel.Invoke(ctx, "/test.Web/Who", "", &answer, grpc.ForceCodec(text{})); err != nil {
		answer = fmt.Sprintf("!%q", err)
	}
	fmt.Println(number, start, answer)
}

func main() {
	channel, err := grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	ticks := time.Tick(20 * time.Millisecond)
	for number := 0; ; number++ {
		go call(channel, number)
		<-ticks
	}
}
