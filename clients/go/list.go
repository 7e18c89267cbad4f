package grapevine

import (
	"context"
	"fmt"
	"sort"
	"time"
)

// list is the part that equal lookups share. Its mutex is never held during a request.
type list struct {
	part
	service  string
	wanted   object
	inserted chan struct{} // Closed when the daemon has the part, or is away.
	filled   chan struct{} // Closed by the first item.

	sorted    []Instance // Replaced, never changed.
	available []Instance // The same, also with those that this host avoids.
	version   int
	source    *stream // It has brought the instances.
	warnedOf  silence

	failedAt map[target]time.Time // Only of listed instances.
	watches  map[*watch]struct{}  // One for each unanswered request of a transport.
	spent    int                  // Of the budget, in calls.

	key     string // The mutex of the registry guards this group.
	holders map[<-chan struct{}]*holder
}

// silence identifies a time of staleness by the last bytes before it.
type silence struct {
	source     *stream
	heardAfter int64
}

// target identifies an instance for calls. One that moves to another address is a new target.
type target struct {
	port                int
	id, hostID, address string
}

func (i *Instance) target() target { return target{i.Port, i.ID, i.HostID, i.Address} }

func isDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// awaitFirst does not wait while the daemon is away: the copy is then empty, which is no error.
func (l *list) awaitFirst(ctx context.Context) {
	if isDone(l.filled) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, l.session.http.Timeout)
	defer cancel()
	select {
	case <-l.inserted:
	case <-l.filled:
	case <-ctx.Done():
	}
	if current := l.session.stream.Load(); current != nil {
		select {
		case <-l.filled:
		case <-l.life.Done():
		case <-current.life.Done():
		case <-ctx.Done():
		}
	}
}

// use is read for code that acts on the instances. It warns if they are stale.
func (l *list) use(look func()) {
	mustWarn := false
	l.read(func() {
		look()
		if l.source != nil && l.err == nil && l.isStale() {
			present := silence{l.source, l.source.heardAfter.Load()}
			mustWarn, l.warnedOf = present != l.warnedOf, present
		}
	})
	if mustWarn {
		l.session.http.OnError(fmt.Errorf(
			"the list of '%s' is stale, because the daemon does not answer", l.service))
	}
}

// isStale needs the mutex, as all functions below do.
func (l *list) isStale() bool { return l.err != nil || !l.source.isFresh() }

func (l *list) has(wanted target) bool {
	for at := range l.sorted {
		if l.sorted[at].target() == wanted {
			return true
		}
	}
	return false
}

func (l *list) noteDepartures() {
	for each := range l.failedAt {
		if !l.has(each) {
			delete(l.failedAt, each)
		}
	}
	for each := range l.watches {
		if !l.has(each.instance.target()) {
			delete(l.watches, each)
			each.startBackup()
		}
	}
}

func (l *list) body() any { return l.wanted }

func (l *list) take(item *wireItem, line []byte) error {
	if item.Type != "instances" {
		return nil
	}
	news, err := decode[struct {
		IsWhole bool `json:"is_whole"`
		Changed []Instance
		Removed []string
	}](line)
	if err != nil {
		return err
	}
	now, isOld := news.Changed, map[string]bool{}
	for _, key := range news.Removed {
		isOld[key] = true
	}
	for _, each := range news.Changed {
		isOld[each.key()] = true
	}
	for _, each := range l.available {
		if !news.IsWhole && !isOld[each.key()] {
			now = append(now, each)
		}
	}
	sort.Slice(now, func(a, b int) bool { return now[a].key() < now[b].key() })
	l.available, l.sorted = now, nil
	for _, each := range now {
		if !each.IsAvoided {
			l.sorted = append(l.sorted, each)
		}
	}
	if current := l.session.stream.Load(); current != nil {
		l.source = current
	}
	l.noteDepartures()
	if l.version++; l.version == 1 {
		close(l.filled)
	}
	return nil
}
