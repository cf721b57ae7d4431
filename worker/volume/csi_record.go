package volume

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"

	"shoal/core/volumerpc"
	"shoal/internal/host/durable"
)

// diskRecordFile is in the default parent, so it survives a reboot and leaving the cluster.
func diskRecordFile(parent, locationID string) string {
	return filepath.Join(parent, ".csi", locationID+".json")
}

func (a *Agent) saveDiskRecord(ctx context.Context, r volumerpc.DiskRecord) error {
	_, parent, err := a.roots(ctx)
	if err != nil {
		return err
	}
	file := diskRecordFile(parent, r.Location.ID)
	var old volumerpc.DiskRecord
	if readJSON(file, &old) == nil && reflect.DeepEqual(old, r) {
		return nil
	}
	return errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), writeJSON(file, r))
}

// diskRecords skips those that are unreadable.
func diskRecords(parent string) (records []volumerpc.DiskRecord) {
	files, _ := filepath.Glob(diskRecordFile(parent, "*")) // fails only for a malformed pattern
	for _, file := range files {
		var r volumerpc.DiskRecord
		if readJSON(file, &r) == nil && r.Location.ID != "" {
			records = append(records, r)
		}
	}
	return records
}

// NoteDisks implements volumerpc.DiskAgent.
func (a *Agent) NoteDisks(ctx context.Context, notes map[string]*volumerpc.DiskNote) error {
	_, parent, err := a.roots(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, r := range diskRecords(parent) {
		switch note, isNamed := notes[r.Location.ID]; {
		case note != nil:
			r.DiskNote = *note
			errs = append(errs, a.saveDiskRecord(ctx, r))
		case isNamed:
			errs = append(errs, a.forgetDisk(ctx, parent, r))
		}
	}
	return errors.Join(errs...)
}

// forgetDisk removes what a node has of a disk that the cluster no longer has.
func (a *Agent) forgetDisk(ctx context.Context, parent string, r volumerpc.DiskRecord) error {
	if err := a.unbind(ctx, place{Location: r.Location}, r.Location.EngineName); err != nil {
		return err
	}
	return durable.Remove(diskRecordFile(parent, r.Location.ID))
}
