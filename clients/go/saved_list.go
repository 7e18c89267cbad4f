package grapevine

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"
)

const (
	savedRenewalInterval = time.Minute
	markAgeMax           = 5 * time.Second
	markSuffix           = ".followed"
	waitSuffix           = ".waited"
)

// savedLists is what the saved lists of one client share.
type savedLists struct {
	folder   savedFolder
	options  *Options
	log      *backgroundLog
	reported sync.Once
}

// savedList is the file in which a new client finds a list while its daemon is away. Its failures
// go only to the log. The mutex of the list guards it.
type savedList struct {
	*savedLists
	key       string // The name of the service and the tags.
	name      string // Of the file that was used last.
	content   []byte // Nil: there must be no file.
	renewedAt time.Time
}

// load returns nil if there is no usable file.
func (s *savedList) load() []Instance {
	if !s.locate() {
		return nil
	}
	content, err := s.folder.read(s.name, savedAgeMax)
	if err != nil {
		s.report(allowMissingFile(err))
		return nil
	}
	file, err := decode[struct{ Instances []Instance }](content)
	isList := err == nil && len(file.Instances) > 0
	for _, each := range file.Instances {
		isList = isList && each.ID != "" && each.HostID != "" && each.Weight > 0
	}
	if !isList {
		s.report(fmt.Errorf("%s/%s is no list of instances", s.folder, s.name))
		return nil
	}
	s.content = content
	return file.Instances
}

func (s *savedList) save(instances []Instance, asSent map[string]json.RawMessage) {
	if len(instances) == 0 {
		s.delete()
		return
	}
	if !s.locate() {
		return
	}
	s.report(s.folder.remove(s.name + waitSuffix))
	content := []byte(`{"instances":[`)
	for at := range instances {
		content = append(append(content, asSent[instances[at].key()]...), ',')
	}
	s.content, s.renewedAt = append(content[:len(content)-1], "]}"...), time.Now()
	s.report(s.folder.write(s.name, s.content))
}

// renew runs in every call, and keeps the file of a list that is in use from expiring.
func (s *savedList) renew() {
	if s.content == nil || time.Since(s.renewedAt) < savedRenewalInterval {
		return
	}
	if s.renewedAt = time.Now(); !s.locate() {
		return
	}
	err := s.folder.touch(s.name)
	if errors.Is(err, fs.ErrNotExist) {
		err = s.folder.write(s.name, s.content)
	}
	s.report(err)
}

// markFollowed says that a process has followed the list until the daemon went.
func (s *savedList) markFollowed() {
	if s.content != nil {
		s.report(s.folder.writeEmpty(s.name + markSuffix))
	}
}

func (s *savedList) exists() bool { return s.locate() && s.hasRecent(s.name, savedAgeMax) }

// isUnfollowed reports whether there is a list that may have missed changes.
func (s *savedList) isUnfollowed() bool {
	return s.exists() && !s.hasRecent(s.name+markSuffix, markAgeMax)
}

func (s *savedList) hasRecent(name string, ageMax time.Duration) bool {
	return time.Since(s.writtenAt(name)) < ageMax
}

func (s *savedList) writtenAt(name string) time.Time {
	at, err := s.folder.writtenAt(name)
	s.report(err)
	return at
}

// waitBegunAt is when a process began the full wait for the daemon, or the zero time.
func (s *savedList) waitBegunAt() time.Time { return s.writtenAt(s.name + waitSuffix) }

// markWait lets later processes wait only for the rest.
func (s *savedList) markWait() {
	if s.waitBegunAt().IsZero() {
		s.report(s.folder.writeEmpty(s.name + waitSuffix))
	}
}

// delete prefers the known name, because the token may have been replaced since the last write.
func (s *savedList) delete() {
	if s.content = nil; s.name != "" || s.locate() {
		s.report(s.folder.remove(s.name))
		s.report(s.folder.remove(s.name + markSuffix))
		s.report(s.folder.remove(s.name + waitSuffix))
	}
}

func (s *savedList) locate() bool {
	hash, ok := s.hashOf(s.key)
	if ok {
		s.name = hash + ".json"
	}
	return ok
}

// hashOf depends on the token, so that a client with fewer rights finds no file.
func (s *savedLists) hashOf(key string) (hash string, ok bool) {
	if s.folder == "" {
		return "", false
	}
	o, token := s.options, s.options.Token
	if token == "" && o.TokenFile != "" {
		var err error
		if token, err = readToken(o.TokenFile); err != nil {
			s.report(err)
			return "", false
		}
	}
	identity := fmt.Sprintf("%q", []string{"go", o.URL, o.State, o.Overlay, token, key})
	return fmt.Sprintf("%x", sha256.Sum256([]byte(identity))), true
}

func (s *savedLists) report(err error) {
	if err != nil {
		err = fmt.Errorf("cannot use saved lists: %w", err)
		s.reported.Do(func() { s.log.add(err) })
	}
}
