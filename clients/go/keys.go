package grapevine

import (
	"context"
	"fmt"
	"reflect"
	"sort"
)

// FollowedKeys is a copy of the keys below a prefix. Reads use whole keys, and do not wait. Do not
// change the slices of its entries.
type FollowedKeys struct {
	part
	prefix   string
	current  map[string]*Entry // Nil before the first values.
	reported map[string]*Entry
	source   *stream // It keeps the copy current.
	problem  *RefusedError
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
	if err == nil {
		return k, nil
	}
	c.session.remove(&k.part, err)
	if old := refusal(err); old.Field == "path" {
		old.Detail, old.Cure = "the daemon is too old to follow keys", "upgrade and restart it"
		return nil, &old
	}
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

// Get returns nil for a missing key.
func (k *FollowedKeys) Get(key string) (entry *Entry) {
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

// IsStale reports that the daemon does not keep the copy current.
func (k *FollowedKeys) IsStale() (isStale bool) {
	k.read(func() { isStale = k.isStale() })
	return isStale
}

func (k *FollowedKeys) isStale() bool { return k.err != nil || !k.source.isFresh() }

// Changes waits for keys that differ from its last call. At first all do.
func (k *FollowedKeys) Changes(ctx context.Context) (found []KeyChange, err error) {
	err = k.wait(ctx, func() bool {
		for key := range k.reported {
			if k.current[key] == nil {
				found = append(found, KeyChange{key, nil})
				delete(k.reported, key)
			}
		}
		for key, entry := range k.current {
			if !reflect.DeepEqual(k.reported[key], entry) {
				found = append(found, KeyChange{key, entry.clone()})
			}
			k.reported[key] = entry
		}
		return len(found) > 0
	})
	sort.Slice(found, func(a, b int) bool { return found[a].Key < found[b].Key })
	return found, err
}

func (k *FollowedKeys) body() any { return object{"prefix": k.prefix} }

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
		if k.current != nil {
			k.session.http.log.add(fmt.Errorf("followed keys are stale: %w", k.problem))
		}
		return nil
	}
	if news.IsWhole || k.current == nil {
		k.current = map[string]*Entry{}
	}
	for _, key := range news.Removed {
		delete(k.current, key)
	}
	for _, each := range news.Changed {
		k.current[each.Key] = each
	}
	k.source = k.session.stream.Load()
	return nil
}

func (e *Entry) clone() *Entry {
	if e == nil {
		return nil
	}
	cloned := *e
	return &cloned
}
