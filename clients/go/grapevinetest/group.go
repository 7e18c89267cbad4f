// Package grapevinetest starts throw-away daemons for the tests of applications.
package grapevinetest

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"grapevine.example/grapevine"
)

// Kills the daemon when its standard input ends, so that it does not outlive a test that crashes.
const guard = `exec 3<&0; (read -r _ <&3; kill -9 $$) >&- 2>&- & exec "$@"`

// T is what a group needs of *testing.T.
type T interface {
	Fatal(...any)
	Cleanup(func())
}

// Group has the daemons d0, d1, ... on loopback, which know each other in the overlay "test".
type Group struct {
	States []string // The state folders, for Options.State.
	t      T
	kills  []func()
}

// Start runs GRAPEVINE_BINARY, or grapevine on the path, until the end of the test.
func Start(t T, size int) *Group {
	g, key := &Group{t: t}, make([]byte, 32)
	_, err := rand.Read(key)
	g.check(err)
	flags := []string{
		"--key=1:" + base64.RawURLEncoding.EncodeToString(key), fmt.Sprint("--wait-for=", size),
		"--overlay=test", "--profile=fast", "--bind=127.0.0.1:0", "--http-bind=127.0.0.1:0",
	}
	for index := 0; index < size; index++ {
		flags = append(flags, "--seed="+g.add(index, flags))
	}
	for at := range g.States {
		client := g.Client(at)
		_, err = grapevine.Request[any](context.Background(), client, "GET", "/v1/ready", nil)
		g.check(err)
		// A daemon serves followed keys only once it has caught up.
		_, err = client.Follow(context.Background(), "")
		g.check(err)
		client.Close()
	}
	return g
}

// Client returns a new client of one daemon. It is closed at the end of the test.
func (g *Group) Client(index int) *grapevine.Client {
	client, err := grapevine.New(grapevine.Options{State: g.States[index], Overlay: "test"})
	g.check(err)
	g.t.Cleanup(client.Close)
	return client
}

// Kill ends one daemon as a crash would.
func (g *Group) Kill(index int) { g.kills[index]() }

func (g *Group) add(index int, flags []string) (address string) {
	// Not TempDir of the test, which can be too long for the path of a socket.
	state, err := os.MkdirTemp("", "gv")
	g.check(err)
	g.t.Cleanup(func() { g.check(os.RemoveAll(state)) })
	g.check(os.WriteFile(state+"/config.toml", fmt.Appendf(nil, "name = 'd%d'\n", index), 0o600))
	program := os.Getenv("GRAPEVINE_BINARY")
	if program == "" {
		program = "grapevine"
	}
	daemon := exec.Command("sh", "-c", guard, "sh", program, "agent", "--state="+state,
		"--config="+state+"/config.toml", "--services="+state+"/services.d")
	daemon.Args = append(daemon.Args, flags...)
	var said strings.Builder
	daemon.Env, daemon.Stderr = []string{"PATH=" + os.Getenv("PATH")}, &said
	input, err := daemon.StdinPipe()
	g.check(err)
	g.check(daemon.Start())
	ended := make(chan error, 1)
	go func() { ended <- daemon.Wait(); close(ended) }()
	kill := func() { input.Close(); <-ended }
	g.t.Cleanup(kill)
	g.States, g.kills = append(g.States, state), append(g.kills, kill)
	for begun := time.Now(); len(ended) == 0 && time.Since(begun) < 30*time.Second; {
		if content, err := os.ReadFile(state + "/run.json"); err == nil {
			var run struct{ Overlays map[string]string }
			g.check(json.Unmarshal(content, &run))
			return run.Overlays["test"]
		}
		time.Sleep(10 * time.Millisecond)
	}
	kill()
	g.t.Fatal("the daemon did not start (GRAPEVINE_BINARY names it): " + said.String())
	return ""
}

func (g *Group) check(err error) {
	if err != nil {
		g.t.Fatal(err)
	}
}
