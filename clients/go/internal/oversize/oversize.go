// Package oversize lets the provider for OpenFeature, which is another module, pass an option to
// FollowSaved that is no part of the library's interface.
package oversize

import "context"

type key struct{}

// Tolerate makes FollowSaved begin with the saved copy if the prefix is above the daemon's limit.
func Tolerate(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// IsTolerated reports whether ctx comes from Tolerate.
func IsTolerated(ctx context.Context) bool { return ctx.Value(key{}) != nil }
