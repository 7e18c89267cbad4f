package grapevine

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAFullBufferMakesPublishWait(t *testing.T) {
	arrived, mayAnswer := make(chan struct{}, 16), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if size, err := io.Copy(io.Discard, r.Body); err != nil || size > batchBytesMax {
			t.Error(size, err)
		}
		arrived <- struct{}{}
		<-mayAnswer
	}))
	defer server.Close()
	client, err := New(Options{URL: server.URL, Overlay: "test"})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	defer close(mayAnswer)
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	p, payload := client.Publisher(), make([]byte, 1024-entryHeadBytes-1)
	if p.Publish(ended, strings.Repeat("t", topicBytesMax+1), nil) == nil {
		t.Fatal("a long topic was accepted")
	}
	for count := 0; count <= bufferBytesMax/1024; count++ {
		if err := p.Publish(ended, "t", payload); err != nil {
			t.Fatal(count, err)
		}
		if count == 0 {
			<-arrived
		}
	}
	if err := p.Publish(ended, "t", nil); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

func TestTooManyFailuresBecomeOneDoubtfulRange(t *testing.T) {
	var all []PublishFailure
	for at := uint64(0); at <= failuresMax; at++ {
		all = withFailure(all, PublishFailure{2 * at, 2 * at, ErrClosed, false})
	}
	expected := PublishFailure{2*failuresMax - 2, 2 * failuresMax, ErrClosed, true}
	if len(all) != failuresMax || all[failuresMax-1] != expected {
		t.Fatal(len(all), all[len(all)-1])
	}
}

func FuzzWholeEntriesCanBeReadAndWrittenAgain(f *testing.F) {
	whole := entries{}.with("topic", []byte("payload")).with("", nil)
	for size := range whole {
		f.Add([]byte(whole[:size+1]))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if !entries(data).areWhole() {
			return
		}
		var again entries
		for rest := entries(data); len(rest) > 0; {
			topic, payload, after := rest.cut()
			again, rest = again.with(string(topic), payload), after
		}
		if string(again) != string(data) {
			t.Fatal(again)
		}
	})
}
