// Package grapevine is the client of the Grapevine gossip daemon.
package grapevine

import (
	"context"
	"strconv"
	"time"
)

// Client uses one overlay of the daemon of this host. Goroutines can share it.
type Client struct {
	http    *requester
	session *session
	lists   *listRegistry
	senders *senders
}

// New fails only for wrong options: the daemon need not run yet.
func New(options Options) (*Client, error) {
	life, stop := context.WithCancel(context.Background())
	http, err := newRequester(life, options)
	if err != nil {
		stop()
		return nil, err
	}
	s := &session{http: http, stop: stop}
	saved := &savedLists{folder: findSavedFolder(), options: &http.Options, log: &http.log}
	lists := &listRegistry{session: s, saved: saved, byKey: map[string]*list{}}
	return &Client{http, s, lists, &senders{}}, nil
}

// Close closes its workers, flushes its publishers, deregisters its instances, and ends its
// subscriptions, lookups and handlers. If a panic runs it, the instances count as crashed. If the
// function of a job calls Close, it returns at once and the rest follows.
func (c *Client) Close() {
	workers := c.session.beginClosingWorkers()
	if len(workers) > 0 && isInJob() {
		go c.Close()
		return
	}
	for _, each := range workers {
		each.Close() // The running jobs may still use the client.
	}
	c.senders.close()
	c.session.close()
	c.http.log.flush(context.Background())
}

// Ready waits until the daemon has all registrations and subscriptions of this client.
func (c *Client) Ready(ctx context.Context) error { return c.session.ready(ctx) }

// Request calls any route, with JSON both ways; a string gets the answer as it is. A path without a
// leading / is below the overlay.
func Request[T any](ctx context.Context, c *Client, method, path string, body any) (T, error) {
	var answer T
	err := c.http.do(ctx, call{method: method, path: path, body: body, answer: &answer})
	return answer, err
}

// Publish returns the id of the event. It waits while a member cannot keep up. Subscribers get the
// events with the ids in after first.
func (c *Client) Publish(
	ctx context.Context, topic string, payload []byte, after ...string,
) (string, error) {
	var receipt struct{ ID string }
	path := eventPath(topic, after)
	err := c.postEvents(ctx, call{path: path, body: rawBody(payload), answer: &receipt})
	return receipt.ID, err
}

func eventPath(topic string, after []string) string {
	path := "events?topic=" + escape(topic)
	for _, id := range after {
		path += "&after=" + escape(id)
	}
	return path
}

func (c *Client) postEvents(ctx context.Context, request call) error {
	request.method, request.begunAt = "POST", time.Now()
	if c.session.hasWaitingParts.Load() {
		// An earlier subscription must get these events.
		if err := c.Ready(ctx); err != nil {
			return err
		}
	}
	return c.http.do(ctx, request)
}

// Members lists all members, also the dead.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	list, err := Request[struct{ Members []Member }](ctx, c, "GET", "members", nil)
	return list.Members, err
}

// Record returns the record of the member with this name or id; with "", of this one.
func (c *Client) Record(ctx context.Context, member string) (map[string]string, error) {
	path := "record"
	if member != "" {
		path = "members/" + escape(member) + "/record"
	}
	wire, err := Request[struct{ Items []wireValue }](ctx, c, "GET", path, nil)
	record := map[string]string{}
	for key, value := range readRecord(wire.Items) {
		record[key] = *value
	}
	return record, err
}

// SetRecord sets a key of this member's record.
func (c *Client) SetRecord(ctx context.Context, key, value string) error {
	_, err := Request[any](ctx, c, "PUT", "record/"+escape(key), object{"value": value})
	return err
}

// DeleteRecord deletes a key of this member's record.
func (c *Client) DeleteRecord(ctx context.Context, key string) error {
	return allowMissingKey(c.http.do(ctx, call{method: "DELETE", path: "record/" + escape(key)}))
}

