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

// DrainReaders leaves all lists, then waits until the readers of the service have the new list.
// It waits at most for the timeout, or two minutes if that is less. If the daemon cannot confirm,
// it passes the reason to OnError and waits one second. It fails only if ctx ends.
func (r *Registration) DrainReaders(
	ctx context.Context, timeout time.Duration,
) (DrainResult, error) {
	result, err := r.leaveAndConfirm(ctx, timeout)
	if err == nil {
		return result, nil
	}
	if ctx.Err() == nil {
		r.session.http.OnError(fmt.Errorf("the drain cannot be confirmed: %w", err))
	}
	return DrainResult{}, sleep(ctx, unconfirmedWait)
}

func (r *Registration) leaveAndConfirm(
	ctx context.Context, timeout time.Duration,
) (result DrainResult, err error) {
	// Without a stream, a daemon that has restarted may still list the instance.
	if !r.session.remove(&r.part) {
		return result, &UnavailableError{Err: errors.New("there is no connection")}
	}
	if timeout > confirmWaitMax {
		timeout = confirmWaitMax
	}
	err = r.session.http.once(ctx, call{
		method:    "POST",
		path:      "services/" + escape(r.wanted.Name) + "/confirm",
		body:      object{"drain": true, "wait_ms": ceilMs(timeout)},
		answer:    &result,
		extraTime: timeout,
	})
	return result, err
}
