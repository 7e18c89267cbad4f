package grapevine

import (
	"bytes"
	"encoding/json"
	"errors"
)

var errMalformedValues = errors.New("the daemon has sent values that do not match their lengths")

// wireEntry is an entry in JSON, which has either its value or the length of that value.
type wireEntry struct {
	plainEntry
	Text         *string `json:"value"`
	ValueBytes   *uint64 `json:"value_bytes"`
	ElementCount int64   `json:"element_count"`
}

type plainEntry Entry

func (w *wireEntry) entry() *Entry {
	if w.Type == "set" {
		w.Count = w.ElementCount
	}
	if w.Text != nil {
		w.Value = []byte(*w.Text)
	}
	return (*Entry)(&w.plainEntry)
}

// rawAnswer is an answer to "raw=1": a line of JSON, and then the values of its entries.
type rawAnswer interface{ entries() []*wireEntry }

type wirePage struct {
	Entries []*wireEntry
	Next    string
}

func (w *wireEntry) entries() []*wireEntry { return []*wireEntry{w} }
func (w *wirePage) entries() []*wireEntry  { return w.Entries }

func decodeRaw(content []byte, answer rawAnswer) error {
	line, values, hasLine := bytes.Cut(content, []byte("\n"))
	if !hasLine {
		return errMalformedValues
	}
	if err := json.Unmarshal(line, answer); err != nil {
		return err
	}
	for _, each := range answer.entries() {
		if each == nil {
			return errMalformedValues
		} else if each.Type != "value" {
			continue
		}
		if each.ValueBytes == nil || *each.ValueBytes > uint64(len(values)) {
			return errMalformedValues
		}
		size := *each.ValueBytes
		each.Value, values = values[:size:size], values[size:]
		// An application that keeps a small value must not keep the whole answer in memory.
		if len(each.Value) < len(content)/2 {
			each.Value = cloneBytes(each.Value)
		}
	}
	if len(values) > 0 {
		return errMalformedValues
	}
	return nil
}

// cloneBytes never returns nil, which would mean that an entry has no value.
func cloneBytes(data []byte) []byte { return append([]byte{}, data...) }
