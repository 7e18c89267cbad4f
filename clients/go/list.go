package grapevine

import (
	"context"
	"encoding/json"
	"fmt"
	"sort"
	"sync/atomic"
	"time"
)

// A lookup takes the saved list if the daemon has sent none for so long.
const firstListWaitMax = time.Second

// A saved list that nobody has followed may have missed a drain, so it waits for a daemon that may
// be restarting. All lookups of a process share one such wait.
const restartWaitMax = 4 * time.Second

var restartWaitBegunAt atomic.Pointer[time.Time]

// list is the part that equal lookups share. Its mutex is never held during a request.
type list struct {
	part
	service   string
	createdAt time.Time
	wanted    object
	inserted  chan struct{} // Closed when the daemon has the part, or is away.
	filled    chan struct{} // Closed by the first item, or by the saved list.

	sorted        []Instance // Replaced, never changed.
	available     []Instance // The same, also with those that this host avoids.
	hashes        []uint64   // The hash of the key of each available instance.
	version       int
	source        *stream // It has brought the instances. Nil for a saved list.
	warnedOf      silence
	asSent        map[string]json.RawMessage // By key, also with unknown fields.
	saved         savedList
	hasTriedSaved bool
	isHeld        bool // The saved list waits for the daemon.
	isHoldOver    bool
	isFullWait    bool // The latest caller has time for the whole wait.

	failedAt map[target]time.Time // Only of listed instances.
	watches  map[*watch]struct{}  // One for each unanswered request of a transport.
	failing  map[string]bool      // The keys of the instances that fail their checks.
	isProbed map[target]bool
	spent    int // Of the budget, in calls.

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
	defer l.limitHold(ctx).Stop()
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
	_ = l.wait(ctx, func() bool { return !l.isHeld || l.version > 0 }) // Lookup reads the errors.
}

// limitHold leaves the caller half of its time for the saved list. The context has a deadline.
func (l *list) limitHold(ctx context.Context) *time.Timer {
	deadline, _ := ctx.Deadline()
	half := time.Until(deadline) / 2
	l.read(func() {
		l.isFullWait = half >= restartWaitMax
		l.markFullWait()
	})
	return time.AfterFunc(half, l.endHold)
}

// markFullWait needs the mutex. The hold can begin before or after the caller's time is known.
func (l *list) markFullWait() {
	if l.isHeld && l.isFullWait && l.version == 0 {
		l.saved.markWait()
	}
}

// holdTime needs the mutex, and returns the rest of the wait for the daemon.
func (l *list) holdTime() time.Duration {
	begunAt := l.createdAt
	if marked := l.saved.waitBegunAt(); !marked.IsZero() && marked.Before(begunAt) {
		begunAt = marked
	}
	restartWaitBegunAt.CompareAndSwap(nil, &begunAt)
	if shared := *restartWaitBegunAt.Load(); shared.Before(begunAt) {
		return restartWaitMax - time.Since(shared)
	}
	return restartWaitMax - time.Since(begunAt)
}

func (l *list) endHold() {
	wasHeld := false
	if l.read(func() { wasHeld, l.isHoldOver = l.isHeld, true }); wasHeld {
		l.takeSaved()
	}
}

func (l *list) markFollowed() {
	l.read(func() {
		if l.source != nil && l.err == nil {
			l.saved.markFollowed()
		}
	})
}

func (l *list) takeSavedIfLate() {
	ctx, cancel := context.WithTimeout(l.life, firstListWaitMax)
	defer cancel()
	_ = l.session.until(ctx, l.session.isAway) // The timeout has the same consequence.
	l.takeSaved()
}

// takeSavedIfAway ensures that Lookup returns with the saved list, and not shortly before it.
func (l *list) takeSavedIfAway() {
	isAway := false
	if l.session.read(func() { isAway = l.session.isAway() }); isAway {
		l.takeSaved()
	}
}

func (l *list) takeSaved() {
	l.update(func() {
		if l.version > 0 || l.err != nil || l.hasTriedSaved {
			return
		}
		if !l.isHoldOver && l.saved.isUnfollowed() {
			if left := l.holdTime(); left > 0 {
				l.isHeld = true
				l.markFullWait()
				time.AfterFunc(left, l.endHold)
				return
			}
		}
		l.hasTriedSaved, l.isHeld = true, false
		if instances := l.saved.load(); instances != nil {
			l.replace(instances)
		}
	})
}

// use is read for code that acts on the instances. It warns if they are stale.
func (l *list) use(look func()) {
	mustWarn := false
	l.read(func() {
		look()
		if l.version == 0 || l.err != nil {
			return
		}
		if l.saved.renew(); l.isStale() {
			present := silence{heardAfter: -1} // A saved list has no stream.
			if l.source != nil {
				present = silence{l.source, l.source.heardAfter.Load()}
			}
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
		l.probeIfUnlisted(each)
		l.endIfFailing(each)
	}
}

func (l *list) body() any { return l.wanted }

func (l *list) refused() { l.saved.delete() }

func (l *list) take(item *wireItem, line []byte) error {
	if item.Type == "failing" {
		return l.takeFailing(line)
	}
	if item.Type != "instances" || l.err != nil {
		return nil
	}
	news, err := decode[struct {
		IsWhole bool `json:"is_whole"`
		Changed []json.RawMessage
		Removed []string
	}](line)
	if err != nil {
		return err
	}
	now, asSent := make([]Instance, len(news.Changed)), map[string]json.RawMessage{}
	for at, text := range news.Changed {
		if err := json.Unmarshal(text, &now[at]); err != nil {
			return err
		}
		asSent[now[at].key()] = text
	}
	for _, key := range news.Removed {
		delete(l.asSent, key)
	}
	for _, each := range l.available {
		if key := each.key(); !news.IsWhole && l.asSent[key] != nil && asSent[key] == nil {
			now, asSent[key] = append(now, each), l.asSent[key]
		}
	}
	if current := l.session.stream.Load(); current != nil {
		l.source = current
	}
	l.asSent = asSent
	// A program may end right after its first call, so the file is written before that.
	l.saved.save(now, asSent)
	l.replace(now)
	return nil
}

func (l *list) takeFailing(line []byte) error {
	news, err := decode[struct {
		IsWhole        bool `json:"is_whole"`
		Added, Removed []string
	}](line)
	if err != nil {
		return err
	}
	if news.IsWhole {
		l.failing = map[string]bool{}
	}
	for _, key := range news.Removed {
		delete(l.failing, key)
	}
	for _, key := range news.Added {
		l.failing[key] = true
	}
	l.noteDepartures()
	return nil
}

func (l *list) replace(now []Instance) {
	sort.Slice(now, func(a, b int) bool { return now[a].key() < now[b].key() })
	l.available, l.sorted, l.hashes = now, nil, make([]uint64, len(now))
	for at, each := range now {
		l.hashes[at] = hashOf(each.key())
		if !each.IsAvoided {
			l.sorted = append(l.sorted, each)
		}
	}
	l.noteDepartures()
	if l.version++; l.version == 1 {
		close(l.filled)
	}
}
