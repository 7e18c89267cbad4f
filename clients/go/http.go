package grapevine

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	idleConnectionsMax = 8
	idleTimeMax        = 30 * time.Second // The daemon closes a connection after 60.
	presizedBytesMax   = 8 << 20          // A longer answer gets its memory only as it arrives.
)

type daemonTransport interface {
	http.RoundTripper
	CloseIdleConnections()
}

type endpoint struct {
	url, token string
	transport  daemonTransport
}

// requester sends requests to the daemon, and has the rules for repeating them.
type requester struct {
	Options
	life     context.Context
	log      backgroundLog
	trust    *x509.CertPool
	overlay  atomic.Value
	mutex    sync.Mutex
	endpoint *endpoint
}

// rawBody is sent as it is, not as JSON.
type rawBody []byte

type call struct {
	method, path string
	body, answer any
	extraTime    time.Duration
	begunAt      time.Time // The timeout counts from here. Zero: from now.
	returnsBusy  bool      // The caller repeats it after 429.
	isIdempotent bool      // A lost response is no reason to give up.
}

func newRequester(life context.Context, options Options) (*requester, error) {
	if err := options.complete(); err != nil {
		return nil, err
	}
	r := &requester{Options: options, life: life}
	r.log.onError = options.OnError
	r.overlay.Store(options.Overlay)
	if options.CA != "" {
		content, err := os.ReadFile(options.CA)
		if err != nil {
			return nil, err
		}
		if r.trust = x509.NewCertPool(); !r.trust.AppendCertsFromPEM(content) {
			return nil, fmt.Errorf("%s has no certificate; name a PEM file", options.CA)
		}
	}
	return r, nil
}

// do repeats the request until the timeout, while that cannot repeat its effect.
func (r *requester) do(ctx context.Context, c call) error {
	if c.begunAt.IsZero() {
		c.begunAt = time.Now()
	}
	deadline := c.begunAt.Add(r.Timeout)
	bounded, cancel := context.WithDeadline(ctx, deadline.Add(c.extraTime))
	defer cancel()
	hasNewToken := false
	for failures := 0; ; failures++ {
		err := r.attempt(bounded, c)
		refused, pause := refusal(err), pauseAfter(failures)
		var unavailable *UnavailableError
		switch {
		case errors.As(err, &unavailable) && ctx.Err() == nil:
			r.reset()
			if unavailable.WasSent && c.method != "GET" && !c.isIdempotent || isUnknownOutcome(err) {
				return err
			}
		case refused.Status == 401 && !hasNewToken:
			hasNewToken = true
			r.reset()
		case refused.Status == 429 && c.returnsBusy:
			return err
		case refused.Status == 429 && refused.retryAfter > pause:
			pause = refused.retryAfter
		case refused.Status != 429 && refused.Status != 503:
			return err
		}
		if time.Until(deadline) < pause {
			return err
		}
		if ended := sleep(ctx, pause); ended != nil {
			return fmt.Errorf("%w: %v", ended, err)
		}
		if time.Until(deadline) <= 0 {
			return err
		}
	}
}

func (r *requester) once(ctx context.Context, c call) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout+c.extraTime)
	defer cancel()
	return r.attempt(ctx, c)
}

// attempt needs a context with a deadline.
func (r *requester) attempt(ctx context.Context, c call) error {
	response, err := r.open(ctx, c)
	if err != nil {
		return err
	}
	content, err := readBody(response)
	if err != nil {
		return &UnavailableError{err, true}
	}
	if text, ok := c.answer.(*string); ok {
		*text = string(content)
	} else if raw, ok := c.answer.(rawAnswer); ok {
		return decodeRaw(content, raw)
	} else if c.answer != nil && len(content) > 0 {
		return json.Unmarshal(content, c.answer)
	}
	return nil
}

// readBody also closes the body.
func readBody(response *http.Response) ([]byte, error) {
	defer response.Body.Close()
	if response.ContentLength <= 0 || response.ContentLength > presizedBytesMax {
		return io.ReadAll(response.Body)
	}
	// The room for a further read lets the transport see the end, and keep the connection.
	content := bytes.NewBuffer(make([]byte, 0, response.ContentLength+bytes.MinRead))
	_, err := content.ReadFrom(response.Body)
	return content.Bytes(), err
}

