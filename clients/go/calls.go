package grapevine

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// All libraries have these values: see clients/conformance/README.md.
const (
	avoidanceTime      = 10 * time.Second
	attemptsMax        = 10
	repetitionsMax     = 2
	callsPerRepetition = 5
	budgetInCalls      = 500 * callsPerRepetition
)

// Idempotency says whether a request may have its effect more than once.
type Idempotency bool

// Only an Idempotent call is repeated after NoAnswer.
const (
	Idempotent    Idempotency = true
	NotIdempotent Idempotency = false
)

// The errors of calls, for errors.Is.
var (
	ErrNoInstance = errors.New("no instance is available")
	ErrNotSent    = errors.New("the request was not sent")
	ErrNoAnswer   = errors.New("the instance has not answered")
)

// NotSent marks an error after which the instance has certainly not got the request. Nil stays nil.
func NotSent(err error) error { return mark(ErrNotSent, err) }

// NoAnswer marks an error after which the request may have had its effect. Nil stays nil.
func NoAnswer(err error) error { return mark(ErrNoAnswer, err) }

type attemptError struct{ kind, cause error }

func mark(kind, cause error) error {
	if cause == nil {
		return nil
	}
	return &attemptError{kind, cause}
}

func (e *attemptError) Error() string      { return e.kind.Error() + ": " + e.cause.Error() }
func (e *attemptError) Is(kind error) bool { return kind == e.kind }
func (e *attemptError) Unwrap() error      { return e.cause }

// Timeout is for url.Error, which does not unwrap to find it.
func (e *attemptError) Timeout() bool {
	var cause interface{ Timeout() bool }
	return errors.As(e.cause, &cause) && cause.Timeout()
}

// Pick is Random without the instances that have failed in the last 10 seconds, unless all have.
func (l *Lookup) Pick() (picked *Instance) {
	l.list.use(func() { picked = l.list.pick(nil) })
	return copyOf(picked)
}

// Failed makes Pick and Call of all equal lookups avoid the instance for 10 seconds.
func (l *Lookup) Failed(instance *Instance) {
	if instance != nil {
		l.list.read(func() { l.list.avoid(instance) })
	}
}

// Call gives a picked instance to send. It tries another after NotSent, and for an Idempotent call
// also after NoAnswer, and returns the last error. No attempt begins after ctx has ended; send
// should use ctx too. Without a deadline, the client's timeout bounds the wait for the first list.
func (l *Lookup) Call(ctx context.Context, kind Idempotency, send func(*Instance) error) error {
	a := attempts{list: l.list, kind: kind}
	instance, err := a.first(ctx, l)
	for instance != nil {
		err = send(copyOf(instance))
		a.record(ctx, instance, err)
		instance = a.next(ctx, instance, err)
	}
	return err
}

// pick needs the mutex, as avoid does.
func (l *list) pick(tried []*Instance) *Instance {
	isNew := func(instance *Instance) bool {
		for _, each := range tried {
			if each.target() == instance.target() {
				return false
			}
		}
		return true
	}
	if len(l.failedAt) > 0 {
		if picked := byWeight(l.sorted, func(each *Instance) bool {
			at, hasFailed := l.failedAt[each.target()]
			return isNew(each) && (!hasFailed || time.Since(at) >= avoidanceTime)
		}); picked != nil {
			return picked
		}
	}
	return byWeight(l.sorted, isNew)
}

func (l *list) avoid(instance *Instance) {
	if l.has(instance.target()) {
		l.failedAt[instance.target()] = time.Now()
	}
}

// attempts decides which instances one call tries. The mutex of the list guards it.
type attempts struct {
	list        *list
	kind        Idempotency
	tried       []*Instance
	repetitions int
	wasCut      bool // Failing checks end one attempt at most: the request may be their cause.
}

func (a *attempts) first(ctx context.Context, lookup *Lookup) (picked *Instance, err error) {
	if err := lookup.awaitList(ctx); err != nil {
		return nil, err
	}
	l, isStale := a.list, false
	l.use(func() {
		if l.spent > 0 {
			l.spent--
		}
		picked = a.pick()
		isStale = picked == nil && l.isStale()
	})
	if isStale {
		err = l.session.unavailable(fmt.Errorf("the list of '%s' is empty and stale", l.service))
	} else if picked == nil {
		err = fmt.Errorf("%w for the service '%s'", ErrNoInstance, l.service)
	}
	return picked, err
}

func (l *Lookup) awaitList(ctx context.Context) error {
	if isDone(l.list.filled) {
		if err := ctx.Err(); err != nil {
			return err
		}
		return l.Err()
	}
	s := l.list.session
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.http.Timeout)
		defer cancel()
	}
	defer l.list.limitHold(ctx).Stop()
	err := l.wait(ctx, func() bool { return l.list.version > 0 })
	if err != nil && err == ctx.Err() {
		return s.unavailable(fmt.Errorf("no list of '%s' has arrived: %w", l.list.service, err))
	}
	return err
}

func (a *attempts) record(ctx context.Context, instance *Instance, err error) {
	if err == nil {
		a.list.read(func() { delete(a.list.failedAt, instance.target()) })
	} else if isFailureOfInstance(ctx, err) {
		a.list.read(func() { a.list.avoid(instance) })
	}
}

// next returns nil if the call ends with this result.
func (a *attempts) next(ctx context.Context, last *Instance, err error) (picked *Instance) {
	switch {
	case err == nil || !isFailureOfInstance(ctx, err):
	case errors.Is(err, ErrNoAnswer):
		a.list.read(func() { picked = a.repeat(last) })
	default:
		a.list.read(func() { picked = a.pick() })
	}
	return picked
}

// canRepeatUnlisted needs the mutex, as repeat and pick do. Such a repetition costs no budget.
func (a *attempts) canRepeatUnlisted() bool {
	return a.kind == Idempotent && a.repetitions < repetitionsMax && len(a.tried) < attemptsMax &&
		a.list.pick(a.tried) != nil
}

func (a *attempts) repeat(last *Instance) *Instance {
	spent := a.list.spent
	if a.list.has(last.target()) {
		spent += callsPerRepetition
	}
	if a.kind == NotIdempotent || a.repetitions == repetitionsMax || spent > budgetInCalls {
		return nil
	}
	picked := a.pick()
	if picked != nil {
		a.list.spent = spent
		a.repetitions++
	}
	return picked
}

func (a *attempts) pick() *Instance {
	picked := a.list.pick(a.tried)
	if picked == nil || len(a.tried) == attemptsMax {
		return nil
	}
	a.tried = append(a.tried, picked)
	return picked
}

func isFailureOfInstance(ctx context.Context, err error) bool {
	return !isOver(ctx) && (errors.Is(err, ErrNotSent) || errors.Is(err, ErrNoAnswer))
}

// isOver reads the clock, because sockets and http.Client can notice a deadline before ctx does.
func isOver(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || hasDeadline && time.Until(deadline) <= 0
}
