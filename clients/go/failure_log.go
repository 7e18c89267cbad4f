package grapevine

import (
	"errors"
	"fmt"
	"hash/maphash"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// All libraries have these values: see "Failed jobs" in clients/conformance/README.md.
const (
	knownFailuresMax  = 1024 // At the limit, all errors count as new again.
	knownFailuresTime = 10 * time.Minute
)

var failureSeed = maphash.MakeSeed()

// failureLog reports each error of a worker's jobs once, and counts its repetitions.
type failureLog struct {
	group        string
	repetitions  countLog
	lastRepeated atomic.Value // A string with the job and its error.
	mutex        sync.Mutex
	known        map[uint64]bool // Hashes of the reported stacks, and of stacks with their text.
	knownUntil   time.Time
}

func newFailureLog(log *backgroundLog, group string) *failureLog {
	f := &failureLog{group: group}
	f.repetitions = countLog{log: log, line: func(count uint64) error {
		return fmt.Errorf("jobs of '%s' have failed %d more time(s) with known errors, last %s",
			group, count, f.lastRepeated.Load())
	}}
	return f
}

// textOf also returns whether fmt can print the value. Unlike a call of Error, fmt survives a nil
// pointer and a panic, but not a second panic while it prints the first one.
func textOf(value any) (text string, isPrintable bool) {
	defer func() {
		if recover() != nil {
			text = fmt.Sprintf("an unprintable %T", value)
		}
	}()
	return fmt.Sprint(value), true
}

// addPanic must run while the stack still has the panicking function.
func (f *failureLog) addPanic(job *Job, cause any) string {
	callers := make([]uintptr, 64) // Nothing special in this value.
	stack := fmt.Sprint(callers[:runtime.Callers(0, callers)])
	text, _ := textOf(cause)
	return f.add(job, errors.New("panic: "+text), stack)
}

// add takes a key for the stack of a panic, and an empty one for a returned error. It returns
// the error's text.
func (f *failureLog) add(job *Job, err error, stack string) string {
	text, isPrintable := textOf(err)
	if !isPrintable {
		err = errors.New(text)
	}
	isStackKnown, isRepeated := f.remember(stack, text)
	if isRepeated {
		f.lastRepeated.Store(job.ID + ": " + text)
		f.repetitions.add(1)
		return text
	}
	if stack != "" && !isStackKnown {
		err = fmt.Errorf("%w\n%s", err, debug.Stack())
	}
	f.repetitions.log.add(fmt.Errorf(
		"the job %s of the group '%s' failed in attempt %d: %w", job.ID, f.group, job.Attempt, err))
	return text
}

func (f *failureLog) remember(stack, text string) (isStackKnown, isRepeated bool) {
	place, whole := maphash.String(failureSeed, stack), maphash.String(failureSeed, stack+"\n"+text)
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if len(f.known) >= knownFailuresMax || time.Now().After(f.knownUntil) {
		f.known, f.knownUntil = map[uint64]bool{}, time.Now().Add(knownFailuresTime)
	}
	isStackKnown, isRepeated = f.known[place], f.known[whole]
	f.known[place], f.known[whole] = true, true
	return isStackKnown, isRepeated
}
