//go:build unix

package grapevine_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	gv "grapevine.example/grapevine"
	"grapevine.example/grapevine/grapevinetest"
)

// site is the service "web" and a caller.
type site struct {
	t      *testing.T
	client *gv.Client
	web    *gv.Lookup
	caller *http.Client
}

func newSite(t *testing.T, base *http.Transport) *site {
	t.Parallel()
	client := grapevinetest.Start(t, 1).Client(0)
	caller := &http.Client{Transport: client.Transport(base)}
	return &site{t, client, must(client.Lookup(background, "web")), caller}
}

func (s *site) register(name string, server *httptest.Server) *gv.Registration {
	s.t.Cleanup(server.Close)
	lookup, at := must(s.client.Lookup(background, name)), server.Listener.Addr().(*net.TCPAddr)
	before := len(lookup.Instances())
	service := gv.Service{Name: name, Address: at.IP.String(), Port: at.Port}
	registration := must(s.client.Register(background, service))
	is(s.t, lookup.Wait(background, before+1), nil)
	return registration
}

func (s *site) serve(handle http.HandlerFunc) *gv.Registration {
	return s.register("web", httptest.NewServer(handle))
}

// text returns the body of the answer, or the error.
func (s *site) text(request *http.Request) string {
	response, err := s.caller.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

func get(address string) *http.Request { return must(http.NewRequest("GET", address, nil)) }

func echo(w http.ResponseWriter, r *http.Request) {
	fmt.Fprint(w, r.Host, string(must(io.ReadAll(r.Body))))
}

func TestOnlyServicesBypassTheProxy(t *testing.T) {
	proxied := errors.New("proxied")
	s := newSite(t, &http.Transport{
		Proxy: func(*http.Request) (*url.URL, error) { return nil, proxied },
	})
	s.serve(echo)
	equal(t, s.text(get("http://web/")), "web")
	equal(t, s.text(get("http://web:80/")), "web:80")
	for _, host := range []string{"web:81", "web:443", "web.invalid", "localhost", "[::1]"} {
		is(t, errorOf(s.caller.Get("http://"+host)), proxied)
	}
}

func TestAStreamedBodySurvivesAFailureToConnect(t *testing.T) {
	var dials atomic.Int32
	s := newSite(t, &http.Transport{Dial: func(network, address string) (net.Conn, error) {
		if dials.Add(1) == 1 {
			return nil, errors.New("refused")
		}
		return net.Dial(network, address)
	}})
	s.serve(echo)
	s.serve(echo)
	body, writer := io.Pipe()
	go func() { fmt.Fprint(writer, " order"); writer.Close() }()
	equal(t, s.text(must(http.NewRequest("POST", "http://web/", body))), "web order")

	unsent, unsentWriter := io.Pipe()
	is(t, errorOf(s.caller.Post("http://none/", "", unsent)), gv.ErrNoInstance)
	write := func() error { return errorOf(unsentWriter.Write(nil)) }
	is(t, inBackground(write)(), io.ErrClosedPipe)
}

func TestAClosedConnectionRepeatsAPutButNoPost(t *testing.T) {
	s := newSite(t, nil)
	var count atomic.Int32
	s.serve(func(w http.ResponseWriter, r *http.Request) {
		if echo(w, r); count.Add(1)%2 == 0 {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, r.Header["Idempotency-Key"])
	})
	post := must(http.NewRequest("POST", "http://web/", nil))
	post.Header.Set("Idempotency-Key", "7")
	equal(t, s.text(post), "web[7]")
	put := must(http.NewRequest("PUT", "http://web/", strings.NewReader("!")))
	equal(t, s.text(put), "web![]")
	is(t, errorOf(s.caller.Do(post)), gv.ErrNoAnswer)
	equal(t, count.Load(), 4)
}

func TestOnlyALostHostEndsAnAttempt(t *testing.T) {
	const lost = "the instance has not answered: its host is lost"
	for _, each := range []struct {
		method string
		probe  error
		answer string
	}{
		{"PUT", syscall.ECONNREFUSED, "old"},
		{"PUT", syscall.EHOSTUNREACH, "new"},
		{"POST", syscall.EHOSTUNREACH, `Post "http://web/": ` + lost},
	} {
		each := each
		t.Run(fmt.Sprint(each.method, " ", each.probe), func(t *testing.T) {
			var oldAddress atomic.Value
			var probes atomic.Int32
			arrived, mayAnswer := make(chan bool, 1), make(chan struct{})
			dial := func(_ context.Context, network, address string) (net.Conn, error) {
				if oldAddress.CompareAndSwap(nil, address) || oldAddress.Load() != address {
					return net.Dial(network, address)
				}
				if probes.Add(1) == 3 {
					close(mayAnswer)
				}
				return nil, each.probe
			}
			s := newSite(t, &http.Transport{DialContext: dial})
			old := s.serve(func(w http.ResponseWriter, r *http.Request) {
				arrived <- true
				select {
				case <-mayAnswer:
					fmt.Fprint(w, "old")
				case <-r.Context().Done():
				}
			})
			request := must(http.NewRequest(each.method, "http://web/", nil))
			answer := inBackground(func() string { return s.text(request) })
			receive(arrived)
			s.serve(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "new") })
			old.Close()
			equal(t, answer(), each.answer)
			equal(t, probes.Load() >= 2, true)
		})
	}
}

