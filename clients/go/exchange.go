package grapevine

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
)

// exchange is one HTTP request to a service, with all its attempts.
type exchange struct {
	attempts
	pool        *http.Transport
	request     *http.Request
	header      http.Header
	isBodyTaken atomic.Bool // The pool has the request's own body, and closes it.

	// Most requests need one attempt, which so costs no further allocations.
	firstTried   [1]*Instance
	firstAttempt attempt
	hasAttempted atomic.Bool
}

// outcome has both a response and an error for the status 503.
type outcome struct {
	response *http.Response
	err      error
}

func (o outcome) discard() {
	if o.response != nil {
		o.response.Body.Close()
	}
}

func (r *route) roundTrip(request *http.Request) (*http.Response, error) {
	e := &exchange{pool: r.pool, request: request}
	e.list, e.kind, e.tried = r.lookup.list, idempotencyOf(request), e.firstTried[:0]
	defer func() {
		if hasBody(request) && !e.isBodyTaken.Swap(true) {
			request.Body.Close()
		}
	}()
	instance, err := e.first(request.Context(), r.lookup)
	if err != nil {
		return nil, err
	}
	e.header = e.headerForPool()
	last := e.tryFrom(request.Context(), instance)
	if last.response == nil {
		return nil, last.err
	}
	last.response.Request = request
	return last.response, nil
}

func hasBody(request *http.Request) bool {
	return request.Body != nil && request.Body != http.NoBody
}

func idempotencyOf(request *http.Request) Idempotency {
	switch request.Method {
	case "", "GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE":
		return Idempotency(!hasBody(request) || request.GetBody != nil)
	}
	return NotIdempotent
}

// isWrite is true of idempotent requests that may be repeated, but must not overlap.
func isWrite(request *http.Request) bool {
	return request.Method == "PUT" || request.Method == "DELETE"
}

// headerForPool says what the pool may repeat. It sends a request to the same instance again if a
// kept connection turns out to be closed: a GET always, others if the map has one of these keys.
// That adds to our own repetitions, so we ask for it only if no other instance can be tried.
func (e *exchange) headerForPool() http.Header {
	header, method, kind := e.request.Header, e.request.Method, e.kind
	for _, key := range [...]string{"Idempotency-Key", "X-Idempotency-Key"} {
		values, isSet := header[key]
		switch {
		case kind == NotIdempotent && isSet:
			header = header.Clone()
			header[strings.ToLower(key)] = values
			delete(header, key)
		case kind == NotIdempotent || isSet || header == nil:
		case (method == "PUT" || method == "DELETE") && e.hasOneInstance():
			header = header.Clone()
			header[key] = nil // Without a value it is not sent.
			return header
		}
	}
	return header
}

func (e *exchange) hasOneInstance() (hasOne bool) {
	e.list.read(func() { hasOne = len(e.list.sorted) == 1 })
	return hasOne
}

func (e *exchange) tryFrom(ctx context.Context, instance *Instance) outcome {
	for {
		var last outcome
		isFinal := false
		if e.kind == Idempotent && !isWrite(e.request) {
			last, isFinal = e.sendWithBackup(ctx, instance)
		} else {
			last = e.send(ctx, instance)
		}
		if isFinal {
			return last
		}
		if instance = e.next(ctx, instance, last.err); instance == nil {
			return last
		}
		last.discard()
	}
}

// attempt follows how far the pool has got with a request.
type attempt struct {
	url                                 url.URL
	trace                               httptrace.ClientTrace
	isValid, isConnected, hasBodyFailed atomic.Bool
}

// send makes one attempt, and records its result.
func (e *exchange) send(ctx context.Context, instance *Instance) outcome {
	a := &e.firstAttempt
	if e.hasAttempted.Swap(true) {
		a = &attempt{}
	}
	a.trace.GetConn = func(string) { a.isValid.Store(true); a.isConnected.Store(false) }
	a.trace.GotConn = func(httptrace.GotConnInfo) { a.isConnected.Store(true) }
	request := e.request.WithContext(httptrace.WithClientTrace(ctx, &a.trace))
	if request.Host == "" {
		request.Host = request.URL.Host
	}
	a.url = *request.URL
	a.url.Host = instance.authority()
	request.URL, request.Header = &a.url, e.header
	switch {
	case !hasBody(request):
	case request.GetBody == nil:
		request.Body = singleBody{request.Body, a}
	case e.isBodyTaken.Swap(true):
		var err error
		if request.Body, err = request.GetBody(); err != nil {
			return outcome{err: err}
		}
	}
	response, err := e.pool.RoundTrip(request)
	if a.isConnected.Load() {
		e.isBodyTaken.Store(true)
	}
	switch {
	case err == nil && response.StatusCode == http.StatusServiceUnavailable:
		err = ErrNoAnswer
	case err == nil || isOver(ctx) || a.hasBodyFailed.Load():
	case a.isConnected.Load():
		err = NoAnswer(err)
	case a.isValid.Load():
		err = NotSent(err)
	}
	e.record(ctx, instance, err)
	return outcome{response, err}
}

// singleBody can be read only once. After a failure to connect it stays open for the next attempt.
type singleBody struct {
	inner   io.ReadCloser
	attempt *attempt
}

func (b singleBody) Read(buffer []byte) (int, error) {
	count, err := b.inner.Read(buffer)
	if err != nil && err != io.EOF {
		b.attempt.hasBodyFailed.Store(true)
	}
	return count, err
}

func (b singleBody) Close() error {
	if !b.attempt.isConnected.Load() {
		return nil
	}
	return b.inner.Close()
}
