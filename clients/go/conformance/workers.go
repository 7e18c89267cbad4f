package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strings"
	"sync"
	"time"

	gv "grapevine.example/grapevine"
)

// jobNotes has the jobs that this process has got in one group.
type jobNotes struct {
	mutex         sync.Mutex
	begun         []string
	overdue       []string
	running, peak int
}

var notesByGroup = map[string]*jobNotes{}

func notesOf(group string) *jobNotes {
	if notesByGroup[group] == nil {
		notesByGroup[group] = &jobNotes{}
	}
	return notesByGroup[group]
}

func work(l line) (*gv.Worker, error) {
	notes := notesOf(l.Group)
	return client.Work(ctx, l.Topic, l.Group, func(ctx context.Context, job gv.Job) error {
		payload := describe(job.Payload)
		notes.begin(fmt.Sprint(payload, " ", job.Attempt))
		defer notes.end()
		if job.Attempt == 1 && strings.HasPrefix(payload, "fail") {
			return errors.New("asked to " + payload)
		}
		if job.Attempt == 1 && payload == "block" {
			// A goroutine cannot block the others, but a frozen container does.
			pause := "kill -STOP $PPID; sleep 47; kill -CONT $PPID; sleep 1"
			return exec.Command("sh", "-c", pause).Run()
		}
		for isNoted := false; job.Attempt == 1 && strings.HasPrefix(payload, "hold"); {
			if !isNoted && errors.Is(ctx.Err(), context.DeadlineExceeded) {
				isNoted = true
				notes.addOverdue(payload)
			}
			if _, err := os.Stat(filepath.Join(l.Gates, payload)); err == nil {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	}, gv.WorkOptions{Concurrency: l.Concurrency, Timeout: l.Timeout})
}

func (n *jobNotes) begin(text string) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.begun = append(n.begun, text)
	if n.running++; n.running > n.peak {
		n.peak = n.running
	}
}

func (n *jobNotes) addOverdue(payload string) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.overdue = append(n.overdue, payload)
}

func (n *jobNotes) end() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.running--
}

func (n *jobNotes) report() map[string]any {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	begun, overdue := append([]string{}, n.begun...), append([]string{}, n.overdue...)
	sort.Strings(begun)
	sort.Strings(overdue)
	return map[string]any{"begun": begun, "overdue": overdue, "running": n.running, "peak": n.peak}
}
