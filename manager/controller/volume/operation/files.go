package operation

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// maxPathBytes is PATH_MAX.
const maxPathBytes = 4096

// FileSource is a path in a snapshot or a backup, with a node that can read it.
type FileSource struct {
	path       string
	nodeID     string
	takenAt    time.Time
	snapshot   *state.VolumeSnapshot // nil for a backup
	repository *volumespec.Repository
	backupID   string
}

// String describes the source for the audit log.
func (s FileSource) String() string { return fmt.Sprintf("%q of %s", s.path, s.name()) }

func (s FileSource) name() string {
	if s.snapshot != nil {
		return "snapshot " + s.snapshot.Name
	}
	return "backup " + s.backupID
}

// checkFiles returns the clean, relative path of a request.
func checkFiles(r volumespec.Files) (string, error) {
	switch {
	case r.Path == "":
		return "", apierr.Invalid("Path is required: name a file or directory, or / for all files")
	case len(r.Path) > maxPathBytes || strings.Contains(r.Path, "\x00"):
		return "", apierr.Invalid("invalid Path: it must have at most %d bytes, and no NUL", maxPathBytes)
	case slices.Contains(strings.Split(r.Path, "/"), ".."):
		return "", apierr.Invalid(`invalid Path %q: it must start at the root of the volume, and have no ".."`, r.Path)
	}
	return path.Join(".", r.Path), checkRestore(volumespec.Restore{Snapshot: r.Snapshot, Repository: r.Repository, Backup: r.Backup, From: r.From})
}

// FindFiles selects the snapshot or the backup to list or download. The volume of a backup need not exist any more.
func (c *Controller) FindFiles(ctx context.Context, pl *Planner, ref string, r volumespec.Files) (FileSource, error) {
	return c.findFiles(ctx, pl, ref, r, "")
}

// FindFilesToRestore is FindFiles for RestoreFiles, in which the volume's own node reads them.
func (c *Controller) FindFilesToRestore(ctx context.Context, pl *Planner, ref string, r volumespec.Files) (FileSource, error) {
	_, l, err := pl.filesTarget(ref)
	if err != nil {
		return FileSource{}, err
	}
	return c.findFiles(ctx, pl, ref, r, l.NodeID)
}

func (c *Controller) findFiles(ctx context.Context, pl *Planner, ref string, r volumespec.Files, nodeID string) (s FileSource, err error) {
	if s.path, err = checkFiles(r); err != nil {
		return s, err
	}
	p, err := query.FindVolume(pl.v, ref)
	isGone := errdefs.IsNotFound(err) || errdefs.IsConflict(err) // the latter: a claim without a volume
	switch {
	case r.Repository != nil && (err == nil || isGone):
		return c.inBackup(ctx, pl, s, filesOfBackup{Files: r, volume: p, ref: ref, nodeID: nodeID})
	case err != nil:
		return s, err
	}
	if s.snapshot, err = pl.findSnapshot(p, r.Snapshot); err != nil {
		return s, err
	}
	op, part := state.VolumeOperation{Snapshot: r.Snapshot}, state.VolumePart{}
	err = pl.fromSnapshot(&op, &part, p)
	s.nodeID = part.From.NodeID
	s.takenAt = op.TakenAt
	return s, err
}

// filesOfBackup is a request for the files of a backup.
type filesOfBackup struct {
	volumespec.Files
	ref    string
	volume *state.PersistentVolume // nil if ref has none
	nodeID string                  // that must read the repository, or ""
}

func (c *Controller) inBackup(ctx context.Context, pl *Planner, s FileSource, r filesOfBackup) (FileSource, error) {
	stored, err := resolve(pl.v, *r.Repository)
	if err != nil {
		return s, err
	}
	request := volumespec.ListBackups{Repository: *r.Repository, Node: r.nodeID}
	backups, nodeID, err := c.listBackups(ctx, pl, request, pl.filesReader(r.volume))
	if err != nil {
		return s, err
	}
	from, id := cmp.Or(r.From, r.ref), r.Backup
	if r.From == "" && r.volume != nil {
		from = query.BackupName(pl.v, r.volume)
		id = ownID(pl.v, backups, r.volume, id)
	}
	if from == volumespec.ClusterState {
		return s, apierr.Invalid(`%s is not a volume; restore it with "shoal restore"`, from)
	}
	backup, err := chooseBackup(pl.v, backups, from, id)
	s.nodeID = nodeID
	s.takenAt = backup.TakenAt
	s.repository = &stored
	s.backupID = backup.ID
	return s, err
}

