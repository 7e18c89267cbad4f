package grapevine

import (
	"context"
	"fmt"
	"time"
)

// Three attempts fit into the two minutes before a warning.
const progressAnswerTimeMax = 30 * time.Second

// reportProgress tells the daemon how far the application has read its subscriptions, until the
// stream ends. After a failure, the next report has the positions.
func (s *session) reportProgress(to *stream) {
	hasLogged := false
	for sleep(to.life, to.heartbeat) == nil {
		err := s.reportMoved(to)
		// The stream notices an outage, and logs it.
		if isFinalRefusal(err) && !hasLogged {
			hasLogged = true
			s.http.log.add(fmt.Errorf("cannot report progress: %w", err))
		}
	}
}

func (s *session) reportMoved(to *stream) error {
	ctx, cancel := context.WithTimeout(to.life, progressAnswerTimeMax)
	defer cancel()
	var moved []*Subscription
	positions := map[string]string{}
	s.parts.Range(func(_, each any) bool {
		if reader, isSubscription := each.(*part).kind.(*Subscription); isSubscription {
			if at := reader.unreported(ctx); at != "" {
				moved, positions[reader.name] = append(moved, reader), at
			}
		}
		return true
	})
	if len(moved) == 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	path := "sessions/" + to.id + "/progress"
	err := s.http.attempt(ctx, call{method: "PUT", path: path, body: object{"positions": positions}})
	if err != nil {
		return err
	}
	for _, reader := range moved {
		reader.read(func() { reader.reported = positions[reader.name] })
	}
	return nil
}
