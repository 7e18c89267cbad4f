// Package grapevineflags is a provider for OpenFeature: see docs/guide/frameworks.md.
package grapevineflags

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	of "github.com/open-feature/go-sdk/openfeature"
	"grapevine.example/grapevine"
	"grapevine.example/grapevine/internal/oversize"
)

const (
	checkPeriod = 500 * time.Millisecond // Followed keys do not signal that they have become stale.
	retryPeriod = 5 * time.Second
	noCopy      = "the daemon has not sent the flags, and there is no saved copy"
	// As many as a prefix can have keys. At the limit all are forgotten, and may be logged once more.
	loggedMax = 10_000
)

var (
	number       = regexp.MustCompile(`^\s*-?\d+(\.\d+)?([eE][+-]?\d+)?\s*$`)
	errWrongType = errors.New("wrong type")
	// The log shows only a short word or number, because any other value may be a secret.
	harmless = regexp.MustCompile(`^([A-Za-z]{0,8}|[0-9.,-]{1,3})$`)
	booleans = map[string]bool{
		"true": true, "on": true, "yes": true, "1": true,
		"false": false, "off": false, "no": false, "0": false,
	}
)

// Provider reads the flag NAME from a local copy of the key prefix + NAME.
type Provider struct {
	client *grapevine.Client
	prefix string
	events chan of.Event
	keys   atomic.Pointer[grapevine.FollowedKeys]
	stop   atomic.Pointer[context.CancelFunc]
	logged *loggedValues
}

// loggedValues has the hashes of keys with their unreadable values.
type loggedValues struct {
	mutex sync.Mutex
	pairs map[[sha256.Size]byte]bool
}

// add reports whether the pair is new.
func (l *loggedValues) add(key, text string) bool {
	pair := sha256.Sum256([]byte(key + "\x00" + text))
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.pairs[pair] {
		return false
	}
	if l.pairs == nil || len(l.pairs) >= loggedMax {
		l.pairs = map[[sha256.Size]byte]bool{}
	}
	l.pairs[pair] = true
	return true
}

// NewProvider does not wait. The usual prefix is "flags/". The caller closes the client.
func NewProvider(client *grapevine.Client, prefix string) *Provider {
	return &Provider{client: client, prefix: prefix, events: make(chan of.Event), logged: &loggedValues{}}
}

// Metadata has the name of the provider.
func (p *Provider) Metadata() of.Metadata { return of.Metadata{Name: "Grapevine"} }

// Hooks returns none.
func (p *Provider) Hooks() []of.Hook { return nil }

// EventChannel reports when the provider is ready, stale or without a copy, and changed flags.
func (p *Provider) EventChannel() <-chan of.Event { return p.events }

// Status follows from the copy. Older versions of the SDK call Init only after NotReadyState.
func (p *Provider) Status() of.State {
	if p.stop.Load() == nil {
		return of.NotReadyState
	}
	state, _ := p.state()
	return state
}

// Init never fails: a program must start without its flags if the daemon is away.
func (p *Provider) Init(of.EvaluationContext) error {
	ctx, stop := context.WithCancel(context.Background())
	if earlier := p.stop.Swap(&stop); earlier != nil {
		(*earlier)()
	}
	keys := p.follow(ctx)
	changedFlags(ctx, keys, p.prefix, 0) // The first call returns all keys, which is no change.
	go p.watch(ctx, keys)
	return nil
}

// Shutdown stops following the keys.
func (p *Provider) Shutdown() {
	if stop := p.stop.Swap(nil); stop != nil {
		(*stop)()
	}
}

// BooleanEvaluation reads true or false, on or off, yes or no, and 1 or 0, in any case of letters.
func (p *Provider) BooleanEvaluation(
	_ context.Context, flag string, fallback bool, _ of.FlattenedContext,
) of.BoolResolutionDetail {
	value, detail := resolve(p, flag, fallback, "true or false", func(text string) (bool, error) {
		value, isBoolean := booleans[strings.ToLower(strings.TrimSpace(text))]
		return value, wrongTypeUnless(isBoolean)
	})
	return of.BoolResolutionDetail{Value: value, ProviderResolutionDetail: detail}
}

// StringEvaluation reads any value.
func (p *Provider) StringEvaluation(
	_ context.Context, flag string, fallback string, _ of.FlattenedContext,
) of.StringResolutionDetail {
	value, detail := resolve(p, flag, fallback, "a text", func(text string) (string, error) {
		return text, nil
	})
	return of.StringResolutionDetail{Value: value, ProviderResolutionDetail: detail}
}

// IntEvaluation reads a number without a fraction or an exponent.
func (p *Provider) IntEvaluation(
	_ context.Context, flag string, fallback int64, _ of.FlattenedContext,
) of.IntResolutionDetail {
	value, detail := resolve(p, flag, fallback, "a whole number", func(text string) (int64, error) {
		value, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		return value, wrongTypeUnless(err == nil && number.MatchString(text))
	})
	return of.IntResolutionDetail{Value: value, ProviderResolutionDetail: detail}
}

// FloatEvaluation reads a decimal number.
func (p *Provider) FloatEvaluation(
	_ context.Context, flag string, fallback float64, _ of.FlattenedContext,
) of.FloatResolutionDetail {
	value, detail := resolve(p, flag, fallback, "a number", func(text string) (float64, error) {
		value, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		return value, wrongTypeUnless(err == nil && number.MatchString(text))
	})
	return of.FloatResolutionDetail{Value: value, ProviderResolutionDetail: detail}
}

