//go:build unix

package grapevine

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	okLine        = "HTTP/1.1 200 OK\r\n"
	plainResponse = okLine + "Content-Length: 2\r\n\r\nok"
	testTimeout   = 40 * time.Second // Only a failing test waits this long.
)

var responses = []string{
	plainResponse,
	okLine + "Transfer-Encoding: chunked\r\n\r\n2;x=y\r\nab\r\n1\r\nc\r\n0\r\n\r\n",
	"HTTP/1.0 200 OK\r\n\r\nuntil the end",
	"HTTP/1.1 204 No Content\r\n\r\n",
	"HTTP/1.1 100 Continue\r\n\r\n" + plainResponse,
	"HTTP/1.1 429 Busy\r\nRetry-After: 2\r\nContent-Length: 14\r\n\r\n{\"detail\":\"d\"}",
	"HTTP/1.1 504 Late\r\nContent-Length: 14\r\n\r\n{\"detail\":\"d\"}",
	okLine + "Content-Length: 99999999999999999999\r\n\r\n",
	okLine + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nok",
	"SSH-2.0\r\n\r\n",
}

// scriptedDaemon lets a test play the daemon's side of each connection.
type scriptedDaemon struct {
	*testing.T
	listener *net.UnixListener
}

func newScriptedDaemon(t *testing.T) scriptedDaemon {
	folder, err := os.MkdirTemp("", "gv") // The path of t.TempDir can be too long for a socket.
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: folder + "/api.sock"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close(); os.RemoveAll(folder) })
	return scriptedDaemon{t, listener}
}

func (d scriptedDaemon) check(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d scriptedDaemon) expect(outcome <-chan string, expected string) {
	d.Helper()
	if found := <-outcome; found != expected {
		d.Fatalf("found %s, expected %s", found, expected)
	}
}

func (d scriptedDaemon) client() *requester {
	options := Options{URL: "unix:" + d.listener.Addr().String(), State: "-", Timeout: testTimeout}
	r, err := newRequester(context.Background(), options)
	d.check(err)
	return r
}

func (d scriptedDaemon) accept() *net.UnixConn {
	d.check(d.listener.SetDeadline(time.Now().Add(testTimeout)))
	connection, err := d.listener.AcceptUnix()
	d.check(err)
	d.check(connection.SetDeadline(time.Now().Add(testTimeout)))
	return connection
}

// respond reads one request, and writes each piece by itself.
func (d scriptedDaemon) respond(connection net.Conn, pieces ...string) {
	d.Helper()
	request, err := http.ReadRequest(bufio.NewReader(connection))
	d.check(err)
	d.check(request.Body.Close())
	for _, piece := range pieces {
		_, _ = io.WriteString(connection, piece) // A client may hang up at the first wrong byte.
	}
}

func (d scriptedDaemon) expectEnd(connection net.Conn) {
	d.Helper()
	_, err := connection.Read(make([]byte, 1))
	if err != io.EOF && !errors.Is(err, syscall.ECONNRESET) {
		d.Fatalf("the client has not closed the connection: %v", err)
	}
}

// post makes one attempt in the background, and describes what a caller can decide on.
func post(ctx context.Context, r *requester, body any) <-chan string {
	outcome := make(chan string, 1)
	go func() {
		var text string
		var unavailable *UnavailableError
		switch err := r.once(ctx, call{method: "POST", path: "/", body: body, answer: &text}); {
		case errors.Is(err, context.Canceled):
			outcome <- "canceled"
		case errors.As(err, &unavailable):
			outcome <- fmt.Sprint("sent ", unavailable.WasSent, ", in doubt ", isUnknownOutcome(err))
		case err != nil:
			outcome <- fmt.Sprint(refusal(err).Status, " ", refusal(err).retryAfter, " ", err)
		default:
			outcome <- text
		}
	}()
	return outcome
}

// outcomeOf closes the connection after the pieces.
func (d scriptedDaemon) outcomeOf(r *requester, pieces ...string) <-chan string {
	outcome := post(context.Background(), r, nil)
	connection := d.accept()
	defer connection.Close()
	d.respond(connection, pieces...)
	return outcome
}

// byteByByte makes sure that a reader sees every split, which separate writes cannot.
type byteByByte struct{ *net.UnixConn }

func (c byteByByte) Read(buffer []byte) (int, error) { return c.UnixConn.Read(buffer[:1]) }

