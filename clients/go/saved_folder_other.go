//go:build !unix

package grapevine

import "io/fs"

// isOwn needs the user ids of Unix.
func isOwn(fs.FileInfo) bool { return false }
