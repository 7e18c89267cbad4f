package grapevine

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	silenceMax   = 45 * time.Second // Three heartbeats.
	lineBytesMax = 64 << 20
)

// session is the one stream of a client. It is opened again after each failure, with all its parts.
type session struct {
	http            *requester
	stop            context.CancelFunc
	started         sync.Once
	parts           sync.Map    // Of *part, by name.
	hasWaitingParts atomic.Bool // Added while the daemon was away.

	changing  sync.Mutex // Keeps the requests about parts in order, and guards this group.
	id        string     // Empty while there is no stream.
	partCount int
	cut       context.CancelFunc

	monitor
	isReady bool
	failure error
}

func (s *session) start(ctx context.Context) error {
	s.started.Do(func() { go s.run() })
	var failure error
	err := s.until(ctx, func() bool {
		failure = s.failure
		return s.isReady || failure != nil
	})
	if status := refusal(failure).Status; status == 400 || status == 401 || status == 403 {
		return failure
	}
	return err
}

func (s *session) ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.http.Timeout)
	defer cancel()
	if err := s.start(ctx); err != nil {
		return err
	}
	var failure error
	if err := s.until(ctx, func() bool {
		failure = s.failure
		return s.isReady || failure == ErrClosed
	}); err != nil {
		return &UnavailableError{Err: fmt.Errorf("%w: %v", err, failure)}
	}
	return failure
}

func (s *session) add(ctx context.Context, route string, p *part, kind behaviour) error {
	if err := s.start(ctx); err != nil {
		return err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.http.life.Err() != nil {
		return ErrClosed
	}
	s.partCount++
	p.session, p.kind, p.route, p.name = s, kind, route, strconv.Itoa(s.partCount)
	p.life, p.stop = context.WithCancel(context.Background())
	s.parts.Store(p.name, p)
	go func() {
		select {
		case <-ctx.Done():
			p.Close()
		case <-p.life.Done():
		}
	}()
	err := s.put(p)
	s.hasWaitingParts.Store(s.id == "")
	return err
}

// attach puts the part if the daemon lacks it. It returns a refusal, which ends the part.
func (s *session) attach(p *part) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	return s.put(p)
}

func (s *session) remove(p *part) (hasStream bool) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.delete(p)
	return s.id != ""
}

func (s *session) close() {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.parts.Range(func(_, p any) bool {
		s.delete(p.(*part))
		return true
	})
	s.stop()
	s.drop(ErrClosed)
	s.http.reset()
}

// put needs s.changing, as delete and drop do.
func (s *session) put(p *part) error {
	var body any
	p.read(func() {
		if s.id != "" && p.attachedTo != s.id && p.err == nil {
			if body = p.kind.body(); body != nil {
				p.attachedTo = s.id
			}
		}
	})
	if body == nil {
		return nil
	}
	var answer struct{ Cursor string }
	path := "sessions/" + s.id + "/" + p.route + "/" + p.name
	err := s.http.once(s.http.life, call{method: "PUT", path: path, body: body, answer: &answer})
	switch status := refusal(err).Status; {
	case err == nil:
		p.update(func() { p.kind.accepted(answer.Cursor) })
	case status == 0 || status == 401 || status == 404 || status == 429 || status >= 500:
		s.drop(err)
	default:
		s.parts.Delete(p.name)
		p.end(err)
		return err
	}
	return nil
}

func (s *session) delete(p *part) {
	p.end(ErrClosed)
	if _, found := s.parts.LoadAndDelete(p.name); !found || s.id == "" {
		return
	}
	path := "sessions/" + s.id + "/parts/" + p.name
	query := ""
	if _, isInstance := p.kind.(*Registration); isInstance && isPanicking() {
		query = "?failure=panicked"
	}
	err := s.http.once(s.http.life, call{method: "DELETE", path: path + query})
	if query != "" && refusal(err).Status == 400 { // An older daemon does not know the key.
		err = s.http.once(s.http.life, call{method: "DELETE", path: path})
	}
	if err != nil {
		s.drop(err) // That ends the part too.
	}
}

func (s *session) drop(err error) (wasReady bool) {
	if s.id != "" {
		s.cut()
	}
	s.id = ""
	if s.http.life.Err() != nil {
		err = ErrClosed
	}
	var before error
	s.update(func() { before, wasReady, s.failure, s.isReady = s.failure, s.isReady, err, false })
	if err != ErrClosed && (before == nil || before.Error() != err.Error()) {
		s.http.OnError(err)
	}
	return wasReady
}

func (s *session) run() {
	for failures := 0; ; failures++ {
		err := s.follow()
		s.changing.Lock()
		if s.drop(err) {
			failures = 0
		}
		s.changing.Unlock()
		if sleep(s.http.life, pauseAfter(failures)) != nil {
			return
		}
	}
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
	lines := bufio.NewScanner(watchedReader{body, silence})
	lines.Buffer(make([]byte, 64<<10), lineBytesMax)
	// A line without its end was cut, and will come again.
	lines.Split(func(data []byte, _ bool) (int, []byte, error) {
		return bufio.ScanLines(data, false)
	})
	for lines.Scan() {
		if line := lines.Bytes(); bytes.HasPrefix(line, []byte("data: ")) {
			if err := s.take(line[6:], cut); err != nil {
				return err
			}
		}
	}
	return errors.New("the connection to the daemon was lost")
}

func (s *session) take(line []byte, cut context.CancelFunc) error {
	var item wireItem
	err := json.Unmarshal(line, &item)
	switch found, ok := s.parts.Load(item.Subscription); {
	case err != nil:
	case item.Type == "session":
		s.restore(item.ID, cut)
	case item.Type == "ended":
		err = errors.New("the daemon has ended the stream: " + item.Reason)
	case ok:
		p := found.(*part)
		p.update(func() { err = p.kind.take(&item, line) })
	}
	return err
}

func (s *session) restore(id string, cut context.CancelFunc) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.id, s.cut = id, cut
	s.parts.Range(func(_, p any) bool {
		if err := s.put(p.(*part)); err != nil {
			s.http.OnError(err)
		}
		return true
	})
	if s.id != "" {
		s.hasWaitingParts.Store(false)
		s.update(func() { s.isReady, s.failure = true, nil })
	}
}

type watchedReader struct {
	inner   io.Reader
	silence *time.Timer
}

func (r watchedReader) Read(buffer []byte) (int, error) {
	r.silence.Reset(silenceMax)
	return r.inner.Read(buffer)
}
