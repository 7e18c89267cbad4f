package grapevine

import (
	"context"
	"fmt"
	"time"
)

// There is nothing special in these values.
const (
	logQueueMax = 1024 // At the limit, further failures are only counted.
	logWaitMax  = time.Second
)

// backgroundLog calls OnError in order, on a goroutine of its own. OnError may publish, and then
// waits for the goroutines of the session or of a publisher. So those must never wait for OnError.
type backgroundLog struct {
	monitor
	onError      func(error)
	queue        []error // The first failure stays here while OnError handles it.
	droppedCount int
}

func (b *backgroundLog) add(err error) {
	b.read(func() {
		if len(b.queue) == logQueueMax {
			b.droppedCount++
		} else if b.queue = append(b.queue, err); len(b.queue) == 1 {
			go b.deliver(err)
		}
	})
}

func (b *backgroundLog) deliver(next error) {
	for next != nil {
		b.onError(next)
		b.update(func() {
			if b.droppedCount > 0 {
				b.queue = append(b.queue, fmt.Errorf("%d more failures were not logged", b.droppedCount))
			}
			if b.queue, b.droppedCount, next = b.queue[1:], 0, nil; len(b.queue) > 0 {
				next = b.queue[0]
			}
		})
	}
}

// flush precedes a likely end of the program. The wait is short, because OnError may be the caller.
func (b *backgroundLog) flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, logWaitMax)
	defer cancel()
	_ = b.until(ctx, func() bool { return len(b.queue) == 0 }) // The delivery continues.
}
