package grapevine

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// All libraries have this value: see "Losses" in clients/conformance/README.md.
const lossLineInterval = 10 * time.Second

// lossLog reports the gaps of one subscription, with a limit on the rate of its lines.
type lossLog struct {
	log        *backgroundLog
	topics     []string
	mutex      sync.Mutex
	count      uint64 // Lost events that no line has reported yet.
	nextLineAt time.Time
}

func (l *lossLog) add(gap Gap) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	hasTimer := l.count > 0
	l.count += gap.Last - gap.First + 1
	if hasTimer {
		return
	}
	if wait := time.Until(l.nextLineAt); wait > 0 {
		time.AfterFunc(wait, l.flush)
	} else {
		l.write()
	}
}

func (l *lossLog) flush() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.count > 0 {
		l.write()
	}
}

func (l *lossLog) write() {
	topics := strings.Join(l.topics, ", ")
	if topics == "" {
		topics = ">"
	}
	l.log.add(fmt.Errorf("the subscription to '%s' has lost %d event(s), counted over all topics: "+
		"the program has read too slowly, or a daemon was stopped or cut off; "+
		"read faster or raise retention_bytes, and read the present state again", topics, l.count))
	l.count, l.nextLineAt = 0, time.Now().Add(lossLineInterval)
}
