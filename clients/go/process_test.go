//go:build unix

package grapevine_test

import (
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	gv "grapevine.example/grapevine"
	"grapevine.example/grapevine/grapevinetest"
)

func TestOnErrorCanPublishMoreThanTheBufferDuringAnOutage(t *testing.T) {
	var publisher *gv.Publisher
	var first sync.Once
	results := make(chan error, 3)
	options := gv.Options{State: t.TempDir(), Timeout: 50 * time.Millisecond}
	options.OnError = func(error) {
		first.Do(func() {
			for count := 0; count < cap(results); count++ {
				results <- publisher.Publish(background, "logs", make([]byte, 1<<20))
			}
		})
	}
	client := must(gv.New(options))
	publisher = client.Publisher()
	is(t, publisher.Publish(background, "logs", nil), nil)
	for count := 0; count < cap(results); count++ {
		is(t, receive(results), nil)
	}
	client.Close()
}

func TestFailuresAboveTheLimitOfTheLogAreCounted(t *testing.T) {
	logged := make(chan error)
	state := grapevinetest.Start(t, 1).States[0]
	client := must(gv.New(gv.Options{State: state, OnError: func(err error) { logged <- err }}))
	defer client.Close()
	publisher := client.Publisher()
	for count := 0; count < 1025; count++ {
		is(t, publisher.Publish(background, "a b", nil), nil)
	}
	equal(t, inBackground(publisher.Close)() != nil, true)
	for count := 0; count < 1024; count++ {
		receive(logged)
	}
	equal(t, receive(logged).Error(), "1 more failures were not logged")
}

func TestTLSVerifiesTheDaemonAndALostAnswerIsNotRepeated(t *testing.T) {
	var arrivals atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		arrivals.Add(1)
		panic(http.ErrAbortHandler)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	ca, block := t.TempDir()+"/ca.pem", pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}
	is(t, os.WriteFile(ca, pem.EncodeToMemory(&block), 0o600), nil)
	wasSent := func(url string, timeout time.Duration) bool {
		client := must(gv.New(gv.Options{URL: url, CA: ca, Overlay: "test", Timeout: timeout}))
		defer client.Close()
		var failure *gv.UnavailableError
		equal(t, errors.As(errorOf(client.Add(background, "key", 1)), &failure), true)
		return failure.WasSent
	}
	equal(t, wasSent(server.URL, patience), true)
	equal(t, wasSent(strings.Replace(server.URL, "127.0.0.1", "localhost", 1), time.Second), false)
	equal(t, arrivals.Load(), 1)
}

func TestADamagedCopyIsNotUsedAndARefusalDeletesIt(t *testing.T) {
	folder, group := t.TempDir()+"/lists", grapevinetest.Start(t, 1)
	t.Setenv("GRAPEVINE_LISTS", folder)
	client := group.Client(0)
	keys := must(client.FollowSaved(background, "f/"))
	until(t, keys.HasCopy)
	keys.Close()
	group.Kill(0)
	path := folder + "/" + must(os.ReadDir(folder))[0].Name()
	for content, hasCopy := range map[string]bool{
		`{"entries": []}`: true, `{"entries": [null]}`: false, `{"entries": [`: false, `{}`: false,
	} {
		is(t, os.WriteFile(path, []byte(content), 0o600), nil)
		equal(t, must(client.FollowSaved(background, "f/")).HasCopy(), hasCopy)
	}

	refusing := newFakeDaemon(t)
	refusing.streamStatus.Store(403)
	run := `{"http": "` + refusing.Listener.Addr().String() + `"}`
	is(t, os.WriteFile(group.States[0]+"/run.json", []byte(run), 0o600), nil)
	until(t, func() bool { return len(must(os.ReadDir(folder))) == 0 })
}
