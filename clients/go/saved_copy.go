package grapevine

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
)

// savedCopy is the file in which a new client finds followed keys while its daemon is away. Its
// failures go only to the log. The mutex of the keys guards it.
type savedCopy struct {
	*savedLists
	prefix string
	name   string                     // The file that was used last.
	asSent map[string]json.RawMessage // The entries by key, also with unknown fields.
}

// load returns nil if there is no usable file.
func (s *savedCopy) load() map[string]*Entry {
	if !s.locate() {
		return nil
	}
	content, err := s.folder.read(s.name, math.MaxInt64)
	if err != nil {
		s.report(allowMissingFile(err))
		return nil
	}
	file, err := decode[struct{ Entries []Entry }](content)
	found := map[string]*Entry{}
	for _, each := range file.Entries {
		found[each.Key] = each.clone()
	}
	if err != nil || file.Entries == nil || found[""] != nil {
		s.report(fmt.Errorf("%s/%s is no copy of keys", s.folder, s.name))
		return nil
	}
	return found
}

// save takes the line of an item "keys", its decoded changes, and the resulting entries.
func (s *savedCopy) save(line []byte, changed []*Entry, current map[string]*Entry) error {
	item, err := decode[struct{ Changed []json.RawMessage }](line)
	if err != nil {
		return err
	}
	for at, text := range item.Changed {
		s.asSent[changed[at].Key] = text
	}
	var all [][]byte
	for key, text := range s.asSent {
		if current[key] == nil {
			delete(s.asSent, key)
		} else {
			all = append(all, text)
		}
	}
	if s.locate() {
		content := fmt.Appendf(nil, `{"entries":[%s]}`, bytes.Join(all, []byte(",")))
		s.report(s.folder.write(s.name, content))
	}
	return nil
}

// delete prefers the known name, because the token may have been replaced since the last write.
func (s *savedCopy) delete() {
	if s.name != "" || s.locate() {
		s.report(s.folder.remove(s.name))
	}
}

func (s *savedCopy) locate() bool {
	hash, ok := s.hashOf(s.prefix)
	if ok {
		s.name = hash + ".keys"
	}
	return ok
}
