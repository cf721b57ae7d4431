package state

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strconv"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/internal/jsonfield"
)

// Level is the highest feature level that this version of shoal understands. A
// kind, field or meaning that the version before would read wrongly raises it,
// and is written only while Cluster.FeatureLevel is as high; see Change.Needs.
const Level = api.FeatureLevel

// ErrNewer says that a later version of shoal has written this. It is never
// skipped: a replica without it would differ from the others.
var ErrNewer = errors.New("written by a newer version of shoal")

// LevelError rejects a write that uses a kind or field above the cluster's feature
// level. It is an errdefs.ErrFailedPrecondition.
type LevelError struct {
	Kind              Kind
	Name              string // of the object
	Field             string // JSON path; empty if the kind itself is too new
	Required, Current int
}

// Error implements error.
func (e *LevelError) Error() string {
	subject := fmt.Sprintf("%s %s", e.Kind, e.Name)
	if e.Field != "" {
		subject += ": " + e.Field
	}
	return fmt.Sprintf("%s requires feature level %d, but the cluster uses level %d; upgrade all managers, then run 'shoal cluster finalize'",
		subject, e.Required, e.Current)
}

// Unwrap returns the errdefs class.
func (*LevelError) Unwrap() error { return errdefs.ErrFailedPrecondition }

// gate is a field that may be set only from a feature level on.
type gate struct {
	field *jsonfield.Field
	level int
}

// gatesOf finds the fields of t, at any depth, that have a tag such as level:"6".
func gatesOf(t reflect.Type) (gates []gate) {
	for _, f := range jsonfield.List(t) {
		switch tag := f.Tag.Get("level"); tag {
		case "":
		case "next": // see Trial
			gates = append(gates, gate{&f, Level + 1})
		default:
			level, err := strconv.Atoi(tag)
			if err != nil || level <= api.OldestLevel || level > Level {
				panic(fmt.Sprintf("%s.%s: level tag %q must be above api.OldestLevel, and at most state.Level", t, f.Path, tag))
			}
			gates = append(gates, gate{&f, level})
		}
	}
	return gates
}

// Needs is the feature level that a replica must have to understand the change:
// the highest among its kind and the level tags of the fields that are set.
func (c Change) Needs() int {
	level, _ := c.needs(0)
	return level
}

// needs does not examine the fields that the allowed level permits anyway.
func (c Change) needs(allowed int) (level int, field string) {
	k := kindByName[c.kind]
	if k == nil {
		return 1, "" // View.open rejects it
	}
	level = k.level
	for _, g := range k.gates() {
		if g.level > max(level, allowed) && c.put != nil && g.field.IsSet(c.put) {
			level, field = g.level, g.field.Path
		}
	}
	return level, field
}

// TooOld says that something of one level was met by a replica of another, and
// which version of shoal is needed, if that is known.
func TooOld(level, own int, version string) error {
	return fmt.Errorf("the cluster uses feature level %d, but this version of shoal supports %d: start shoal %s on this manager: %w",
		level, own, cmp.Or(version, "with that feature level")+" or later", ErrNewer)
}

// read checks that a replica of this level understands the changes.
func read(changes []Change, level int) error {
	for _, c := range changes {
		if cluster, ok := c.put.(*Cluster); ok {
			if err := cluster.Readable(level); err != nil {
				return err
			}
		}
		if need, _ := c.needs(level); need > level {
			return TooOld(need, level, "")
		}
	}
	return nil
}

// errNotMigrated rejects a write to the state of an older release. Its leader raises the level first.
var errNotMigrated = errdefs.ErrUnavailable.WithMessage("the cluster state is being upgraded; try again")

// written checks that the cluster is far enough for the changes: managers that
// do not understand them may be there.
func written(v *View, changes []Change) error {
	level := api.OldestLevel
	if c := v.Cluster(); c != nil {
		level = cmp.Or(c.FeatureLevel, level)
	}
	for _, c := range changes {
		if cluster, ok := c.put.(*Cluster); ok {
			level = cmp.Or(cluster.FeatureLevel, api.OldestLevel) // the update that sets the level may already use it
		}
		if level < api.OldestLevel {
			return errNotMigrated
		}
		if need, field := c.needs(level); need > level {
			return &LevelError{Kind: c.kind, Name: c.Name(v), Field: field, Required: need, Current: level}
		}
	}
	return nil
}