func TestALocationLosesOnlyThePortOfItsInstance(t *testing.T) {
	s := newSite(t, nil)
	s.serve(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", r.Header.Get("Wanted"))
	})
	port := fmt.Sprint(":", s.web.Pick().Port)
	for sent, seen := range map[string]string{
		"http://WEB" + port + "/a?b": "http://WEB/a?b",
		"//web" + port:               "//web",
		"http://web:1/":              "http://web:1/",
		"http://other" + port:        "http://other" + port,
		"/?to=http://web" + port:     "/?to=http://web" + port,
	} {
		request := get("http://web/")
		request.Header.Set("Wanted", sent)
		response := must(s.caller.Do(request))
		response.Body.Close()
		equal(t, response.Header.Get("Location"), seen)
	}
}

func TestAnUpgradedConnectionStaysOpen(t *testing.T) {
	s := newSite(t, nil)
	s.serve(func(w http.ResponseWriter, _ *http.Request) {
		if connection, _, err := w.(http.Hijacker).Hijack(); err == nil {
			defer connection.Close()
			fmt.Fprint(connection, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: e\r\n\r\n")
			must(io.CopyN(connection, connection, 4))
		}
	})
	connection := must(s.caller.Get("http://web/")).Body.(io.ReadWriteCloser)
	defer connection.Close()
	fmt.Fprint(connection, "ping")
	equal(t, string(must(io.ReadAll(connection))), "ping")
}

func TestTheCertificateMustHaveTheNameOfTheService(t *testing.T) {
	public, key, err := ed25519.GenerateKey(nil)
	is(t, err, nil)
	wanted := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{"web"}, IPAddresses: []net.IP{{127, 0, 0, 1}},
	}
	signed := must(x509.CreateCertificate(rand.Reader, wanted, wanted, public, key))
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AddCert(must(x509.ParseCertificate(signed)))
	s := newSite(t, &http.Transport{TLSClientConfig: trust, ForceAttemptHTTP2: true})
	server := httptest.NewUnstartedServer(http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto) }))
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{signed}, PrivateKey: key}},
	}
	server.EnableHTTP2, server.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	server.StartTLS()
	s.register("web", server)
	s.register("other", server)
	equal(t, s.text(get("https://web/")), "HTTP/2.0")
	equal(t, errors.As(errorOf(s.caller.Get("https://other/")), new(x509.HostnameError)), true)
}

func TestTheLookupsOfTheLast128NamesStay(t *testing.T) {
	group := grapevinetest.Start(t, 1)
	client := must(gv.New(gv.Options{State: group.States[0], OnError: func(error) {}}))
	defer client.Close()
	transport := client.Transport(nil)
	for number := 0; number < 129; number++ {
		is(t, errorOf(transport.RoundTrip(get("http://s0"))), gv.ErrNoInstance)
		is(t, errorOf(transport.RoundTrip(get(fmt.Sprint("http://s", number)))), gv.ErrNoInstance)
	}
	readers := func(name string) int {
		path := "services/" + name + "/readers"
		return len(must(gv.Request[gv.DrainResult](background, client, "GET", path, nil)).Readers)
	}
	until(t, func() bool { return readers("s1") == 0 && readers("s0")+readers("s2") == 2 })
}
