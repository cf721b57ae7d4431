package operation

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/internal/id"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// reportUnknownVolumes fails for the volumes that were created and backed up after the last backup of the state.
func (pl *Planner) reportUnknownVolumes(listings []Listing, stateAt time.Time) {
	v := pl.v
	known := map[string]bool{}
	for p := range v.PersistentVolumes("") {
		known[lookupName(query.BackupName(v, p))] = true
	}
	for _, l := range listings {
		for _, b := range l.backups {
			name := lookupName(b.Volume)
			if v.Cluster().Rebuilding && isOwnBackup(v, b) && b.TakenAt.After(stateAt) && !known[name] {
				known[name] = true
				pl.failRestore(state.VolumePart{Ref: name}, fmt.Errorf(`it is newer than the restored state; `+
					`run "shoal volume restore %s --repo %s" before you deploy its stack`, name, l.repository.Name))
			}
		}
	}
}

// reportUntrackedPaths fails for the data on the lost hosts that no backup can have, unless a user has accepted that.
func (pl *Planner) reportUntrackedPaths(stateAt time.Time) {
	if !pl.v.Cluster().Rebuilding {
		return
	}
	for _, data := range query.UncoveredData(pl.v) {
		s, isOfService := data.Owner.(*state.Service)
		if !isOfService || !path.IsAbs(data.Name) {
			continue
		}
		if !hasSurvived(pl.v, s, stateAt) && !query.AcceptsNoBackup(pl.v, s.Spec.Labels[stackspec.Label]) {
			err := fmt.Errorf("backups do not include this path of service %s; copy or mount it on the new hosts", s.Spec.Name)
			pl.failRestore(state.VolumePart{Ref: data.Name}, err)
		}
	}
}

// hasSurvived reports whether each replica of a service still runs the task that the restored state has for it.
func hasSurvived(v *state.View, s *state.Service, stateAt time.Time) bool {
	var survivors int
	for t := range v.TasksOfService(s.ID) {
		hasReconnected := !down(v, t.NodeID) && v.HasReported(t.NodeID)
		if hasReconnected && t.Status.State == taskstate.Running && t.CreatedAt.Before(stateAt) {
			survivors++
		}
	}
	return s.Spec.Mode.Replicated != nil && survivors > 0 && survivors >= s.Replicas()
}

// isStranded reports whether a volume would be lost if its node, which is down, were removed.
func isStranded(v *state.View, p *state.PersistentVolume) bool {
	isOnDownNode := p.Location.ID != "" && p.Location.Driver.Local() && down(v, p.Location.NodeID)
	return isOnDownNode && p.Live() && !id.Valid(p.Replica) && !isLost(v, p)
}

// strandedVolumes warns of the volumes that RestoreLost leaves because their node is only down.
func strandedVolumes(v *state.View) string {
	var warnings strings.Builder
	refsByNode := map[string][]string{}
	for p := range v.PersistentVolumes("") {
		switch {
		case !isStranded(v, p):
		case !p.BackupAt.IsZero():
			refsByNode[p.Location.NodeID] = append(refsByNode[p.Location.NodeID], query.VolumeRef(v, p))
		case len(users(v, p)) > 0:
			fmt.Fprintf(&warnings, "; warning: volume %s has no known backup, and its node %s is down", query.VolumeRef(v, p), binding.Hostname(v, p))
		}
	}
	for n := range v.Nodes() {
		if refs := refsByNode[n.ID]; len(refs) > 0 {
			slices.Sort(refs)
			fmt.Fprintf(&warnings, `; warning: did not restore %s, because node %s is only down; if it is lost for good, run "%s && shoal volume restore-lost"`,
				strings.Join(refs, ", "), query.HostnameOf(v, n.ID), query.NodeRemovalCommand(v, n))
		}
	}
	return warnings.String()
}