// filesReader returns the node to prefer for the backups of p, which may be nil. That is its own, unless it lacks restic.
func (pl *Planner) filesReader(p *state.PersistentVolume) string {
	own := query.Deref(p).Location.NodeID
	for _, n := range pl.candidates(need{prefer: own}) {
		if pl.checkAgent(n, volumerpc.Restic) == nil {
			return n.ID
		}
	}
	return own
}

// callFiles has the node of a source serve a request for it.
func (c *Controller) callFiles(ctx context.Context, s FileSource, call func(context.Context, volumerpc.FileAgent, volumerpc.FilesRequest) error) (err error) {
	v := c.config.Store.View()
	request := volumerpc.FilesRequest{Path: s.path, BackupID: s.backupID}
	if s.snapshot != nil {
		request.Snapshot = s.snapshot.Location
	} else if request.Repository, err = credentials(v, *s.repository); err != nil {
		return err
	}
	err = errdefs.ErrNotImplemented
	if agent, ok := c.config.Agent(s.nodeID).(volumerpc.FileAgent); ok {
		err = c.whileUp(ctx, s.nodeID, func(ctx context.Context) error { return call(ctx, agent, request) })
	}
	if err != nil {
		return fmt.Errorf("%s, read on %w", s.name(), c.onNode(s.nodeID, err))
	}
	return nil
}

// ListFiles returns a file, or the entries of a directory.
func (c *Controller) ListFiles(ctx context.Context, s FileSource) (list volumespec.FileList, _ error) {
	err := c.callFiles(ctx, s, func(ctx context.Context, agent volumerpc.FileAgent, r volumerpc.FilesRequest) (err error) {
		list, err = agent.ListFiles(ctx, r)
		return err
	})
	list.Source = s.name()
	list.TakenAt = s.takenAt
	list.Files = append([]volumespec.File{}, list.Files...)
	return list, err
}

// ReadFiles writes the archive that [volumerpc.FileAgent] describes.
func (c *Controller) ReadFiles(ctx context.Context, s FileSource, w io.Writer) error {
	return c.callFiles(ctx, s, func(ctx context.Context, agent volumerpc.FileAgent, r volumerpc.FilesRequest) error {
		return agent.ReadFiles(ctx, r, w)
	})
}

// AnonymousData returns what the removal of a container on a node would delete.
func (c *Controller) AnonymousData(ctx context.Context, nodeID, containerID string) ([]volumespec.AnonymousData, error) {
	agent, ok := c.config.Agent(nodeID).(volumerpc.FileAgent)
	if !ok {
		return nil, c.onNode(nodeID, errdefs.ErrNotImplemented)
	}
	data, err := agent.AnonymousData(ctx, containerID)
	if err != nil {
		return nil, c.onNode(nodeID, err)
	}
	return append([]volumespec.AnonymousData{}, data...), nil
}

// filesTarget returns a volume that files can be restored to, and its location with a node that can write there.
func (pl *Planner) filesTarget(ref string) (p *state.PersistentVolume, l volumespec.Location, err error) {
	if p, err = query.FindVolume(pl.v, ref); err != nil {
		return nil, l, err
	}
	if err := pl.checkIdle(p); err != nil {
		return nil, l, err
	}
	if writers := safeguard.WriterNodes(pl.v, p); len(writers) > 1 && !p.Location.Driver.Local() { // which only a snapshot cannot have
		l = p.Location
		l.NodeID = writers[0]
		return p, l, nil
	}
	l, err = pl.readable(p)
	return p, l, err
}

// RestoreFiles plans to write the files that [Controller.FindFilesToRestore] returned into a volume, while its tasks run.
func (pl *Planner) RestoreFiles(ref string, s FileSource) (*state.VolumeOperation, error) {
	p, l, err := pl.filesTarget(ref)
	if err != nil {
		return nil, err
	}
	op := &state.VolumeOperation{Type: typeFiles, Path: s.path, Repository: s.repository, BackupID: s.backupID, TakenAt: s.takenAt}
	if s.snapshot != nil {
		op.Snapshot = s.snapshot.Name
		if pl.canAttachTo(p, s.nodeID) {
			l.NodeID = s.nodeID
		}
		if isElsewhere := s.snapshot.Location.Driver.Local() && s.nodeID != l.NodeID; isElsewhere {
			return nil, apierr.Conflict(`snapshot %s is on node %s, and volume %s is now on %s: add --download DIRECTORY, and copy the files in with "shoal cp"`,
				op.Snapshot, query.HostnameOf(pl.v, s.nodeID), pl.ref(p), query.HostnameOf(pl.v, l.NodeID))
		}
	}
	op.Parts = []state.VolumePart{{VolumeID: p.ID, Ref: pl.ref(p), LocationID: l.ID, From: l}}
	return pl.start(op), nil
}

