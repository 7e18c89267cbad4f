package grapevine

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

// An instance that has left the list may be draining, or its host may be lost. New connections show
// the difference. TCP's own timeouts would need the socket, which a user's dialer can hide.
const (
	probeInterval   = 500 * time.Millisecond
	probeTimeMax    = 1250 * time.Millisecond // TCP repeats a lost first packet after one second.
	failedProbesMax = 2
)

var (
	errHostLost    = errors.New("its host is lost")
	errFailsChecks = errors.New("it fails its checks")
)

// watch is an unanswered attempt. Until its instance leaves the list, it needs neither a goroutine
// nor a timer. The mutex of the list guards it.
type watch struct {
	instance *Instance
	dial     dialer
	scheme   string
	cancel   context.CancelFunc
	read     *attempts // Nil unless it is a GET or HEAD.
	reason   error     // Why it was ended.
}

func (l *list) beginWatch(w *watch) {
	l.read(func() {
		l.watches[w] = struct{}{}
		l.probeIfUnlisted(w)
		l.endIfFailing(w)
	})
}

func (l *list) endWatch(w *watch) (reason error) {
	l.read(func() {
		delete(l.watches, w)
		reason = w.reason
	})
	return reason
}

// endIfFailing needs the mutex. It ends a GET or HEAD that another instance can answer.
func (l *list) endIfFailing(w *watch) {
	if len(l.failing) == 0 || w.read == nil || w.read.wasCut || !l.failing[w.instance.key()] {
		return
	}
	if !l.has(w.instance.target()) && w.read.canRepeatUnlisted() {
		w.reason, w.read.wasCut = errFailsChecks, true
		w.cancel()
	}
}

// probeIfUnlisted needs the mutex. All attempts at one instance share one goroutine.
func (l *list) probeIfUnlisted(w *watch) {
	if at := w.instance.target(); !l.has(at) && !l.isProbed[at] {
		l.isProbed[at] = true
		go l.probe(at, w.dial, w.scheme)
	}
}

func (l *list) probe(at target, dial dialer, scheme string) {
	address := net.JoinHostPort(at.address, portOf(at.port, scheme))
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	results := make(chan bool)
	connect := func() {
		select {
		case results <- isUnreachable(ctx, dial, address):
		case <-ctx.Done():
		}
	}
	ticker := time.NewTicker(probeInterval)
	defer ticker.Stop()
	go connect()
	for failures, isDue := 0, false; l.updateWatches(at, failures >= failedProbesMax); {
		if isDue {
			go connect()
		}
		select {
		case <-ticker.C:
			isDue = true
		case hasFailed := <-results:
			if isDue, failures = false, failures+1; !hasFailed {
				failures = 0
			}
		}
	}
}

// updateWatches ends the attempts at a lost host, and reports whether the probe must continue.
func (l *list) updateWatches(at target, isLost bool) (mustContinue bool) {
	l.read(func() {
		isListed := l.has(at)
		for each := range l.watches {
			switch {
			case isListed || each.instance.target() != at:
			case isLost:
				each.reason = errHostLost
				each.cancel()
			default:
				mustContinue = true
			}
		}
		if !mustContinue {
			delete(l.isProbed, at)
		}
	})
	return mustContinue
}

// isUnreachable is false after a refusal, which shows that the host lives.
func isUnreachable(ctx context.Context, dial dialer, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeMax)
	defer cancel()
	result := make(chan error, 1)
	go func() { // The field Dial of a transport ignores the context.
		connection, err := dial(ctx, "tcp", address)
		if err == nil {
			connection.Close()
		}
		result <- err
	}()
	select {
	case <-ctx.Done():
		return true
	case err := <-result:
		var failure net.Error
		return errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) ||
			errors.As(err, &failure) && failure.Timeout()
	}
}
