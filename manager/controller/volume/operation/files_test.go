package operation

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func (a agent) ListFiles(ctx context.Context, _ volumerpc.FilesRequest) (volumespec.FileList, error) {
	return volumespec.FileList{}, a.call(ctx, "list-files")
}

func (a agent) AnonymousData(ctx context.Context, _ string) ([]volumespec.AnonymousData, error) {
	return nil, a.call(ctx, "anonymous-data")
}

func (a agent) ReadFiles(ctx context.Context, _ volumerpc.FilesRequest, _ io.Writer) error {
	return a.call(ctx, "read-files")
}

// RestoreFiles replaces a file if the path is "changed".
func (a agent) RestoreFiles(ctx context.Context, r volumerpc.FilesRequest, _ volumerpc.Report) (volumerpc.Result, error) {
	result := volumerpc.Result{Bytes: []int64{1024}, Trashed: r.Path == "changed"}
	return result, a.call(ctx, "restore-files", func() error {
		if d := a.w.disks[r.Into.ID]; d == nil || !d.active || d.nodeID != a.nodeID {
			return errdefs.ErrNotFound.WithMessage("the volume is not on this node")
		}
		if result.Trashed {
			a.w.disks[r.Trash.ID] = &disk{nodeID: a.nodeID}
		}
		return nil
	})
}

// restoreFiles reads before the plan runs, as the API does.
func (w *world) restoreFiles(ref string, r volumespec.Files) request {
	source, err := w.controller().FindFilesToRestore(w.t.Context(), &Planner{v: w.View()}, ref, r)
	return func(pl *Planner) (*state.VolumeOperation, error) {
		if err != nil {
			return nil, err
		}
		return pl.RestoreFiles(ref, source)
	}
}

// withFiles has the volume db with a backup and the snapshot monday.
func withFiles(t *testing.T, test func(*world)) {
	t.Helper()
	withSets(t, func(w *world) {
		w.addVolume("db")
		w.addService("pg", mounts("db"))
		w.run(backUp("db", toOffsite()))
		w.run(func(pl *Planner) (*state.VolumeOperation, error) {
			return pl.Snapshot("db", volumespec.CreateSnapshot{Name: "monday"})
		})
		test(w)
	})
}

func TestFileRestore(t *testing.T) {
	ofSnapshot := volumespec.Files{Path: "/a//b/", Snapshot: "monday"}
	ofBackup := volumespec.Files{Path: "a/b", Repository: new(toOffsite())}
	move := func(w *world) {
		w.run(func(pl *Planner) (*state.VolumeOperation, error) { return pl.Move("db", volumespec.Move{Node: "b"}) })
	}
	for name, c := range map[string]struct {
		files  volumespec.Files
		before func(*world)
		want   string
	}{
		"snapshot":            {files: ofSnapshot, want: `restored "a/b" in db (1KiB) as of`},
		"backup":              {files: ofBackup, want: `restored "a/b" in db (1KiB) as of`},
		"backup after a move": {files: ofBackup, before: move, want: `restored "a/b" in db`},
		"snapshot left behind": {
			files: ofSnapshot, before: move, want: "snapshot monday is on node a, and volume db is now on b: add --download",
		},
		"no path":          {files: volumespec.Files{Snapshot: "monday"}, want: "Path is required"},
		"path outside":     {files: volumespec.Files{Path: "a/../../b", Snapshot: "monday"}, want: `have no ".."`},
		"no source":        {files: volumespec.Files{Path: "a"}, want: "exactly one of Snapshot and Repository"},
		"unknown snapshot": {files: volumespec.Files{Path: "a", Snapshot: "sunday"}, want: "sunday of volume db not found"},
		"cluster state":    {files: volumespec.Files{Path: "a", Repository: new(toOffsite()), From: volumespec.ClusterState}, want: "is not a volume"},
	} {
		t.Run(name, func(t *testing.T) {
			withFiles(t, func(w *world) {
				if c.before != nil {
					c.before(w)
				}
				before := w.volume("db").Location
				op, err := w.submit(w.restoreFiles("db", c.files))
				if err != nil {
					wantError(t, err, c.want)
					return
				}
				op = w.wait(op)
				wantError(t, op.Result+op.Error, c.want)
				if op.Downtime != 0 || w.volume("db").Location.ID != before.ID {
					t.Errorf("the tasks were stopped for %s, or the volume was replaced", op.Downtime)
				}
				w.checkClean()
				w.checkServing("db", before.NodeID)
			})
		})
	}
}

func TestReplacedFilesGoToTheTrash(t *testing.T) {
	for name, failure := range map[string]error{"success": nil, "failure": errdefs.ErrDataLoss} {
		t.Run(name, func(t *testing.T) {
			withFiles(t, func(w *world) {
				w.setHook(func(_ context.Context, point string) error {
					if point == "restore-files 1" { // after the write
						return failure
					}
					return nil
				})
				op := w.wait(w.start(w.restoreFiles("db", volumespec.Files{Path: "changed", Snapshot: "monday"})))
				w.checkClean()
				name := replacedFiles(w.View(), op, time.Now()).Name
				trashed, err := query.FindTrashedVolume(w.View(), name)
				if err != nil || trashed.DeleteAt.IsZero() || trashed.Location.NodeID != "a" || (op.Error != "") != (failure != nil) {
					t.Fatalf("after %+v, the trash has %+v: %v", op, trashed, err)
				}
				if failure == nil {
					wantError(t, op.Result, "shoal volume undelete "+name)
				}
			})
		})
	}
}

