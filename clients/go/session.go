package grapevine

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// A daemon that hangs must not hold up the start of an application.
const firstAttemptWaitMax = 2 * time.Second

// session is the one stream of a client. It is opened again after each failure, with all its parts.
//
// Requests about parts are jobs, which run in order and in the background. So a caller can stop
// waiting without cutting a request, which would end the stream.
type session struct {
	http            *requester
	stop            context.CancelFunc
	started         sync.Once
	startedAt       time.Time
	parts           sync.Map // Of *part, by name.
	partCount       atomic.Int64
	hasWaitingParts atomic.Bool            // Added while the daemon was away.
	stream          atomic.Pointer[stream] // Nil while disconnected. Only jobs change it.
	lastJob         atomic.Pointer[chan struct{}]

	monitor
	isReady, isClosed bool
	failure           error
}

// enqueue runs the job after all earlier ones, and then closes the channel. Jobs accumulate for at
// most the client's timeout: then the stream ends, and without one they send nothing.
func (s *session) enqueue(job func()) <-chan struct{} {
	done := make(chan struct{})
	previous := s.lastJob.Swap(&done)
	go func() {
		defer close(done)
		if previous != nil {
			<-*previous
		}
		job()
	}()
	return done
}

func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitDeletion is for calls that have no context and return no error.
func (s *session) awaitDeletion(done <-chan struct{}) {
	ctx, cancel := context.WithTimeout(context.Background(), s.http.Timeout)
	defer cancel()
	if err := await(ctx, done); err != nil {
		s.http.OnError(fmt.Errorf("while closing: %w", &UnavailableError{Err: err}))
	}
}

// start returns the time at which the first attempt to open the stream began.
func (s *session) start() time.Time {
	s.started.Do(func() {
		s.startedAt = time.Now()
		go s.run()
	})
	return s.startedAt
}

// awaitAttempt waits for the first attempt to open the stream. It returns only a lasting refusal.
func (s *session) awaitAttempt(ctx context.Context) error {
	var failure error
	_ = s.until(ctx, func() bool {
		failure = s.failure
		return s.isReady || failure != nil
	})
	if status := refusal(failure).Status; status == 400 || status == 401 || status == 403 {
		return failure
	}
	return nil
}

func (s *session) ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.http.Timeout)
	defer cancel()
	s.start()
	if err := s.awaitAttempt(ctx); err != nil {
		return err
	}
	// Earlier jobs may still be putting parts.
	if err := await(ctx, s.enqueue(func() {})); err != nil {
		return &UnavailableError{Err: err}
	}
	return s.awaitStream(ctx)
}

func (s *session) awaitStream(ctx context.Context) error {
	var failure error
	if err := s.until(ctx, func() bool {
		failure = s.failure
		return s.isReady || failure == ErrClosed
	}); err != nil {
		return s.unavailable(err)
	}
	return failure
}

// isAway needs the mutex. A daemon that refuses the stream is not away.
func (s *session) isAway() bool { return s.failure != nil && refusal(s.failure).Status == 0 }

// unavailable adds the reason why there is no stream, if one is known.
func (s *session) unavailable(err error) error {
	s.read(func() {
		if s.failure != nil {
			err = fmt.Errorf("%w: %v", err, s.failure)
		}
	})
	return &UnavailableError{Err: err}
}

// add makes a part that lasts until ctx ends.
func (s *session) add(ctx context.Context, route string, p *part, kind behaviour) error {
	s.prepare(route, p, kind)
	return s.addPrepared(ctx, p)
}

func (s *session) addPrepared(ctx context.Context, p *part) error {
	if err := s.insert(ctx, p); err != nil {
		return err
	}
	go func() {
		if await(ctx, p.life.Done()) != nil {
			s.remove(p, ErrClosed)
		}
	}()
	return nil
}

func (s *session) prepare(route string, p *part, kind behaviour) {
	p.session, p.kind, p.route = s, kind, route
	p.name = strconv.FormatInt(s.partCount.Add(1), 10)
	p.life, p.stop = context.WithCancel(context.Background())
}

// insert ends the part if it fails. The client's timeout is no failure: the daemon is away, and
// gets the part later.
func (s *session) insert(ctx context.Context, p *part) error {
	bounded, cancel := context.WithTimeout(ctx, s.http.Timeout)
	defer cancel()
	brief, cancelBrief := context.WithDeadline(bounded, s.start().Add(firstAttemptWaitMax))
	defer cancelBrief()
	err := s.awaitAttempt(brief)
	s.read(func() {
		switch {
		case s.isClosed:
			err = ErrClosed
		case ctx.Err() != nil:
			err = ctx.Err()
		case err == nil:
			s.parts.Store(p.name, p)
		}
	})
	if err == nil {
		err = s.attach(bounded, p)
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		s.remove(p, err)
	} else if bounded.Err() != nil || s.stream.Load() == nil {
		s.hasWaitingParts.Store(true)
		s.enqueue(func() { s.hasWaitingParts.Store(s.stream.Load() == nil) })
	}
	return err
}

