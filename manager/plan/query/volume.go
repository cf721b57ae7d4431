package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// minVolumeIDPrefix keeps a mistyped name from matching an ID by chance.
const minVolumeIDPrefix = 4

// FindVolume finds a volume that is not in the trash by ID, NAME, NAME.REPLICA, NAME@NODE
// or ID prefix.
func FindVolume(v *state.View, ref string) (*state.PersistentVolume, error) {
	p, err := findVolume(v, ref, (*state.PersistentVolume).Live)
	if p == nil && err == nil {
		if v.VolumeClaim(ref) != nil {
			return nil, apierr.Conflict("claim %s has no volume yet; it gets one when a task that mounts it is placed", ref)
		}
		return nil, apierr.NotFound("volume", ref)
	}
	return p, err
}

// FindTrashedVolume is FindVolume for the trash.
func FindTrashedVolume(v *state.View, ref string) (*state.PersistentVolume, error) {
	p, err := findVolume(v, ref, func(p *state.PersistentVolume) bool { return p.Phase == volumespec.Trashed })
	if p == nil && err == nil {
		return nil, apierr.NotFound("trashed volume", ref)
	}
	return p, err
}

// FindVolumeToUndelete is FindTrashedVolume, but prefers a removed volume to the copies that it left
// behind earlier, as in a move. as is the name that the user has chosen, or "".
func FindVolumeToUndelete(v *state.View, ref, as string) (*state.PersistentVolume, error) {
	found := matchVolumes(v, ref, func(p *state.PersistentVolume) bool { return p.Phase == volumespec.Trashed })
	p, err := FindTrashedVolume(v, ref)
	if len(found) < 2 {
		return p, err
	}
	newest := slices.MaxFunc(found, func(a, b *state.PersistentVolume) int { return a.DeleteAt.Compare(b.DeleteAt) })
	// Replaced copies have neither slots nor a claim.
	wasRemoved := func(p *state.PersistentVolume) bool { return len(p.Slots) > 0 || p.Claim != nil }
	competes := func(p *state.PersistentVolume) bool { return p != newest && wasRemoved(p) }
	if wasRemoved(newest) && !slices.ContainsFunc(found, competes) {
		return newest, nil
	}
	isTaken := func(p *state.PersistentVolume) bool {
		return p.Live() && p.Replica == newest.Replica && p.Phase != volumespec.Lost
	}
	if as == "" && slices.ContainsFunc(slices.Collect(v.VolumesNamed(newest.Name)), isTaken) {
		as = newest.Name + "-old"
	}
	command := "shoal volume undelete " + newest.ID
	if as != "" {
		command += " --as " + as
	}
	return nil, fmt.Errorf(`%w; for the one that expires last, run "%s"`, err, command)
}

func findVolume(v *state.View, ref string, wanted func(*state.PersistentVolume) bool) (*state.PersistentVolume, error) {
	found := matchVolumes(v, ref, wanted)
	switch len(found) {
	case 0:
		return nil, nil
	case 1:
		return found[0], nil
	}
	var refs []string
	for _, p := range found[:min(len(found), 10)] {
		switch {
		case p.Live():
			refs = append(refs, VolumeRef(v, p))
		case p.Replica != "":
			refs = append(refs, fmt.Sprintf("%s (replica %s, %s)", p.ID, p.Replica, p.Message))
		default:
			refs = append(refs, fmt.Sprintf("%s (%s)", p.ID, p.Message))
		}
	}
	slices.Sort(refs)
	return nil, apierr.Invalid("volume %s is ambiguous (%d matches); use one of: %s", ref, len(found), strings.Join(refs, ", "))
}

