package grapevine

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strings"
)

// Filter says what to follow. If it names nothing: all events. One that has only empty lists is
// refused, but a nil slice counts as no list.
type Filter struct {
	Topics     []string // Patterns, such as "orders.*" or "orders.>".
	Members    bool
	Records    bool
	Keys       []string // Prefixes of keys of the shared map.
	Services   []string
	Cursor     string // Of an earlier subscription.
	FromOldest bool
}

func (f Filter) hasOthers() bool {
	return f.Members || f.Records || len(f.Keys) > 0 || len(f.Services) > 0
}

// Subscription delivers items in order.
type Subscription struct {
	part
	filter   Filter
	items    chan Item
	asked    chan func() // Looks at the position, which only the delivering goroutine knows exactly.
	ended    chan struct{}
	unread   []unreadItem // The daemon limits it.
	position map[string]string
	reported string // The progress that the daemon knows.
	losses   countLog

	missedCause string
}

type unreadItem struct {
	kind, cursor string
	item         Item
	batch        *receivedBatch
	cause        string
}

// Subscribe follows what the filter names, until ctx ends.
func (c *Client) Subscribe(ctx context.Context, filter Filter) (*Subscription, error) {
	hasList := filter.Topics != nil || filter.Keys != nil || filter.Services != nil
	if hasList && len(filter.Topics) == 0 && !filter.hasOthers() {
		return nil, errors.New(
			"the lists of the subscription are empty; name something, or '>' for all topics")
	}
	s := &Subscription{
		filter:   filter,
		items:    make(chan Item),
		asked:    make(chan func()),
		ended:    make(chan struct{}),
		position: map[string]string{},
		losses:   countLog{log: &c.http.log, line: filter.describeLoss},
	}
	s.begin(filter.Cursor)
	if err := c.session.add(ctx, "subscriptions", &s.part, s); err != nil {
		return nil, err
	}
	go s.deliver()
	return s, nil
}

// Items is closed when the subscription ends; Err says why.
func (s *Subscription) Items() <-chan Item { return s.items }

// Cursor is the position after the last item that you have received. Store it to continue there.
func (s *Subscription) Cursor() string {
	answer := make(chan string, 1)
	look := func() { answer <- s.cursor() }
	select {
	case s.asked <- look:
	case <-s.ended:
		s.read(look)
	}
	return <-answer
}

// MissedCause is the cause of the last Missed that you have received, such as "daemon_restart". It
// is empty before the first one, and if that item has none.
func (s *Subscription) MissedCause() (cause string) {
	s.Cursor() // The delivering goroutine answers only after it has noted the last received item.
	s.read(func() { cause = s.missedCause })
	return cause
}

// IsConnected is false while the daemon is away or silent, and after the subscription has ended.
func (s *Subscription) IsConnected() bool {
	return s.Err() == nil && s.session.stream.Load().isFresh()
}

// unreported returns the progress if the daemon does not know it, and otherwise nothing.
func (s *Subscription) unreported(ctx context.Context) string {
	answer := make(chan string, 1)
	look := func() {
		if at := s.progress(); at != s.reported {
			answer <- at
		}
		close(answer)
	}
	select {
	case s.asked <- look:
		return <-answer
	case <-s.life.Done():
	case <-ctx.Done():
	}
	return ""
}

func (s *Subscription) deliver() {
	defer close(s.items)
	defer close(s.ended)
	var putting <-chan struct{}
	for s.life.Err() == nil {
		var next unreadItem
		var changed <-chan struct{}
		isDue := false
		s.read(func() {
			if next = s.peek(); len(s.unread) == 0 {
				current := s.session.stream.Load()
				changed, isDue = s.nextChange(), current != nil && current != s.attachedTo
			}
		})
		if next.batch != nil {
			s.deliverBatch(next.batch)
			continue
		}
		if isDue && putting == nil {
			// A refusal ends the subscription, and Err has it.
			putting = s.session.enqueue(func() { _ = s.session.putIfDue(&s.part) })
		}
		out := s.items
		if next.item == nil {
			out = nil
		}
		select {
		case out <- next.item:
			s.read(s.pop)
		case <-putting:
			putting = nil
		case <-changed:
		case look := <-s.asked:
			s.read(look)
		case <-s.life.Done():
		}
	}
}

