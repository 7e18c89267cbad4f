package grapevine

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"unsafe"
)

const listeningState = "0A"

// checkOwner fails if the token is that of a daemon, and the connection leads to another user's
// program on this host. Anybody can listen on the port of a daemon that has crashed.
func checkOwner(connection net.Conn, tokenFile string) error {
	state, err := os.Stat(filepath.Join(filepath.Dir(tokenFile), "state.db"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	from, to := connection.LocalAddr().(*net.TCPAddr), connection.RemoteAddr().(*net.TCPAddr)
	if !to.IP.IsLoopback() && !to.IP.Equal(from.IP) && !mayBeLocal(to.IP) {
		return nil
	}
	owner := fmt.Sprint(state.Sys().(*syscall.Stat_t).Uid)
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cannot check who listens on %s: %w", to, err)
		}
		for _, user := range usersAt(string(table), from, to) {
			if user != owner && user != "0" && user != strconv.Itoa(os.Geteuid()) {
				return fmt.Errorf("user %s listens on %s, but the token belongs to the daemon of "+
					"user %s; end that program, and start the daemon", user, to, owner)
			}
		}
	}
	return nil
}

func mayBeLocal(ip net.IP) bool {
	addresses, err := net.InterfaceAddrs()
	for _, each := range addresses {
		if network, ok := each.(*net.IPNet); ok && network.IP.Equal(ip) {
			return true
		}
	}
	return err != nil
}

// usersAt returns the owners of the listeners, and of the other end of the connection: a program
// can close its listener after it has accepted.
func usersAt(table string, from, to *net.TCPAddr) (users []string) {
	port := fmt.Sprintf(":%04X", to.Port)
	for _, row := range strings.Split(table, "\n") {
		fields := strings.Fields(row) // Number, own address, peer, state, three others, user.
		if len(fields) < 8 || !strings.HasSuffix(fields[1], port) {
			continue
		}
		own := parseTableIP(fields[1])
		isOtherEnd := strings.HasSuffix(fields[2], fmt.Sprintf(":%04X", from.Port)) &&
			parseTableIP(fields[2]).Equal(from.IP)
		isReached := own.IsUnspecified() || own.Equal(to.IP)
		if isReached && (fields[3] == listeningState || isOtherEnd) {
			users = append(users, fields[7])
		}
	}
	return users
}

// parseTableIP reads words of 32 bits in the byte order of the processor, up to the port.
func parseTableIP(text string) (ip net.IP) {
	for ; len(text) >= 8; text = text[8:] {
		value, err := strconv.ParseUint(text[:8], 16, 32)
		if err != nil {
			return net.IPv4zero // It may be any address.
		}
		word := uint32(value)
		ip = append(ip, (*[4]byte)(unsafe.Pointer(&word))[:]...)
	}
	return ip
}
