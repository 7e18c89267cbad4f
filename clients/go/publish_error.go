package grapevine

import (
	"errors"
	"fmt"
)

// At the limit, the last range grows over all later failures, and counts as possibly sent.
const failuresMax = 1024

// PublishFailure names events by their numbers in their publisher, which count from 0.
type PublishFailure struct {
	First, Last uint64
	Err         error
	WasSent     bool // The events may have been published.
}

// PublishError reports that events of a Publisher have failed. It wraps the first cause.
type PublishError struct{ Failures []PublishFailure }

func (e *PublishError) Error() string {
	first, outcome, more := e.Failures[0], "were not", ""
	if first.WasSent {
		outcome = "may not have been"
	}
	if len(e.Failures) > 1 {
		more = fmt.Sprintf(" (the first of %d failures)", len(e.Failures))
	}
	return fmt.Sprintf("the events %d to %d %s published: %v%s",
		first.First, first.Last, outcome, first.Err, more)
}

func (e *PublishError) Unwrap() error { return e.Failures[0].Err }

func withFailure(all []PublishFailure, next PublishFailure) []PublishFailure {
	if len(all) == 0 {
		return append(all, next)
	}
	last := &all[len(all)-1]
	a, b := refusal(last.Err), refusal(next.Err)
	isAlike := last.WasSent == next.WasSent && a.Status == b.Status && a.Field == b.Field
	switch {
	case isAlike && last.Last+1 == next.First:
		last.Last = next.Last
	case len(all) == failuresMax:
		last.Last, last.WasSent = next.Last, true
	default:
		return append(all, next)
	}
	return all
}

func mayBePublished(err error) bool {
	var unavailable *UnavailableError
	return errors.As(err, &unavailable) && unavailable.WasSent
}
