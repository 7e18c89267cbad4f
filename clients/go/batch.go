package grapevine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
)

// The format and these limits are those of docs/reference/batches.md.
const (
	entryHeadBytes  = 5
	topicBytesMax   = 128
	payloadBytesMax = 1 << 20
	batchEventsMax  = 1024
	batchBytesMax   = 128 << 10
)

var errMalformedBatch = errors.New("the daemon has sent a malformed batch")

// entries are the bytes of a batch.
type entries []byte

func (e entries) with(topic string, payload []byte) entries {
	e = binary.BigEndian.AppendUint32(append(e, byte(len(topic))), uint32(len(payload)))
	return append(append(e, topic...), payload...)
}

// cut needs entries that are whole and not empty.
func (e entries) cut() (topic, payload []byte, rest entries) {
	middle := entryHeadBytes + int(e[0])
	end := middle + int(binary.BigEndian.Uint32(e[1:]))
	return e[entryHeadBytes:middle], e[middle:end:end], e[end:]
}

func (e entries) areWhole() bool {
	for len(e) >= entryHeadBytes {
		size := entryHeadBytes + uint64(e[0]) + uint64(binary.BigEndian.Uint32(e[1:]))
		if size > uint64(len(e)) {
			return false
		}
		e = e[size:]
	}
	return len(e) == 0
}

// receivedBatch is an item "batch", and how far the application has read it.
type receivedBatch struct {
	*wireItem
	passed             uint64 // The number of entries before the unread ones.
	idPrefix, idSuffix string
	lastTopic          string
}

func newReceivedBatch(wire *wireItem) *receivedBatch {
	b := &receivedBatch{wireItem: wire, idPrefix: fmt.Sprintf("%s-%d-", wire.Publisher, wire.Epoch)}
	if wire.Channel != 0 {
		b.idSuffix = fmt.Sprint("-", wire.Channel)
	}
	return b
}

// event makes the item for the first unread entry.
func (b *receivedBatch) event(topic, payload []byte) Item {
	if string(topic) != b.lastTopic {
		b.lastTopic = string(topic)
	}
	// An application that keeps a small payload must not keep the whole batch in memory.
	if len(payload) < b.Bytes/2 {
		own := make([]byte, len(payload))
		copy(own, payload)
		payload = own
	}
	var room [64]byte
	sequence := b.Sequence + b.passed
	id := append(strconv.AppendUint(append(room[:0], b.idPrefix...), sequence, 10), b.idSuffix...)
	return Event{string(id), b.lastTopic, payload, b.Publisher, sequence, b.PublishedAtMs}
}

// cursor has the changes that the passed entries have made.
func (b *receivedBatch) cursor() string {
	if b.passed == 0 {
		return ""
	}
	changes := fmt.Sprintf("at:%s-%d,%s%d:%d",
		b.Life, b.Offset+b.passed, b.idPrefix, b.Channel, b.Sequence+b.passed-1)
	if b.Cursor == "" {
		return changes
	}
	return b.Cursor + "," + changes
}
