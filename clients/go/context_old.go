//go:build unix && !go1.23

package grapevine

import (
	"context"
	"sync/atomic"
)

// afterDone does what context.AfterFunc does in newer versions of Go, at the cost of a goroutine.
func afterDone(ctx context.Context, action func()) (stop func() bool) {
	var isDecided atomic.Bool
	stopped := make(chan struct{})
	go func() {
		select {
		case <-ctx.Done():
			if !isDecided.Swap(true) {
				action()
			}
		case <-stopped:
		}
	}()
	return func() bool {
		if isDecided.Swap(true) {
			return false
		}
		close(stopped)
		return true
	}
}

func causeOf(ctx context.Context) error { return ctx.Err() }
