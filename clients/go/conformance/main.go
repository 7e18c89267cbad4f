// Obeys the lines of the conformance suite.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"time"

	gv "grapevine.example/grapevine"
	"grapevine.example/grapevine/grapevinetest"
)

type line struct {
	gv.Options
	gv.Filter
	gv.Service
	Do, Part, Topic, Payload, Key, Value string
	Prefix, Member, Output, Method, Path string
	How, Group, Gates                    string
	Concurrency                          int
	Size, Index, Count, Repeat, Amount   int
	First, Last                          uint64
	Add, Remove, Where, After, Command   []string
	Outcomes                             []string
	Saved                                bool
	Body                                 any

	IsIdempotent bool          `json:"is_idempotent"`
	File         string        `json:"token_file"`
	Oldest       bool          `json:"from_oldest"`
	FromNow      bool          `json:"from_now"`
	Patience     time.Duration `json:"timeout_ms"`
	TTL          time.Duration `json:"ttl_ms"`
	Wait         time.Duration `json:"wait_ms"`

	GivenChecks []struct {
		gv.Check
		GivenInterval    time.Duration `json:"interval_ms"`
		GivenTimeout     time.Duration `json:"timeout_ms"`
		GivenTTL         time.Duration `json:"ttl_ms"`
		GivenRemoveAfter time.Duration `json:"remove_after_ms"`
	} `json:"checks"`
}

// test stands for *testing.T.
type test struct{ end func() }

func (t *test) Fatal(what ...any) { log.Fatal(what...) }
func (t *test) Cleanup(first func()) {
	rest := t.end
	t.end = func() { first(); rest() }
}

var (
	ctx    = context.Background()
	client *gv.Client
	group  *grapevinetest.Group
	owner  *test
	parts  = map[string]interface{ Close() }{}
)

func main() {
	for input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); input.More(); {
		l := line{Repeat: 1}
		if err := input.Decode(&l); err != nil {
			log.Fatal(err)
		}
		if l.Do == "end" {
			end(l.How)
			return
		}
		l.TokenFile, l.FromOldest, l.Timeout = l.File, l.Oldest, l.Patience*time.Millisecond
		answer, err := obey(l)
		if err != nil {
			log.Print(err)
			answer = "error: " + describe(err)
		}
		if err := output.Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}

func end(how string) {
	defer client.Close()
	defer parts["first"].Close()
	switch how {
	case "signal":
		running, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
		defer stop()
		if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
			log.Fatal(err)
		}
		<-running.Done()
	case "throw":
		panic("asked to fail")
	case "exit":
		os.Exit(1)
	}
}

func obey(l line) (answer any, err error) {
	switch l.Do {
	case "connect":
		client, err = gv.New(l.Options)
	case "disconnect":
		if client != nil {
			client.Close()
		}
	case "ready":
		err = client.Ready(ctx)
	case "group_start":
		owner = &test{func() {}}
		group = grapevinetest.Start(owner, l.Size)
		client, answer = group.Client(0), group.States[0]
	case "group_kill":
		group.Kill(l.Index)
	case "group_close":
		owner.end()
	case "spawn":
		child := exec.Command(l.Command[0], l.Command[1:]...)
		if err = child.Start(); err == nil {
			answer = child.Process.Pid
		}
	case "subscribe":
		parts[l.Part], err = client.Subscribe(ctx, l.Filter)
	case "register":
		for _, each := range l.GivenChecks {
			const ms = time.Millisecond
			each.Interval, each.Timeout = each.GivenInterval*ms, each.GivenTimeout*ms
			each.TTL, each.RemoveAfter = each.GivenTTL*ms, each.GivenRemoveAfter*ms
			l.Checks = append(l.Checks, each.Check)
		}
		parts[l.Part], err = client.Register(ctx, l.Service)
	case "lookup":
		parts[l.Part], err = client.Lookup(ctx, l.Name, l.Tags...)
	case "follow":
		follow := client.Follow
		if l.Saved {
			follow = client.FollowSaved
		}
		parts[l.Part], err = follow(ctx, l.Prefix)
	case "lookup_each":
		return lookupEach(l)
	case "serve":
		parts[l.Part], err = client.Serve(ctx, l.Name, echo)
	case "work":
		parts[l.Part], err = work(l)
	case "declare":
		err = client.Declare(ctx, l.Topic, l.Group, gv.DeclareOptions{FromNow: l.FromNow})
	case "jobs":
		answer = notesOf(l.Group).report()
	case "publisher":
		delete(parts, l.Part)
		publishers[l.Part] = client.Publisher()
	case "send", "send_numbers", "flush":
		return onPublisher(publishers[l.Part], l)
	case "publish_numbers":
		return publishNumbers(l)
	case "close":
		if parts[l.Part] == nil {
			return onPublisher(publishers[l.Part], l)
		}
		parts[l.Part].Close()
	default:
		if keys, ok := parts[l.Part].(*gv.FollowedKeys); ok {
			return onKeys(keys, l)
		}
		if l.Part != "" {
			return onPart(l)
		}
		return request(l)
	}
	return answer, err
}

