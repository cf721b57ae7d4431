package raftstore

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/errdefs"
	"github.com/hashicorp/raft"

	"shoal/raftstore/state"
)

// Recover makes this manager, whose store must be closed, the only one of its
// cluster. It keeps all that its log holds, what was never confirmed included,
// and then makes the changes of plan. It accepts a log that fails with ErrMetaPage.
func Recover(cfg Config, plan Plan) error {
	cfg.recovering = true
	return offline(cfg, func(d *disk, c *raft.Config, f *lastWord, servers raft.Configuration, wire raft.Transport) error {
		f.plan = plan
		if err := raft.RecoverCluster(c, f, d.logs, d.stable, newestSnapshot{d.snapshots}, wire, servers); err != nil {
			return err
		}
		return d.require(0) // who might have had more is not asked any more
	})
}

// firstIndex and firstTerm are where the log of a restored cluster begins.
const (
	firstIndex = 1
	firstTerm  = 1
)

// skipUpdates is how many numbers of updates a restored state leaves out: those
// that its cluster has given since, and that others may still hold against it.
const skipUpdates = 1 << 30

// Restore makes cfg.Dir, which must be empty or missing, the store of a cluster
// with this one manager, in the state of v as changed by plan.
func Restore(cfg Config, v *state.View, plan Plan) error {
	if found, err := filepath.Glob(filepath.Join(cfg.Dir, "*")); err != nil || len(found) > 0 {
		return errors.Join(err, fmt.Errorf("restore into %s: it is not empty: %w", cfg.Dir, errdefs.ErrFailedPrecondition))
	}
	if err := v.Cluster().Readable(cmp.Or(cfg.Level, state.Level)); err != nil {
		return fmt.Errorf("restore into %s: %w", cfg.Dir, err)
	}
	err := offline(cfg, func(d *disk, _ *raft.Config, f *lastWord, servers raft.Configuration, wire raft.Transport) error {
		f.db.Resume(v, skipUpdates)
		f.plan = plan
		f.applied.Store(firstIndex)
		last, err := f.Snapshot()
		if err != nil {
			return err
		}
		sink, err := d.snapshots.Create(raft.SnapshotVersionMax, firstIndex, firstTerm, servers, firstIndex, wire)
		if err != nil {
			return err
		}
		if err := last.Persist(sink); err != nil {
			return errors.Join(err, sink.Cancel())
		}
		return d.stable.SetUint64([]byte("CurrentTerm"), firstTerm)
	})
	if err != nil {
		return errors.Join(err, os.RemoveAll(cfg.Dir)) // half of it would pass for a store
	}
	return nil
}

// offline opens the files of a store that does not run.
func offline(cfg Config, f func(*disk, *raft.Config, *lastWord, raft.Configuration, raft.Transport) error) error {
	addr, wire := raft.NewInmemTransport(raft.ServerAddress(cfg.Addr)) // raft wants one, and uses it for its format of addresses only
	cfg.Transport = wire
	if err := cfg.validate(); err != nil {
		return err
	}
	cfg.setDefaults()
	d, err := openDisk(cfg, cfg.Log, func(time.Duration) {})
	if err != nil {
		return err
	}
	db, err := state.NewAt(cfg.Level)
	if err != nil {
		return errors.Join(err, d.close())
	}
	c := raft.DefaultConfig()
	c.LocalID, c.NoLegacyTelemetry, c.Logger = raft.ServerID(cfg.NodeID), true, newLogger(cfg.Log)
	servers := raft.Configuration{Servers: []raft.Server{{ID: c.LocalID, Address: addr}}}
	err = d.reconcile()
	if err == nil {
		err = f(d, c, &lastWord{fsm: newFSM(db, func() {}, func(error) {})}, servers, wire)
	}
	return errors.Join(err, d.close())
}

// lastWord is a state to which some changes are made before it is kept.
type lastWord struct {
	*fsm
	plan Plan
}

// Snapshot implements raft.FSM.
func (f *lastWord) Snapshot() (raft.FSMSnapshot, error) {
	if f.stopped != nil {
		return nil, f.stopped
	}
	v := f.db.View()
	changes, err := f.plan(v)
	if err != nil {
		return nil, err
	}
	if len(changes) > 0 {
		e := state.Entry{Version: state.EntryVersion, First: v.Index() + 1}
		e.Updates = [][]state.Change{state.Stamp(v, changes, e.First, time.Now())}
		if err := f.db.Apply(e); err != nil {
			return nil, err
		}
	}
	return f.fsm.Snapshot()
}
