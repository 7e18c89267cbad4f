package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	gv "grapevine.example/grapevine"
)

var publishers = map[string]*gv.Publisher{}

func onPublisher(publisher *gv.Publisher, l line) (any, error) {
	switch l.Do {
	case "send":
		return nil, publisher.Publish(ctx, l.Topic, payloadOf(l))
	case "send_numbers":
		return nil, eachNumber(l, func(payload []byte) error {
			return publisher.Publish(ctx, l.Topic, payload)
		})
	case "flush":
		texts, failed := []string{}, &gv.PublishError{}
		if err := publisher.Flush(ctx); !errors.As(err, &failed) {
			return texts, err
		}
		for _, each := range failed.Failures {
			texts = append(texts, fmt.Sprint(each.First, "-", each.Last, " error: ", describe(each.Err)))
		}
		return texts, nil
	}
	return nil, publisher.Close()
}

func publishNumbers(l line) (int, error) {
	ids := map[string]bool{}
	err := eachNumber(l, func(payload []byte) error {
		id, err := client.Publish(ctx, l.Topic, payload)
		ids[id] = true
		return err
	})
	return len(ids), err
}

func eachNumber(l line, use func([]byte) error) (err error) {
	for number := l.First; number <= l.Last && err == nil; number++ {
		digits := strconv.FormatUint(number, 10)
		err = use([]byte(strings.Repeat("0", l.Size-len(digits)) + digits))
	}
	return err
}

func payloadOf(l line) (payload []byte) {
	for _, letter := range strings.Repeat(l.Payload, l.Repeat) {
		payload = append(payload, byte(letter))
	}
	return payload
}
