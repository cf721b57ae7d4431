package state

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Change puts one whole object, or deletes one.
type Change struct {
	put  Object
	kind Kind
	key  string
	at   time.Time // of a deletion that was accepted; an object to put has its times
}

// Put stores o in place of the object with its kind and key, if there is one.
// Whoever accepts the change stamps o's version and times.
func Put(o Object) Change { return Change{put: o, kind: o.Kind(), key: o.Key()} }

// Delete removes an object. Deleting what is not there changes nothing.
func Delete(k Kind, key string) Change { return Change{kind: k, key: key} }

// Kind is the kind of the object that the change is about.
func (c Change) Kind() Kind { return c.kind }

// Key is the key of the object that the change is about.
func (c Change) Key() string { return c.key }

// Object is the object to put, nil for a deletion.
func (c Change) Object() Object { return c.put }

// changeJSON is a change on the wire, putJSON one that puts, to write.
type (
	changeJSON struct {
		Kind   Kind            `json:"k"`
		Object json.RawMessage `json:"o,omitempty"`
		Delete string          `json:"d,omitempty"`
		At     time.Time       `json:"at,omitzero"` // of a deletion; it tells what is not in the state, so who does not know it may skip it
	}
	putJSON struct {
		Kind   Kind   `json:"k"`
		Object Object `json:"o"`
	}
)

// MarshalJSON writes {"k":kind,"o":object} or {"k":kind,"d":key,"at":time}.
func (c Change) MarshalJSON() ([]byte, error) {
	if c.put == nil {
		return json.Marshal(changeJSON{Kind: c.kind, Delete: c.key, At: c.at})
	}
	return json.Marshal(putJSON{c.kind, c.put})
}

// UnmarshalJSON reads what MarshalJSON wrote and refuses unknown kinds.
func (c *Change) UnmarshalJSON(text []byte) error {
	if c.readPut(text) {
		return nil
	}
	var raw changeJSON
	if err := json.Unmarshal(text, &raw); err != nil {
		return err
	}
	o, err := newObject(raw.Kind)
	if err != nil {
		return err
	}
	if raw.Object == nil {
		if raw.Delete == "" {
			return fmt.Errorf("change of a %s has neither object nor key", raw.Kind)
		}
		*c = Delete(raw.Kind, raw.Delete)
		c.at = raw.At
		return nil
	}
	if err := decodeObject(raw.Object, o); err != nil {
		return fmt.Errorf("decode %s: %w", raw.Kind, err)
	}
	if !named(o) {
		return fmt.Errorf("decode %s: it has no key", raw.Kind)
	}
	*c = Put(o)
	return nil
}

// readPut reads a change that puts as MarshalJSON writes it: nearly all there are,
// and then the object is gone through once and not three times. It reports false
// for everything else, faults included.
func (c *Change) readPut(text []byte) bool {
	kind, rest, _ := bytes.Cut(text, []byte(`","o":`))
	kind, puts := bytes.CutPrefix(kind, []byte(`{"k":"`))
	object, whole := bytes.CutSuffix(rest, []byte("}"))
	if !puts || !whole {
		return false
	}
	o, err := newObject(Kind(kind))
	if err != nil || decodeObject(object, o) != nil || !named(o) {
		return false
	}
	*c = Put(o)
	return true
}

// named reports whether an object has a key; that of a revision of nothing begins
// with a slash.
func named(o Object) bool { return o.Key() != "" && !strings.HasPrefix(o.Key(), "/") }

// EntryVersion is the format of the entries that this code writes.
const EntryVersion = 1

// Entry is one record of the log: some updates, each of which has its own
// index and becomes visible as a whole.
type Entry struct {
	Version int `json:"v"`
	// First is the index of the first update; the state it was planned on is at
	// First-1. An entry that does not follow the state is refused by Apply.
	First   uint64     `json:"first"`
	Updates [][]Change `json:"updates"`
}

// ErrStale says that an entry was planned on a state that is not the current
// one. It was not applied; every replica decides so alike.
var ErrStale = errors.New("entry is out of sequence")

// Encode writes the entry. It puts the changes together by itself: json would go through
// each a second time, as through all that writes itself.
func (e Entry) Encode() ([]byte, error) {
	data := fmt.Appendf(nil, `{"v":%d,"first":%d,"updates":[`, e.Version, e.First)
	for i, changes := range e.Updates {
		if i > 0 {
			data = append(data, ',')
		}
		data = append(data, '[')
		for j, c := range changes {
			if j > 0 {
				data = append(data, ',')
			}
			text, err := c.MarshalJSON()
			if err != nil {
				return nil, fmt.Errorf("encode entry %d: %w", e.First, err)
			}
			data = append(data, text...)
		}
		data = append(data, ']')
	}
	return append(data, "]}"...), nil
}

