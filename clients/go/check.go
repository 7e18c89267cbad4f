package grapevine

import (
	"encoding/json"
	"time"
)

// Check is a test that the daemon repeats. Zero values select the daemon's defaults.
type Check struct {
	Type string `json:"type"` // http, tcp, ttl or process
	// Target is a path or a URL for http, and a port or an address with a port for tcp.
	// Without one, the daemon uses the port of the instance.
	Target   string            `json:"target,omitempty"`
	Name     string            `json:"name,omitempty"`
	Method   string            `json:"method,omitempty"`
	Headers  map[string]string `json:"headers,omitempty"`
	Insecure bool              `json:"insecure,omitempty"` // Accept any certificate.
	Rise     int               `json:"rise,omitempty"`     // Good results in a row until it passes.
	Fall     int               `json:"fall,omitempty"`     // Bad results in a row until it fails.

	Interval    time.Duration `json:"-"`
	Timeout     time.Duration `json:"-"`
	TTL         time.Duration `json:"-"` // The longest time between two reports.
	RemoveAfter time.Duration `json:"-"` // Deregister when it has been critical for this time.
}

// MarshalJSON writes the durations in milliseconds, as the API has them.
func (c Check) MarshalJSON() ([]byte, error) {
	type plain Check
	return json.Marshal(struct {
		plain
		Interval    int64 `json:"interval_ms,omitempty"`
		Timeout     int64 `json:"timeout_ms,omitempty"`
		TTL         int64 `json:"ttl_ms,omitempty"`
		RemoveAfter int64 `json:"remove_after_ms,omitempty"`
	}{plain(c), ceilMs(c.Interval), ceilMs(c.Timeout), ceilMs(c.TTL), ceilMs(c.RemoveAfter)})
}

// ceilMs rounds up, so that a short duration does not select the default.
func ceilMs(duration time.Duration) int64 {
	return (duration + time.Millisecond - 1).Milliseconds()
}
