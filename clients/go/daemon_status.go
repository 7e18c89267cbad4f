package grapevine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// A transport asks the daemon's status for what a list does not say. The routes of services would
// count it as a reader, for which drains wait.
const (
	statusTimeMax = time.Second
	verdictTime   = 2 * time.Second
)

var errFailsChecks = errors.New("it fails its checks")

// endReadsIfFailing ends the GETs and HEADs at an unlisted instance, unless that only drains.
func (l *list) endReadsIfFailing(ctx context.Context, at target) {
	name := "" // It can differ in case from that of the list.
	if l.eachRepeatableRead(at, func(w *watch) { name = w.instance.Name }); name == "" {
		return
	}
	var status struct {
		Instances []struct {
			HostID          string `json:"host_id"`
			Instance, State string
		}
	}
	l.session.askStatus(ctx, "status/services/"+escape(name), &status)
	for _, each := range status.Instances {
		isFailing := each.State == "failing" || each.State == "flapping"
		if isFailing && each.HostID == at.hostID && each.Instance == at.id {
			l.eachRepeatableRead(at, func(w *watch) {
				w.reason, w.read.wasCut = errFailsChecks, true
				w.cancel()
			})
		}
	}
}

func (l *list) eachRepeatableRead(at target, action func(*watch)) {
	l.read(func() {
		for w := range l.watches {
			mayCut := w.read != nil && !w.read.wasCut
			if mayCut && w.instance.target() == at && !l.has(at) && w.read.canRepeatUnlisted() {
				action(w)
			}
		}
	})
}

var statusFailure sync.Once

// askStatus leaves the answer empty after a failure, and reports the first one of a process.
func (s *session) askStatus(ctx context.Context, path string, answer any) (isAway bool) {
	limited, cancel := context.WithTimeout(ctx, statusTimeMax)
	defer cancel()
	err := s.http.do(limited, call{method: "GET", path: path, answer: answer})
	if err != nil && ctx.Err() == nil {
		statusFailure.Do(func() { s.http.log.add(fmt.Errorf("cannot read the status: %w", err)) })
	}
	status := refusal(err).Status
	return err != nil && err != ErrClosed && (status == 0 || status == 503)
}

// knownNames decides whether a host whose default port is written out is a service. It opens no
// lookup, because the daemon would report an ordinary host as a service that callers lack.
type knownNames struct {
	lists    *listRegistry
	mutex    sync.Mutex
	verdicts map[string]*verdict // At routesMax, all are dropped.
}

type verdict struct {
	done    chan struct{}
	isKnown bool
	at      time.Time
}

func (k *knownNames) has(ctx context.Context, name string) bool {
	if k.lists.hasInstances(name) {
		return true
	}
	if deadline, isSet := ctx.Deadline(); isSet { // The request keeps half of its time.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	v := k.verdictOf(name)
	select {
	case <-v.done:
		return v.isKnown
	case <-ctx.Done():
		return false
	}
}

func (k *knownNames) verdictOf(name string) *verdict {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if v := k.verdicts[name]; v != nil && (!isDone(v.done) || time.Since(v.at) < verdictTime) {
		return v
	}
	if k.verdicts == nil || len(k.verdicts) == routesMax {
		k.verdicts = map[string]*verdict{}
	}
	v := &verdict{done: make(chan struct{})}
	k.verdicts[name] = v
	go func() {
		defer close(v.done)
		v.isKnown, v.at = k.find(name), time.Now()
	}()
	return v
}

func (k *knownNames) find(name string) bool {
	saved := savedList{savedLists: k.lists.saved, key: keyOfList(name, nil)}
	if saved.exists() {
		return true
	}
	var status struct{ Services []struct{ Name string } }
	if isAway := k.lists.session.askStatus(context.Background(), "status", &status); isAway {
		// A request to a host without an address would fail, so it waits for the daemon instead.
		_, err := net.LookupHost(name)
		return err != nil
	}
	for _, each := range status.Services {
		if strings.EqualFold(each.Name, name) {
			return true
		}
	}
	return false
}