func matchVolumes(v *state.View, ref string, wanted func(*state.PersistentVolume) bool) (found []*state.PersistentVolume) {
	if p := v.PersistentVolume(ref); p != nil && wanted(p) {
		return append(found, p)
	}
	named := func(name string, match func(*state.PersistentVolume) bool) bool {
		for p := range v.VolumesNamed(name) {
			if wanted(p) && match(p) {
				found = append(found, p)
			}
		}
		return len(found) > 0
	}
	if name, node, ok := strings.Cut(ref, "@"); ok {
		named(name, func(p *state.PersistentVolume) bool {
			return node != "" && (p.Location.NodeID == node || strings.EqualFold(binding.Hostname(v, p), node))
		})
		return found
	}
	name, replica, _ := strings.CutLast(ref, ".")
	isOfReplica := func(p *state.PersistentVolume) bool { return p.Replica == replica }
	if named(ref, wanted) || replica != "" && named(name, isOfReplica) {
		return found
	}
	if len(ref) < minVolumeIDPrefix {
		return nil
	}
	return slices.DeleteFunc(slices.Collect(v.PersistentVolumes(ref)), func(p *state.PersistentVolume) bool { return !wanted(p) })
}

// VolumeRef returns the most readable reference that finds only p.
func VolumeRef(v *state.View, p *state.PersistentVolume) string {
	refs := []string{p.Name, p.Name + "@" + binding.Hostname(v, p)}
	if p.Replica != "" {
		refs[0] += "." + p.Replica
	}
	for _, ref := range refs {
		found := matchVolumes(v, ref, func(o *state.PersistentVolume) bool { return o.Live() == p.Live() && o.Phase != volumespec.Deleting })
		if len(found) == 1 && found[0].ID == p.ID {
			return ref
		}
	}
	return p.ID
}

// FindClaim finds a claim by name, ID or ID prefix.
func FindClaim(v *state.View, ref string) (*state.VolumeClaim, error) {
	if c := v.VolumeClaim(ref); c != nil {
		return c, nil
	}
	var found *state.VolumeClaim
	for c := range v.VolumeClaims() {
		if len(ref) < minVolumeIDPrefix || !strings.HasPrefix(c.ID, ref) {
			continue
		}
		if found != nil {
			return nil, apierr.Invalid("claim %s is ambiguous; use its name", ref)
		}
		found = c
	}
	if found == nil {
		return nil, apierr.NotFound("claim", ref)
	}
	return found, nil
}

// Usage returns the latest sample of the bytes that a volume uses.
type Usage func(volumeID string) (int64, bool)

// PresentVolume returns a volume as the API reports it.
func PresentVolume(v *state.View, p *state.PersistentVolume, usage Usage) volumespec.Volume {
	out := volumespec.Volume{
		ID: p.ID, Name: p.Name, Ref: VolumeRef(v, p), CreatedAt: p.CreatedAt, Phase: p.Phase, Message: cmp.Or(VolumeProblem(v, p), p.Message),
		Location: p.Location, Node: binding.Hostname(v, p), Class: p.Class, Claimed: p.Claimed, Available: p.Available,
		Replica: p.Replica, Slots: p.Slots, Services: serviceNames(binding.Services(v, p)),
		IdleSince: p.IdleSince, DeleteAt: p.DeleteAt, Operation: p.Operation, BackupAt: p.BackupAt, Disk: PresentDisk(v, v.Disk(p.Location.ID)),
	}
	out.FailoverReady, out.LastFailover = v.LeaseOf(p) != nil && v.FailoverProblem(p) == "", p.LastFailover
	if s, ok := VolumeBackups(v, p); ok {
		_, problem := s.recordedProblem()
		out.Backups, out.Message = &s.Record.BackupStatus, cmp.Or(out.Message, problem)
		out.BackupTo = s.Policy.To
		if s.Record.Last.ID == "" {
			out.BackupPostponedUntil = AwaitsTaskUntil(v, p)
		}
	}
	out.BackupOff = out.Backups == nil && IsLeftOutOfBackups(v, p)
	if used, ok := usage(p.ID); ok {
		out.Used = &used
	}
	if p.Live() && binding.Unverified(v, p) {
		for n := range v.AwaitedNodes() {
			out.AwaitedNodes = append(out.AwaitedNodes, n.ID)
		}
	}
	for t := range v.TasksOfVolume(p.ID) {
		out.Tasks = append(out.Tasks, t.ID)
	}
	for s := range v.VolumeSnapshots(p.ID) {
		if s.Standby && s.TakenAt.After(out.StandbyAt) {
			out.StandbyAt, out.StandbyNode = s.TakenAt, HostnameOf(v, s.Location.NodeID)
		} else if !s.Standby && s.TakenAt.After(out.SnapshotAt) {
			out.SnapshotAt = s.TakenAt
		}
	}
	return out
}

