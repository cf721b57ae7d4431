package raftstore

import (
	"fmt"

	"github.com/hashicorp/raft"

	"shoal/raftstore/state"
)

// Read returns the state in a store that is closed, with the entries that were never confirmed.
func Read(cfg Config) (v *state.View, err error) {
	err = offline(cfg, func(d *disk, _ *raft.Config, f *lastWord, _ raft.Configuration, _ raft.Transport) error {
		applied, err := restoreNewest(d, f.fsm)
		if err != nil {
			return err
		}
		last, err := d.logs.LastIndex()
		if err != nil {
			return err
		}
		for index := applied + 1; index <= last && f.stopped == nil; index++ {
			var entry raft.Log
			if err := d.logs.GetLog(index, &entry); err != nil {
				return fmt.Errorf("read entry %d: %w", index, err)
			}
			f.Apply(&entry)
		}
		v = f.db.View()
		return f.stopped
	})
	return v, err
}

// restoreNewest returns the index of the newest snapshot, or 0 if there is none.
func restoreNewest(d *disk, f *fsm) (uint64, error) {
	snapshots, err := d.snapshots.List()
	if err != nil || len(snapshots) == 0 {
		return 0, err
	}
	_, content, err := d.snapshots.Open(snapshots[0].ID)
	if err != nil {
		return 0, err
	}
	return snapshots[0].Index, f.Restore(content)
}
