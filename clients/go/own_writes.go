package grapevine

import (
	"context"
	"strings"
	"time"
)

// All libraries have these values: see "Followed keys" in clients/conformance/README.md.
const (
	ownWriteWaitMax  = time.Second
	ownWriteInterval = 20 * time.Millisecond
)

// awaitCopies waits until the current copies of the key have this write or a newer one. The write
// has succeeded, so a failure ends only the wait.
func (c *Client) awaitCopies(ctx context.Context, written Entry, deadline time.Time) {
	if latest := time.Now().Add(ownWriteWaitMax); latest.Before(deadline) {
		deadline = latest
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	key, version := written.Key, written.Version
	c.session.parts.Range(func(_, each any) bool {
		keys, isCopy := each.(*part).kind.(*FollowedKeys)
		for isCopy && strings.HasPrefix(key, keys.prefix) && keys.lacks(ctx, key, version) {
			// Versions have no order, and the copy can skip one that was replaced.
			var latest wireEntry
			err := c.http.once(ctx, call{method: "GET", path: rawPath(key), answer: &latest})
			if version = latest.Version; allowMissingKey(err) != nil {
				return false
			}
		}
		return true
	})
}

// lacks waits one interval for the version, or for the absence of the key if that is empty.
func (k *FollowedKeys) lacks(ctx context.Context, key, version string) bool {
	ctx, cancel := context.WithTimeout(ctx, ownWriteInterval)
	defer cancel()
	return k.until(ctx, func() bool {
		entry := k.current[key]
		return k.isStale() || entry == nil && version == "" || entry != nil && entry.Version == version
	}) != nil
}
