package grapevine

import (
	"encoding/base64"
	"encoding/json"
)

type object = map[string]any

var toBase64 = base64.StdEncoding.EncodeToString

// orEmpty is for bodies: the daemon refuses null.
func orEmpty(texts []string) []string { return append([]string{}, texts...) }

type wirePayload struct {
	Text   string `json:"payload"`
	Binary []byte `json:"payload_base64"`
}

func (p *wirePayload) bytes() []byte {
	if p.Binary != nil {
		return p.Binary
	}
	return []byte(p.Text)
}

type wireValue struct {
	Key    string
	Value  *string
	Binary []byte `json:"value_base64"`
}

func readRecord(values []wireValue) map[string]*string {
	record := map[string]*string{}
	for _, each := range values {
		if each.Binary != nil {
			text := string(each.Binary)
			each.Value = &text
		}
		record[each.Key] = each.Value
	}
	return record
}

// wireItem has the fields of an event, so that the frequent item is decoded only once. It names
// even those that it does not need, because encoding/json is slow to skip unknown ones.
type wireItem struct {
	wirePayload
	Type          string  `json:"type"`
	Subscription  string  `json:"subscription"`
	Cursor        string  `json:"cursor"`
	ID            string  `json:"id"`
	Topic         string  `json:"topic"`
	Publisher     string  `json:"publisher"`
	Epoch         uint32  `json:"epoch"`
	Sequence      uint64  `json:"sequence"`
	PublishedAtMs int64   `json:"published_at_ms"`
	SeenAtMs      int64   `json:"seen_at_ms"`
	Reason        string  `json:"reason"`
	Cause         string  `json:"cause"`
	HeartbeatMs   int64   `json:"heartbeat_ms"`
	Channel       uint32  `json:"channel"`
	Life          string  `json:"life"`
	Offset        uint64  `json:"offset"`
	Bytes         int     `json:"bytes"`
	Attempt       int     `json:"attempt"`
	unread        entries // Of a batch.
}

func (w *wireItem) event() Event {
	return Event{w.ID, w.Topic, w.bytes(), w.Publisher, w.Sequence, w.PublishedAtMs}
}

// read returns nil for what is not meant for applications.
func (w *wireItem) read(line []byte) (Item, error) {
	switch w.Type {
	case "event":
		return w.event(), nil
	case "gap":
		return decode[Gap](line)
	case "missed", "state_reload":
		return Missed{w.Reason}, nil
	case "member":
		return decode[MemberChange](line)
	case "state":
		return decode[KeyChange](line)
	case "service":
		return decode[ServiceChange](line)
	case "record":
		change, err := decode[struct {
			Member  string
			Changes []wireValue
		}](line)
		return RecordChange{change.Member, readRecord(change.Changes)}, err
	}
	return nil, nil
}

func decode[T any](data []byte) (value T, err error) {
	err = json.Unmarshal(data, &value)
	return value, err
}
