//go:build !linux

package grapevine

import "net"

// checkOwner needs /proc/net/tcp, which only Linux has.
func checkOwner(net.Conn, string) error { return nil }
