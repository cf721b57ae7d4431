package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// Located is a backup with its repository.
type Located struct {
	Found
	Repository volumespec.Repository
	// Start asks a verification for a restore drill.
	Start bool
}

// FindToVerify reads a repository and selects a backup of a volume.
func (c *Controller) FindToVerify(ctx context.Context, pl *Planner, ref string, r volumespec.Verify) (out Located, _ error) {
	p, err := query.FindVolume(pl.v, ref)
	if err != nil {
		return out, err
	}
	s, scheduled := query.VolumeBackups(pl.v, p)
	if r.Repository == nil && !scheduled {
		return out, apierr.Invalid("volume %s has no backup schedule; name the repository with --repo", pl.ref(p))
	}
	repository := *cmp.Or(r.Repository, &volumespec.Repository{Name: s.Policy.To})
	out.Repository, err = resolve(pl.v, repository)
	if err != nil {
		return out, err
	}
	backups, nodeID, err := c.listBackups(ctx, pl, volumespec.ListBackups{Repository: repository}, p.Location.NodeID)
	if err != nil {
		return out, err
	}
	backup, err := selectBackup(pl.v, backups, query.BackupName(pl.v, p), ownID(pl.v, backups, p, r.Backup))
	if named := namesakes(pl.v, backups, "", r.Backup); errdefs.IsNotFound(err) && r.Backup != "" && len(named) == 1 {
		return out, apierr.Invalid("backup %s is of volume %s, not of %s", named[0].ID, named[0].Volume, pl.ref(p))
	}
	out.Found = found(backup, backups, nodeID)
	out.Start = r.Start
	if err == nil && backup.Incomplete {
		err = apierr.Conflict(`backup %s lacks the other volumes that were captured with it; choose another from "shoal volume backups"`, backup.ID)
	}
	return out, err
}

// Verify plans to restore a backup to a temporary location. The volume stays free for other operations.
func (pl *Planner) Verify(ref string, b Located) (*state.VolumeOperation, error) {
	p, err := query.FindVolume(pl.v, ref)
	if err != nil {
		return nil, err
	}
	switch {
	case !b.Start:
	case drillService(pl.v, p) == nil:
		return nil, apierr.Conflict("no service other than a job writes to volume %s, so there is none to start; deploy it, or omit --start", pl.ref(p))
	}
	op := &state.VolumeOperation{Type: typeVerify, Repository: &b.Repository, BackupID: b.ID, TakenAt: b.TakenAt}
	if err := pl.planVerify(op, p, b); err != nil {
		return nil, err
	}
	return pl.start(op), nil
}

// verification is the restore of a set to temporary locations on one node.
type verification struct {
	Located
	volumes []*state.PersistentVolume
	parts   []state.VolumePart
	drill   *state.Service // nil: none is started
	// isStreamed means that the data is read, but not written anywhere.
	isStreamed bool
}

// planVerify gives op its parts. It chooses another node than the volume's if it can.
func (pl *Planner) planVerify(op *state.VolumeOperation, p *state.PersistentVolume, b Located) error {
	job := pl.newVerification(p, b)
	fits := func(n *state.Node) error { return pl.checkVerifier(n, job) }
	n, err := pl.choose("", need{avoid: p.Location.NodeID}, fits)
	if err != nil {
		n, err = pl.choose("", need{prefer: p.Location.NodeID}, fits)
	}
	if err != nil && pl.mayStream(job) {
		job.isStreamed = true
		n, err = pl.choose("", need{prefer: p.Location.NodeID}, fits)
	}
	if err != nil {
		return fmt.Errorf("no place to restore the backup: %w", err)
	}
	for i, m := range job.volumes {
		to := volumespec.Location{ID: pl.newID(), NodeID: n.ID, Storage: pl.scratchClass(m).Storage}
		if job.drill != nil {
			to.EngineName = query.ScratchName(to.ID)
		}
		if job.isStreamed {
			to = volumespec.Location{NodeID: n.ID}
		}
		job.parts[i].To = to
	}
	op.Parts = job.parts
	op.DrillServiceID = query.Deref(job.drill).ID
	return nil
}

