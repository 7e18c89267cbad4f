package grapevine

import "runtime"

// A deferred call is only a few frames above the panic. Nothing special in this value.
const framesSearchedMax = 64

// isPanicking reports whether a panic runs the caller as a deferred function. Calling recover would
// work only directly in that function, and would change the report of the panic.
func isPanicking() bool {
	var callers [framesSearchedMax]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for {
		frame, hasMore := frames.Next()
		if frame.Function == "runtime.gopanic" {
			return true
		}
		if !hasMore {
			return false
		}
	}
}
