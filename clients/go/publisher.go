package grapevine

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const bufferBytesMax = 1 << 20 // At the limit, Publish waits.

// Publisher sends many events in order, and none twice. Goroutines can share it.
type Publisher struct {
	client *Client

	monitor
	buffer              []outgoingBatch
	bufferBytes         int
	accepted, settled   uint64 // Counts of events. A settled one is published or has failed.
	failures            []PublishFailure
	isSending, isClosed bool
}

type outgoingBatch struct {
	entries entries
	count   uint64
}

// senders counts the publishers that have events, so that a client keeps no idle ones in memory.
type senders struct {
	monitor
	count    int
	isClosed atomic.Bool
}

func (s *senders) begin() (isOpen bool) {
	s.read(func() {
		if isOpen = !s.isClosed.Load(); isOpen {
			s.count++
		}
	})
	return isOpen
}

func (s *senders) end() { s.update(func() { s.count-- }) }

func (s *senders) close() {
	s.isClosed.Store(true)
	_ = s.until(context.Background(), func() bool { return s.count == 0 }) // Only a context fails.
}

// Publisher makes a buffered publisher. Its failures also go to OnError.
func (c *Client) Publisher() *Publisher { return &Publisher{client: c} }

// Publish copies the event into the buffer. While that is full, it waits until ctx ends. After an
// error the event is not sent, and has no number.
func (p *Publisher) Publish(ctx context.Context, topic string, payload []byte) error {
	if len(topic) > topicBytesMax || len(payload) > payloadBytesMax {
		return fmt.Errorf("the topic has %d bytes and the payload %d; use at most %d and %d",
			len(topic), len(payload), topicBytesMax, payloadBytesMax)
	}
	for {
		changed, err := p.offer(topic, payload)
		if changed == nil {
			return err
		}
		if err := await(ctx, changed); err != nil {
			return err
		}
	}
}

// Flush waits for all earlier events. A *PublishError has the failures since the last Flush.
func (p *Publisher) Flush(ctx context.Context) error {
	var count uint64
	p.read(func() { count = p.accepted })
	if err := p.until(ctx, func() bool { return p.settled >= count }); err != nil {
		return err
	}
	var failures []PublishFailure
	p.read(func() { failures, p.failures = p.failures, nil })
	if failures != nil {
		p.client.http.log.flush(ctx)
		return &PublishError{failures}
	}
	return nil
}

// Close refuses further events, and flushes.
func (p *Publisher) Close() error {
	p.update(func() { p.isClosed = true })
	return p.Flush(context.Background())
}

// offer returns a channel to wait for if the buffer is full.
func (p *Publisher) offer(topic string, payload []byte) (<-chan struct{}, error) {
	size := entryHeadBytes + len(topic) + len(payload)
	p.mutex.Lock()
	defer p.mutex.Unlock()
	switch {
	case p.isClosed || p.client.senders.isClosed.Load():
		return nil, ErrClosed
	case p.bufferBytes > 0 && p.bufferBytes+size > bufferBytesMax:
		return p.nextChange(), nil
	case !p.isSending:
		if p.isSending = p.client.senders.begin(); !p.isSending {
			return nil, ErrClosed
		}
		go p.sendAll()
	}
	last := p.batchWithRoom(size)
	last.entries = last.entries.with(topic, payload)
	last.count++
	p.bufferBytes += size
	p.accepted++
	return nil, nil
}

func (p *Publisher) batchWithRoom(size int) *outgoingBatch {
	if len(p.buffer) > 0 {
		last := &p.buffer[len(p.buffer)-1]
		used := len(last.entries)
		if last.count < batchEventsMax && used+size <= batchBytesMax {
			return last
		}
		if size < used && used <= batchBytesMax {
			size = used // The next batch will probably be as large, and growing would copy it.
		}
	}
	p.buffer = append(p.buffer, outgoingBatch{entries: newEntries(size)})
	return &p.buffer[len(p.buffer)-1]
}

func (p *Publisher) sendAll() {
	defer p.client.senders.end()
	for {
		var next outgoingBatch
		p.update(func() {
			if p.isSending = len(p.buffer) > 0; p.isSending {
				next, p.buffer[0] = p.buffer[0], outgoingBatch{}
				p.buffer, p.bufferBytes = p.buffer[1:], p.bufferBytes-len(next.entries)
			}
		})
		if next.count == 0 {
			return
		}
		if err := p.send(next); err != nil {
			p.abandon(err)
		}
	}
}

// send returns an error only if further events would wait in vain.
func (p *Publisher) send(batch outgoingBatch) error {
	isAway, err := p.post("batches", batch.entries)
	switch refusal(err).Status {
	case 400, 403, 413, 422: // A wrong event must cost only itself.
		return p.sendSingly(batch)
	}
	if err == nil {
		batch.entries.recycle() // The daemon has read all of it.
	}
	if p.settle(batch.count, err); isAway {
		return err
	}
	return nil
}

func (p *Publisher) sendSingly(batch outgoingBatch) error {
	for rest := batch.entries; len(rest) > 0; {
		var topic, payload []byte
		topic, payload, rest = rest.cut()
		isAway, err := p.post(eventPath(string(topic), nil), rawBody(payload))
		if p.settle(1, err); isAway {
			return err
		}
	}
	return nil
}

// post also reports whether it has waited for the daemon as long as it may.
func (p *Publisher) post(path string, body any) (isAway bool, err error) {
	for {
		begunAt := time.Now()
		err = p.client.postEvents(context.Background(), call{path: path, body: body, returnsBusy: true})
		switch refused := refusal(err); {
		case refused.Status == 429:
			// A 429 needs no limit: the daemon ends it when a member or a group is stuck.
			time.Sleep(refused.retryAfter + pauseAfter(0))
		case refused.Status != 0:
			return refused.Status == 503, err
		case mayBePublished(err):
			return time.Since(begunAt) >= p.client.http.Timeout, err
		default:
			return err != nil, err
		}
	}
}

// abandon fails all events that have not been sent.
func (p *Publisher) abandon(cause error) {
	var count uint64
	p.update(func() { count, p.buffer, p.bufferBytes = p.accepted-p.settled, nil, 0 })
	if mayBePublished(cause) {
		cause = &UnavailableError{Err: errors.Unwrap(cause)}
	}
	if count > 0 {
		p.settle(count, cause)
	}
}

func (p *Publisher) settle(count uint64, err error) {
	failure := PublishFailure{p.settled, p.settled + count - 1, err, mayBePublished(err)}
	if err != nil {
		p.client.http.log.add(&PublishError{[]PublishFailure{failure}})
	}
	p.update(func() {
		if p.settled += count; err != nil {
			p.failures = withFailure(p.failures, failure)
		}
	})
}
