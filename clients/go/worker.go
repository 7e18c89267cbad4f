package grapevine

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	answersPerRequestMax = 1024 // The daemon's limit. At the limit, another request follows.
	errorBytesMax        = 512  // The daemon keeps no more. At the limit, the text is cut.
	// JSON makes up to 6 bytes of one, and 256 * 512 * 6 is half of the daemon's limit for a body.
	answersWithErrorsMax = 256
)

// Job is an event that one worker of a group gets.
type Job struct {
	Event
	Attempt int // 1 at first. Above 1, the job may have begun before.
}

// JobFunc runs one job. Returning nil finishes the job. After an error or a panic, the group tries
// it again. The context ends at the worker's timeout, but not when the worker begins to close.
type JobFunc func(context.Context, Job) error

// WorkOptions are all optional.
type WorkOptions struct {
	Concurrency int           // How many jobs run at once. Default: 1.
	Timeout     time.Duration // A job that runs longer goes to another worker. Default: no limit.
}

// DeclareOptions are all optional.
type DeclareOptions struct {
	FromNow bool // A new group skips the events that were published before.
}

// Declare makes a group store its jobs, also before its first worker. Repeating it does no harm.
func (c *Client) Declare(ctx context.Context, topic, group string, options DeclareOptions) error {
	path, body := "groups/"+escape(group), object{"topic": topic, "from_now": options.FromNow}
	return c.http.do(ctx, call{method: "PUT", path: path, body: body, isIdempotent: true})
}

// Worker runs jobs of one group, each in a goroutine.
type Worker struct {
	part
	topic, group string
	function     JobFunc
	options      WorkOptions
	open         context.Context // Ends when the worker begins to close.
	beginClosing context.CancelFunc
	closed       chan struct{}
	failures     *failureLog

	running    map[*Job]struct{}
	answers    []jobAnswer // Those that the daemon has not confirmed, oldest first.
	claimedIn  *stream     // The last stream that got the list of running jobs.
	acceptedIn *stream     // Nil until the daemon has accepted that list.
	isSending  bool
}

type jobAnswer struct {
	id        string
	isDone    bool
	errorText string
}

// Work runs the function for the events of a topic pattern that this worker gets as one of the
// group. The worker begins to close when ctx ends.
func (c *Client) Work(
	ctx context.Context, topic, group string, function JobFunc, options WorkOptions,
) (*Worker, error) {
	if options.Concurrency == 0 {
		options.Concurrency = 1
	}
	w := &Worker{
		topic: topic, group: group, function: function, options: options,
		closed: make(chan struct{}), running: map[*Job]struct{}{},
		failures: newFailureLog(&c.http.log, group),
	}
	w.open, w.beginClosing = context.WithCancel(ctx)
	c.session.prepare("workers", &w.part, w)
	err := c.session.insert(ctx, &w.part)
	go w.closeWhenDue()
	if err != nil {
		return nil, err
	}
	return w, nil
}

// Close starts no further job, and waits until the running ones have ended and the daemon has their
// results. If the function of a job calls Close, it returns at once and the rest follows.
func (w *Worker) Close() {
	w.beginClosing()
	if !isInJob() {
		<-w.closed
	}
}

// Wait returns nil when the worker has closed, or the refusal of the daemon that has ended it.
func (w *Worker) Wait() error {
	<-w.closed
	if err := w.Err(); err != ErrClosed {
		return err
	}
	return nil
}

func isInJob() bool { return isCalledBy("/grapevine.(*Worker).run") }

// beginClosingWorkers returns the workers of the session.
func (s *session) beginClosingWorkers() (workers []*Worker) {
	s.parts.Range(func(_, each any) bool {
		if w, isWorker := each.(*part).kind.(*Worker); isWorker {
			w.beginClosing()
			workers = append(workers, w)
		}
		return true
	})
	return workers
}

func (w *Worker) closeWhenDue() {
	defer close(w.closed)
	s := w.session
	_ = await(w.open, w.life.Done()) // Either end begins the closing.
	w.beginClosing()
	w.read(func() { w.attachedTo = nil })
	s.enqueue(func() { _ = s.putIfDue(&w.part) }) // A refusal ends the worker, and Err has it.
	_ = w.until(context.Background(), func() bool { return len(w.running) == 0 })
	w.failures.repetitions.flush()

	ctx, cancel := context.WithTimeout(w.life, s.http.Timeout)
	defer cancel()
	if err := w.until(ctx, func() bool { return len(w.answers) == 0 }); err != nil {
		s.http.log.add(fmt.Errorf("jobs of the group '%s' may run again, because their results "+
			"were not delivered: %w", w.group, s.unavailable(err)))
		s.remove(&w.part, ErrClosed)
		return
	}
	w.part.Close()
}

