package grapevine

import (
	"context"
	"sort"
	"strings"
)

// Filter says what to follow. If it names nothing: all events.
type Filter struct {
	Topics     []string // Patterns, such as "orders.*" or "orders.>".
	Members    bool
	Records    bool
	Keys       []string // Prefixes of keys of the shared map.
	Services   []string
	Cursor     string // Of an earlier subscription.
	FromOldest bool
}

// Subscription delivers items in order.
type Subscription struct {
	part
	filter   Filter
	items    chan Item
	settled  chan struct{} // Receives while the position is that of the last delivered item.
	ended    chan struct{}
	unread   []unreadItem // The daemon limits it.
	position map[string]string
}

type unreadItem struct {
	kind, cursor string
	item         Item
}

// Subscribe follows what the filter names, until ctx ends.
func (c *Client) Subscribe(ctx context.Context, filter Filter) (*Subscription, error) {
	s := &Subscription{
		filter:   filter,
		items:    make(chan Item),
		settled:  make(chan struct{}),
		ended:    make(chan struct{}),
		position: map[string]string{},
	}
	s.pass(filter.Cursor)
	if err := c.session.add(ctx, "subscriptions", &s.part, s); err != nil {
		return nil, err
	}
	go s.deliver()
	return s, nil
}

// Items is closed when the subscription ends; Err says why.
func (s *Subscription) Items() <-chan Item { return s.items }

// Cursor is the position after the last item that you have received. Store it to continue there.
func (s *Subscription) Cursor() (cursor string) {
	select {
	case s.settled <- struct{}{}:
	case <-s.ended:
	}
	s.read(func() { cursor = s.cursor() })
	return cursor
}

func (s *Subscription) deliver() {
	defer close(s.items)
	defer close(s.ended)
	var putting <-chan struct{}
	for s.life.Err() == nil {
		var next Item
		var changed <-chan struct{}
		isDue := false
		s.read(func() {
			if next = s.peek(); next == nil {
				current := s.session.stream.Load()
				changed, isDue = s.nextChange(), current != nil && current != s.attachedTo
			}
		})
		if isDue && putting == nil {
			// A refusal ends the subscription, and Err has it.
			putting = s.session.enqueue(func() { _ = s.session.putIfDue(&s.part) })
		}
		out := s.items
		if next == nil {
			out = nil
		}
		select {
		case out <- next:
			s.read(s.pop)
		case <-putting:
			putting = nil
		case <-changed:
		case <-s.settled:
		case <-s.life.Done():
		}
	}
}

func (s *Subscription) peek() Item {
	for ; len(s.unread) > 0; s.pop() {
		if item := s.unread[0].item; item != nil {
			return item
		}
	}
	return nil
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
	s.pass(first.cursor)
}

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
	hasOthers := f.Members || f.Records || len(f.Keys) > 0 || len(f.Services) > 0
	body := object{
		"topics": orEmpty(f.Topics), "events": len(f.Topics) > 0 || !hasOthers,
		"members": f.Members, "records": f.Records,
		"state": orEmpty(f.Keys), "services": orEmpty(f.Services),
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
		s.pass(cursor)
	}
}

func (s *Subscription) take(wire *wireItem, line []byte) error {
	item, err := wire.read(line)
	if err == nil {
		s.unread = append(s.unread, unreadItem{wire.Type, wire.Cursor, item})
	}
	return err
}