func request(l line) (any, error) {
	payload := payloadOf(l)
	switch l.Do {
	case "request":
		return gv.Request[any](ctx, client, l.Method, l.Path, l.Body)
	case "publish":
		return client.Publish(ctx, l.Topic, payload, l.After...)
	case "members":
		members, err := client.Members(ctx)
		return distinct(members), err
	case "record":
		return client.Record(ctx, l.Member)
	case "set_record":
		return nil, client.SetRecord(ctx, l.Key, l.Value)
	case "delete_record":
		return nil, client.DeleteRecord(ctx, l.Key)
	case "get":
		return described(client.Get(ctx, l.Key))
	case "put":
		return described(client.Put(ctx, l.Key, payload, l.TTL*time.Millisecond))
	case "add":
		return described(client.Add(ctx, l.Key, int64(l.Amount)))
	case "change_set":
		return described(client.ChangeSet(ctx, l.Key, l.Add, l.Remove))
	case "delete":
		return nil, client.Delete(ctx, l.Key)
	case "entries":
		entries, err := client.Entries(ctx, l.Prefix)
		return len(entries), err
	case "list":
		entries, err := client.Entries(ctx, l.Prefix)
		return inOrder(entries), err
	case "set_size":
		entry, err := client.ChangeSet(ctx, l.Key, l.Add, nil)
		return entry.Count, err
	case "ask":
		query := gv.Query{Name: l.Name, Payload: payload, Where: l.Where, Timeout: l.Timeout}
		result, err := client.Ask(ctx, query)
		all := distinct(result.Answers)
		for name := range result.Missing {
			all = append(all, name+" is missing")
		}
		return distinct(all), err
	}
	panic(l.Do)
}

func onPart(l line) (any, error) {
	subscription, _ := parts[l.Part].(*gv.Subscription)
	registration, _ := parts[l.Part].(*gv.Registration)
	lookup, _ := parts[l.Part].(*gv.Lookup)
	switch l.Do {
	case "next":
		if item, ok := <-subscription.Items(); ok || subscription.Err() == gv.ErrClosed {
			return describe(item), nil
		}
		return nil, subscription.Err()
	case "tally":
		return tally(subscription, l), nil
	case "missed_cause":
		return subscription.MissedCause(), nil
	case "is_connected":
		return subscription.IsConnected(), nil
	case "cursor":
		return subscription.Cursor(), nil
	case "report":
		return nil, registration.Report(l.Status, l.Output)
	case "wait_for_drain":
		return nil, registration.WaitForDrain(ctx)
	case "drain":
		return nil, registration.Drain(ctx, l.Wait*time.Millisecond)
	case "drain_readers":
		if l.Timeout == 0 {
			l.Timeout = 30 * time.Second
		}
		result, err := registration.DrainReaders(ctx, l.Timeout)
		var behind []string
		for _, each := range result.Behind() {
			behind = append(behind, each.Host)
		}
		return map[string]any{
			"is_confirmed": result.IsConfirmed,
			"readers":      distinct(result.Readers),
			"behind":       distinct(behind),
		}, err
	case "endpoints":
		var all []string
		for _, each := range lookup.Instances() {
			all = append(all, each.ID+" "+each.Endpoint()+" "+each.URL().String())
		}
		return distinct(all), nil
	case "wait":
		return nil, lookup.Wait(ctx, l.Count)
	case "instances":
		return distinct(lookup.Instances()), nil
	case "random":
		return picks(lookup.Random), nil
	case "nearest":
		return picks(lookup.Nearest), nil
	case "pick":
		return picks(lookup.Pick), nil
	case "is_stale":
		return lookup.IsStale(), nil
	case "failed":
		for _, each := range lookup.Instances() {
			if each.ID == l.ID {
				lookup.Failed(&each)
			}
		}
		return nil, nil
	case "call":
		for ; l.Count > 1; l.Count-- {
			call(lookup, l)
		}
		return call(lookup, l), nil
	case "owners":
		var ids []string
		for key := 0; key < l.Count; key++ {
			ids = append(ids, lookup.Owner(fmt.Sprint("é", key)).ID)
		}
		return ids, nil
	}
	panic(l.Do)
}

func onKeys(keys *gv.FollowedKeys, l line) (any, error) {
	switch l.Do {
	case "text":
		return keys.Text(l.Key, "none"), nil
	case "has_copy":
		return keys.HasCopy(), nil
	case "copy":
		return inOrder(keys.Entries()), nil
	case "changes":
		changes, err := keys.Changes(ctx)
		return inOrder(changes), err
	case "is_stale":
		return keys.IsStale(), nil
	}
	panic(l.Do)
}

