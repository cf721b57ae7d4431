package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PlanRebuild prepares a state that was read from a repository. Its records of backups are older
// than the repository, so retention waits for new backups, and those are verified at once.
func PlanRebuild(v *state.View) []state.Change {
	cluster := *v.Cluster()
	cluster.Rebuilding = true
	changes := []state.Change{state.Put(&cluster)}
	for r := range v.BackupRepositories() {
		next := *r
		next.Generation = 0
		next.Backups, next.Retention = restarted(r.Backups), state.Retention{}
		changes = append(changes, state.Put(&next))
		for _, op := range clusterOperations(v, r.Spec.Name) {
			changes = append(changes, state.Delete(state.KindVolumeOperation, op.ID))
		}
	}
	for p := range v.PersistentVolumes("") {
		if p.Backups.Series != "" {
			next := *p
			next.Backups = restarted(p.Backups)
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// restarted keeps what retention and RestoreLost need of a record.
func restarted(r state.BackupRecord) state.BackupRecord {
	return state.BackupRecord{
		Series: r.Series, URL: r.URL, DamagedID: r.DamagedID, DataID: r.DataID, DrillPassed: r.DrillPassed,
		Verified: r.Verified,
	}
}

// Listing is the result of reading a stored repository.
type Listing struct {
	repository volumespec.Repository
	backups    []volumespec.Backup
	nodeID     string
	err        error
}

// ReadRepositories reads all stored repositories for RestoreLost. It fails only if none responds.
func (c *Controller) ReadRepositories(ctx context.Context, pl *Planner) (listings []Listing, _ error) {
	var awaited []string
	for n := range pl.v.AwaitedNodes() {
		awaited = append(awaited, n.ID)
	}
	if len(awaited) > 0 {
		return nil, apierr.Conflict(`%s may have newer data; if lost for good, run "shoal node rm --force %s"`,
			binding.AwaitedText(pl.v), strings.Join(awaited, " "))
	}
	for r := range pl.v.BackupRepositories() {
		listings = append(listings, Listing{repository: r.Spec.Repository})
	}
	if len(listings) == 0 {
		return nil, apierr.Conflict(`the cluster has no repository; add it with "shoal volume repository create"`)
	}
	c.awaitFirstReports(ctx)
	pl.v = c.config.Store.View()
	var wg sync.WaitGroup
	for i := range listings {
		wg.Go(func() {
			l := &listings[i]
			request := volumespec.ListBackups{Repository: volumespec.Repository{Name: l.repository.Name}}
			l.backups, l.nodeID, l.err = c.listBackups(ctx, pl, request, "")
		})
	}
	wg.Wait()
	if slices.ContainsFunc(listings, func(l Listing) bool { return l.err == nil }) {
		return listings, nil
	}
	return nil, listings[0].err
}

// isLost reports whether a volume's data is gone. That of a node that is only down is not.
func isLost(v *state.View, p *state.PersistentVolume) bool {
	return query.IsGone(v, p) && p.Live() && !id.Valid(p.Replica) && !binding.IsOrphan(v, p)
}

// RestoreLost plans to restore the built images, and each lost volume from its newest backup.
// A volume that cannot be restored gets a failed operation, and does not keep the others waiting.
func (pl *Planner) RestoreLost(listings []Listing) []*state.VolumeOperation {
	var notes strings.Builder
	for _, p := range usedFirst(pl.v) {
		isPlanned := slices.ContainsFunc(pl.planned, func(op *state.VolumeOperation) bool { return op.HasVolume(p.ID) })
		if p.Operation != "" || isPlanned {
			continue
		}
		if !isLost(pl.v, p) {
			pl.restoreOrphan(p, listings)
			continue
		}
		backup, err := newestBackup(pl.v, p, listings)
		if errdefs.IsNotFound(err) && p.BackupAt.IsZero() {
			notes.WriteString(pl.emptyCache(p))
			continue
		}
		if err == nil {
			err = pl.restoreLost(p, backup)
		}
		if err != nil {
			pl.failRestore(pl.part(p), err)
		}
	}
	r, stateAt := newestState(pl.v, listings)
	if r != nil {
		pl.start(&state.VolumeOperation{Type: typeImages, Repository: r}, nil)
	}
	pl.reportUnknownVolumes(listings, stateAt)
	pl.reportUntrackedPaths(stateAt)
	notes.WriteString(pl.rerunJobs())
	pl.start(&state.VolumeOperation{Type: typeRebuild, Result: notes.String()}, nil)
	return pl.planned
}

// usedFirst returns all volumes. A node holds one volume of a name, which must not be a leftover.
func usedFirst(v *state.View) []*state.PersistentVolume {
	var used, unused []*state.PersistentVolume
	for p := range v.PersistentVolumes("") {
		if len(users(v, p)) > 0 {
			used = append(used, p)
		} else {
			unused = append(unused, p)
		}
	}
	return append(used, unused...)
}

func (pl *Planner) failRestore(part state.VolumePart, err error) {
	pl.start(&state.VolumeOperation{Type: typeRestore, Parts: []state.VolumePart{part}, Done: true, Error: err.Error()}, nil)
}

// restoreOrphan gives the data that a global service had on a lost node to the node that replaces it in a rebuild.
func (pl *Planner) restoreOrphan(p *state.PersistentVolume, listings []Listing) {
	isLocal := p.Live() && p.Location.Driver.Local()
	if !pl.v.Cluster().Rebuilding || !isLocal || !binding.IsOrphan(pl.v, p) || p.BackupAt.IsZero() {
		return
	}
	backup, err := newestBackup(pl.v, p, listings)
	if err == nil {
		err = pl.restoreOnReplacement(p, backup)
	}
	if err != nil {
		pl.failRestore(pl.part(p), err)
	}
}

func (pl *Planner) restoreOnReplacement(p *state.PersistentVolume, backup Located) error {
	n, _ := pl.findTarget(p.Hostname)
	isArriving := func(other *state.PersistentVolume) bool { return other.Name == p.Name }
	if n == nil || binding.HasCopyOn(pl.v, p, n.ID) || slices.ContainsFunc(pl.arriving(n.ID), isArriving) {
		return fmt.Errorf(`it belongs to a global service, and no node is left for it; to get its files, run "shoal volume restore --from %s NAME"`,
			query.BackupName(pl.v, p))
	}
	if err := pl.checkUnattended(p, backup); err != nil {
		return err
	}
	request := volumespec.Restore{Repository: &volumespec.Repository{Name: backup.Repository.Name}, Node: n.ID}
	_, err := pl.Restore(pl.ref(p), request, backup.Found)
	return err
}

// newestState returns the repository with the newest backup of the cluster's state, or nil, and the time of that backup.
func newestState(v *state.View, listings []Listing) (found *volumespec.Repository, newest time.Time) {
	for _, l := range listings {
		for _, b := range l.backups {
			if b.Volume == volumespec.ClusterState && isOwnBackup(v, b) && b.TakenAt.After(newest) {
				found, newest = &l.repository, b.TakenAt
			}
		}
	}
	return found, newest
}

// newestBackup searches all repositories. That of the volume's schedule must be readable.
func newestBackup(v *state.View, p *state.PersistentVolume, listings []Listing) (newest Located, _ error) {
	subject, _ := query.VolumeBackups(v, p)
	foreign := func(b volumespec.Backup) bool { return b.Cluster != "" && b.Cluster != v.Cluster().ID }
	for _, l := range listings {
		b, err := selectBackup(v, slices.DeleteFunc(slices.Clone(l.backups), foreign), query.BackupName(v, p), "")
		if l.repository.Name == subject.Policy.To && (l.err != nil || errdefs.IsConflict(err)) {
			return newest, apierr.Conflict("repository %s: %v", l.repository.Name, cmp.Or(l.err, err))
		}
		if b.TakenAt.After(newest.TakenAt) {
			newest = Located{Found: found(b, l.backups, l.nodeID), Repository: l.repository}
		}
	}
	if newest.ID == "" {
		return newest, errdefs.ErrNotFound.WithMessage("no stored repository has a readable backup of it")
	}
	return newest, nil
}

func (pl *Planner) restoreLost(p *state.PersistentVolume, b Located) error {
	if s := standbyCopy(pl.v, p.ID, standbyComplete); s != nil && pl.v.Node(s.Location.NodeID) != nil && s.TakenAt.After(b.TakenAt) {
		return fmt.Errorf(`its standby copy is newer than its backup; run "shoal volume promote %s"`, pl.ref(p))
	}
	if err := pl.checkUnattended(p, b); err != nil {
		return err
	}
	node := pl.nodeOfGroup(p)
	if node == "" {
		d := need{tool: volumerpc.Restic}
		if n, _ := pl.findTarget(p.Hostname); n != nil {
			d.prefer = n.ID
		}
		for _, member := range group(pl.v, p) {
			d.copies = append(d.copies, newCopy{volume: member})
		}
		d.copies[0].bytes = *cmp.Or(b.Allocated, &b.Bytes)
		n, err := pl.target("", d)
		if err != nil {
			return err
		}
		node = n.ID
	}
	_, err := pl.Restore(pl.ref(p), volumespec.Restore{Repository: &volumespec.Repository{Name: b.Repository.Name}, Node: node}, b.Found)
	return err
}

// checkUnattended refuses a restore that needs a user's decision.
func (pl *Planner) checkUnattended(p *state.PersistentVolume, b Located) error {
	restore := fmt.Sprintf("shoal volume restore %s --repo %s", pl.ref(p), b.Repository.Name)
	record := p.Backups
	isOfAnother := record.DataID != "" && b.DataID != "" && b.DataID != record.DataID && (b.ScheduleID == "" || b.ScheduleID != record.Series)
	var doubt string
	switch {
	case b.Check.Failed():
		doubt = "failed verification"
	case b.Incomplete:
		doubt = "lacks the other volumes that were captured with it"
	case isOfAnother:
		doubt = "is of another volume with this name"
	}
	if doubt != "" {
		return fmt.Errorf(`its newest backup %s %s; choose one from "shoal volume backups --repo %s", and run "%s --backup %s"`,
			b.ID, doubt, b.Repository.Name, restore, cmp.Or(record.Verified.ID, "ID"))
	}
	others, err := pl.restoredWith(p, volumespec.Restore{Repository: &b.Repository}, b.Found)
	for _, m := range others {
		if m.volume.Location.ID != "" && !isLost(pl.v, m.volume) {
			return fmt.Errorf(`its backup belongs with that of volume %s, which is not lost; "%s" restores both, and --only just this one`, m.ref, restore)
		}
	}
	return err
}

// nodeOfGroup returns the node that has or is about to get a volume that shares a task with p, or "".
func (pl *Planner) nodeOfGroup(p *state.PersistentVolume) string {
	members := group(pl.v, p)
	shares := func(other *state.PersistentVolume) bool {
		return other != nil && other.Live() && other.Location.Driver.Local() &&
			slices.ContainsFunc(members, func(m *state.PersistentVolume) bool { return related(pl.v, m, other) })
	}
	for _, op := range pl.inProgress() {
		if op.Type == typeRestore && shares(pl.v.PersistentVolume(op.Parts[0].VolumeID)) {
			return op.Parts[0].To.NodeID
		}
	}
	for other := range pl.v.PersistentVolumes("") {
		if pl.v.Node(other.Location.NodeID) != nil && shares(other) {
			return other.Location.NodeID
		}
	}
	return ""
}
