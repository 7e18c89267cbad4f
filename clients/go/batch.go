package grapevine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"sync"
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

// spareEntries has the memory of batches that were sent or delivered, by the power of two of its
// size. Without it, a busy stream would spend most of its time in the collector.
var spareEntries [22]sync.Pool

// spareBytesMin is the size below which an allocation costs less than the pool.
const spareBytesMin = 2 << 10

// newEntries returns an empty batch with room for at least size bytes.
func newEntries(size int) entries {
	class := bits.Len(uint(size - 1))
	if size < spareBytesMin || class >= len(spareEntries) {
		return make(entries, 0, size)
	}
	if spare, isFound := spareEntries[class].Get().(*entries); isFound {
		return *spare
	}
	return make(entries, 0, 1<<class)
}

// recycle needs a batch that nothing refers to any more.
func (e entries) recycle() {
	if class := bits.Len(uint(cap(e))) - 1; cap(e) >= spareBytesMin && class < len(spareEntries) {
		e = e[:0]
		spareEntries[class].Put(&e)
	}
}

// receivedBatch is an item "batch", and how far the application has read it.
type receivedBatch struct {
	*wireItem
	passed             uint64 // The number of entries before the unread ones.
	idPrefix, idSuffix string
	ids                string // The ids of the next entries, which share one allocation.
	whole              entries
	isShared           bool // The application has a payload that points into the batch.
	lastTopic          string
}

func newReceivedBatch(wire *wireItem) *receivedBatch {
	b := &receivedBatch{wireItem: wire, whole: wire.unread}
	b.idPrefix = wire.Publisher + "-" + strconv.FormatUint(uint64(wire.Epoch), 10) + "-"
	if wire.Channel != 0 {
		b.idSuffix = fmt.Sprint("-", wire.Channel)
	}
	return b
}

// event makes the item for the first unread entry.
func (b *receivedBatch) event(id string, topic, payload []byte) Item {
	if string(topic) != b.lastTopic {
		b.lastTopic = string(topic)
	}
	// An application that keeps a small payload must not keep the whole batch in memory.
	if len(payload) < b.Bytes/2 {
		own := make([]byte, len(payload))
		copy(own, payload)
		payload = own
	} else {
		b.isShared = true
	}
	return Event{id, b.lastTopic, payload, b.Publisher, b.Sequence + b.passed, b.PublishedAtMs}
}

// nextID must be called once for each entry, in order.
func (b *receivedBatch) nextID() (id string) {
	if b.ids == "" {
		const idsAtOnce = 8
		var room [idsAtOnce * 56]byte
		ids := room[:0]
		for index := uint64(0); index < idsAtOnce; index++ {
			ids = strconv.AppendUint(append(ids, b.idPrefix...), b.Sequence+b.passed+index, 10)
			ids = append(append(ids, b.idSuffix...), ',')
		}
		b.ids = string(ids)
	}
	id, b.ids, _ = strings.Cut(b.ids, ",")
	return id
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
