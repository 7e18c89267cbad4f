//go:build unix

package grapevine_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gv "grapevine.example/grapevine"
)

const listLine = `data: {"type": "instances", "subscription": %q, "is_whole": true, ` +
	`"changed": [{"id": "web-1", "host_id": "1", "weight": 1, "new": 7}]}`

// fakeDaemon answers a lookup with one instance, or with the refusal that a test has set.
type fakeDaemon struct {
	*httptest.Server
	folder                     string
	streamStatus, lookupStatus atomic.Int32
}

func newFakeDaemon(t *testing.T) *fakeDaemon {
	d := &fakeDaemon{folder: t.TempDir() + "/lists"}
	t.Setenv("GRAPEVINE_LISTS", d.folder)
	var lastStream atomic.Value
	d.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == "PUT" && d.lookupStatus.Load() != 0:
			w.WriteHeader(int(d.lookupStatus.Load()))
		case r.Method == "PUT":
			lastStream.Load().(chan string) <- filepath.Base(r.URL.Path)
		case r.Method == "POST" && d.streamStatus.Load() != 0:
			w.WriteHeader(int(d.streamStatus.Load()))
		case r.Method == "POST":
			parts := make(chan string, 1)
			lastStream.Store(parts)
			fmt.Fprintln(w, `data: {"type": "session", "id": "s", "heartbeat_ms": 15000}`)
			for {
				w.(http.Flusher).Flush()
				select {
				case part := <-parts:
					fmt.Fprintf(w, listLine+"\n", part)
				case <-r.Context().Done():
					return
				}
			}
		}
	}))
	t.Cleanup(d.Close)
	return d
}

func (d *fakeDaemon) client() *gv.Client {
	return must(gv.New(gv.Options{URL: d.URL, Overlay: "test", OnError: func(error) {}}))
}

// count returns how many instances a new client finds.
func (d *fakeDaemon) count() int {
	client := d.client()
	defer client.Close()
	return len(must(client.Lookup(background, "web")).Instances())
}

func (d *fakeDaemon) files() []string { return must(filepath.Glob(d.folder + "/*")) }

func TestOnlyAWholeSavedListWithinTheLimitIsUsed(t *testing.T) {
	d := newFakeDaemon(t)
	equal(t, d.count(), 1)
	d.Close()
	path := d.files()[0]
	saved := must(os.ReadFile(path))
	equal(t, must(os.Stat(path)).Mode(), 0o600)
	equal(t, bytes.Contains(saved, []byte(`"new": 7`)), true)
	padded := func(size int) string { return string(saved) + strings.Repeat(" ", size-len(saved)) }
	for content, count := range map[string]int{
		padded(16 << 20):             1,
		padded(16<<20 + 1):           0,
		string(saved[:len(saved)-1]): 0,
		`{"instances": [null]}`:      0,
		`{"instances": 1}`:           0,
		"":                           0,
	} {
		is(t, os.WriteFile(path, []byte(content), 0o600), nil)
		equal(t, d.count(), count)
	}
}

func TestNoListIsSavedWithOffOrBehindALink(t *testing.T) {
	d := newFakeDaemon(t)
	is(t, os.Mkdir(d.folder, 0o700), nil)
	is(t, os.Symlink(d.folder, d.folder+"-link"), nil)
	values := []string{"off", d.folder + "-link", d.folder + "-link/"}
	for _, count := range []int{1, 0} {
		for _, value := range values {
			t.Setenv("GRAPEVINE_LISTS", value)
			equal(t, d.count(), count)
		}
		d.Close()
	}
	equal(t, len(d.files()), 0)
	is(t, errorOf(os.Stat("off")), os.ErrNotExist)
}

func TestARefusalDeletesTheSavedList(t *testing.T) {
	d := newFakeDaemon(t)
	for _, each := range []struct {
		of     *atomic.Int32
		status int32
	}{{&d.streamStatus, 401}, {&d.streamStatus, 403}, {&d.lookupStatus, 403}} {
		equal(t, d.count(), 1)
		equal(t, len(d.files()), 1)
		each.of.Store(each.status)
		refused := d.client()
		equal(t, errorOf(refused.Lookup(background, "web")) != nil, true)
		refused.Close()
		equal(t, len(d.files()), 0)
		each.of.Store(0)
	}

	client := d.client()
	defer client.Close()
	must(client.Lookup(background, "web"))
	equal(t, len(d.files()), 1)
	d.streamStatus.Store(401)
	d.CloseClientConnections()
	until(t, func() bool { return len(d.files()) == 0 })
}

func TestTheFirstWriteDeletesOnlyOldLists(t *testing.T) {
	d := newFakeDaemon(t)
	is(t, os.Mkdir(d.folder, 0o700), nil)
	old, young := strings.Repeat("a", 64)+".json", strings.Repeat("b", 64)+".json"
	for name, minutes := range map[string]time.Duration{old: 61, young: 59, "notes.json": 61} {
		path, at := d.folder+"/"+name, time.Now().Add(-minutes*time.Minute)
		is(t, os.WriteFile(path, nil, 0o600), nil)
		is(t, os.Chtimes(path, at, at), nil)
	}
	equal(t, d.count(), 1)
	equal(t, len(d.files()), 3)
	is(t, errorOf(os.Stat(d.folder+"/"+old)), os.ErrNotExist)
}