// ObjectEvaluation reads a JSON object or array, as map[string]any or []any.
func (p *Provider) ObjectEvaluation(
	_ context.Context, flag string, fallback any, _ of.FlattenedContext,
) of.InterfaceResolutionDetail {
	value, detail := resolve(p, flag, fallback, "a JSON object or array", parseStructure)
	return of.InterfaceResolutionDetail{Value: value, ProviderResolutionDetail: detail}
}

func parseStructure(text string) (value any, err error) {
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		return nil, err
	}
	_, isObject := value.(map[string]any)
	_, isArray := value.([]any)
	return value, wrongTypeUnless(isObject || isArray)
}

func wrongTypeUnless(isRight bool) error {
	if isRight {
		return nil
	}
	return errWrongType
}

func resolve[T any](
	p *Provider, flag string, fallback T, kind string, parse func(string) (T, error),
) (T, of.ProviderResolutionDetail) {
	fail := func(err of.ResolutionError) (T, of.ProviderResolutionDetail) {
		return fallback, of.ProviderResolutionDetail{ResolutionError: err, Reason: of.ErrorReason}
	}
	key, keys := p.prefix+flag, p.keys.Load()
	if keys == nil || !keys.HasCopy() {
		return fail(of.NewProviderNotReadyResolutionError(noCopy))
	}
	entry := keys.Get(key)
	if entry == nil {
		return fail(of.NewFlagNotFoundResolutionError(fmt.Sprintf("there is no key '%s'", key)))
	}
	text := textOf(entry)
	value, err := parse(text)
	if err != nil {
		p.logUnreadable(key, text, kind)
	}
	switch {
	case errors.Is(err, errWrongType):
		return fail(of.NewTypeMismatchResolutionError(fmt.Sprintf("'%s' is not %s", key, kind)))
	case err != nil:
		return fail(of.NewParseErrorResolutionError(fmt.Sprintf("'%s' is not JSON: %v", key, err)))
	case keys.IsStale():
		return value, of.ProviderResolutionDetail{Reason: "STALE"}
	}
	return value, of.ProviderResolutionDetail{Reason: of.StaticReason}
}

// logUnreadable reports a value for which the SDK may return the default silently.
func (p *Provider) logUnreadable(key, text, kind string) {
	if !p.logged.add(key, text) {
		return
	}
	shown := ""
	if word := strings.TrimSpace(text); harmless.MatchString(word) {
		shown = " '" + word + "'"
	}
	log.Printf("grapevine: the value%s of '%s' is not %s, so the program uses its default; "+
		"correct it with 'grapevine state put', or read it as another type", shown, key, kind)
}

// textOf gives a counter as its number, and a set as a JSON array.
func textOf(entry *grapevine.Entry) string {
	switch entry.Type {
	case "counter":
		return strconv.FormatInt(entry.Count, 10)
	case "set":
		text, _ := json.Marshal(append([]string{}, entry.Elements...)) // Strings never fail.
		return string(text)
	}
	return strings.TrimPrefix(string(entry.Value), "\uFEFF")
}

// follow returns nil after a refusal. The earlier copy then stays in use.
func (p *Provider) follow(ctx context.Context) *grapevine.FollowedKeys {
	keys, err := p.client.FollowSaved(oversize.Tolerate(ctx), p.prefix)
	if err == nil {
		p.keys.Store(keys)
	} else if ctx.Err() == nil && !errors.Is(err, grapevine.ErrClosed) {
		log.Print("grapevine: no flags: ", err)
	}
	return keys
}

// changedFlags returns after the first change, or else after the time.
func changedFlags(
	ctx context.Context, keys *grapevine.FollowedKeys, prefix string, wait time.Duration,
) (flags []string) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if keys != nil {
		changes, _ := keys.Changes(ctx) // Unless the time is over, keys.Err has the error.
		for _, change := range changes {
			flags = append(flags, strings.TrimPrefix(change.Key, prefix))
		}
	}
	if flags == nil {
		<-ctx.Done()
	}
	return flags
}

func (p *Provider) watch(ctx context.Context, keys *grapevine.FollowedKeys) {
	reported := of.ProviderReady // The SDK reports that after Init.
	for triedAt := time.Now(); ctx.Err() == nil; {
		flags := changedFlags(ctx, keys, p.prefix, checkPeriod)
		if (keys == nil || keys.Err() != nil) && time.Since(triedAt) > retryPeriod {
			keys, triedAt = p.follow(ctx), time.Now()
		}
		if _, event := p.state(); event != reported {
			reported = event
			details := of.ProviderEventDetails{}
			if event == of.ProviderError {
				details.Message = noCopy
			}
			p.emit(ctx, event, details)
		}
		if flags != nil {
			p.emit(ctx, of.ProviderConfigChange, of.ProviderEventDetails{FlagChanges: flags})
		}
	}
}

func (p *Provider) state() (of.State, of.EventType) {
	switch keys := p.keys.Load(); {
	case keys == nil || !keys.HasCopy():
		return of.ErrorState, of.ProviderError
	case keys.IsStale():
		return of.StaleState, of.ProviderStale
	}
	return of.ReadyState, of.ProviderReady
}

func (p *Provider) emit(ctx context.Context, kind of.EventType, details of.ProviderEventDetails) {
	if ctx.Err() != nil {
		return
	}
	event := of.Event{ProviderName: p.Metadata().Name, EventType: kind, ProviderEventDetails: details}
	select {
	case p.events <- event:
	case <-ctx.Done():
	}
}
