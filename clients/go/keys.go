package grapevine

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"sort"
	"strings"
	"sync"

	"grapevine.example/grapevine/internal/oversize"
)

// FollowedKeys is a copy of the keys below a prefix. Reads use whole keys, and do not wait. Do not
// change the slices of its entries.
type FollowedKeys struct {
	part
	prefix   string
	current  map[string]*Entry // Nil before the first values.
	reported map[string]*Entry // What Changes last saw of the keys that were written since.
	source   *stream           // The stream that keeps the copy current.
	problem  *RefusedError
	saved    *savedCopy // Nil unless FollowSaved has made the copy.

	toleratesOversize bool // A prefix above the daemon's limit begins with the saved copy.
	outsideKeyWarning sync.Once
}

// Follow waits for the present keys that begin with prefix, and keeps them current until ctx ends.
func (c *Client) Follow(ctx context.Context, prefix string) (*FollowedKeys, error) {
	bounded, cancel := context.WithTimeout(ctx, c.http.Timeout)
	defer cancel()
	k := &FollowedKeys{prefix: prefix, reported: map[string]*Entry{}}
	err := c.session.add(ctx, "keys", &k.part, k)
	if err == nil {
		err = k.awaitFirst(bounded)
	}
	return k.opened(err)
}

// FollowSaved is Follow for a program that must start while its daemon is away. After a second at
// most, it returns with a stale saved copy. Without one, it waits for a daemon that is only slow,
// up to the client's timeout: see HasCopy. The values are saved unencrypted, in the folder of the
// saved lists.
func (c *Client) FollowSaved(ctx context.Context, prefix string) (*FollowedKeys, error) {
	if c.http.life.Err() != nil {
		return nil, ErrClosed
	}
	bounded, cancel := context.WithTimeout(ctx, c.http.Timeout)
	defer cancel()
	brief, cancelBrief := context.WithTimeout(bounded, firstListWaitMax)
	defer cancelBrief()
	k := &FollowedKeys{prefix: prefix, reported: map[string]*Entry{}}
	k.toleratesOversize = oversize.IsTolerated(ctx)
	k.saved = &savedCopy{savedLists: c.lists.saved, prefix: prefix}
	k.saved.asSent = map[string]json.RawMessage{}
	c.session.prepare("keys", &k.part, k)
	go func() {
		if err := c.session.addPrepared(ctx, &k.part); refusal(err).Status != 0 {
			c.http.log.add(err) // The caller may have returned with the saved copy.
		}
	}()
	// The timeout of these waits has the same consequence as an absent daemon.
	go func() {
		_ = c.session.until(bounded, c.session.isAway)
		cancel()
	}()
	isAnswered := func() bool { return k.current != nil || k.problem != nil }
	_ = k.wait(brief, isAnswered)
	saved := k.loadIfUnknown()
	if saved == nil { // A busy machine must not start the program without its keys.
		_ = k.wait(bounded, isAnswered)
	}
	if err := ctx.Err(); err != nil {
		return k.opened(err)
	}
	return k.opened(k.beginIfUnknown(saved))
}

// loadIfUnknown returns nil if the daemon has sent the keys, or if there is no saved copy.
func (k *FollowedKeys) loadIfUnknown() map[string]*Entry {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.current != nil {
		return nil
	}
	return k.saved.load()
}

func (k *FollowedKeys) beginIfUnknown(saved map[string]*Entry) error {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.current != nil || k.err != nil {
		return k.err
	}
	if k.problem != nil && k.problem.Status != 503 && !k.hasToleratedProblem() {
		return k.problem
	}
	result := "the saved copy is stale"
	if k.current = saved; k.current == nil {
		result = "there is no saved copy"
	}
	for key := range k.current {
		k.reported[key] = nil
	}
	k.session.http.log.add(fmt.Errorf("no keys below '%s' have arrived; %s", k.prefix, result))
	return nil
}

func (k *FollowedKeys) hasToleratedProblem() bool {
	return k.toleratesOversize && k.problem.Status == 422
}

// opened ends the part after an error.
func (k *FollowedKeys) opened(err error) (*FollowedKeys, error) {
	if err == nil {
		return k, nil
	}
	if refusal(err).Status == 422 {
		// Ending with this refusal would delete the file, which a provider of flags still needs.
		k.session.remove(&k.part, ErrClosed)
		return nil, err
	}
	k.session.remove(&k.part, err)
	return nil, err
}

