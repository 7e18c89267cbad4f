package grapevine

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

const runningQueriesMax = 64

// Query is a question to the applications of all members.
type Query struct {
	Name    string
	Payload []byte
	Where   []string      // For Ask: only members that match, such as "dc=fra".
	Timeout time.Duration // Default: 2 seconds.
	Sender  string        // For handlers: the name of the member that asks.
}

// Answer is the answer of the member with this name.
type Answer struct {
	Member  string
	Payload []byte
}

// QueryResult has the answers, and the names of members that should have answered, with reasons.
type QueryResult struct {
	Answers []Answer
	Missing map[string]string
}

// Ask collects the answers to a query.
func (c *Client) Ask(ctx context.Context, query Query) (QueryResult, error) {
	if query.Timeout == 0 {
		query.Timeout = 2 * time.Second
	}
	body := object{
		"name": query.Name, "payload_base64": toBase64(query.Payload),
		"filter": orEmpty(query.Where), "timeout_ms": query.Timeout.Milliseconds(),
	}
	var wire struct {
		Answers []struct {
			wirePayload
			Member Member
		}
		Missing []struct{ Name, Reason string }
	}
	err := c.http.do(ctx, call{
		method: "POST", path: "queries", body: body, answer: &wire, extraTime: query.Timeout,
	})
	result := QueryResult{Missing: map[string]string{}}
	for _, each := range wire.Answers {
		result.Answers = append(result.Answers, Answer{each.Member.Name, each.bytes()})
	}
	for _, each := range wire.Missing {
		result.Missing[each.Name] = each.Reason
	}
	return result, err
}

// AnswerFunc answers one query. Its context ends when the sender stops waiting.
type AnswerFunc func(context.Context, Query) ([]byte, error)

// Handler answers the queries of one name, each in a goroutine.
type Handler struct {
	part
	served  string
	answer  AnswerFunc
	running atomic.Int32
}

type wireQuery struct {
	wirePayload
	ID        string
	From      Member
	TimeoutMs int64 `json:"timeout_ms"`
}

// Serve answers the queries of this name until ctx ends.
func (c *Client) Serve(ctx context.Context, name string, answer AnswerFunc) (*Handler, error) {
	h := &Handler{served: name, answer: answer}
	if err := c.session.add(ctx, "handlers", &h.part, h); err != nil {
		return nil, err
	}
	return h, nil
}

func (h *Handler) body() any { return object{"name": h.served} }

func (h *Handler) take(item *wireItem, line []byte) error {
	news, err := decode[struct{ Query wireQuery }](line)
	if err == nil && item.Type == "query" {
		go func() {
			if err := h.reply(news.Query); err != nil {
				h.session.http.OnError(fmt.Errorf("no answer to the query '%s': %w", h.served, err))
			}
		}()
	}
	return err
}

func (h *Handler) reply(wire wireQuery) error {
	defer h.running.Add(-1)
	if h.running.Add(1) > runningQueriesMax {
		return fmt.Errorf("%d are running", runningQueriesMax)
	}
	timeout := time.Duration(wire.TimeoutMs) * time.Millisecond
	ctx, cancel := context.WithTimeout(h.life, timeout)
	defer cancel()
	answer, err := h.answer(ctx, Query{h.served, wire.bytes(), nil, timeout, wire.From.Name})
	if err != nil {
		return err
	}
	path, body := "queries/"+wire.ID+"/answer", object{"payload_base64": toBase64(answer)}
	err = h.session.http.do(ctx, call{method: "POST", path: path, body: body})
	if refusal(err).Status == 404 {
		return nil // Another application was faster, or nobody waits.
	}
	return err
}
