// Obeys the lines of the conformance suite for adapters.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"grapevine.example/grapevine"
)

type line struct {
	Do, Method, URL, Body string
	Headers               map[string]string
	Rate                  float64
	Count                 int
	TimeoutMs             int  `json:"timeout_ms"`
	IsPlain               bool `json:"is_plain"`
}

type reply struct {
	Status int    `json:"status"`
	Body   string `json:"body"`
}

type load struct {
	Gets        int      `json:"gets"`
	FailedGets  int      `json:"failed_gets"`
	Posts       int      `json:"posts"`
	FailedPosts int      `json:"failed_posts"`
	Errors      []string `json:"errors"`

	mutex   sync.Mutex
	running sync.WaitGroup
	stop    chan struct{}
}

var services *http.Client

func main() {
	client, err := grapevine.New(grapevine.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	services = &http.Client{Transport: client.Transport(nil)}
	var current *load
	for input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); input.More(); {
		var answer any
		l := line{TimeoutMs: 30000}
		err := input.Decode(&l)
		switch {
		case err != nil:
			log.Fatal(err)
		case l.Do == "send":
			answer, err = send(l)
		case l.Do == "start":
			current = &load{Errors: []string{}, stop: make(chan struct{})}
			go current.run(l)
		case l.Do == "stop":
			current.stop <- struct{}{}
			current.running.Wait()
			answer = current
		case l.Do == "time":
			begun := time.Now()
			for ; l.Count > 0 && err == nil; l.Count-- {
				err = succeed(l)
			}
			answer = time.Since(begun).Seconds()
		default:
			log.Fatal("unknown verb ", l.Do)
		}
		if err != nil {
			answer = "error: " + err.Error()
		}
		if err := output.Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}

func send(l line) (reply, error) {
	timeout := time.Duration(l.TimeoutMs) * time.Millisecond
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, l.Method, l.URL, strings.NewReader(l.Body))
	if err != nil {
		return reply{}, err
	}
	for name, value := range l.Headers {
		request.Header.Set(name, value)
	}
	if host := request.Header.Get("Host"); host != "" {
		request.Host = host
	}
	client := services
	if l.IsPlain {
		client = http.DefaultClient
	}
	response, err := client.Do(request)
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return reply{response.StatusCode, string(body)}, err
}

func succeed(l line) error {
	answer, err := send(l)
	if err == nil && answer.Status != 200 {
		return fmt.Errorf("status %d", answer.Status)
	}
	return err
}

func (d *load) run(l line) {
	begun, interval := time.Now(), time.Duration(float64(time.Second)/l.Rate)
	for number := 1; ; number++ {
		request := line{URL: l.URL, TimeoutMs: 10000}
		if number%10 == 0 {
			request.Method = "POST"
			request.Body = fmt.Sprint("go-", begun.UnixNano(), "-", number)
		}
		d.running.Add(1)
		go func() {
			defer d.running.Done()
			d.count(request.Method, succeed(request))
		}()
		select {
		case <-d.stop:
			return
		case <-time.After(time.Duration(number)*interval - time.Since(begun)):
		}
	}
}

func (d *load) count(method string, err error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if method == "POST" {
		if d.Posts++; err != nil {
			d.FailedPosts++
		}
	} else if d.Gets++; err != nil {
		if d.FailedGets++; d.FailedGets <= 5 {
			d.Errors = append(d.Errors, err.Error())
		}
	}
}