func (k *FollowedKeys) awaitFirst(ctx context.Context) error {
	var isKnown bool
	var problem *RefusedError
	err := k.wait(ctx, func() bool {
		isKnown, problem = k.current != nil, k.problem
		return isKnown || problem != nil && problem.Status != 503
	})
	if isKnown || k.Err() != nil {
		return k.Err()
	}
	if problem != nil {
		return problem
	}
	return k.session.unavailable(err)
}

// Get returns nil for a missing key. The first key outside the prefix is reported to OnError.
func (k *FollowedKeys) Get(key string) (entry *Entry) {
	if !strings.HasPrefix(key, k.prefix) {
		k.outsideKeyWarning.Do(func() {
			k.session.http.log.add(fmt.Errorf("the key '%s' is outside the followed prefix '%s'; "+
				"give the whole key, such as '%[2]s%[1]s'", key, k.prefix))
		})
	}
	k.read(func() { entry = k.current[key].clone() })
	return entry
}

// Text returns the value, or fallback if the key has none.
func (k *FollowedKeys) Text(key, fallback string) string {
	if entry := k.Get(key); entry != nil && entry.Type == "value" {
		return string(entry.Value)
	}
	return fallback
}

// Entries returns all of them, sorted by key.
func (k *FollowedKeys) Entries() (all []Entry) {
	k.read(func() {
		for _, each := range k.current {
			all = append(all, *each)
		}
	})
	sort.Slice(all, func(a, b int) bool { return all[a].Key < all[b].Key })
	return all
}

// HasCopy is false while FollowSaved has neither a saved copy nor one from the daemon. If it is
// true, an empty copy means that there were no such keys.
func (k *FollowedKeys) HasCopy() (hasCopy bool) {
	k.read(func() { hasCopy = k.current != nil })
	return hasCopy
}

// IsStale reports that the daemon does not keep the copy current.
func (k *FollowedKeys) IsStale() (isStale bool) {
	k.read(func() { isStale = k.isStale() })
	return isStale
}

func (k *FollowedKeys) isStale() bool { return k.err != nil || !k.source.isFresh() }

// Changes waits for keys that differ from its last call. At first all do.
func (k *FollowedKeys) Changes(ctx context.Context) (found []KeyChange, err error) {
	err = k.wait(ctx, func() bool {
		for key, old := range k.reported {
			if entry := k.current[key]; !reflect.DeepEqual(old, entry) {
				found = append(found, KeyChange{key, entry.clone()})
			}
		}
		k.reported = map[string]*Entry{} // An emptied map would keep its size, and be slow to walk.
		return len(found) > 0
	})
	sort.Slice(found, func(a, b int) bool { return found[a].Key < found[b].Key })
	return found, err
}

func (k *FollowedKeys) body() any { return object{"prefix": k.prefix} }

func (k *FollowedKeys) refused() {
	if k.saved != nil {
		k.saved.delete()
	}
}

func (k *FollowedKeys) take(item *wireItem, line []byte) error {
	if item.Type != "keys" && item.Type != "stale" {
		return nil
	}
	news, err := decode[struct {
		IsWhole bool `json:"is_whole"`
		Changed []*Entry
		Removed []string
		Problem RefusedError
	}](line)
	if err != nil {
		return err
	}
	if item.Type == "stale" {
		k.source, k.problem = nil, &news.Problem
		if k.current != nil || k.hasToleratedProblem() {
			k.session.http.log.add(fmt.Errorf("followed keys are stale: %w", k.problem))
		}
		return nil
	}
	if k.current == nil {
		k.current = map[string]*Entry{}
	}
	if news.IsWhole {
		for key := range k.current {
			k.write(key, nil)
		}
	}
	for _, key := range news.Removed {
		k.write(key, nil)
	}
	for _, each := range news.Changed {
		k.write(each.Key, each)
	}
	k.source = k.session.stream.Load()
	if k.saved != nil {
		return k.saved.save(line, news.Changed, k.current)
	}
	return nil
}

// write needs the mutex. A nil entry removes the key.
func (k *FollowedKeys) write(key string, entry *Entry) {
	if _, isWritten := k.reported[key]; !isWritten {
		k.reported[key] = k.current[key]
	}
	if entry != nil {
		k.current[key] = entry
		return
	}
	delete(k.current, key)
	if k.reported[key] == nil {
		delete(k.reported, key) // Keys that come and go must not accumulate.
	}
}

func (e *Entry) clone() *Entry {
	if e == nil {
		return nil
	}
	cloned := *e
	return &cloned
}