// Join returns the encoding of one entry with the updates of several, each of which
// follows the one before it: that saves encoding them again.
func Join(encoded [][]byte) []byte {
	if len(encoded) == 1 {
		return encoded[0]
	}
	size := 0
	for _, e := range encoded {
		size += len(e)
	}
	joined := make([]byte, 0, size)
	for i, e := range encoded {
		e = bytes.TrimSuffix(e, []byte("]}"))
		if i > 0 {
			_, e, _ = bytes.Cut(e, []byte(`"updates":[`))
			joined = append(joined, ',')
		}
		joined = append(joined, e...)
	}
	return append(joined, "]}"...)
}

// DecodeEntry reads an entry. What it does not know entirely, it refuses:
// skipping a part would make replicas differ.
func DecodeEntry(data []byte) (Entry, error) {
	var e Entry
	err := e.decode(data)
	if err != nil || e.Version != EntryVersion {
		// That it is of a later format explains all else that is wrong with it.
		err = cmp.Or(checkVersion(data), err)
	}
	if err != nil {
		return Entry{}, fmt.Errorf("decode entry: %w", err)
	}
	return e, nil
}

func (e *Entry) decode(data []byte) error {
	if e.decodeWritten(data) {
		return nil
	}
	raw := struct {
		*Entry
		Updates [][]json.RawMessage `json:"updates"`
	}{Entry: e}
	if err := json.Unmarshal(data, &raw); err != nil {
		return err
	}
	e.Updates = make([][]Change, len(raw.Updates))
	for i, changes := range raw.Updates {
		e.Updates[i] = make([]Change, len(changes))
		for j, text := range changes {
			if err := e.Updates[i][j].UnmarshalJSON(text); err != nil {
				return err
			}
		}
	}
	return nil
}

// decodeWritten reads an entry as Encode writes it, and goes through each object twice
// less. It reports false for everything else, faults included.
func (e *Entry) decodeWritten(data []byte) bool {
	head, list, _ := bytes.Cut(data, []byte(`,"updates":`))
	list, whole := bytes.CutSuffix(list, []byte("}"))
	updates, ok := elements(list)
	if !ok || !whole || json.Unmarshal(slices.Concat(head, []byte("}")), e) != nil {
		return false
	}
	e.Updates = make([][]Change, len(updates))
	for i, text := range updates {
		changes, ok := elements(text)
		if !ok {
			return false
		}
		e.Updates[i] = make([]Change, len(changes))
		for j, text := range changes {
			if e.Updates[i][j].UnmarshalJSON(text) != nil {
				return false
			}
		}
	}
	return true
}

// elements takes a list in JSON apart. It reports false for what is none, and leaves it to
// the reader of an element to find out whether that is whole.
func elements(list []byte) (parts [][]byte, ok bool) {
	if !bytes.HasPrefix(list, []byte("[")) || bytes.Equal(list, []byte("[]")) {
		return nil, len(list) > 0 && list[0] == '['
	}
	depth, quoted, from := 0, false, 1
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case quoted && c == '\\':
			i++ // whatever follows does not end the string
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[' || c == '{':
			depth++
		case c == ',' && depth == 1:
			parts, from = append(parts, list[from:i]), i+1
		case c == ']' || c == '}':
			if depth--; depth == 0 {
				return append(parts, list[from:i]), c == ']' && i == len(list)-1
			}
		}
	}
	return nil, false
}

func checkVersion(data []byte) error {
	var head struct {
		Version int `json:"v"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		return err
	}
	if head.Version != EntryVersion {
		return fmt.Errorf("format %d is unknown, this version of shoal supports %d: %w: upgrade this manager", head.Version, EntryVersion, ErrNewer)
	}
	return nil
}

// Stamp returns the changes with the version and times that an update with
// this index gives to what it puts or deletes. The objects handed in are not touched.
func Stamp(v *View, changes []Change, index uint64, now time.Time) []Change {
	now = now.Round(0).UTC() // without the monotonic part, as it is read back
	stamped := make([]Change, len(changes))
	for i, c := range changes {
		if c.put == nil {
			c.at = now
			stamped[i] = c
			continue
		}
		o := kindByName[c.kind].cloneObject(c.put)
		if r, ok := o.(*StackRevision); ok {
			r.dropEmptyDependencies()
		}
		m := o.meta()
		m.Version.Index = index
		m.UpdatedAt = now
		if old := v.tables.of(c.kind).lookup(c.key); old != nil {
			m.CreatedAt = old.meta().CreatedAt
		} else {
			m.CreatedAt = now
		}
		stamped[i] = Put(o)
	}
	return stamped
}
