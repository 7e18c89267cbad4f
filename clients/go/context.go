//go:build unix && go1.23

package grapevine

import "context"

var afterDone = context.AfterFunc

// causeOf returns the error that http.Transport reports for an ended context, from Go 1.23 on.
var causeOf = context.Cause