// canAttachTo reports whether a volume is a disk that is not in use, and that a node can get.
func (pl *Planner) canAttachTo(p *state.PersistentVolume, nodeID string) bool {
	isIdleDisk := p.Location.Traits().Attachable && p.Location.NodeID == "" && !pl.v.VolumeHasTasks(p)
	n := pl.v.Node(nodeID)
	return isIdleDisk && n != nil && binding.CanReach(pl.v, p, n) == nil
}

// restoreFiles is the only step of a file restore.
func (c *Controller) restoreFiles(ctx context.Context, op *state.VolumeOperation) (result volumerpc.Result, _ error) {
	part := op.Parts[0]
	s := FileSource{path: op.Path, nodeID: part.From.NodeID, repository: op.Repository, backupID: op.BackupID}
	if op.Repository == nil {
		if s.snapshot = snapshotNamed(c.config.Store.View(), part.VolumeID, op.Snapshot); s.snapshot == nil {
			return result, fmt.Errorf("snapshot %s was removed", op.Snapshot)
		}
	}
	trash := replacedFiles(c.config.Store.View(), op, time.Now())
	if trash == nil {
		return result, fmt.Errorf("volume %s was removed", part.Ref)
	}
	err := c.callFiles(ctx, s, func(ctx context.Context, agent volumerpc.FileAgent, r volumerpc.FilesRequest) (err error) {
		r.Into = part.From
		r.Trash = trash.Location
		r.Trash.NodeID = part.From.NodeID
		result, err = agent.RestoreFiles(ctx, r, c.report(op, 0))
		return err
	})
	if result.Trashed {
		result.Note = joinNotes(result.Note, fmt.Sprintf(`the replaced files are in the trash, and "shoal volume undelete %s" makes them a volume`, trash.Name))
	}
	return result, err
}

// replacedFiles returns the volume in the trash for the files that an operation replaces, or nil if its own volume is gone.
// It is stored where snapshots are. Its name is its own, so that no undelete takes it for the whole volume.
func replacedFiles(v *state.View, op *state.VolumeOperation, now time.Time) *state.PersistentVolume {
	part := op.Parts[0]
	p := v.PersistentVolume(part.VolumeID)
	if p == nil {
		return nil
	}
	id := binding.DeriveID("replaced", op.ID)
	name := fmt.Sprintf("%.180s-replaced-%.8s", nameInStack(v, p), id)
	class := (&Planner{v: v}).scratchClass(p)
	trash := &state.PersistentVolume{ID: id, Name: name, Class: class.Name, TrashTime: p.TrashTime}
	trash.Location = binding.NewLocation(id, name, "", class.Storage, 0)
	if class.Driver.Local() {
		trash.Location.NodeID = part.From.NodeID
		trash.Hostname = v.Hostname(part.From.NodeID)
	}
	return binding.Trash(trash, fmt.Sprintf("the files of %s that a restore of %.100q has replaced", part.Ref, op.Path), binding.Expiry(p, now))
}

// nameInStack returns a name for p by which alone a volume belongs to the same stack. That of a claim may suggest another one.
func nameInStack(v *state.View, p *state.PersistentVolume) string {
	stack, _ := rbac.StackOf(v, p)
	if byName, _ := rbac.StackOf(v, &state.PersistentVolume{Name: p.Name + "-"}); byName == stack {
		return p.Name
	}
	return strings.TrimPrefix(stack+"_", "_") + strings.ReplaceAll(p.Name, "_", "-")
}

// planReplacedFiles records the trash of a file restore that ends, because even a failed one may have replaced files.
// The node is then asked to set it aside, and the record is deleted if it has no such data.
func planReplacedFiles(v *state.View, op *state.VolumeOperation, now time.Time) []state.Change {
	if op.Type != typeFiles {
		return nil
	}
	if trash := replacedFiles(v, op, now); trash != nil {
		return []state.Change{state.Put(trash)}
	}
	return nil
}
