package grapevine

import (
	"errors"
	"time"
)

// ErrClosed reports that the application has closed the client, or this part of it.
var ErrClosed = errors.New("grapevine: closed")

// RefusedError reports that the daemon has refused a request, which has changed nothing.
type RefusedError struct {
	Status     int
	Detail     string
	Cure       string
	Field      string
	retryAfter time.Duration
}

func (e *RefusedError) Error() string {
	if e.Cure == "" {
		return e.Detail
	}
	return e.Detail + "; " + e.Cure
}

// UnavailableError reports that no daemon has answered.
type UnavailableError struct {
	Err     error
	WasSent bool // The request may have had its effect.
}

func (e *UnavailableError) Error() string { return "no answer from the daemon: " + e.Err.Error() }
func (e *UnavailableError) Unwrap() error { return e.Err }

// unknownOutcome is the cause of an UnavailableError for the status 504, which is never repeated.
type unknownOutcome struct{ detail string }

func (e unknownOutcome) Error() string { return e.detail }

func isUnknownOutcome(err error) bool { return errors.As(err, new(unknownOutcome)) }

// refusal returns the RefusedError in err, or one with status 0 for any other error.
func refusal(err error) RefusedError {
	var refused *RefusedError
	if errors.As(err, &refused) {
		return *refused
	}
	return RefusedError{}
}