// Get returns a key of the shared map, or nil.
func (c *Client) Get(ctx context.Context, key string) (*Entry, error) {
	begunAt := time.Now()
	var wire wireEntry
	err := c.http.do(ctx, call{method: "GET", path: rawPath(key), answer: &wire, begunAt: begunAt})
	if err != nil {
		return nil, allowMissingKey(err)
	}
	return c.whole(ctx, wire.entry(), begunAt)
}

func rawPath(key string) string { return "state/" + escape(key) + "?raw=1" }

// Put sets a value, which expires after ttl unless that is 0. It waits up to a second until the
// followed keys of this client have the write.
func (c *Client) Put(
	ctx context.Context, key string, value []byte, ttl time.Duration,
) (Entry, error) {
	path := "state/" + escape(key) + "?with_value=0"
	if ttl != 0 {
		path += "&ttl_ms=" + strconv.FormatInt(ttl.Milliseconds(), 10)
	}
	deadline := time.Now().Add(c.http.Timeout)
	entry, err := Request[Entry](ctx, c, "PUT", path, rawBody(value))
	if err == nil {
		entry.Value = cloneBytes(value)
		c.awaitCopies(ctx, entry, deadline)
	}
	return entry, err
}

// Add changes a counter.
func (c *Client) Add(ctx context.Context, key string, amount int64) (Entry, error) {
	if amount < 0 {
		return c.change(ctx, key, object{"subtract": -amount})
	}
	return c.change(ctx, key, object{"add": amount})
}

// ChangeSet adds and removes elements of a set.
func (c *Client) ChangeSet(ctx context.Context, key string, add, remove []string) (Entry, error) {
	body := object{"elements_add": orEmpty(add), "elements_remove": orEmpty(remove)}
	return c.change(ctx, key, body)
}

// Delete deletes a key of the shared map.
func (c *Client) Delete(ctx context.Context, key string) error {
	return allowMissingKey(c.http.do(ctx, call{method: "DELETE", path: "state/" + escape(key)}))
}

// Entries returns all keys of the shared map that begin with prefix, sorted.
func (c *Client) Entries(ctx context.Context, prefix string) ([]Entry, error) {
	var found []Entry
	for after, begunAt := "", time.Now(); ; {
		var page wirePage
		path := "state?raw=1&limit=1000&prefix=" + escape(prefix) + "&after=" + escape(after)
		err := c.http.do(ctx, call{method: "GET", path: path, answer: &page, begunAt: begunAt})
		if err != nil {
			return nil, err
		}
		for _, first := range page.Entries {
			if each, err := c.whole(ctx, first.entry(), begunAt); err != nil {
				return nil, err
			} else if each != nil {
				found = append(found, *each)
			}
		}
		if after = page.Next; after == "" {
			return found, nil
		}
	}
}

// whole reads the further pages of a set, which can be deleted or replaced meanwhile.
func (c *Client) whole(ctx context.Context, page *Entry, begunAt time.Time) (*Entry, error) {
	if page.Type != "set" || page.Count <= int64(len(page.Elements)) {
		return page, nil
	}
	var all []string
	for len(page.Elements) > 0 {
		all = append(all, page.Elements...)
		path := rawPath(page.Key) + "&elements_after=" + escape(all[len(all)-1])
		var next wireEntry
		err := c.http.do(ctx, call{method: "GET", path: path, answer: &next, begunAt: begunAt})
		if err != nil {
			return nil, allowMissingKey(err)
		}
		page = next.entry()
	}
	if page.Type == "set" {
		page.Elements, page.Count = all, int64(len(all))
	}
	return page, nil
}

func (c *Client) change(ctx context.Context, key string, body object) (Entry, error) {
	return Request[Entry](ctx, c, "PUT", "state/"+escape(key), body)
}

func allowMissingKey(err error) error {
	if refused := refusal(err); refused.Status == 404 && refused.Field == "key" {
		return nil
	}
	return err
}
