//go:build unix

package grapevine_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	gv "grapevine.example/grapevine"
	"grapevine.example/grapevine/grapevinetest"
)

func TestValuesMustMatchTheirLengths(t *testing.T) {
	line := func(size string) string { return `{"type":"value","value_bytes":` + size + "}\n" }
	for body, isValid := range map[string]bool{
		line("2") + "a\n": true, line("2") + "a": false, line("2") + "abc": false,
		line("-1"): false, line("null"): false, `{"type":"value","value_bytes":0}`: false,
	} {
		body := body
		daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, body)
		}))
		client := must(gv.New(gv.Options{URL: daemon.URL, State: "-", Overlay: "test"}))
		entry, err := client.Get(background, "key")
		if isValid != (err == nil) || isValid && string(entry.Value) != "a\n" {
			t.Errorf("%q has given %v, %v", body, entry, err)
		}
		client.Close()
		daemon.Close()
	}
}

func TestEntriesOwnTheirValues(t *testing.T) {
	client := grapevinetest.Start(t, 1).Client(0)
	value := []byte("one")
	written := must(client.Put(background, "a", value, 0))
	copy(value, "two")
	equal(t, string(written.Value), "one")
	must(client.Add(background, "b", 1))
	equal(t, must(client.Put(background, "c", nil, 0)).Value != nil, true)
	all := must(client.Entries(background, ""))
	equal(t, string(all[0].Value), "one")
	equal(t, all[1].Value == nil, true)
	equal(t, all[2].Value != nil, true)
}

func TestChangesOmitAKeyThatCameAndWent(t *testing.T) {
	client := grapevinetest.Start(t, 1).Client(0)
	must(client.Put(background, "old", nil, 0))
	keys := must(client.Follow(background, ""))
	equal(t, len(must(keys.Changes(background))), 1)
	for _, key := range []string{"brief", "old"} {
		must(client.Put(background, key, []byte("x"), 0))
		until(t, func() bool { return keys.Text(key, "") == "x" })
		is(t, client.Delete(background, key), nil)
		until(t, func() bool { return keys.Get(key) == nil })
	}
	equal(t, fmt.Sprint(must(keys.Changes(background))), "[{old <nil>}]")
}
