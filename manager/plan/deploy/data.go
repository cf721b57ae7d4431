package deploy

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// planDataRollback is PlanRollback with WithData. The stack controller restores the volumes when the services have stopped.
func planDataRollback(v *state.View, name string, o Rollback, now time.Time, newID func() string) (*StackPlan, error) {
	if o.To == 0 {
		return nil, apierr.Precondition("stack %s has no snapshot from before a change of a revision that worked: "+
			`omit --with-data, or see "shoal volume snapshot ls"`, name)
	}
	r := v.StackRevision(name, o.To)
	if r == nil {
		return nil, apierr.NotFound("revision "+strconv.FormatUint(o.To, 10)+" of stack", name)
	}
	snapshots, err := query.SnapshotsToRestore(v, name, o.To, query.DataTime(v, r))
	if err != nil {
		return nil, err
	}
	o.restore = &state.DataRestore{Snapshots: snapshots}
	return restoreStack(v, name, o, fmt.Sprintf("manually requested rollback to revision %d of the stack, with its data", o.To), now, newID)
}

// noRevisionsForData refuses a stack that only Docker's API has changed, a service at a time.
func noRevisionsForData(v *state.View, name string) error {
	var newest *state.VolumeSnapshot
	for s := range v.VolumeSnapshots("") {
		if query.Deref(s.Change).Stack == name && (newest == nil || s.Change.At.After(newest.Change.At)) {
			newest = s
		}
	}
	if newest == nil {
		return apierr.Precondition("stack %s has neither revisions nor a snapshot from before a change", name)
	}
	return apierr.Precondition(`stack %s has no revisions, because shoal has not deployed it: to undo the last change of service %s with its data, `+
		`run "shoal service rollback --detach %[2]s && shoal volume snapshot restore --only %s %s"`,
		name, newest.Change.Service, query.VolumeRef(v, v.PersistentVolume(newest.VolumeID)), newest.Name)
}

// warnOfOtherVolumes names the volumes that a rollback replaces with the ones that its revision had at their paths.
func (p *StackPlan) warnOfOtherVolumes(n *next) {
	if n.old == nil {
		return
	}
	for _, was := range binding.Mounts(&n.old.Spec.TaskTemplate) {
		for _, m := range binding.Mounts(&n.to.Spec.TaskTemplate) {
			if m.Target == was.Target && m.Source != was.Source && !was.ReadOnly {
				p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("service %s returns to volume %s at %s; what it has written since stays in volume %s",
					n.old.Spec.Name, m.Source, m.Target, was.Source))
			}
		}
	}
}

// prepareData names the volumes that get no snapshot. For a restore, which may be nil, it stops the
// services, so that no version runs on the data of another.
func (p *StackPlan) prepareData(restore *state.DataRestore) error {
	if query.Deref(p.base.Stack(p.stack)).Restore != nil && !p.comparesOnly {
		return apierr.Conflict(`the data of stack %s is being restored: wait for that; see "shoal volume operation ls"`, p.stack)
	}
	p.warnOfMissingSnapshots()
	if restore == nil {
		return nil
	}
	v := p.view()
	for s := range v.ServicesOfStack(p.stack) {
		runsOnDeploy := converge.IsJob(&s.Spec) && !v.JobPolicy(s).Scheduled()
		if runsOnDeploy || v.CSIOf(s.ID, s.Revision) != nil {
			continue
		}
		stopped := *s
		stopped.Stopped = true
		if err := p.put(state.Put(&stopped)); err != nil {
			return err
		}
	}
	p.Restore = restore
	p.Out.Changed = true
	for volumeID, name := range restore.Snapshots {
		volume := v.PersistentVolume(volumeID)
		p.Out.Snapshots = append(p.Out.Snapshots, "snapshot "+name+" of volume "+query.VolumeRef(v, volume))
		if volume.Location.Driver == volumespec.Host {
			p.Out.Warnings = append(p.Out.Warnings, "the directory "+volume.HostPath+" keeps its current files, and the tasks continue on a restored copy")
		}
	}
	slices.Sort(p.Out.Snapshots)
	return nil
}

func (p *StackPlan) warnOfMissingSnapshots() {
	if p.comparesOnly || p.isRollback() {
		return
	}
	for s := range p.view().ServicesOfStack(p.stack) {
		isRevised := query.Deref(p.base.Service(s.ID)).Revision != s.Revision
		if change := safeguard.Proposed(p.view(), s, p.now); change != nil && isRevised {
			p.Out.Warnings = append(p.Out.Warnings, change.Warnings()...)
		}
	}
}

// After returns the state that the plan results in, without its revision.
func (p *StackPlan) After() *state.View { return p.view() }
