//go:build !unix

package grapevine

import "net/http"

// transportForSocket keeps the general transport, because only Unix can read without waiting.
func transportForSocket(general *http.Transport) daemonTransport { return general }