func TestTheSocketTransportJudgesResponsesAsTheGeneralOne(t *testing.T) {
	seed, err := strconv.ParseInt(os.Getenv("GRAPEVINE_SEED"), 10, 64)
	if err != nil {
		seed = 1
	}
	random, d := rand.New(rand.NewSource(seed)), newScriptedDaemon(t)
	dial := daemonDialer(d.client().URL, "", nil)
	dialSlowly := func(ctx context.Context, network, address string) (net.Conn, error) {
		connection, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		inner := connection.(*daemonConnection).Conn.(*net.UnixConn)
		return &daemonConnection{Conn: byteByByte{inner}}, nil
	}
	outcomeWith := func(transport daemonTransport, pieces ...string) string {
		r := d.client()
		r.endpoint = &endpoint{url: "http://localhost", transport: transport}
		defer r.reset()
		return <-d.outcomeOf(r, pieces...)
	}
	compare := func(response string) {
		split := random.Intn(len(response) + 1)
		expected := outcomeWith(&http.Transport{DialContext: dial}, response)
		for _, each := range []dialer{dial, dialSlowly} {
			found := outcomeWith(&socketTransport{dial: each}, response[:split], response[split:])
			if found != expected {
				t.Fatalf("GRAPEVINE_SEED=%d: %q gives %s, not %s", seed, response, found, expected)
			}
		}
	}
	for _, response := range responses {
		for length := 0; length <= len(response); length++ {
			compare(response[:length])
		}
		for count := 0; count < 30; count++ {
			damaged := []byte(response)
			damaged[random.Intn(len(damaged))] = "\x00\r\n :-019x\xff"[random.Intn(11)]
			compare(string(damaged))
		}
	}
}

func TestTheHeadOfAResponseHasALimit(t *testing.T) {
	d, end := newScriptedDaemon(t), "\r\nContent-Length: 2\r\n\r\n"
	begin := okLine + "A: " + strings.Repeat("a", responseHeadBytesMax-len(okLine+"A: "+end))
	d.expect(d.outcomeOf(d.client(), begin, end, "ok"), "ok")
	d.expect(d.outcomeOf(d.client(), begin, "a", end, "ok"), "sent true, in doubt false")
}

func TestOnlyACleanConnectionIsUsedAgain(t *testing.T) {
	d := newScriptedDaemon(t)
	r := d.client()
	for _, last := range []struct {
		response string
		spoil    func(*net.UnixConn) error
	}{
		{okLine + "Connection: close\r\nContent-Length: 2\r\n\r\nok", nil},
		{plainResponse + plainResponse, nil},
		{plainResponse, (*net.UnixConn).CloseWrite},
		{plainResponse, func(c *net.UnixConn) error { _, err := c.Write([]byte("H")); return err }},
		{plainResponse, func(*net.UnixConn) error { r.reset(); return nil }},
	} {
		outcome, connection := post(context.Background(), r, nil), d.accept()
		defer connection.Close()
		d.respond(connection, plainResponse)
		d.expect(outcome, "ok")
		outcome = post(context.Background(), r, nil)
		d.respond(connection, last.response)
		d.expect(outcome, "ok")
		if last.spoil != nil {
			d.check(last.spoil(connection))
		}
	}
	d.expect(d.outcomeOf(r, plainResponse), "ok")
}

func TestCancellationClosesTheConnection(t *testing.T) {
	d := newScriptedDaemon(t)
	for _, begun := range []string{"", okLine, strings.TrimSuffix(plainResponse, "k")} {
		ctx, cancel := context.WithCancel(context.Background())
		outcome, connection := post(ctx, d.client(), nil), d.accept()
		defer connection.Close()
		d.respond(connection, begun)
		cancel()
		d.expect(outcome, "canceled")
		d.expectEnd(connection)
	}
}

func TestACutRequestIsRefusedOrNotSent(t *testing.T) {
	d := newScriptedDaemon(t)
	for response, expected := range map[string]string{
		"": "sent false, in doubt false",
		"HTTP/1.1 413 Large\r\nContent-Length: 0\r\n\r\n": "413 0s HTTP 413 Large",
	} {
		outcome, connection := post(context.Background(), d.client(), make(entries, 8<<20)), d.accept()
		_, err := io.WriteString(connection, response)
		d.check(err)
		d.check(connection.Close())
		d.expect(outcome, expected)
	}
}

func TestConnectionsAboveTheIdleLimitAreClosed(t *testing.T) {
	d := newScriptedDaemon(t)
	r := d.client()
	var outcomes []<-chan string
	var connections []net.Conn
	for len(outcomes) <= idleConnectionsMax {
		outcomes = append(outcomes, post(context.Background(), r, nil))
		connections = append(connections, d.accept())
	}
	for index, connection := range connections {
		defer connection.Close()
		d.respond(connection, plainResponse)
		d.expect(outcomes[index], "ok")
	}
	d.expectEnd(connections[idleConnectionsMax])
	r.reset()
	for _, connection := range connections {
		d.expectEnd(connection)
	}
}
