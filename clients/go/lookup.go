package grapevine

import (
	"context"
	"hash/fnv"
	"hash/maphash"
	"math"
	"net"
	"net/url"
	"sort"
	"strconv"
	"strings"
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
func (i Instance) URL() *url.URL {
	host := net.JoinHostPort(i.Address, strconv.Itoa(i.Port))
	return &url.URL{Scheme: "http", Host: strings.TrimSuffix(host, ":0")}
}

func (i *Instance) key() string { return i.HostID + "/" + i.ID }

// Lookup is a copy of the chosen instances of a service. Pickers return nil if it is empty.
type Lookup struct {
	part
	wanted    object
	sorted    []Instance // Replaced, never changed.
	available []Instance // The same, also with those that this host avoids.
	version   int
}

// Lookup keeps a copy of the available instances that have all these tags, until ctx ends.
func (c *Client) Lookup(ctx context.Context, name string, tags ...string) (*Lookup, error) {
	l := &Lookup{wanted: object{"name": name, "tags": orEmpty(tags)}}
	if err := c.session.add(ctx, "lookups", &l.part, l); err != nil {
		return nil, err
	}
	first, cancel := context.WithTimeout(ctx, c.http.Timeout)
	defer cancel()
	// While the daemon is away the copy is empty, which is no error.
	_ = l.wait(first, func() bool { return l.version > 0 || l.attachedTo == "" })
	return l, ctx.Err()
}

// Instances returns all of them.
func (l *Lookup) Instances() []Instance { return append([]Instance{}, l.shared()...) }

// Random picks by their weights.
func (l *Lookup) Random() *Instance { return byWeight(l.shared()) }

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
	return byWeight(nearest)
}

// Owner picks the same as `grapevine owners KEY --service NAME`, in every language.
func (l *Lookup) Owner(key string) (owner *Instance) {
	wanted, best := hashOf(key), uint64(0)
	var available []Instance
	l.read(func() { available = l.available })
	for _, each := range available {
		own := hashOf(each.key())
		for draw := 0; draw < each.Weight; draw++ {
			if score := scatter(wanted ^ scatter(own+uint64(draw))); score >= best {
				winner := each
				best, owner = score, &winner
			}
		}
	}
	return owner
}

// Wait waits for at least count instances.
func (l *Lookup) Wait(ctx context.Context, count int) error {
	return l.wait(ctx, func() bool { return len(l.sorted) >= count })
}

// Changes delivers the instances now and after each change, until ctx or the lookup ends.
func (l *Lookup) Changes(ctx context.Context) <-chan []Instance {
	changes := make(chan []Instance)
	go func() {
		defer close(changes)
		seen := 0
		for ctx.Err() == nil && l.wait(ctx, func() bool { return l.version != seen }) == nil {
			l.read(func() { seen = l.version })
			select {
			case changes <- l.Instances():
			case <-ctx.Done():
			case <-l.life.Done():
			}
		}
	}()
	return changes
}

func (l *Lookup) shared() (instances []Instance) {
	l.read(func() { instances = l.sorted })
	return instances
}

func (l *Lookup) body() any { return l.wanted }

func (l *Lookup) take(item *wireItem, line []byte) error {
	if item.Type != "instances" {
		return nil
	}
	news, err := decode[struct {
		IsWhole bool `json:"is_whole"`
		Changed []Instance
		Removed []string
	}](line)
	if err != nil {
		return err
	}
	now, isOld := news.Changed, map[string]bool{}
	for _, key := range news.Removed {
		isOld[key] = true
	}
	for _, each := range news.Changed {
		isOld[each.key()] = true
	}
	for _, each := range l.available {
		if !news.IsWhole && !isOld[each.key()] {
			now = append(now, each)
		}
	}
	sort.Slice(now, func(a, b int) bool { return now[a].key() < now[b].key() })
	l.available, l.sorted = now, nil
	for _, each := range now {
		if !each.IsAvoided {
			l.sorted = append(l.sorted, each)
		}
	}
	l.version++
	return nil
}

func byWeight(instances []Instance) *Instance {
	sum := 0
	for _, each := range instances {
		sum += each.Weight
	}
	if sum == 0 {
		return nil
	}
	// Before Go 1.20, math/rand gives every process the same numbers.
	left, at := int(new(maphash.Hash).Sum64()%uint64(sum)), 0
	for ; left >= instances[at].Weight; at++ {
		left -= instances[at].Weight
	}
	picked := instances[at]
	return &picked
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
