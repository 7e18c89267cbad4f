package grapevine

import (
	"net"
	"os"
	"strings"
	"testing"
)

func TestAnotherUserIsNoticedAfterItHasClosedItsListener(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a socket to another user")
	}
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	state := t.TempDir()
	check(os.WriteFile(state+"/state.db", nil, 0o600))
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IP{127, 0, 0, 1}})
	check(err)
	connection, err := net.Dial("tcp", listener.Addr().String())
	check(err)
	defer connection.Close()
	accepted, err := listener.AcceptTCP()
	check(err)
	defer accepted.Close()
	check(listener.Close())
	file, err := accepted.File()
	check(err)
	defer file.Close()
	check(file.Chown(4242, 4242))
	err = checkOwner(connection, state+"/token")
	if err == nil || !strings.Contains(err.Error(), "user 4242") {
		t.Fatal("found ", err)
	}
	check(os.Chown(state+"/state.db", 4242, 4242))
	check(checkOwner(connection, state+"/token"))
}
