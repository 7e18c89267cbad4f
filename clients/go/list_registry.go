package grapevine

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"time"
)

// listRegistry gives equal lookups one list, and ends that list with the last of them.
type listRegistry struct {
	session    *session
	saved      *savedLists
	mutex      sync.Mutex
	byKey      map[string]*list
	existences []*existence // The oldest comes first.
}

// holder counts the open lookups of one list and one context. Nothing refers to the lookups
// themselves, so one that is dropped keeps neither memory nor a goroutine.
type holder struct {
	count    int
	ended    <-chan struct{} // Of the context.
	released chan struct{}
}

// open does not wait.
func (r *listRegistry) open(ctx context.Context, name string, tags []string) *Lookup {
	tags = sortedSet(tags)
	key := keyOfList(name, tags)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	l := r.byKey[key]
	if l == nil || l.Err() != nil {
		l = r.add(key, name, tags)
	}
	h := l.holders[ctx.Done()]
	if h == nil {
		h = &holder{ended: ctx.Done(), released: make(chan struct{})}
		l.holders[h.ended] = h
		go r.dropAtEnd(l, h)
	}
	h.count++
	return &Lookup{list: l, holder: h, registry: r, closed: make(chan struct{})}
}

func keyOfList(name string, sortedTags []string) string {
	return fmt.Sprintf("%q%q", name, sortedTags)
}

// hasInstances opens no lookup.
func (r *listRegistry) hasInstances(name string) (hasSome bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if l := r.byKey[keyOfList(name, nil)]; l != nil {
		l.read(func() { hasSome = len(l.available) > 0 })
	}
	return hasSome
}

func (r *listRegistry) release(l *list, h *holder) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if h.count--; h.count == 0 {
		r.drop(l, h)
	}
}

func (r *listRegistry) dropAtEnd(l *list, h *holder) {
	select {
	case <-h.released:
		return
	case <-h.ended:
		l.update(func() {}) // Wakes the goroutines in Wait.
	case <-l.life.Done():
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.drop(l, h)
}

// add needs the mutex, as drop does.
func (r *listRegistry) add(key, name string, tags []string) *list {
	l := &list{
		service:   name,
		createdAt: time.Now(),
		wanted:    object{"name": name, "tags": tags, "with_failing": true},
		inserted:  make(chan struct{}),
		filled:    make(chan struct{}),
		failedAt:  map[target]time.Time{},
		watches:   map[*watch]struct{}{},
		failing:   map[string]bool{},
		isProbed:  map[target]bool{},
		saved:     savedList{savedLists: r.saved, key: key},
		key:       key,
		holders:   map[<-chan struct{}]*holder{},
	}
	r.byKey[key] = l
	r.session.prepare("lookups", &l.part, l)
	go func() {
		defer close(l.inserted)
		_ = r.session.insert(context.Background(), &l.part) // The lookups find it in Err.
		l.takeSavedIfAway()
	}()
	go l.takeSavedIfLate()
	return l
}

func (r *listRegistry) drop(l *list, h *holder) {
	if isDone(h.released) {
		return
	}
	close(h.released)
	if delete(l.holders, h.ended); len(l.holders) > 0 {
		return
	}
	if r.byKey[l.key] == l {
		delete(r.byKey, l.key)
	}
	r.session.remove(&l.part, ErrClosed)
}

func sortedSet(texts []string) []string {
	sorted, set := orEmpty(texts), []string{}
	sort.Strings(sorted)
	for at, each := range sorted {
		if at == 0 || each != sorted[at-1] {
			set = append(set, each)
		}
	}
	return set
}
