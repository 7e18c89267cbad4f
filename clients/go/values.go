package grapevine

import "encoding/json"

// Member is a daemon of the overlay.
type Member struct {
	ID        string
	Name      string
	Status    string // alive, suspect, dead or left
	Addresses []string
	Labels    map[string]string
	IsSelf    bool `json:"is_self"`
}

// Entry is a key of the shared map.
type Entry struct {
	Key      string
	Type     string // value, counter or set
	Version  string
	Value    []byte `json:"value_base64"`
	Count    int64  // Of a set: all elements. Writes and subscriptions list only 1,024 of them.
	Elements []string
}

// UnmarshalJSON reads the value from text or from base64.
func (e *Entry) UnmarshalJSON(data []byte) error {
	var wire wireEntry
	err := json.Unmarshal(data, &wire)
	*e = *wire.entry()
	return err
}

// Item is an Event, Gap, Missed, MemberChange, RecordChange, KeyChange or ServiceChange.
type Item interface{ isItem() }

// Event is what a member has published.
type Event struct {
	ID            string
	Topic         string
	Payload       []byte
	Publisher     string
	Sequence      uint64
	PublishedAtMs int64
}

// Gap reports that the events First to Last of a publisher are lost. Their topics are unknown.
type Gap struct {
	Publisher   string
	First, Last uint64
}

// Missed reports that items may be missing. If you keep a copy of members, records or keys, read
// them again.
type Missed struct{ Reason string }

// MemberChange reports that a member has joined, left, died and so on.
type MemberChange struct {
	Kind   string
	Member Member
}

// RecordChange has the changed keys of the record of the member with this id. Nil: deleted.
type RecordChange struct {
	Member  string
	Changes map[string]*string
}

// KeyChange reports a change of the shared map. Without an entry the key was deleted.
type KeyChange struct {
	Key   string
	Entry *Entry
}

// ServiceChange reports that an instance has "changed" or was "removed".
type ServiceChange struct {
	Kind     string
	Instance Instance
}

func (Event) isItem()         {}
func (Gap) isItem()           {}
func (Missed) isItem()        {}
func (MemberChange) isItem()  {}
func (RecordChange) isItem()  {}
func (KeyChange) isItem()     {}
func (ServiceChange) isItem() {}