// VolumeObstacle returns why tasks cannot use a live volume, or "".
func VolumeObstacle(v *state.View, p *state.PersistentVolume) string {
	switch {
	case !p.Live():
		return ""
	case len(binding.Competitors(v, p)) > 0:
		return "competes with another copy; " + cmp.Or(p.Message, "its last write is not known yet")
	case p.Message == "" && binding.Unverified(v, p):
		return "waits for " + binding.AwaitedText(v) + " to report after the restore"
	case p.Message != "":
		return p.Message
	case p.Location.Driver.Local() && p.Location.NodeID != "" && v.Node(p.Location.NodeID) == nil:
		return "unavailable: its node was removed from the cluster"
	}
	return DiskError(v, p.Location)
}

// VolumeProblem returns what an operator should know about a live volume, or "".
func VolumeProblem(v *state.View, p *state.PersistentVolume) string {
	switch obstacle := VolumeObstacle(v, p); {
	case !p.Live() || obstacle != "":
		return obstacle
	case v.FailoverProblem(p) != "" && p.FailoverFix != "":
		return "cannot fail over: " + v.FailoverProblem(p) + "; " + p.FailoverFix
	case v.FailoverProblem(p) != "":
		return "cannot fail over: " + v.FailoverProblem(p)
	case Deref(v.Disk(p.Location.ID)).ResizeError != "":
		return v.Disk(p.Location.ID).ResizeError
	case p.Alert > 0:
		return fmt.Sprintf("over %d%% of its size is used", p.Alert)
	}
	if full := FullFileSystem(v, p); full != "" && v.VolumeHasTasks(p) {
		return full
	}
	for _, kind := range []string{state.OperationSnapshot, state.OperationStandby} { // for backups, see BackupProblems
		if failure := ScheduledFailure(v, p, kind); failure != "" {
			return "its scheduled " + kind + " failed: " + failure
		}
	}
	return ""
}

// ScheduledFailure returns the error of a volume's last scheduled operation of a type, or "".
func ScheduledFailure(v *state.View, p *state.PersistentVolume, kind string) string {
	var last *state.VolumeOperation
	for op := range v.OperationsOfVolume(p.ID) {
		hasResult := op.Type == kind && op.Background && op.Done && op.Error != state.Superseded
		if hasResult && (last == nil || op.UpdatedAt.After(last.UpdatedAt)) {
			last = op
		}
	}
	return Deref(last).Error
}

// PresentClaim returns a claim as the API reports it.
func PresentClaim(v *state.View, c *state.VolumeClaim, usage Usage) volumespec.ClaimStatus {
	out := volumespec.ClaimStatus{
		Claim: c.Spec, ID: c.ID, Version: c.Version.Index, CreatedAt: c.CreatedAt, UpdatedAt: c.UpdatedAt,
		Services: serviceNames(binding.ClaimServices(v, c)),
	}
	for _, p := range v.VolumesOfClaim(c.Spec.Name) {
		out.Volumes = append(out.Volumes, PresentVolume(v, p, usage))
	}
	slices.SortFunc(out.Volumes, func(a, b volumespec.Volume) int { return strings.Compare(a.Ref, b.Ref) })
	return out
}

func serviceNames(services []*state.Service) (names []string) {
	for _, s := range services {
		names = append(names, s.Spec.Name)
	}
	return names
}
