//go:build unix

// What the conformance scenarios cannot see. The daemons are real.
package grapevine_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	gv "grapevine.example/grapevine"
	"grapevine.example/grapevine/grapevinetest"
)

// Only a failing test waits this long.
const patience = 40 * time.Second

var background = context.Background()

func equal[T comparable](t *testing.T, found, expected T) {
	t.Helper()
	if found != expected {
		t.Fatalf("found %v, expected %v", found, expected)
	}
}

func is(t *testing.T, found, expected error) {
	t.Helper()
	if !errors.Is(found, expected) {
		t.Fatalf("found %v, expected %v", found, expected)
	}
}

func until(t *testing.T, isMet func() bool) {
	t.Helper()
	for begun := time.Now(); !isMet(); time.Sleep(5 * time.Millisecond) {
		if time.Since(begun) > patience {
			t.Fatal("the condition was not met")
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

func inBackground[T any](work func() T) (result func() T) {
	done := make(chan T, 1)
	go func() { done <- work() }()
	return func() T { return receive(done) }
}

func receive[T any](from <-chan T) T {
	select {
	case value := <-from:
		return value
	case <-time.After(patience):
		panic("nothing has arrived")
	}
}

func suspend(t *testing.T, state string) (resume func()) {
	var run struct{ PID int }
	is(t, json.Unmarshal(must(os.ReadFile(state+"/run.json")), &run), nil)
	equal(t, run.PID > 0, true)
	is(t, syscall.Kill(run.PID, syscall.SIGSTOP), nil)
	must(syscall.Wait4(run.PID, nil, syscall.WUNTRACED, nil))
	return func() { is(t, syscall.Kill(run.PID, syscall.SIGCONT), nil) }
}

func TestCancellationEndsEachCallAndKeepsTheStream(t *testing.T) {
	state := grapevinetest.Start(t, 1).States[0]
	client := must(gv.New(gv.Options{State: state, Timeout: time.Hour, OnError: func(err error) {
		if !strings.Contains(err.Error(), "stale") {
			t.Error(err)
		}
	}}))
	must(client.Register(background, gv.Service{Name: "web", Port: 1}))
	leaving := must(client.Register(background, gv.Service{Name: "web", Port: 2}))
	web := must(client.Lookup(background, "web"))
	is(t, web.Wait(background, 2), nil)
	reading, stopReading := context.WithCancel(background)
	events := must(client.Subscribe(reading, gv.Filter{}))
	resume := suspend(t, state)
	var ctx context.Context
	for _, call := range []func() error{
		func() error { return errorOf(client.Register(ctx, gv.Service{Name: "web", Port: 3})) },
		func() error { return errorOf(client.Subscribe(ctx, gv.Filter{})) },
		func() error { return errorOf(client.Lookup(ctx, "other")) },
		func() error { return errorOf(client.Serve(ctx, "query", nil)) },
		func() error { return errorOf(client.Publish(ctx, "topic", nil)) },
		func() error { return errorOf(client.Entries(ctx, "")) },
		func() error { return errorOf(client.Ask(ctx, gv.Query{Name: "query"})) },
		func() error { return errorOf(leaving.DrainReaders(ctx, time.Hour)) },
		func() error { return leaving.Drain(ctx, time.Hour) },
		func() error { return client.Ready(ctx) },
		func() error { return web.Wait(ctx, 9) },
		func() error {
			return errorOf(client.Transport(nil).RoundTrip(get("http://new/").WithContext(ctx)))
		},
	} {
		var cancel func()
		ctx, cancel = context.WithCancel(background)
		time.AfterFunc(20*time.Millisecond, cancel)
		is(t, inBackground(call)(), context.Canceled)
	}
	inBackground(events.Cursor)()
	stopReading()
	equal(t, receive(events.Items()) == nil, true)
	resume()
	is(t, client.Ready(background), nil)
	until(t, func() bool { all := web.Instances(); return len(all) == 1 && all[0].Port == 1 })
	client.Close()
}

func TestALookupEndsAloneAndKeepsNoMemory(t *testing.T) {
	client := grapevinetest.Start(t, 1).Client(0)
	ctx, cancel := context.WithCancel(background)
	first := must(client.Lookup(ctx, "web"))
	second, third := must(client.Lookup(background, "web")), must(client.Lookup(background, "web"))
	objects := func() int {
		var memory runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&memory)
		return int(memory.HeapObjects)
	}
	before := objects()
	for count := 0; count < 10000; count++ {
		must(client.Lookup(ctx, "web"))
	}
	equal(t, objects()-before < 5000, true)
	waiting := inBackground(func() error { return first.Wait(background, 1) })
	cancel()
	is(t, waiting(), gv.ErrClosed)
	second.Close()
	second.Close()
	must(client.Register(background, gv.Service{Name: "web"}))
	is(t, third.Wait(background, 1), nil)
}

func TestAStaleListWarnsOnce(t *testing.T) {
	var warnings atomic.Int32
	group := grapevinetest.Start(t, 1)
	client := must(gv.New(gv.Options{State: group.States[0], OnError: func(err error) {
		if strings.Contains(err.Error(), "'web' is stale") {
			warnings.Add(1)
		}
	}}))
	defer client.Close()
	web := must(client.Lookup(background, "web"))
	group.Kill(0)
	until(t, web.IsStale)
	web.Pick()
	web.Random()
	equal(t, warnings.Load(), 1)
}

func TestGoroutinesGetTheirOwnResponsesWhileOthersGiveUp(t *testing.T) {
	client := grapevinetest.Start(t, 1).Client(0)
	var results []func() error
	for number := 0; number < 20; number++ {
		key := strings.Repeat("k", number+1)
		must(client.Put(background, key, []byte(key), 0))
		results = append(results, inBackground(func() error {
			for count := 0; count < 100; count++ {
				brief, cancel := context.WithTimeout(background, time.Duration(count)*10*time.Microsecond)
				entry, err := client.Get(brief, key)
				if cancel(); errors.Is(err, context.DeadlineExceeded) {
					entry, err = client.Get(background, key)
				}
				if err != nil {
					return err
				} else if string(entry.Value) != key {
					return errors.New(key + " got the response for " + entry.Key)
				}
			}
			return nil
		}))
	}
	for _, result := range results {
		is(t, result(), nil)
	}
}
