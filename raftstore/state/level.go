package state

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/docker/docker/api/types/swarm"
)

// Level is the highest feature level that this version of shoal understands. A
// kind, field or meaning that the version before would read wrongly raises it,
// and is written only while Cluster.FeatureLevel is as high; see Change.Needs.
const Level = 2

// LevelDataPath is the feature level of Node.DataPathAddr.
const LevelDataPath = 2

// ErrNewer says that a later version of shoal has written this. It is never
// skipped: a replica without it would differ from the others.
var ErrNewer = errors.New("written by a newer version of shoal")

// KindTrial is of the level after Level, whatever that is.
const KindTrial Kind = "trial"

// Trial is an object that no release writes, so that a daemon of the next level
// can be played today: tests see with it what mixed versions do.
type Trial struct {
	ID string
	swarm.Meta
}

func (*Trial) Kind() Kind          { return KindTrial }   // Kind implements Object.
func (t *Trial) Key() string       { return t.ID }        // Key implements Object.
func (t *Trial) meta() *swarm.Meta { return &t.Meta }     //
func (t *Trial) clone() Object     { d := *t; return &d } //

// Trial returns the trial with an id, nil if there is none.
func (v *View) Trial(id string) *Trial { return v.tables.trials.get(id) }

// Needs is the feature level that a replica must have to understand the change.
// What comes with a level has its line here.
func (c Change) Needs() int {
	if c.kind == KindTrial {
		return Level + 1
	}
	if cluster, ok := c.put.(*Cluster); ok && cluster.Trial != "" {
		return Level + 1
	}
	if node, ok := c.put.(*Node); ok && node.DataPathAddr.IsValid() {
		return LevelDataPath
	}
	return 1
}

// CurrentLevel is the feature level that the cluster uses.
func (c *Cluster) CurrentLevel() int { return max(1, c.FeatureLevel) }

// Readable returns an ErrNewer if a replica of this level cannot hold the state
// of the cluster, and names the version that can.
func (c *Cluster) Readable(level int) error {
	if c == nil || c.CurrentLevel() <= level {
		return nil
	}
	return TooOld(c.CurrentLevel(), level, c.FeatureVersion)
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
		if need := c.Needs(); need > level {
			return TooOld(need, level, "")
		}
	}
	return nil
}

// written checks that the cluster is far enough for the changes: managers that
// do not understand them may be there.
func written(v *View, changes []Change) error {
	level := 1
	if c := v.Cluster(); c != nil {
		level = c.CurrentLevel()
	}
	for _, c := range changes {
		if first, ok := c.put.(*Cluster); ok && v.Cluster() == nil {
			level = first.CurrentLevel() // a new cluster has no older managers
		}
		if need := c.Needs(); need > level {
			return fmt.Errorf("change %s %s: it needs feature level %d, the cluster uses %d", c.kind, c.key, need, level)
		}
	}
	return nil
}