func TestReplacedFilesStayInTheStackOfTheirVolume(t *testing.T) {
	for _, name := range []string{"shop_user_files", "uploads", "blog_uploads"} {
		claim := volumespec.Claim{Name: name, Labels: map[string]string{stackspec.Label: "shop"}}
		v := statetest.New(&state.VolumeClaim{ID: "c", Spec: claim}, &state.PersistentVolume{ID: "v", Name: name}).View()
		trash := replacedFiles(v, &state.VolumeOperation{ID: "op", Parts: []state.VolumePart{{VolumeID: "v"}}}, time.Now())
		if stack, _ := rbac.StackOf(v, trash); stack != "shop" {
			t.Errorf("%s belongs to the stack %q", trash.Name, stack)
		}
	}
}

// addIdleDisk adds the volume db on a disk that the nodes a and b can get.
func (w *world) addIdleDisk() {
	storage := volumespec.Storage{Driver: volumespec.CSI, Plugin: "cloud"}
	w.Put(&state.VolumeClass{Spec: volumespec.Class{Name: "cloud", Storage: storage}})
	w.addVolume("db", func(p *state.PersistentVolume, _ *volumespec.Claim) {
		p.Class = "cloud"
		p.Location.Storage = storage
		p.Location.NodeID = ""
	})
	for _, nodeID := range []string{"a", "b"} {
		node := *w.View().NodeStorage(nodeID)
		node.Plugins = map[string]volumespec.PluginStatus{"cloud": {Node: &volumespec.NodePlugin{Handle: nodeID}}}
		w.Put(&node)
	}
}

func TestFileRestoreEndsWhenItsNodeRefusesTheDisk(t *testing.T) {
	withSets(t, func(w *world) {
		w.addIdleDisk()
		restore := func(pl *Planner) (*state.VolumeOperation, error) {
			return pl.RestoreFiles("db", FileSource{path: "f", repository: new(toOffsite()), backupID: "1"})
		}
		op := w.start(restore)
		from := op.Parts[0].From
		w.Put(&state.Disk{LocationID: from.ID, Refusals: []state.DiskRefusal{{NodeID: from.NodeID, Message: "too many disks"}}})
		elapse(time.Second)
		wantError(t, w.View().VolumeOperation(op.ID).Error, "uses another node: too many disks")
		if again, err := restore(&Planner{v: w.View()}); err != nil || again.Parts[0].From.NodeID == from.NodeID {
			t.Errorf("the next attempt: %+v, %v", again, err)
		}
	})
}

func TestFileRestoreTakesADetachedDiskToItsSnapshot(t *testing.T) {
	withSets(t, func(w *world) {
		w.addIdleDisk()
		nodes := []string{"a", "b"}
		for _, nodeID := range nodes {
			snapshot := &state.VolumeSnapshot{Name: "monday"}
			snapshot.Location.Driver = volumespec.Directory
			op, err := (&Planner{v: w.View()}).RestoreFiles("db", FileSource{path: "f", nodeID: nodeID, snapshot: snapshot})
			if err != nil || op.Parts[0].From.NodeID != nodeID {
				t.Errorf("with the snapshot on %s: %+v, %v", nodeID, op, err)
			}
		}
	})
}

func TestBackupIsReadOnTheNodeOfItsVolume(t *testing.T) {
	withFiles(t, func(w *world) {
		s, err := w.controller().FindFiles(t.Context(), &Planner{v: w.View()}, "db", volumespec.Files{Path: "/", Repository: new(toOffsite())})
		if err != nil || s.nodeID != "a" {
			t.Errorf("the backup is read on %q: %v", s.nodeID, err)
		}
	})
}

func TestFileRestoreHoldsItsVolumeAndSurvivesItsLeader(t *testing.T) {
	withFiles(t, func(w *world) {
		w.disturb("restore-files", time.Minute, nil)
		op := w.start(w.restoreFiles("db", volumespec.Files{Path: "a", Snapshot: "monday"}))
		elapse(time.Second)
		_, err := w.submit(func(pl *Planner) (*state.VolumeOperation, error) { return pl.Move("db", volumespec.Move{Node: "b"}) })
		wantError(t, err, "has a file-restore in progress")
		_, err = w.submit(func(pl *Planner) (*state.VolumeOperation, error) { return nil, pl.RemoveSnapshot("db", "monday") })
		wantError(t, err, "is in use by a file-restore")
		w.locked(func() { w.depose() })
		wantError(t, w.wait(op).Result, "restored")
		w.checkClean()
	})
}

func TestFilesOfARemovedVolumeCanBeListed(t *testing.T) {
	withFiles(t, func(w *world) {
		w.locked(func() { agent{w: w}.store(volumerpc.Origin{}, "gone", time.Now(), backup{}) })
		c := w.controller()
		source, err := c.FindFiles(w.t.Context(), &Planner{v: w.View()}, "gone", volumespec.Files{Path: "/", Repository: new(toOffsite())})
		if err != nil {
			t.Fatal(err)
		}
		if list, err := c.ListFiles(w.t.Context(), source); err != nil || list.Source != "backup "+w.listed("gone")[0].ID {
			t.Errorf("listed %+v, %v", list, err)
		}
	})
}
