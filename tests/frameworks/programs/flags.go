// As flags.py.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"

	of "github.com/open-feature/go-sdk/openfeature"
	"grapevine.example/grapevine"
	grapevineflags "grapevine.example/grapevine/openfeature"
)

// The tests compare the error codes of the results, so the errors are not needed.
func evaluate(kind, flag string) any {
	flags, ctx, none := of.NewClient("test"), context.Background(), of.EvaluationContext{}
	answer := func(value any, details of.EvaluationDetails) []any {
		if details.ErrorCode == "" {
			return []any{value, details.Reason, nil}
		}
		return []any{value, details.Reason, details.ErrorCode}
	}
	switch kind {
	case "why":
		_, err := flags.BooleanValueDetails(ctx, flag, false, none)
		return fmt.Sprint(err)
	case "boolean":
		found, _ := flags.BooleanValueDetails(ctx, flag, false, none)
		return answer(found.Value, found.EvaluationDetails)
	case "string":
		found, _ := flags.StringValueDetails(ctx, flag, "default", none)
		return answer(found.Value, found.EvaluationDetails)
	case "integer":
		found, _ := flags.IntValueDetails(ctx, flag, -1, none)
		return answer(found.Value, found.EvaluationDetails)
	case "float":
		found, _ := flags.FloatValueDetails(ctx, flag, -1, none)
		return answer(found.Value, found.EvaluationDetails)
	}
	found, _ := flags.ObjectValueDetails(ctx, flag, map[string]any{}, none)
	return answer(found.Value, found.EvaluationDetails)
}

func follow(client *grapevine.Client) int {
	keys, err := client.FollowSaved(context.Background(), "flags/")
	var refusal *grapevine.RefusedError
	if errors.As(err, &refusal) {
		return refusal.Status
	}
	check(err)
	keys.Close()
	return 0
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var mutex sync.Mutex
	events := []any{}
	kinds := []of.EventType{
		of.ProviderReady, of.ProviderStale, of.ProviderError, of.ProviderConfigChange,
	}
	for _, kind := range kinds {
		name := []string{string(kind)}
		note := func(details of.EventDetails) {
			mutex.Lock()
			defer mutex.Unlock()
			events = append(events, strings.Join(append(name, details.FlagChanges...), " "))
		}
		of.AddHandler(kind, &note)
	}
	client, err := grapevine.New(grapevine.Options{})
	check(err)
	defer client.Close()
	check(of.SetProviderAndWait(grapevineflags.NewProvider(client, "flags/")))
	defer of.Shutdown()
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for command := ""; input.Decode(&command) == nil; {
		mutex.Lock()
		var answer any = events
		mutex.Unlock()
		if kind, flag, isFlag := strings.Cut(command, " "); isFlag {
			answer = evaluate(kind, flag)
		} else if command == "follow" {
			answer = follow(client)
		}
		check(output.Encode(answer))
	}
}
