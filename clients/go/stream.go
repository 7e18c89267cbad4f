package grapevine

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync/atomic"
	"time"
)

const (
	silenceMax   = 45 * time.Second // Three heartbeats of the daemons that do not name theirs.
	lineBytesMax = 64 << 20
)

// stream is one connection of a session.
type stream struct {
	id         string
	life       context.Context
	cut        context.CancelFunc
	body       io.Reader
	silence    *time.Timer
	openedAt   time.Time
	heardAfter atomic.Int64 // From openedAt to the last bytes, in nanoseconds.
	staleAfter time.Duration
}

func (s *stream) Read(buffer []byte) (int, error) {
	s.silence.Reset(silenceMax)
	count, err := s.body.Read(buffer)
	if count > 0 {
		s.heardAfter.Store(int64(time.Since(s.openedAt)))
	}
	return count, err
}

func (s *stream) isFresh() bool {
	return s != nil && s.life.Err() == nil &&
		time.Since(s.openedAt)-time.Duration(s.heardAfter.Load()) <= s.staleAfter
}

// follow reads one stream to its end.
func (s *session) follow() error {
	ctx, cut := context.WithCancel(s.http.life)
	defer cut()
	silence := time.AfterFunc(s.http.Timeout, cut)
	defer silence.Stop()
	s.http.reset()
	body, err := s.http.open(ctx, call{method: "POST", path: "sessions"})
	if err != nil {
		return err
	}
	defer body.Close()
	opened := &stream{life: ctx, cut: cut, body: body, silence: silence, openedAt: time.Now()}
	lines := bufio.NewScanner(opened)
	lines.Buffer(make([]byte, 64<<10), lineBytesMax)
	// A line without its end was cut, and will come again.
	lines.Split(func(data []byte, _ bool) (int, []byte, error) {
		return bufio.ScanLines(data, false)
	})
	for lines.Scan() {
		if line := lines.Bytes(); bytes.HasPrefix(line, []byte("data: ")) {
			if err := s.take(line[6:], opened); err != nil {
				return err
			}
		}
	}
	return errors.New("the connection to the daemon was lost")
}

func (s *session) take(line []byte, from *stream) error {
	var item wireItem
	err := json.Unmarshal(line, &item)
	switch found, ok := s.parts.Load(item.Subscription); {
	case err != nil:
	case item.Type == "session":
		from.id, from.staleAfter = item.ID, silenceMax
		if item.HeartbeatMs > 0 {
			from.staleAfter = 3 * time.Duration(item.HeartbeatMs) * time.Millisecond
		}
		<-s.enqueue(func() { s.restore(from) })
	case item.Type == "ended":
		err = errors.New("the daemon has ended the stream: " + item.Reason)
	case ok:
		p := found.(*part)
		p.update(func() { err = p.kind.take(&item, line) })
	}
	return err
}
