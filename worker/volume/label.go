package volume

import (
	"cmp"
	"context"
	"os"
	"reflect"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
)

// storedLabel is the content of labelFile.
type storedLabel struct {
	volumerpc.Label
	// Identity is that of a plain volume, which nothing else ties to its location.
	Identity string `json:",omitempty"`
}

// label returns nil if the location has no readable label.
func (p place) label() *storedLabel {
	var l *storedLabel
	if readJSON(p.file(labelFile), &l) != nil {
		return nil
	}
	return l
}

func (l *storedLabel) reported() *volumerpc.Label {
	if l == nil {
		return nil
	}
	return &l.Label
}

// lastName returns the engine name under which a location is or was active, or "" if it
// has never been. A plain volume that was adopted in place has none until it is set aside.
func (p place) lastName() string {
	aside, _ := os.ReadFile(p.file(asideFile)) // most locations have none
	r, _ := p.load()                           // nor this
	return cmp.Or(p.activeName(), string(aside), r.Name)
}

// compare checks an existing location against the leader's record of it. The label is stored
// only if the two agree: otherwise the old one tells the leader what it has missed.
func (s *survey) compare(ctx context.Context, f *finding) error {
	p := f.place
	want, ok := s.request.Labels[p.ID]
	if !ok || !p.hasLabel() {
		return nil
	}
	l, active, err := s.agent.driver(p).activeAs(ctx, p, s.lookUp)
	if err != nil {
		return err
	}
	stored, next := p.label(), &storedLabel{want, l.Identity}
	live := active && l.EngineName == p.EngineName
	f.SetAside = !live && p.present()
	switch {
	case want.Trashed && active:
		f.found = &volumerpc.Found{Location: l, Active: true, Label: stored.reported()}
	case want.Trashed && !f.SetAside, !want.Trashed && !live:
		f.Label = stored.reported()
	case reflect.DeepEqual(stored, next), !isDir(p.dir) && len(want.Slots) == 0: // a plain volume that no task has used
	default:
		if err := p.saveLabel(next); err != nil {
			s.agent.cfg.Log.Debug("cannot label a volume", "location", p.ID, "error", err)
		}
	}
	return nil
}

// addFirstLabel labels an active location that no inventory has labelled yet. A failure does not stop the task.
func (a *Agent) addFirstLabel(ctx context.Context, p place, label *volumerpc.Label) {
	if label == nil || !p.hasLabel() || exists(p.file(labelFile)) {
		return
	}
	stored := &storedLabel{Label: *label}
	if p.Traits().Plain {
		v, err := a.findPlain(ctx, p.EngineName)
		if err != nil || !v.matches(p.Identity) {
			return
		}
		stored.Identity = v.identity
	}
	if err := p.saveLabel(stored); err != nil {
		a.cfg.Log.Debug("cannot label a volume", "location", p.ID, "error", err)
	}
}

func (p place) saveLabel(l *storedLabel) error {
	if isElsewhere := p.Traits().Plain || p.Driver == volumespec.Host; isElsewhere && !l.Trashed {
		if err := p.makeDir(); err != nil {
			return err
		}
	}
	return writeJSON(p.file(labelFile), l)
}

// addLastWrites dates the locations that the request names. A walk that takes too long
// continues, and the next inventory has its result.
func (s *survey) addLastWrites(ctx context.Context, found []finding) {
	a := s.agent
	for i, f := range found {
		if f.data == "" || !slices.Contains(s.request.Dated, f.place.ID) {
			continue
		}
		_, _ = probe(ctx, &a.probes, "date "+f.place.ID, func() (time.Time, error) {
			at := lastWrite(a.stopped, f.data)
			a.mu.Lock()
			defer a.mu.Unlock()
			a.written[f.place.ID] = at
			return at, nil
		})
		a.mu.Lock()
		found[i].WrittenAt = a.written[f.place.ID]
		a.mu.Unlock()
	}
}
