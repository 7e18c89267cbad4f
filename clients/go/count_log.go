package grapevine

import (
	"sync"
	"time"
)

// All libraries have this value: see "Losses" in clients/conformance/README.md.
const countLineInterval = 10 * time.Second

// countLog reports how often something has happened, with a limit on the rate of its lines.
type countLog struct {
	log        *backgroundLog
	line       func(count uint64) error
	mutex      sync.Mutex
	count      uint64 // What no line has reported yet.
	nextLineAt time.Time
}

func (l *countLog) add(count uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	hasTimer := l.count > 0
	l.count += count
	if hasTimer {
		return
	}
	if wait := time.Until(l.nextLineAt); wait > 0 {
		time.AfterFunc(wait, l.flush)
	} else {
		l.write()
	}
}

func (l *countLog) flush() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.count > 0 {
		l.write()
	}
}

func (l *countLog) write() {
	l.log.add(l.line(l.count))
	l.count, l.nextLineAt = 0, time.Now().Add(countLineInterval)
}
