package grapevine

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"strings"
	"sync/atomic"
)

// daemonConnection records whether a request was written. The traces of net/http cannot say that,
// because they report a request as written while it is still in a buffer.
type daemonConnection struct {
	net.Conn
	wasSent atomic.Pointer[atomic.Bool] // Each request sets its own flag before it writes.
}

func (c *daemonConnection) Write(data []byte) (int, error) {
	wasSent := c.wasSent.Load()
	wasSent.Store(true)
	count, err := c.Conn.Write(data)
	wasSent.Store(count == len(data))
	return count, err
}

// ReadFrom writes the body of a request. Without it, net/http would allocate a buffer for each
// request, and write a batch in four parts.
func (c *daemonConnection) ReadFrom(body io.Reader) (int64, error) {
	room := newEntries(batchBytesMax)
	defer room.recycle()
	return io.CopyBuffer(struct{ io.Writer }{c}, body, room[:batchBytesMax])
}

// daemonDialer also starts TLS, so that the alerts of TLS do not count as writes of a request.
func daemonDialer(url, tokenFile string, trust *x509.CertPool) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if socket := strings.TrimPrefix(url, "unix:"); socket != url {
			network, address = "unix", socket
		}
		plain, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if network != "unix" && tokenFile != "" {
			err = checkOwner(plain, tokenFile)
		}
		connection := &daemonConnection{Conn: plain}
		if err == nil && strings.HasPrefix(url, "https:") {
			host, _, _ := net.SplitHostPort(address) // The dialer has accepted the address.
			secure := tls.Client(plain, &tls.Config{RootCAs: trust, ServerName: host})
			connection.Conn, err = secure, secure.HandshakeContext(ctx)
		}
		if err != nil {
			plain.Close()
			return nil, err
		}
		return connection, nil
	}
}
