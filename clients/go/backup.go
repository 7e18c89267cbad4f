package grapevine

import (
	"context"
	"io"
	"sync/atomic"
)

// backup is a second line of attempts, beside a read whose instance has left the list. That
// instance may have lost its power, or it may drain and still answer. So the first answer counts.
type backup struct {
	stopWaiting context.CancelFunc // For another instance.
	cancel      context.CancelFunc
	isDecided   atomic.Bool
	result      chan outcome // Closed without a value if it has sent nothing.
}

// watch is an unanswered request. The list starts its backup when the instance leaves.
type watch struct {
	exchange *exchange
	ctx      context.Context
	instance *Instance
	body     releasingBody // Its cancel ends the request.
	backup   *backup
}

// sendWithBackup is final if a backup has made all further attempts. Until the instance leaves, it
// needs neither a goroutine nor a timer.
func (e *exchange) sendWithBackup(
	ctx context.Context, instance *Instance,
) (last outcome, isFinal bool) {
	own, cancel := context.WithCancel(ctx)
	w := &watch{exchange: e, ctx: ctx, instance: instance, body: releasingBody{cancel: cancel}}
	e.list.read(func() {
		if e.list.has(instance.target()) {
			e.list.watches[w] = struct{}{}
		} else {
			w.startBackup()
		}
	})
	first := e.send(own, instance).releasing(&w.body)
	e.list.read(func() { delete(e.list.watches, w) })
	b := w.backup
	if b == nil {
		return first, false
	}
	b.stopWaiting()
	if first.err == nil && !b.isDecided.Swap(true) {
		b.cancel()
		(<-b.result).discard()
		return first, true
	}
	second, hasSent := <-b.result
	if !hasSent {
		return first, false
	}
	first.discard()
	return second, true
}

// startBackup needs the mutex of the list.
func (w *watch) startBackup() {
	e := w.exchange
	ctx, cancel := context.WithCancel(w.ctx)
	waiting, stopWaiting := context.WithCancel(ctx)
	b := &backup{stopWaiting: stopWaiting, cancel: cancel, result: make(chan outcome, 1)}
	go func() {
		defer close(b.result)
		var other *Instance
		hasOther := func() bool { other = e.repeat(w.instance); return other != nil }
		if e.list.until(waiting, hasOther) != nil {
			cancel()
			return
		}
		second := e.tryFrom(ctx, other).releasing(&releasingBody{cancel: cancel})
		if second.err == nil && !b.isDecided.Swap(true) {
			w.body.cancel()
		}
		b.result <- second
	}()
	w.backup = b
}

// releasing ends the context of an attempt as soon as its answer no longer needs it.
func (o outcome) releasing(body *releasingBody) outcome {
	if o.response == nil {
		body.cancel()
	} else if _, isUpgraded := o.response.Body.(io.Writer); isUpgraded {
		body.cancel() // The caller owns the connection now.
	} else {
		body.ReadCloser, o.response.Body = o.response.Body, body
	}
	return o
}

type releasingBody struct {
	io.ReadCloser
	cancel func()
}

func (b *releasingBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