func (w *Worker) body() any {
	body := object{"topic": w.topic, "group": w.group, "slots": w.options.Concurrency}
	if w.open.Err() != nil {
		body["slots"] = 0
	}
	if w.options.Timeout != 0 {
		body["timeout_ms"] = w.options.Timeout.Milliseconds()
	}
	if current := w.session.stream.Load(); current != w.claimedIn {
		w.claimedIn, w.acceptedIn = current, nil
		var ids []string
		for job := range w.running {
			ids = append(ids, job.ID)
		}
		for _, each := range w.answers {
			ids = append(ids, each.id)
		}
		body["running"] = orEmpty(ids)
	}
	return body
}

func (w *Worker) accepted(string) {
	w.acceptedIn = w.claimedIn
	go w.sendAnswers()
}

// take leaves a job unstarted during the closing. The daemon takes it back with the part.
func (w *Worker) take(item *wireItem, _ []byte) error {
	if item.Type == "job" && w.err == nil && w.open.Err() == nil {
		job := &Job{item.event(), item.Attempt}
		w.running[job] = struct{}{}
		go w.run(job)
	}
	return nil
}

var errGoexit = errors.New("its function called runtime.Goexit")

// run is the function that isInJob looks for.
func (w *Worker) run(job *Job) {
	err := errGoexit
	defer func() {
		answer := jobAnswer{id: job.ID, isDone: err == nil}
		if cause := recover(); cause != nil {
			answer.errorText = cutError(w.failures.addPanic(job, cause))
		} else if err != nil {
			answer.errorText = cutError(w.failures.add(job, err, ""))
		}
		w.update(func() {
			delete(w.running, job)
			w.answers = append(w.answers, answer)
		})
		w.sendAnswers()
	}()
	ctx := w.life
	if w.options.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.options.Timeout)
		defer cancel()
	}
	err = w.function(ctx, *job)
}

// cutError returns valid UTF-8.
func cutError(text string) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if len(text) <= errorBytesMax {
		return text
	}
	return strings.Clone(strings.ToValidUTF8(text[:errorBytesMax], ""))
}

// nextBatch returns the first answers that fit into one request.
func nextBatch(answers []jobAnswer) []jobAnswer {
	if len(answers) > answersPerRequestMax {
		answers = answers[:answersPerRequestMax]
	}
	for _, each := range answers {
		if !each.isDone && len(answers) > answersWithErrorsMax {
			return answers[:answersWithErrorsMax]
		}
	}
	return answers
}

// sendAnswers returns at once if another goroutine is sending: that one sends the new answers next.
func (w *Worker) sendAnswers() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.isSending {
		return
	}
	w.isSending = true
	for failures := 0; w.canSend(); {
		to, batch := w.acceptedIn, nextBatch(w.answers)
		w.mutex.Unlock()
		if w.post(to, batch) {
			failures = 0
		} else {
			_ = sleep(to.life, pauseAfter(failures)) // A new stream need not wait.
			failures++
		}
		w.mutex.Lock()
	}
	w.isSending = false
}

func (w *Worker) canSend() bool {
	return len(w.answers) > 0 && w.err == nil &&
		w.acceptedIn != nil && w.acceptedIn.life.Err() == nil
}

// post keeps the stream after a failure if it can, because its end would fail the running jobs.
func (w *Worker) post(to *stream, batch []jobAnswer) (isConfirmed bool) {
	var body struct {
		Done   []string `json:"done,omitempty"`
		Failed []string `json:"failed,omitempty"`
		Errors []string `json:"errors,omitempty"`
	}
	for _, each := range batch {
		if each.isDone {
			body.Done = append(body.Done, each.id)
		} else {
			body.Failed = append(body.Failed, each.id)
			body.Errors = append(body.Errors, each.errorText)
		}
	}
	s, path := w.session, "sessions/"+to.id+"/workers/"+w.name+"/answers"
	err := s.http.once(s.http.life, call{method: "POST", path: path, body: &body})
	switch {
	case err == nil:
		w.update(func() {
			if w.claimedIn == to { // Otherwise a newer stream has claimed these jobs, and waits.
				w.answers = w.answers[len(batch):]
			}
		})
	case w.Err() != nil:
	case isFinalRefusal(err):
		s.http.log.add(err)
		s.remove(&w.part, err)
	case refusal(err).Status == 404:
		to.cut()
	default:
		s.http.reset()
	}
	return err == nil
}
