package grapevine

import (
	"runtime"
	"strings"
)

// isPanicking reports whether a panic runs the caller as a deferred function. Calling recover would
// work only directly in that function, and would change the report of the panic.
func isPanicking() bool { return isCalledBy("runtime.gopanic") }

// isCalledBy reports whether the stack of this goroutine has a function whose name ends like this.
func isCalledBy(function string) bool {
	callers := make([]uintptr, 64) // Nothing special in this value.
	for runtime.Callers(0, callers) == len(callers) {
		callers = make([]uintptr, 2*len(callers))
	}
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for {
		frame, hasMore := frames.Next()
		if strings.HasSuffix(frame.Function, function) {
			return true
		}
		if !hasMore {
			return false
		}
	}
}
