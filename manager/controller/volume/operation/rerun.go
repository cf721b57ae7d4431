package operation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// rerunJobs starts again the jobs of a deploy that have finished after the backups that are being restored, because
// the data lacks their work, such as a migration. It returns clauses for the result.
func (pl *Planner) rerunJobs() string {
	var notes strings.Builder
	dataTimes := pl.restoredStacks()
	for _, stack := range slices.Sorted(maps.Keys(dataTimes)) {
		for s := range pl.v.ServicesOfStack(stack) {
			if !query.CompletedAt(pl.v, s).After(dataTimes[stack]) {
				continue
			}
			if err := pl.rerun(s); err != nil {
				failure := fmt.Sprintf("job %s is newer than its stack's data, but cannot run again: %v", s.Spec.Name, err)
				pl.start(&state.VolumeOperation{Type: typeRebuild, Done: true, Error: failure}, nil)
			} else {
				fmt.Fprintf(&notes, "; job %s runs again, because its stack's data is older", s.Spec.Name)
			}
		}
	}
	return notes.String()
}

// restoredStacks returns the time of the oldest backup that the planned restores use, by stack.
func (pl *Planner) restoredStacks() map[string]time.Time {
	oldest := map[string]time.Time{}
	for _, op := range pl.planned {
		if op.Type != typeRestore || op.Done {
			continue
		}
		for _, part := range op.Parts {
			for _, stack := range stacksOf(pl.v, pl.v.PersistentVolume(part.VolumeID)) {
				if at, ok := oldest[stack]; !ok || op.TakenAt.Before(at) {
					oldest[stack] = op.TakenAt
				}
			}
		}
	}
	return oldest
}

func stacksOf(v *state.View, p *state.PersistentVolume) (stacks []string) {
	if p == nil { // the restore creates it
		return nil
	}
	for _, s := range users(v, p) {
		if stack := s.Spec.Labels[stackspec.Label]; stack != "" {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}

func (pl *Planner) rerun(s *state.Service) error {
	spec := api.ServiceSpec{ServiceSpec: s.Spec}
	spec.TaskTemplate.ForceUpdate++
	changes, err := control.PlanServiceUpdate(pl.v, control.ServiceUpdate{Ref: s.ID, Version: s.Version.Index, Spec: spec, Now: pl.now})
	if err == nil {
		pl.changes = append(pl.changes, changes...)
	}
	return err
}
