package grapevine

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
)

// It splits a URL into what precedes the host, the host, the port and the rest.
var locationPattern = regexp.MustCompile(`^((?i:https?:)?//)([^/?#:]+):(\d+)([/?#].*)?$`)

// exchange is one HTTP request to a service, with all its attempts.
type exchange struct {
	attempts
	route       *route
	request     *http.Request
	header      http.Header
	isBodyTaken atomic.Bool // The pool has the request's own body, and closes it.

	// Most requests need one attempt, which so costs no further allocations.
	firstTried   [1]*Instance
	firstAttempt attempt
	hasAttempted bool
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
	e := &exchange{route: r, request: request}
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
		last := e.send(ctx, instance)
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
	watch                               watch
	body                                releasingBody
}

// send makes one attempt, and records its result.
func (e *exchange) send(ctx context.Context, instance *Instance) outcome {
	a := &e.firstAttempt
	if e.hasAttempted {
		a = &attempt{}
	}
	e.hasAttempted = true
	own, cancel := context.WithCancel(ctx)
	a.trace.GetConn = func(string) { a.isValid.Store(true); a.isConnected.Store(false) }
	a.trace.GotConn = func(httptrace.GotConnInfo) { a.isConnected.Store(true) }
	request := e.request.WithContext(httptrace.WithClientTrace(own, &a.trace))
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
			cancel()
			return outcome{err: err}
		}
	}
	a.watch = watch{instance: instance, dial: e.route.dial, scheme: a.url.Scheme, cancel: cancel}
	if method := request.Method; method == "" || method == "GET" || method == "HEAD" {
		a.watch.read = &e.attempts
	}
	response, err := e.sendWatched(request, a)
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

// sendWatched fails if its watch ends it before the answer begins.
func (e *exchange) sendWatched(request *http.Request, a *attempt) (*http.Response, error) {
	e.list.beginWatch(&a.watch)
	response, err := e.route.pool.RoundTrip(request)
	if reason := e.list.endWatch(&a.watch); reason != nil {
		outcome{response: response}.discard()
		return nil, reason
	}
	if err != nil {
		a.watch.cancel()
		return nil, err
	}
	if _, isUpgraded := response.Body.(io.Writer); isUpgraded {
		a.watch.cancel() // The caller owns the connection now.
	} else {
		a.body = releasingBody{response.Body, a.watch.cancel}
		response.Body = &a.body
	}
	e.removePort(response.Header["Location"], a.watch.instance)
	return response, nil
}

// removePort repairs URLs that a server has built from the Host header and its own port. With that
// port, the name would not be a service.
func (e *exchange) removePort(locations []string, instance *Instance) {
	for at, each := range locations {
		parts := locationPattern.FindStringSubmatch(each)
		if parts != nil && strings.EqualFold(parts[2], e.list.service) &&
			parts[3] == portOf(instance.Port, e.request.URL.Scheme) {
			locations[at] = parts[1] + parts[2] + parts[4]
		}
	}
}

// releasingBody ends the context of an attempt when its answer no longer needs it.
type releasingBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b *releasingBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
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