// mayStream reports whether a verification needs no files, because it runs neither a command nor a drill.
func (pl *Planner) mayStream(job verification) bool {
	hasCommand := func(p *state.PersistentVolume) bool {
		subject, _ := query.VolumeBackups(pl.v, p)
		return len(subject.Policy.VerifyCommand) > 0
	}
	return pl.v.HasLevel(query.DefaultBackupLevel) && job.drill == nil && !slices.ContainsFunc(job.volumes, hasCommand)
}

func (pl *Planner) newVerification(p *state.PersistentVolume, b Located) verification {
	job := verification{Located: b}
	wantsDrill := b.Start
	add := func(m *state.PersistentVolume, backup volumespec.Backup) {
		part := pl.part(m)
		part.Bytes = min(cmp.Or(part.Bytes, backup.Bytes), backup.Bytes) // the latter includes holes
		part.BackupID = backup.ID
		job.volumes = append(job.volumes, m)
		job.parts = append(job.parts, part)
		subject, _ := query.VolumeBackups(pl.v, m)
		wantsDrill = wantsDrill || subject.Policy.VerifyStart
	}
	add(p, b.Backup)
	members := query.TaskVolumes(pl.v, p)[1:]
	for _, other := range b.others() {
		m := memberFor(pl.v, members, other)
		if m == nil { // as after a rebuild, before the first task
			m, _ = query.FindVolume(pl.v, lookupName(other.Volume))
		}
		if m != nil && !slices.Contains(job.volumes, m) {
			add(m, other)
		}
	}
	if wantsDrill {
		job.drill = drillService(pl.v, p)
	}
	return job
}

// scratchClass returns the class for a snapshot or a temporary copy of p.
func (pl *Planner) scratchClass(p *state.PersistentVolume) volumespec.Class {
	class := pl.classOf(p)
	if class.Traits().Attachable {
		class, _ = pl.v.VolumeClass(cmp.Or(class.SnapshotClass, volumespec.DefaultClass))
	}
	if class.Driver.Local() {
		class.Storage = volumespec.Storage{Driver: volumespec.Directory, Path: class.Path}
	}
	return class
}

// checkVerifier lets the data go only where its classes and its services are allowed.
func (pl *Planner) checkVerifier(n *state.Node, job verification) error {
	if err := pl.checkAgent(n, volumerpc.Restic); err != nil {
		return err
	}
	if path.IsAbs(job.Repository.URL) && job.NodeID != "" && n.ID != job.NodeID {
		return errors.New("it may not have the repository's directory")
	}
	total := map[string]int64{} // by path
	for i, p := range job.volumes {
		class := pl.scratchClass(p)
		if err := cmp.Or(binding.CanProvision(pl.v, class, n, 0), pl.checkVerifierOf(n, p)); err != nil {
			return err
		}
		if !class.Driver.Local() || job.isStreamed {
			continue
		}
		total[class.Path] += job.parts[i].Bytes
		if err := pl.checkHeadroom(n.ID, class.Path, total[class.Path]); err != nil {
			return err
		}
	}
	return pl.checkDrillNode(n, job)
}

func (pl *Planner) checkVerifierOf(n *state.Node, p *state.PersistentVolume) error {
	services := binding.Services(pl.v, p)
	subject, _ := query.VolumeBackups(pl.v, p)
	hasCommand := len(subject.Policy.VerifyCommand) > 0
	ranHere := func(t *state.Task) bool { return t.NodeID == n.ID && t.Status.State == taskstate.Running }
	switch {
	case n.ID == p.Location.NodeID:
	case n.Spec.Availability != swarm.NodeAvailabilityActive:
		return fmt.Errorf("its availability is %s", n.Spec.Availability)
	case len(services) == 0:
	case !binding.Admits(services[0], n):
		return fmt.Errorf("the placement of service %s does not allow it", services[0].Spec.Name)
	case hasCommand && !slices.ContainsFunc(slices.Collect(pl.v.TasksOfService(services[0].ID)), ranHere):
		return fmt.Errorf("it may not have the image of service %s", services[0].Spec.Name)
	}
	return nil
}

