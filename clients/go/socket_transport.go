//go:build unix

package grapevine

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/http/httptrace"
	"sync"
	"syscall"
	"time"
)

const (
	responseHeadBytesMax = 10 << 20 // As in http.Transport.
	// A refusal that has made a write fail has arrived already, so a short time is enough.
	earlyResponseWait = 100 * time.Millisecond
)

var errLongHead = errors.New("the head of the response is too long")

// socketTransport sends requests over the daemon's Unix socket in the caller's goroutine.
// http.Transport passes each request through two more goroutines, which doubles its cost. The
// requester decides about deadlines and repetitions, and daemonConnection about "not sent".
type socketTransport struct {
	dial     dialer
	mutex    sync.Mutex
	idle     []*socketConnection
	isClosed bool
}

func transportForSocket(general *http.Transport) daemonTransport {
	return &socketTransport{dial: general.DialContext}
}

type socketConnection struct {
	*daemonConnection
	raw       syscall.RawConn
	limited   io.LimitedReader // Bounds the head of a response.
	input     *bufio.Reader
	idleSince time.Time
}

func (t *socketTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	if ctx.Err() != nil {
		return nil, causeOf(ctx)
	}
	c, err := t.acquire(ctx)
	if err != nil {
		return nil, err
	}
	httptrace.ContextClientTrace(ctx).GotConn(httptrace.GotConnInfo{Conn: c.daemonConnection})
	body := &socketBody{transport: t, connection: c, ctx: ctx}
	body.stopWatching = afterDone(ctx, func() { c.Close() })
	response, err := c.exchange(request)
	if err != nil {
		body.Close()
		return nil, body.explain(err)
	}
	body.content, body.isLast, response.Body = response.Body, response.Close, body
	return response, nil
}

// CloseIdleConnections also closes each busy connection when its request ends.
func (t *socketTransport) CloseIdleConnections() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for _, each := range t.idle {
		each.Close()
	}
	t.idle, t.isClosed = nil, true
}

func (t *socketTransport) acquire(ctx context.Context) (*socketConnection, error) {
	for c := t.popIdle(); c != nil; c = t.popIdle() {
		if c.isUsable() {
			return c, nil
		}
		c.Close()
	}
	dialed, err := t.dial(ctx, "", "")
	if err != nil {
		return nil, err
	}
	c := &socketConnection{daemonConnection: dialed.(*daemonConnection)}
	if c.raw, err = c.Conn.(syscall.Conn).SyscallConn(); err != nil {
		c.Close()
		return nil, err
	}
	c.limited.R, c.input = c.Conn, bufio.NewReader(&c.limited)
	return c, nil
}

func (t *socketTransport) popIdle() (c *socketConnection) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if last := len(t.idle) - 1; last >= 0 {
		c, t.idle = t.idle[last], t.idle[:last]
	}
	return c
}

func (t *socketTransport) keep(c *socketConnection) bool {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.isClosed || len(t.idle) == idleConnectionsMax {
		return false
	}
	c.idleSince, t.idle = time.Now(), append(t.idle, c)
	return true
}

// isUsable reads without waiting, because nothing arrives on an idle connection but its end.
func (c *socketConnection) isUsable() bool {
	var result error
	err := c.raw.Control(func(fd uintptr) { _, result = syscall.Read(int(fd), make([]byte, 1)) })
	return err == nil && result == syscall.EAGAIN && c.input.Buffered() == 0 &&
		time.Since(c.idleSince) < idleTimeMax
}

func (c *socketConnection) exchange(request *http.Request) (*http.Response, error) {
	room := newEntries(int(request.ContentLength) + spareBytesMin) // With room for a usual head.
	output := bytes.NewBuffer(room)
	if err := request.Write(output); err != nil {
		return nil, err
	}
	_, failure := c.Write(output.Bytes())
	room.recycle()
	if failure == nil {
		return c.readHead(request)
	}
	// The daemon refuses a large body before it has read all of it.
	if c.SetReadDeadline(time.Now().Add(earlyResponseWait)) == nil {
		if response, err := c.readHead(request); err == nil {
			response.Close = true
			return response, nil
		}
	}
	return nil, failure
}

func (c *socketConnection) readHead(request *http.Request) (*http.Response, error) {
	c.limited.N = responseHeadBytesMax
	if _, err := c.input.Peek(1); err != nil {
		return nil, err
	}
	for {
		response, err := http.ReadResponse(c.input, request)
		if err != nil && c.limited.N == 0 {
			return nil, errLongHead
		} else if err != nil {
			return nil, err
		}
		if response.StatusCode/100 != 1 || response.StatusCode == http.StatusSwitchingProtocols {
			c.limited.N = math.MaxInt64
			return response, nil
		}
	}
}

// socketBody returns its connection to the transport if the response was read to its end.
type socketBody struct {
	transport       *socketTransport
	connection      *socketConnection
	ctx             context.Context
	stopWatching    func() bool
	content         io.Reader
	isLast, isWhole bool
}

func (b *socketBody) Read(buffer []byte) (int, error) {
	count, err := b.content.Read(buffer)
	if b.isWhole = err == io.EOF; err != nil && !b.isWhole {
		err = b.explain(err)
	}
	return count, err
}

func (b *socketBody) Close() error {
	if b.stopWatching() && b.isWhole && !b.isLast && b.transport.keep(b.connection) {
		return nil
	}
	return b.connection.Close()
}

// explain names the context's end, if that has closed the connection.
func (b *socketBody) explain(err error) error {
	if b.ctx.Err() != nil {
		return causeOf(b.ctx)
	}
	return err
}