// deliverBatch takes no lock for an event, and computes a cursor only when one is needed.
func (s *Subscription) deliverBatch(b *receivedBatch) {
	for ended := s.life.Done(); len(b.unread) > 0; b.passed++ {
		topic, payload, rest := b.unread.cut()
		if id := b.nextID(); len(topic) > 0 && !s.handOver(b.event(id, topic, payload), b, ended) {
			break
		}
		b.unread = rest
	}
	if b.unread = nil; !b.isShared {
		b.whole.recycle()
	}
	s.read(func() {
		s.unread[0].cursor = b.cursor()
		s.pop()
	})
}

func (s *Subscription) handOver(event Item, from *receivedBatch, ended <-chan struct{}) bool {
	// A select with one case costs much less than the general one below.
	select {
	case <-ended:
		return false
	default:
	}
	select {
	case s.items <- event:
		return true
	default:
	}
	for {
		select {
		case s.items <- event:
			return true
		case look := <-s.asked:
			s.read(func() { s.pass(from.cursor()) })
			s.read(look)
		case <-ended:
			return false
		}
	}
}

func (s *Subscription) peek() unreadItem {
	for ; len(s.unread) > 0; s.pop() {
		if first := s.unread[0]; first.item != nil || first.batch != nil {
			return first
		}
	}
	return unreadItem{}
}

func (s *Subscription) pop() {
	first := s.unread[0]
	s.unread[0] = unreadItem{}
	s.unread = s.unread[1:]
	if first.kind == "position" || first.kind == "paused" {
		s.position = map[string]string{}
	}
	if first.kind == "paused" {
		s.attachedTo = nil
	}
	if _, isMissed := first.item.(Missed); isMissed {
		s.missedCause = first.cause
	}
	s.pass(first.cursor)
}

func (s *Subscription) begin(cursor string) {
	s.pass(cursor)
	s.reported = s.progress()
}

// progress is the position in the daemon's log that the application has reached.
func (s *Subscription) progress() string { return strings.TrimPrefix(s.position["at"], "at:") }

func (s *Subscription) pass(cursor string) {
	for cursor != "" {
		var entry string
		entry, cursor, _ = strings.Cut(cursor, ",")
		key, _, _ := strings.Cut(entry, ":")
		s.position[key] = entry
	}
}

func (s *Subscription) cursor() string {
	var entries []string
	for _, entry := range s.position {
		entries = append(entries, entry)
	}
	sort.Strings(entries)
	return strings.Join(entries, ",")
}

func (s *Subscription) body() any {
	if len(s.unread) > 0 {
		return nil
	}
	f := s.filter
	body := object{
		"topics": orEmpty(f.Topics), "events": len(f.Topics) > 0 || !f.hasOthers(),
		"members": f.Members, "records": f.Records,
		"state": orEmpty(f.Keys), "services": orEmpty(f.Services),
		"reports_progress": true,
	}
	if len(s.position) > 0 {
		body["cursor"] = s.cursor()
	} else if f.FromOldest {
		body["from"] = "oldest"
	}
	return body
}

func (s *Subscription) accepted(cursor string) {
	if len(s.position) == 0 {
		s.begin(cursor)
	}
}

func (s *Subscription) take(wire *wireItem, line []byte) error {
	if wire.Type == "batch" {
		s.unread = append(s.unread, unreadItem{batch: newReceivedBatch(wire)})
		return nil
	}
	item, err := wire.read(line)
	if err != nil {
		return err
	}
	if gap, isGap := item.(Gap); isGap {
		s.losses.add(gap.Last - gap.First + 1)
	}
	s.unread = append(s.unread, unreadItem{wire.Type, wire.Cursor, item, nil, wire.Cause})
	return nil
}

func (f Filter) describeLoss(count uint64) error {
	topics := strings.Join(f.Topics, ", ")
	if topics == "" {
		topics = ">"
	}
	return fmt.Errorf("the subscription to '%s' has lost %d event(s), counted over all topics: "+
		"the program has read too slowly, or a daemon was stopped or cut off; "+
		"read faster or raise retention_bytes, and read the present state again", topics, count)
}