func inOrder[T any](values []T) []string {
	texts := []string{}
	for _, value := range values {
		texts = append(texts, describe(value))
	}
	return texts
}

func lookupEach(l line) (found int, err error) {
	for ; l.Count > 0; l.Count-- {
		lookup, err := client.Lookup(ctx, l.Name)
		if err != nil {
			return 0, err
		}
		if lookup.Pick() != nil {
			found++
		}
	}
	return found, nil
}

func call(lookup *gv.Lookup, l line) map[string]any {
	ctx, other := ctx, errors.New("asked to fail")
	if l.Timeout != 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, l.Timeout)
		defer cancel()
	}
	outcomes := map[string]error{
		"ok": nil, "other": other, "not_sent": gv.NotSent(other), "no_answer": gv.NoAnswer(other),
	}
	var tried []*gv.Instance
	err := lookup.Call(ctx, gv.Idempotency(l.IsIdempotent), func(instance *gv.Instance) error {
		if tried = append(tried, instance); len(tried) > 1 && len(l.Outcomes) > 1 {
			l.Outcomes = l.Outcomes[1:]
		}
		return outcomes[l.Outcomes[0]]
	})
	result := "error: " + describe(err)
	for name, each := range outcomes {
		if err == each {
			result = name
		}
	}
	return map[string]any{
		"result": result, "attempts": len(tried), "instances": len(distinct(tried)),
	}
}

func echo(_ context.Context, query gv.Query) ([]byte, error) {
	if string(query.Payload) == "fail" {
		return nil, errors.New("asked to fail")
	}
	return append([]byte(query.Sender+" asks "), query.Payload...), nil
}

func tally(subscription *gv.Subscription, l line) (kinds []string) {
	for next := l.First; next <= l.Last; {
		kind := ""
		switch item := (<-subscription.Items()).(type) {
		case gv.Event:
			number := bytes.TrimLeft(item.Payload, "0")
			if len(item.Payload) == l.Size && string(number) == strconv.FormatUint(next, 10) {
				kind, next = "event", next+1
			}
		case gv.Gap:
			if item.First == next {
				kind, next = "gap", item.Last+1
			}
		case gv.Missed:
			kind = "missed"
		}
		if kind == "" {
			return append(kinds, fmt.Sprint("wrong at ", next))
		}
		if len(kinds) == 0 || kinds[len(kinds)-1] != kind {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

func picks(pick func() *gv.Instance) []string {
	all := make([]*gv.Instance, 500)
	for at := range all {
		all[at] = pick()
	}
	return distinct(all)
}

func distinct[T any](values []T) []string {
	texts, seen := []string{}, map[string]bool{}
	for _, value := range values {
		if text := describe(value); !seen[text] {
			texts, seen[text] = append(texts, text), true
		}
	}
	sort.Strings(texts)
	return texts
}

func described(value any, err error) (any, error) { return describe(value), err }

func orNone[T any](value *T) string {
	if value == nil {
		return "none"
	}
	return describe(*value)
}

func describe(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case []byte:
		var letters []rune
		for _, each := range v {
			letters = append(letters, rune(each))
		}
		return string(letters)
	case gv.Event:
		return "event " + v.Topic + " " + describe(v.Payload)
	case gv.Gap:
		return fmt.Sprint("gap ", v.First, v.Last)
	case gv.Missed:
		return "missed " + v.Reason
	case gv.MemberChange:
		return "member " + v.Kind + " " + v.Member.Name
	case gv.RecordChange:
		var changes []string
		for key, to := range v.Changes {
			changes = append(changes, key+"="+orNone(to))
		}
		return "record " + strings.Join(distinct(changes), ",")
	case gv.KeyChange:
		return "key " + v.Key + " " + orNone(v.Entry)
	case gv.ServiceChange:
		return "service " + v.Kind + " " + describe(v.Instance)
	case gv.Reader:
		return fmt.Sprint(v.Host, " ", v.Kind, " ", v.Count, " ", v.State)
	case gv.Member:
		return v.Name + " " + v.Status
	case gv.Answer:
		return v.Member + ": " + describe(v.Payload)
	case *gv.Instance:
		return orNone(v)
	case gv.Instance:
		return fmt.Sprint(v.ID, "@", v.Host, ":", v.Port)
	case *gv.Entry:
		return orNone(v)
	case gv.Entry:
		if v.Type == "counter" {
			return fmt.Sprint(v.Count)
		}
		return describe(v.Value) + strings.Join(v.Elements, ",")
	case *gv.RefusedError:
		return strings.TrimSpace(fmt.Sprint("refused ", v.Status, " ", v.Field))
	case *gv.UnavailableError:
		if v.WasSent {
			return "unknown outcome"
		}
		return "unavailable"
	case error:
		if v == gv.ErrClosed {
			return "closed"
		}
		if errors.Is(v, gv.ErrNoInstance) {
			return "no instance"
		}
		return "invalid"
	}
	return "none"
}
