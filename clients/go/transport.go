package grapevine

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	connectTimeMax = 2 * time.Second // Enough for one lost SYN.
	routesMax      = 128             // Half of the parts of a session.
)

// Transport lets an http.Client call services by name, as in http://web/orders. A host without a
// dot, other than localhost, is a service if it has no port. With the default port written out,
// it is a service if the daemon or a saved list knows that name, or if the daemon is away and the
// name does not resolve. Requests to a service follow the rules of Lookup.Call, and use the
// settings of base except for its proxy. Other requests go to base; nil stands for
// http.DefaultTransport. The result keeps connections and lookups, so make it once.
func (c *Client) Transport(base *http.Transport) http.RoundTripper {
	t := &transport{lists: c.lists, others: base, settings: base, routes: map[string]*route{}}
	if base == nil {
		t.others = http.DefaultTransport
		if t.settings, _ = t.others.(*http.Transport); t.settings == nil {
			t.settings = &http.Transport{IdleConnTimeout: 90 * time.Second} // Go's default.
		}
	}
	return t
}

type transport struct {
	lists    *listRegistry
	others   http.RoundTripper
	settings *http.Transport

	mutex  sync.Mutex
	routes map[string]*route
	uses   uint64
}

// route leads to one service. It has its own connections, because TLS verifies them for one name.
type route struct {
	lookup  *Lookup
	pool    *http.Transport
	dial    dialer
	lastUse uint64
	users   int // The running requests, and the map of routes.
}

func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	if !mayBeService(request.URL) {
		return t.others.RoundTrip(request)
	}
	name := strings.ToLower(request.URL.Hostname())
	if request.URL.Port() != "" && !t.lists.knows(request.Context(), name) {
		return t.others.RoundTrip(request)
	}
	r := t.acquire(name)
	defer func() {
		t.mutex.Lock()
		defer t.mutex.Unlock()
		r.release()
	}()
	return r.roundTrip(request)
}

// CloseIdleConnections is called by the method of http.Client with that name.
func (t *transport) CloseIdleConnections() {
	(&http.Client{Transport: t.others}).CloseIdleConnections()
	var pools []*http.Transport
	t.mutex.Lock()
	for _, each := range t.routes {
		pools = append(pools, each.pool)
	}
	t.mutex.Unlock()
	for _, each := range pools {
		each.CloseIdleConnections()
	}
}

func mayBeService(u *url.URL) bool {
	if u == nil || u.Scheme != "http" && u.Scheme != "https" {
		return false
	}
	host, port := u.Hostname(), u.Port()
	return host != "" && !strings.ContainsAny(host, ".:") && !strings.EqualFold(host, "localhost") &&
		(port == "" || port == portOf(0, u.Scheme))
}

// portOf replaces 0 with the default port of the scheme.
func portOf(port int, scheme string) string {
	switch {
	case port != 0:
		return strconv.Itoa(port)
	case scheme == "https":
		return "443"
	}
	return "80"
}

func (t *transport) acquire(name string) *route {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	r := t.routes[name]
	if r == nil || r.lookup.Err() != nil { // The daemon may accept what it has refused before.
		if r != nil {
			r.release()
		} else if len(t.routes) == routesMax {
			t.evictOldest()
		}
		lookup := t.lists.open(context.Background(), name, nil)
		dial := dialerOf(t.settings)
		r = &route{lookup: lookup, pool: newPool(t.settings, dial, name), dial: dial, users: 1}
		t.routes[name] = r
	}
	t.uses++
	r.lastUse = t.uses
	r.users++
	return r
}

// evictOldest needs the mutex, as release does.
func (t *transport) evictOldest() {
	oldest := ""
	for name, each := range t.routes {
		if oldest == "" || each.lastUse < t.routes[oldest].lastUse {
			oldest = name
		}
	}
	t.routes[oldest].release()
	delete(t.routes, oldest)
}

func (r *route) release() {
	if r.users--; r.users == 0 {
		r.lookup.Close()
		go r.pool.CloseIdleConnections() // Closing a TLS connection can block.
	}
}

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

func dialerOf(settings *http.Transport) dialer {
	if settings.DialContext != nil {
		return settings.DialContext
	}
	//lint:ignore SA1019 The user's old dialer stays in use, with its own timeout.
	if dial := settings.Dial; dial != nil {
		return func(_ context.Context, network, address string) (net.Conn, error) {
			return dial(network, address)
		}
	}
	return new(net.Dialer).DialContext
}

func newPool(settings *http.Transport, dial dialer, service string) *http.Transport {
	pool := settings.Clone()
	pool.Proxy = nil
	if settings.TLSNextProto["h2"] != nil {
		// Our dialer would turn HTTP/2 off, and a copied map would share its connections.
		pool.ForceAttemptHTTP2, pool.TLSNextProto = true, nil
	}
	if pool.TLSClientConfig == nil {
		pool.TLSClientConfig = &tls.Config{}
	}
	if pool.TLSClientConfig.ServerName == "" {
		pool.TLSClientConfig.ServerName = service
	}
	pool.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, connectTimeMax)
		defer cancel()
		return dial(ctx, network, address)
	}
	return pool
}
