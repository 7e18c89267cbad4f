package grapevine

import (
	"context"
	"sync"
	"sync/atomic"
)

// monitor guards some state, and lets goroutines wait for changes of it.
type monitor struct {
	mutex   sync.Mutex
	changed chan struct{} // Nil while nobody waits.
}

func (m *monitor) read(look func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	look()
}

func (m *monitor) update(change func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	change()
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}

// nextChange needs the mutex.
func (m *monitor) nextChange() <-chan struct{} {
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	return m.changed
}

func (m *monitor) until(ctx context.Context, isDone func() bool) error {
	for {
		var changed <-chan struct{}
		m.read(func() {
			if !isDone() {
				changed = m.nextChange()
			}
		})
		if changed == nil {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// behaviour differs between the kinds of parts. It is called with the mutex of the part.
type behaviour interface {
	body() any // Nil: do not put it now.
	accepted(cursor string)
	refused() // The daemon has refused the part, or the token.
	take(item *wireItem, line []byte) error
}

// part is what a session carries.
type part struct {
	monitor
	kind        behaviour
	session     *session
	route, name string
	life        context.Context
	stop        context.CancelFunc
	attachedTo  *stream // The one that has got its present body.
	heldBy      *stream // The last one that has accepted it. Only jobs use this.
	isDeleted   atomic.Bool
	err         error
}

// Close ends it. So does the end of the context with which it was made.
func (p *part) Close() { p.session.awaitDeletion(p.session.remove(p, ErrClosed)) }

// Err is nil until it has ended; then ErrClosed, or the refusal of the daemon.
func (p *part) Err() (err error) {
	p.read(func() { err = p.err })
	return err
}

func (p *part) accepted(string) {}

func (p *part) refused() {}

func (p *part) end(err error) {
	p.update(func() {
		if p.err == nil {
			p.err = err
		}
	})
	if s, isSubscription := p.kind.(*Subscription); isSubscription {
		s.losses.flush()
	}
	p.stop()
}

func (p *part) wait(ctx context.Context, isDone func() bool) error {
	if err := p.until(ctx, func() bool { return p.err != nil || isDone() }); err != nil {
		return err
	}
	return p.Err()
}
