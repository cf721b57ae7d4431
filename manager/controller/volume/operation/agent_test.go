package operation

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
)

// agent is the in-memory agent of one node of a world.
type agent struct {
	volumerpc.Agent // the calls that operations never make
	w               *world
	nodeID          string
}

type backup struct {
	volumerpc.Entry
	data  int
	state []byte
}

// call runs the phases of a call with a fault point before, between and after them. A
// node that is off never responds.
func (a agent) call(ctx context.Context, name string, phases ...func() error) (err error) {
	for i, phase := range append(phases, func() error { return nil }) {
		if err := a.w.pass(ctx, fmt.Sprint(name, " ", i)); err != nil {
			return err
		}
		var off bool
		a.w.locked(func() {
			if off = a.w.off[a.nodeID]; !off {
				err = phase()
			}
		})
		if off {
			backoff.Pause(ctx, 24*time.Hour)
			return apierr.Unavailable("unreachable")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// transfer writes what read returns to an inactive location, which is torn in between.
func (a agent) transfer(ctx context.Context, name string, to volumespec.Location, read func() (int, error)) (volumerpc.Result, error) {
	var data int
	err := a.call(ctx, name, func() (err error) {
		d := a.w.disks[to.ID]
		if d == nil || d.active || d.nodeID != a.nodeID {
			return fmt.Errorf("%s on %s cannot write to %+v", name, a.nodeID, d)
		}
		if data, err = read(); err != nil {
			return err
		}
		if d.data == 0 {
			a.w.full++
		}
		d.data = torn
		return nil
	}, func() error {
		a.w.disks[to.ID].data = data
		return nil
	})
	return volumerpc.Result{Bytes: []int64{gib}}, err
}

func (a agent) Inventory(ctx context.Context, r volumerpc.InventoryRequest) (volumerpc.Inventory, error) {
	out := volumerpc.Inventory{Locations: map[string]volumerpc.Observation{}}
	return out, a.call(ctx, "inventory", func() error {
		for _, l := range r.Locations {
			out.Locations[l.ID] = volumerpc.Observation{Exists: a.w.disks[l.ID] != nil}
		}
		return nil
	})
}

func (a agent) Create(ctx context.Context, l volumespec.Location) error {
	return a.call(ctx, "create", func() error {
		if a.w.disks[l.ID] == nil {
			a.w.disks[l.ID] = &disk{nodeID: a.nodeID}
		}
		return nil
	})
}

func (a agent) Export(ctx context.Context, r volumerpc.ExportRequest) (string, error) {
	return r.Location.ID + r.NodeID, a.call(ctx, "export")
}

func (a agent) Copy(ctx context.Context, r volumerpc.CopyRequest, report volumerpc.Report) (volumerpc.Result, error) {
	report(volumespec.Progress{Bytes: gib / 2})
	name := "copy"
	if r.Final {
		name = "final"
	}
	return a.transfer(ctx, name, r.To, func() (int, error) {
		from := a.w.disks[r.From.ID]
		switch {
		case from == nil:
			return 0, errdefs.ErrNotFound
		case from.nodeID != a.nodeID && r.From.Driver.Local() && (r.Ticket != r.From.ID+a.nodeID || r.Addr != from.nodeID+":2377"):
			return 0, errdefs.ErrPermissionDenied
		case a.w.off[from.nodeID]:
			return 0, errdefs.ErrUnavailable
		case !r.Final:
			return torn, nil // a live copy is not consistent
		}
		return from.data, nil
	})
}

func (a agent) Snapshot(ctx context.Context, r volumerpc.SnapshotRequest, _ volumerpc.Report) (volumerpc.Result, error) {
	return volumerpc.Result{TakenAt: time.Now(), Paused: time.Second}, a.call(ctx, "snapshot", func() error {
		for _, pair := range r.Pairs {
			if a.w.disks[pair.To.ID] == nil {
				a.w.full++
			}
			a.w.disks[pair.To.ID] = &disk{nodeID: a.nodeID, data: torn}
		}
		return nil
	}, func() error {
		for _, pair := range r.Pairs {
			a.w.disks[pair.To.ID].data = a.w.disks[pair.From.ID].data
		}
		return nil
	})
}

func (a agent) Backup(ctx context.Context, r volumerpc.BackupRequest, _ volumerpc.Report) (out volumerpc.Result, err error) {
	err = a.call(ctx, "backup", func() error {
		if d := a.w.disks[r.From.ID]; d.active != r.Live || a.nodeID != r.From.NodeID || d.data == torn || r.Repository.Password != "hunter2" {
			return fmt.Errorf("cannot back up %+v", d)
		}
		out.BackupID = a.store(r.Origin, r.Volume, r.TakenAt, backup{data: a.w.disks[r.From.ID].data})
		stored := &a.w.backups[len(a.w.backups)-1]
		stored.DataID = r.DataID
		stored.Live = r.Live
		stored.ScheduleID = r.Origin.Series
		if r.SetSize > 1 {
			stored.SetSize = r.SetSize
		}
		return nil
	})
	return out, err
}

func (a agent) RestoreBackup(ctx context.Context, r volumerpc.RestoreRequest, _ volumerpc.Report) (volumerpc.Result, error) {
	if r.To.ID == "" {
		return volumerpc.Result{}, a.call(ctx, "restore", func() error { return nil })
	}
	return a.transfer(ctx, "restore", r.To, func() (int, error) {
		for _, b := range a.w.backups {
			if b.ID == r.BackupID {
				return b.data, nil
			}
		}
		return 0, errdefs.ErrNotFound
	})
}

func (a agent) ListBackups(context.Context, volumerpc.Repository) (list []volumespec.Backup, _ error) {
	a.w.locked(func() {
		for _, b := range a.w.backups {
			list = append(list, b.Backup)
		}
	})
	return list, nil
}

func backupOf(b volumespec.Backup, data int) backup {
	return backup{Backup: b, data: data}
}