// checkDrillNode refuses a node on which the task of a drill could not run.
func (pl *Planner) checkDrillNode(n *state.Node, job verification) error {
	s := job.drill
	if s == nil {
		return nil
	}
	if n.Spec.Availability != swarm.NodeAvailabilityActive {
		return fmt.Errorf("its availability is %s", n.Spec.Availability)
	}
	isOnNode := func(m mount.Mount) bool {
		isHostPath := m.Type == mount.TypeBind && m.Source != stackspec.ShippedSource
		return isHostPath || m.Type != mount.TypeBind && m.Source != "" && m.ReadOnly
	}
	if n.ID == job.volumes[0].Location.NodeID { // where the service's own task would seem to be in the way
		return nil
	}
	if slices.ContainsFunc(s.Spec.TaskTemplate.ContainerSpec.Mounts, isOnNode) {
		return fmt.Errorf("it may not have the other mounts of service %s", s.Spec.Name)
	}
	if lacking, reason := scheduler.LacksRoom(pl.v, n.ID, []*state.Service{s}); lacking != nil {
		return fmt.Errorf("service %s could not run there: %s", s.Spec.Name, reason)
	}
	return nil
}

// checkData runs the verify_command of each claim that has one, with the whole set mounted.
func (c *Controller) checkData(ctx context.Context, op *state.VolumeOperation) (result volumerpc.Result, _ error) {
	v := c.config.Store.View()
	var done [][]string
	for _, part := range op.Parts {
		p := v.PersistentVolume(part.VolumeID)
		if p == nil {
			return result, fmt.Errorf("volume %s was removed", part.Ref)
		}
		subject, _ := query.VolumeBackups(v, p)
		command := subject.Policy.VerifyCommand
		if len(command) == 0 || slices.ContainsFunc(done, func(other []string) bool { return slices.Equal(other, command) }) {
			continue
		}
		r, hasImage := checkRequest(v, op, p)
		if !hasImage {
			return volumerpc.Result{Note: "verify_command was not run, because no service mounts " + p.Name + " by its name"}, nil
		}
		r.Command = command
		if err := c.callArchiver(ctx, part.To.NodeID, func(ctx context.Context, a volumerpc.Archiver) error { return a.CheckData(ctx, r) }); err != nil {
			return result, err
		}
		done = append(done, command)
		result = volumerpc.Result{Check: volumespec.CheckCommandPassed, Note: "verify_command passed"}
	}
	return result, nil
}

// checkRequest describes a container of a service that mounts p, and reports whether there is one.
func checkRequest(v *state.View, op *state.VolumeOperation, p *state.PersistentVolume) (r volumerpc.CheckRequest, _ bool) {
	for _, s := range slices.AppendSeq(binding.Services(v, p), v.ServicesMounting(p.Name)) {
		spec := s.Spec.TaskTemplate.ContainerSpec
		r = volumerpc.CheckRequest{Image: cmp.Or(query.Deref(v.RunOf(s)).ImageID, spec.Image), User: spec.User}
		if resources := s.Spec.TaskTemplate.Resources; resources != nil && resources.Limits != nil {
			r.Memory, r.NanoCPUs = resources.Limits.MemoryBytes, resources.Limits.NanoCPUs
		}
		for _, part := range op.Parts {
			name := query.Deref(v.PersistentVolume(part.VolumeID)).Name
			switch i := slices.IndexFunc(spec.Mounts, func(m mount.Mount) bool { return m.Source == name }); {
			case i < 0:
			case part.VolumeID == p.ID:
				r.Location = part.To
				r.Target = spec.Mounts[i].Target
			case name != p.Name: // or else it is another replica's
				r.Others = append(r.Others, volumerpc.CheckMount{Location: part.To, Target: spec.Mounts[i].Target})
			}
		}
		if r.Target != "" {
			return r, true
		}
	}
	return r, false
}
