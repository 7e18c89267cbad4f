package grapevine

import (
	"context"
	"fmt"
	"net"
	"time"
)

const (
	existenceWaitMax = time.Second
	existencesMax    = 32 // For each client. At the limit, the oldest is closed.
)

// existence follows whether a name is a service. Unlike a list, it does not make the daemon miss a
// service of that name.
type existence struct {
	part
	host      string
	deadline  time.Time // Until then, callers wait for the answer.
	isService bool
	source    *stream // It has brought the answer.
}

func (e *existence) body() any { return object{"name": e.host, "only_existence": true} }

func (e *existence) take(_ *wireItem, line []byte) error {
	news, err := decode[struct {
		IsService bool `json:"is_service"`
	}](line)
	if err == nil {
		e.isService, e.source = news.IsService, e.session.stream.Load()
	}
	return err
}

// isKnown needs the mutex. A "no" counts only while the daemon would correct it.
func (e *existence) isKnown() bool { return e.isService || e.err == nil && e.source.isFresh() }

func (e *existence) answer() (isService, isKnown bool) {
	if e != nil {
		e.read(func() { isService, isKnown = e.isService, e.isKnown() })
	}
	return isService, isKnown
}

// knows decides whether a host whose default port is written out is a service.
func (r *listRegistry) knows(ctx context.Context, name string) bool {
	if r.hasInstances(name) {
		return true
	}
	r.mutex.Lock()
	kept := r.findExistence(name)
	r.mutex.Unlock()
	if isService, isKnown := kept.answer(); isKnown {
		return isService
	}
	if saved := (savedList{savedLists: r.saved, key: keyOfList(name, nil)}); saved.exists() {
		return true
	}
	if deadline, isSet := ctx.Deadline(); isSet { // The request keeps half of its time.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	e := r.followExistence(name)
	brief, cancel := context.WithDeadline(ctx, e.deadline)
	defer cancel()
	_ = e.wait(brief, e.isKnown) // Without an answer, the resolver decides.
	if isService, isKnown := e.answer(); isKnown {
		return isService
	}
	// A request to a host without an address would fail, so it waits for the daemon instead.
	_, err := net.DefaultResolver.LookupHost(ctx, name)
	return err != nil && ctx.Err() == nil
}

// findExistence needs the mutex.
func (r *listRegistry) findExistence(name string) *existence {
	for _, each := range r.existences {
		if each.host == name && each.Err() == nil {
			return each
		}
	}
	return nil
}

func (r *listRegistry) followExistence(name string) *existence {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if kept := r.findExistence(name); kept != nil {
		return kept
	}
	s := r.session
	if len(r.existences) == existencesMax {
		s.remove(&r.existences[0].part, ErrClosed)
		r.existences = r.existences[1:]
	}
	e := &existence{host: name, deadline: time.Now().Add(existenceWaitMax)}
	r.existences = append(r.existences, e)
	s.prepare("lookups", &e.part, e)
	go func() {
		if err := s.insert(context.Background(), &e.part); err != nil && err != ErrClosed {
			s.http.log.add(fmt.Errorf("cannot ask whether '%s' is a service: %w", name, err))
		}
	}()
	return e
}
