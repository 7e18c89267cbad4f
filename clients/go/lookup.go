package grapevine

import (
	"context"
	"hash/fnv"
	"hash/maphash"
	"math"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
)

// Instance is a service on one host.
type Instance struct {
	Service
	IsAvailable bool `json:"is_available"`
	Host        string
	HostID      string `json:"host_id"`
	Labels      map[string]string
	RTTMicros   *int64 `json:"rtt_us"`     // Nil: unknown.
	IsAvoided   bool   `json:"is_avoided"` // By this host. Only Owner returns such an instance.
}

// Endpoint is such as 10.0.0.7:80 or [fd00::7]:80. Without a port it is the address.
func (i Instance) Endpoint() string {
	if i.Port == 0 {
		return i.Address
	}
	return net.JoinHostPort(i.Address, strconv.Itoa(i.Port))
}

// URL is such as http://[fd00::7]:80, without a path.
func (i Instance) URL() *url.URL { return &url.URL{Scheme: "http", Host: i.authority()} }

// authority is needed for each request of a transport, so it allocates only once.
func (i *Instance) authority() string {
	text := make([]byte, 0, 64)
	if strings.Contains(i.Address, ":") {
		text = append(append(append(text, '['), i.Address...), ']')
	} else {
		text = append(text, i.Address...)
	}
	if i.Port != 0 {
		text = strconv.AppendInt(append(text, ':'), int64(i.Port), 10)
	}
	return string(text)
}

func (i *Instance) key() string { return i.HostID + "/" + i.ID }

// Lookup is a copy of the chosen instances of a service. Pickers return nil if it is empty.
type Lookup struct {
	list     *list
	holder   *holder
	registry *listRegistry
	isClosed atomic.Bool
	closed   chan struct{}
}

// Lookup keeps a copy of the available instances that have all these tags, until ctx ends. Equal
// lookups share that copy, so a further one costs no request.
func (c *Client) Lookup(ctx context.Context, name string, tags ...string) (*Lookup, error) {
	l := c.lists.open(ctx, name, tags)
	l.list.awaitFirst(ctx)
	if err := l.list.Err(); err != nil && ctx.Err() == nil {
		l.Close()
		return nil, err
	}
	return l, ctx.Err()
}

// Close ends it, and does not wait. So does the end of the context with which it was made.
func (l *Lookup) Close() {
	if !l.isClosed.Swap(true) {
		close(l.closed)
		l.registry.release(l.list, l.holder)
		l.list.update(func() {}) // Wakes the goroutines in Wait.
	}
}

// Err is nil until it has ended; then ErrClosed, or the refusal of the daemon.
func (l *Lookup) Err() error {
	if err := l.list.Err(); err != nil || !l.hasEnded() {
		return err
	}
	return ErrClosed
}

// IsStale reports that the daemon is away or silent, so the copy may be out of date.
func (l *Lookup) IsStale() (isStale bool) {
	l.list.read(func() { isStale = l.list.isStale() })
	return isStale || l.hasEnded()
}

// Instances returns all of them.
func (l *Lookup) Instances() []Instance { return append([]Instance{}, l.shared()...) }

// Random picks by their weights.
func (l *Lookup) Random() *Instance { return copyOf(byWeight(l.shared(), nil)) }

// Nearest picks one of those on the host with the shortest round trip.
func (l *Lookup) Nearest() *Instance {
	var nearest []Instance
	best := int64(math.MaxInt64)
	for _, each := range l.shared() {
		distance := int64(math.MaxInt64)
		if each.RTTMicros != nil {
			distance = *each.RTTMicros
		}
		if distance < best {
			best, nearest = distance, nil
		}
		if distance == best {
			nearest = append(nearest, each)
		}
	}
	return copyOf(byWeight(nearest, nil))
}

// Owner picks the same as `grapevine owners KEY --service NAME`, in every language.
func (l *Lookup) Owner(key string) (owner *Instance) {
	wanted, best := hashOf(key), uint64(0)
	var available []Instance
	var hashes []uint64
	l.list.use(func() { available, hashes = l.list.available, l.list.hashes })
	for at, own := range hashes {
		for draw := 0; draw < available[at].Weight; draw++ {
			if score := scatter(wanted ^ scatter(own+uint64(draw))); score >= best {
				best, owner = score, &available[at]
			}
		}
	}
	return copyOf(owner)
}

// Wait waits for at least count instances.
func (l *Lookup) Wait(ctx context.Context, count int) error {
	return l.wait(ctx, func() bool { return len(l.list.sorted) >= count })
}

// Changes delivers the instances now and after each change, until ctx or the lookup ends.
func (l *Lookup) Changes(ctx context.Context) <-chan []Instance {
	changes := make(chan []Instance)
	go func() {
		defer close(changes)
		seen := 0
		for ctx.Err() == nil && l.wait(ctx, func() bool { return l.list.version != seen }) == nil {
			l.list.read(func() { seen = l.list.version })
			select {
			case changes <- l.Instances():
			case <-ctx.Done():
			case <-l.closed:
			case <-l.holder.ended:
			case <-l.list.life.Done():
			}
		}
	}()
	return changes
}

func (l *Lookup) shared() (instances []Instance) {
	l.list.use(func() { instances = l.list.sorted })
	return instances
}

func (l *Lookup) hasEnded() bool { return l.isClosed.Load() || isDone(l.holder.ended) }

func (l *Lookup) wait(ctx context.Context, isMet func() bool) error {
	if err := l.list.wait(ctx, func() bool { return l.hasEnded() || isMet() }); err != nil {
		return err
	}
	return l.Err()
}

// byWeight returns a pointer into the slice, or nil. Without a filter it picks among all.
func byWeight(instances []Instance, isWanted func(*Instance) bool) (picked *Instance) {
	// Before Go 1.20, math/rand gives every process the same numbers.
	random, sum := new(maphash.Hash).Sum64(), uint64(0)
	for at := range instances {
		if each := &instances[at]; each.Weight > 0 && (isWanted == nil || isWanted(each)) {
			random, sum = scatter(random), sum+uint64(each.Weight)
			if random%sum < uint64(each.Weight) {
				picked = each
			}
		}
	}
	return picked
}

func copyOf(instance *Instance) *Instance {
	if instance == nil {
		return nil
	}
	own := *instance
	return &own
}

// scatter is one step of splitmix64.
func scatter(value uint64) uint64 {
	value += 0x9e3779b97f4a7c15
	value = (value ^ value>>30) * 0xbf58476d1ce4e5b9
	value = (value ^ value>>27) * 0x94d049bb133111eb
	return value ^ value>>31
}

func hashOf(text string) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(text))
	return scatter(hash.Sum64())
}
