package grapevine

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	silenceMax   = 45 * time.Second // Then the stream counts as lost.
	wakingTime   = time.Second      // Enough to read what has arrived during a pause.
	lineBytesMax = 64 << 20
)

var errStreamLost = errors.New("the connection to the daemon was lost")

// stream is one connection of a session.
type stream struct {
	id         string
	life       context.Context
	cut        context.CancelFunc
	body       io.Reader
	input      *bufio.Reader
	silence    *time.Timer
	openedAt   time.Time
	heardAfter atomic.Int64 // From openedAt to the last bytes, in nanoseconds.
	heartbeat  time.Duration
	reporting  sync.Once // The first subscription starts the reports of progress.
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
	return s != nil && s.life.Err() == nil && s.silentFor() <= 3*s.heartbeat
}

func (s *stream) silentFor() time.Duration {
	return time.Since(s.openedAt) - time.Duration(s.heardAfter.Load())
}

// cutIfSilent looks again, because after a pause of the process its timer can precede the read.
func (s *stream) cutIfSilent() {
	if sleep(s.life, wakingTime) == nil && s.silentFor() >= silenceMax {
		s.cut()
	}
}

// follow reads one stream to its end.
func (s *session) follow() error {
	ctx, cut := context.WithCancel(s.http.life)
	defer cut()
	opening := time.AfterFunc(s.http.Timeout, cut)
	s.http.reset()
	response, err := s.http.open(ctx, call{method: "POST", path: "sessions"})
	opening.Stop()
	if err != nil {
		return err
	}
	body := response.Body
	defer body.Close()
	opened := &stream{life: ctx, cut: cut, body: body, openedAt: time.Now()}
	opened.silence = time.AfterFunc(silenceMax, opened.cutIfSilent)
	defer opened.silence.Stop()
	opened.input = bufio.NewReaderSize(opened, 8<<10) // A larger batch is read past it, without a copy.
	for {
		line, err := opened.readLine()
		if err == nil && bytes.HasPrefix(line, []byte("data: ")) {
			err = s.take(line[6:], opened)
		}
		if err != nil {
			return err
		}
	}
}

// readLine returns bytes that are valid until the next read.
func (s *stream) readLine() ([]byte, error) {
	var begun []byte
	line, err := s.input.ReadSlice('\n')
	for err == bufio.ErrBufferFull && len(begun) < lineBytesMax {
		begun = append(begun, line...)
		line, err = s.input.ReadSlice('\n')
	}
	if err != nil {
		return nil, errStreamLost // A line without its end was cut, and will come again.
	}
	if begun != nil {
		line = append(begun, line...)
	}
	return line, nil
}

func (s *stream) readBatch(size int) (entries, error) {
	if size <= 0 || size > lineBytesMax {
		return nil, errMalformedBatch
	}
	var batch entries
	if size > batchBytesMax {
		// A large batch has one event, and the application keeps its payload.
		batch = make(entries, size)
	} else {
		batch = newEntries(size)[:size]
	}
	if _, err := io.ReadFull(s.input, batch); err != nil {
		return nil, errStreamLost
	}
	if !batch.areWhole() {
		return nil, errMalformedBatch
	}
	return batch, nil
}

func (s *session) take(line []byte, from *stream) error {
	var item wireItem
	err := json.Unmarshal(line, &item)
	if err == nil && item.Type == "batch" {
		item.unread, err = from.readBatch(item.Bytes)
	}
	switch found, ok := s.parts.Load(item.Subscription); {
	case err != nil:
	case item.Type == "session":
		from.id, from.heartbeat = item.ID, time.Duration(item.HeartbeatMs)*time.Millisecond
		<-s.enqueue(func() { s.restore(from) })
	case item.Type == "ended":
		err = errors.New("the daemon has ended the stream: " + item.Reason)
	case ok:
		p := found.(*part)
		p.update(func() { err = p.kind.take(&item, line) })
	}
	return err
}
