//go:build unix

package grapevine_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	gv "grapevine.example/grapevine"
	"grapevine.example/grapevine/grapevinetest"
)

type groupCounts struct{ Workers, Slots, Done, Failed int }

func countsOf(client *gv.Client) groupCounts {
	type list struct{ Groups []groupCounts }
	return must(gv.Request[list](background, client, "GET", "groups", nil)).Groups[0]
}

func clientWithLog(t *testing.T, options gv.Options) (*gv.Client, <-chan error) {
	logged := make(chan error, 100)
	options.OnError = func(err error) { logged <- err }
	client := must(gv.New(options))
	t.Cleanup(client.Close)
	return client, logged
}

func awaitLog(logged <-chan error, text string) {
	for !strings.Contains(receive(logged).Error(), text) {
	}
}

func TestAPanicAGoexitAndATimeoutFailOnlyTheirJob(t *testing.T) {
	client, logged := clientWithLog(t, gv.Options{State: grapevinetest.Start(t, 1).States[0]})
	must(client.Work(background, "t", "g", func(ctx context.Context, job gv.Job) error {
		switch {
		case job.Attempt > 1:
		case string(job.Payload) == "panic":
			panic("asked to panic")
		case string(job.Payload) == "Goexit":
			runtime.Goexit()
		default:
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}, gv.WorkOptions{Timeout: time.Second}))
	for _, how := range []string{"panic", "Goexit", "deadline exceeded"} {
		must(client.Publish(background, "t", []byte(how)))
		awaitLog(logged, how)
	}
	until(t, func() bool { return countsOf(client).Done == 3 })
}

type unprintableError struct{}

func (e unprintableError) Error() string { panic(e) }

func TestAnyErrorReachesTheListOfJobs(t *testing.T) {
	const unprintable = "an unprintable grapevine_test.unprintableError"
	long := "x" + strings.Repeat("é", 1e6)
	ways := map[string]func() error{
		"a\uFFFDb":                     func() error { return errors.New("a\xffb") },
		"x" + strings.Repeat("é", 255): func() error { return errors.New(long) },
		"<nil>":                        func() error { return (*gv.RefusedError)(nil) },
		unprintable:                    func() error { return unprintableError{} },
		"panic: 7":                     func() error { panic(7) },
		"panic: " + unprintable:        func() error { panic(unprintableError{}) },
	}
	client, _ := clientWithLog(t, gv.Options{State: grapevinetest.Start(t, 1).States[0]})
	must(client.Work(background, "t", "g", func(_ context.Context, job gv.Job) error {
		return ways[string(job.Payload)]()
	}, gv.WorkOptions{}))
	for text := range ways {
		type job struct{ Failure struct{ Error string } }
		path := "groups/g/jobs/" + must(client.Publish(background, "t", []byte(text)))
		var found string
		until(t, func() bool {
			shown, _ := gv.Request[job](background, client, "GET", path, nil)
			found = shown.Failure.Error
			return found != ""
		})
		equal(t, found, text)
	}
}

func TestTheEndOfTheContextLetsARunningJobFinish(t *testing.T) {
	client := grapevinetest.Start(t, 1).Client(0)
	ctx, cancel := context.WithCancel(background)
	gate := make(chan bool)
	worker := must(client.Work(ctx, "t", "g", func(ctx context.Context, _ gv.Job) error {
		gate <- true
		gate <- true
		return ctx.Err()
	}, gv.WorkOptions{}))
	must(client.Publish(background, "t", nil))
	receive(gate)
	cancel()
	until(t, func() bool { return countsOf(client).Slots == 0 })
	receive(gate)
	is(t, inBackground(worker.Wait)(), nil)
	equal(t, countsOf(client), groupCounts{Done: 1})
}

func TestAJobCanCloseItsWorkerOrItsClientAndStillPublish(t *testing.T) {
	for _, closesClient := range []bool{false, true} {
		group := grapevinetest.Start(t, 1)
		observer := group.Client(0)
		client, _ := clientWithLog(t, gv.Options{State: group.States[0]})
		closers := make(chan func(), 1)
		worker := must(client.Work(background, "t", "g", func(ctx context.Context, _ gv.Job) error {
			callDeeply(100, receive(closers))
			return errorOf(client.Publish(ctx, "other", nil))
		}, gv.WorkOptions{}))
		must(observer.Publish(background, "t", nil))
		must(observer.Publish(background, "t", nil))
		closers <- map[bool]func(){false: worker.Close, true: client.Close}[closesClient]
		is(t, inBackground(worker.Wait)(), nil)
		equal(t, countsOf(observer), groupCounts{Done: 1})
		if closesClient {
			until(t, func() bool {
				return errors.Is(errorOf(client.Members(background)), gv.ErrClosed)
			})
		}
	}
}

func callDeeply(depth int, function func()) {
	if depth == 0 {
		function()
		return
	}
	callDeeply(depth-1, function)
}

func TestClosingWithoutTheDaemonReportsUndeliveredResults(t *testing.T) {
	group := grapevinetest.Start(t, 1)
	client, logged := clientWithLog(t, gv.Options{State: group.States[0], Timeout: time.Second})
	gate := make(chan bool)
	worker := must(client.Work(background, "t", "g", func(context.Context, gv.Job) error {
		gate <- true
		gate <- true
		return nil
	}, gv.WorkOptions{}))
	must(group.Client(0).Publish(background, "t", nil))
	receive(gate)
	group.Kill(0)
	receive(gate)
	worker.Close()
	awaitLog(logged, "may run again")
}

func TestWaitReturnsALateRefusal(t *testing.T) {
	state := grapevinetest.Start(t, 1).States[0]
	client, _ := clientWithLog(t, gv.Options{State: state})
	resume := suspend(t, state)
	worker := must(client.Work(background, "t", "no spaces", nil, gv.WorkOptions{}))
	resume()
	equal(t, errors.As(inBackground(worker.Wait)(), new(*gv.RefusedError)), true)
}