func (r *requester) open(ctx context.Context, c call) (*http.Response, error) {
	path, err := r.absolute(ctx, c.path)
	if err != nil {
		return nil, err
	}
	to, err := r.current()
	if err != nil {
		return nil, err
	}
	var content []byte
	contentType := "application/json"
	if batch, isBatch := c.body.(entries); isBatch {
		content, contentType = batch, "application/octet-stream"
	} else if raw, isRaw := c.body.(rawBody); isRaw {
		content, contentType = raw, "application/octet-stream"
		// http.Transport can still read a body after the application has got its slice back.
		if _, isGeneral := to.transport.(*http.Transport); isGeneral {
			content = cloneBytes(raw)
		}
	} else if c.body != nil {
		if content, err = json.Marshal(c.body); err != nil {
			return nil, err
		}
	}
	var wasSent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { wasSent.Store(false) },
		GotConn: func(got httptrace.GotConnInfo) { got.Conn.(*daemonConnection).wasSent.Store(&wasSent) },
	})
	request, err := http.NewRequestWithContext(ctx, c.method, to.url+path, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", contentType)
	if to.token != "" {
		request.Header.Set("Authorization", "Bearer "+to.token)
	}
	response, err := to.transport.RoundTrip(request)
	if err != nil {
		return nil, &UnavailableError{err, wasSent.Load()}
	}
	if response.StatusCode >= 300 {
		return nil, readRefusal(response)
	}
	return response, nil
}

func readRefusal(response *http.Response) error {
	refused := &RefusedError{}
	content, err := readBody(response)
	if err != nil || json.Unmarshal(content, refused) != nil {
		refused.Detail = "HTTP " + response.Status
	}
	if response.StatusCode == http.StatusGatewayTimeout {
		return &UnavailableError{unknownOutcome{refused.Error()}, true}
	}
	refused.Status = response.StatusCode
	if seconds, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil {
		refused.retryAfter = time.Duration(seconds) * time.Second
	}
	return refused
}

func (r *requester) current() (*endpoint, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.life.Err() != nil {
		return nil, ErrClosed
	}
	if r.endpoint != nil {
		return r.endpoint, nil
	}
	address, tokenFile, err := r.find()
	token := r.Token
	if err == nil && tokenFile != "" {
		token, err = readToken(tokenFile)
	}
	if err != nil {
		return nil, &UnavailableError{Err: err}
	}
	dial := daemonDialer(address, tokenFile, r.trust)
	general := &http.Transport{
		MaxIdleConnsPerHost: idleConnectionsMax,
		IdleConnTimeout:     idleTimeMax,
		DialContext:         dial,
		DialTLSContext:      dial,
	}
	r.endpoint = &endpoint{address, token, general}
	if strings.HasPrefix(address, "unix:") {
		r.endpoint.url = "http://localhost"
		// The general transport refuses a token that would break its header.
		if token == "" || tokenPattern.MatchString(token) {
			r.endpoint.transport = transportForSocket(general)
		}
	}
	return r.endpoint, nil
}

// reset makes the next request look for the daemon and the token again.
func (r *requester) reset() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.endpoint != nil {
		r.endpoint.transport.CloseIdleConnections()
	}
	r.endpoint = nil
}

func (r *requester) absolute(ctx context.Context, path string) (string, error) {
	if strings.HasPrefix(path, "/") {
		return path, nil
	}
	if r.overlay.Load() == "" {
		if err := r.findOverlay(ctx); err != nil {
			return "", err
		}
	}
	return "/v1/overlays/" + escape(r.overlay.Load().(string)) + "/" + path, nil
}

func (r *requester) findOverlay(ctx context.Context) error {
	var list struct{ Overlays []struct{ Name string } }
	if err := r.once(ctx, call{method: "GET", path: "/v1/overlays", answer: &list}); err != nil {
		if unavailable, ok := err.(*UnavailableError); ok {
			unavailable.WasSent = false // The caller's own request was not.
		}
		return err
	}
	var names []string
	for _, each := range list.Overlays {
		names = append(names, each.Name)
	}
	if len(names) == 0 {
		return &UnavailableError{Err: errors.New("it has no overlay; create or join one")}
	}
	if len(names) > 1 {
		return &RefusedError{
			Status: 400,
			Detail: "the daemon has the overlays " + strings.Join(names, ", "),
			Cure:   "name one in the option Overlay, or in GRAPEVINE_OVERLAY",
			Field:  "overlay",
		}
	}
	r.overlay.Store(names[0])
	return nil
}

func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

func pauseAfter(failures int) time.Duration {
	if failures > 4 {
		return 500 * time.Millisecond
	}
	return 20 * time.Millisecond << failures
}

func sleep(ctx context.Context, pause time.Duration) error {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