// attach puts the part if the daemon lacks it, and waits for that until ctx ends. It returns the
// error that has ended the part.
func (s *session) attach(ctx context.Context, p *part) error {
	_ = await(ctx, s.enqueue(func() {
		if err := s.putIfDue(p); err != nil && ctx.Err() != nil {
			s.http.log.add(err)
		}
	}))
	return p.Err()
}

// remove ends the part at once, and closes the channel after the attempt to delete it.
func (s *session) remove(p *part, reason error) <-chan struct{} {
	query := ""
	if _, isInstance := p.kind.(*Registration); isInstance && isPanicking() {
		query = "?failure=panicked"
	}
	if refusal(reason).Status != 0 {
		p.read(p.kind.refused)
	}
	p.end(reason)
	return s.enqueue(func() { s.delete(p, query) })
}

func (s *session) close() {
	s.read(func() { s.isClosed = true })
	s.parts.Range(func(_, p any) bool {
		s.remove(p.(*part), ErrClosed)
		return true
	})
	s.awaitDeletion(s.enqueue(func() {}))
	s.stop() // The remaining jobs now fail at once.
	<-s.enqueue(func() { s.drop(ErrClosed) })
	s.http.reset()
}

// putIfDue must run in a job, as put, delete, drop and restore must.
func (s *session) putIfDue(p *part) error {
	if p.Err() != nil {
		return nil
	}
	return s.put(p)
}

// put returns a refusal, which ends the part.
func (s *session) put(p *part) error {
	var body any
	current := s.stream.Load()
	p.read(func() {
		if current != nil && p.attachedTo != current {
			if body = p.kind.body(); body != nil {
				p.attachedTo = current
			}
		}
	})
	if body == nil {
		return nil
	}
	var answer struct{ Cursor string }
	path := "sessions/" + current.id + "/" + p.route + "/" + p.name
	if p.route == "subscriptions" {
		path += "?batches=1"
		current.reporting.Do(func() { go s.reportProgress(current) })
	}
	err := s.http.once(s.http.life, call{method: "PUT", path: path, body: body, answer: &answer})
	switch {
	case err == nil:
		p.heldBy = current
		p.update(func() { p.kind.accepted(answer.Cursor) })
	case !isFinalRefusal(err):
		s.drop(err)
	default:
		s.remove(p, err)
		return err
	}
	return nil
}

// isFinalRefusal is for a request about a session: neither waiting nor a new session would help.
func isFinalRefusal(err error) bool {
	status := refusal(err).Status
	isSessionLost := status == 404 && refusal(err).Field != "path"
	return status != 0 && status != 401 && status != 429 && status < 500 && !isSessionLost
}

func (s *session) delete(p *part, query string) {
	s.parts.Delete(p.name)
	current := s.stream.Load()
	if current == nil || p.heldBy != current || p.isDeleted.Load() {
		return
	}
	path := "sessions/" + current.id + "/parts/" + p.name
	err := s.http.once(s.http.life, call{method: "DELETE", path: path + query})
	if err != nil {
		s.drop(err) // That ends the part too.
	}
	p.isDeleted.Store(err == nil)
}

func (s *session) drop(err error) (wasReady bool) {
	if current := s.stream.Swap(nil); current != nil {
		current.cut()
	}
	if s.http.life.Err() != nil {
		err = ErrClosed
	}
	if status := refusal(err).Status; status == 401 || status == 403 {
		s.parts.Range(func(_, each any) bool {
			p := each.(*part)
			p.read(p.kind.refused)
			return true
		})
	} else if status == 0 && err != ErrClosed {
		s.parts.Range(func(_, each any) bool {
			if l, isList := each.(*part).kind.(*list); isList {
				l.markFollowed()
			}
			return true
		})
	}
	var before error
	s.update(func() { before, wasReady, s.failure, s.isReady = s.failure, s.isReady, err, false })
	if err != ErrClosed && (before == nil || before.Error() != err.Error()) {
		s.http.log.add(err)
	}
	return wasReady
}

func (s *session) run() {
	for failures := 0; ; failures++ {
		err := s.follow()
		<-s.enqueue(func() {
			if s.drop(err) {
				failures = 0
			}
		})
		if sleep(s.http.life, pauseAfter(failures)) != nil {
			return
		}
	}
}

func (s *session) restore(opened *stream) {
	s.stream.Store(opened)
	s.parts.Range(func(_, p any) bool {
		if err := s.putIfDue(p.(*part)); err != nil {
			s.http.log.add(err)
		}
		return true
	})
	if s.stream.Load() != nil {
		s.hasWaitingParts.Store(false)
		s.update(func() { s.isReady, s.failure = true, nil })
	}
}
