package grapevine

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	confirmWaitMax  = 2 * time.Minute // The daemon refuses a longer wait.
	unconfirmedWait = time.Second     // Lookups learn of a change within half of this.
	answerWait      = 2 * time.Second // For a daemon that works, but is busy.
)

// Reader stands for programs on one host that use a service.
type Reader struct {
	Host   string
	Kind   string
	Who    string
	Count  int
	State  string // confirmed, assumed, behind or refused
	Reason string
}

// DrainResult is not confirmed and has no readers if the daemon gave no answer.
type DrainResult struct {
	IsConfirmed bool `json:"is_confirmed"`
	Readers     []Reader
}

// Behind returns the readers that may still send requests to the instance.
func (d DrainResult) Behind() (behind []Reader) {
	for _, each := range d.Readers {
		if each.State != "confirmed" && each.State != "assumed" {
			behind = append(behind, each)
		}
	}
	return behind
}

// Drain leaves all lists, then waits for a fixed time. Leaving may take as long, or two seconds if
// that is more; if it fails, OnError gets the reason. See also DrainReaders.
func (r *Registration) Drain(ctx context.Context, wait time.Duration) error {
	timeout := wait
	if timeout < answerWait {
		timeout = answerWait
	}
	leaving, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := r.leave(leaving); err != nil {
		r.reportUnconfirmed(ctx, err)
		return ctx.Err()
	}
	return sleep(ctx, wait)
}

// DrainReaders leaves all lists, then waits until the readers of the service have the new list.
// It waits at most for the timeout, or two minutes if that is less, also for a daemon that is away.
// If the daemon does not confirm, OnError gets the reason. It fails only if ctx ends.
func (r *Registration) DrainReaders(
	ctx context.Context, timeout time.Duration,
) (DrainResult, error) {
	if timeout > confirmWaitMax {
		timeout = confirmWaitMax
	}
	deadline := time.Now().Add(timeout)
	bounded, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := r.leave(bounded)
	if err == nil {
		var result DrainResult
		if result, err = r.confirm(ctx, deadline); err == nil {
			return result, nil
		}
	}
	r.reportUnconfirmed(ctx, err)
	_ = sleep(bounded, unconfirmedWait)
	return DrainResult{}, ctx.Err()
}

func (r *Registration) reportUnconfirmed(ctx context.Context, reason error) {
	if ctx.Err() == nil {
		r.session.http.OnError(fmt.Errorf("the drain cannot be confirmed: %w", reason))
	}
}

// leave waits for a successful deletion. A restarted daemon still lists the instance, and only a
// session that holds it can delete it. So a new session gets it first, even if it is closed: the
// signal that begins a drain often also ends the context of Register.
func (r *Registration) leave(ctx context.Context) error {
	s := r.session
	var refused error
	for done := s.remove(&r.part, ErrClosed); ; {
		if err := await(ctx, done); err != nil {
			return s.unavailable(err)
		}
		if refused != nil {
			return refused
		}
		isRemoved := false
		r.read(func() { isRemoved = r.isRemoved })
		if isRemoved || r.isDeleted.Load() {
			return nil
		}
		if err := s.awaitStream(ctx); err != nil {
			return err
		}
		done = s.enqueue(func() {
			if ctx.Err() == nil && !r.isDeleted.Load() {
				r.read(func() { r.attachedTo = nil })
				refused = s.put(&r.part)
				s.delete(&r.part, "")
			}
		})
	}
}

func (r *Registration) confirm(
	ctx context.Context, deadline time.Time,
) (result DrainResult, err error) {
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(answerWait))
	defer cancel()
	for failures := 0; ; failures++ {
		left := time.Until(deadline)
		if left < 0 {
			left = 0
		}
		err = r.session.http.once(ctx, call{
			method:    "POST",
			path:      "services/" + escape(r.wanted.Name) + "/confirm",
			body:      object{"drain": true, "wait_ms": ceilMs(left)},
			answer:    &result,
			extraTime: left + answerWait,
		})
		isUnanswered := errors.As(err, new(*UnavailableError)) && !isUnknownOutcome(err)
		if !isUnanswered && refusal(err).Status != 503 {
			return result, err
		}
		r.session.http.reset()
		if pause := pauseAfter(failures); time.Until(deadline) < pause || sleep(ctx, pause) != nil {
			return result, err
		}
	}
}
