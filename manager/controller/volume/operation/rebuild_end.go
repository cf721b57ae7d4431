package operation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func isRestoring(v *state.View) bool {
	isRestore := func(op *state.VolumeOperation) bool { return op.Type == typeRestore }
	return slices.ContainsFunc((&Planner{v: v}).inProgress(), isRestore)
}

// hasBackup reports whether the state knows a backup of a lost volume, or a rebuild has found one.
func hasBackup(v *state.View, p *state.PersistentVolume, rebuild *state.VolumeOperation) bool {
	isOfRebuild := func(op *state.VolumeOperation) bool {
		return op.Type == typeRestore && !op.UpdatedAt.Before(rebuild.CreatedAt)
	}
	return !p.BackupAt.IsZero() || slices.ContainsFunc(slices.Collect(v.OperationsOfVolume(p.ID)), isOfRebuild)
}

// awaitRestores fails if a volume that has a backup is still lost when all restores have ended.
func (c *Controller) awaitRestores(ctx context.Context, rebuild *state.VolumeOperation) (r volumerpc.Result, _ error) {
	c.await(ctx, time.Time{}, func(v *state.View) bool { return !isRestoring(v) })
	v := c.config.Store.View()
	var notes strings.Builder
	notes.WriteString(rebuild.Result + strandedVolumes(v))
	var failed []string
	for p := range v.PersistentVolumes("") {
		ref := query.VolumeRef(v, p)
		switch {
		case !isLost(v, p):
		case hasBackup(v, p, rebuild):
			failed = append(failed, ref)
		case len(users(v, p)) > 0:
			fmt.Fprintf(&notes, `; warning: volume %s has no backup, "shoal volume rebind %[1]s --empty" gives it up`, ref)
		}
	}
	if len(failed) > 0 {
		return r, fmt.Errorf(`volume %s is still lost; restore it, or give it up with "shoal volume rebind %s --empty", `+
			`and run "shoal volume restore-lost" again%s`, strings.Join(failed, ", "), failed[0], notes.String())
	}
	schedules := "backup schedules are active"
	if v.IsTrialRebuild() {
		schedules = "a trial takes no backups"
	}
	r.Note = schedules + notes.String()
	return r, nil
}

// planRebuildEnd resumes the backups and the Git sources, also if some volumes are still lost: those hold up only
// their own services. One that would be replaced by an empty volume, despite its backup, keeps the rebuild open.
func planRebuildEnd(v *state.View, rebuild *state.VolumeOperation) []state.Change {
	cluster := *v.Cluster()
	if !cluster.Rebuilding || isRestoring(v) {
		return nil
	}
	for p := range v.PersistentVolumes("") {
		if isLost(v, p) && hasBackup(v, p, rebuild) && binding.AllowsEmpty(v, p) {
			return nil
		}
	}
	cluster.Rebuilding = false
	changes := []state.Change{state.Put(&cluster)}
	for source := range v.GitSources() {
		next := *source
		next.Epoch = cluster.Era
		changes = append(changes, state.Put(&next))
	}
	return changes
}

// emptyCache gives up a lost volume with the label of a cache. Outside a rebuild, its node may return with the data.
// A claim that turns its backups off may have them by other means.
func (pl *Planner) emptyCache(p *state.PersistentVolume) (note string) {
	isCache := query.IsLeftOutOfBackups(pl.v, p) && !query.Deref(pl.v.ClaimOf(p)).Spec.Backup.IsOff()
	if !pl.v.Cluster().Rebuilding || !isCache {
		return ""
	}
	changes, err := control.PlanVolumeRebind(pl.v, p.ID, volumespec.Rebind{Empty: true}, pl.newID(), pl.now)
	if err != nil {
		pl.failRestore(pl.part(p), err)
		return ""
	}
	pl.changes = append(pl.changes, changes...)
	return fmt.Sprintf("; volume %s starts empty, because it is left out of backups", pl.ref(p))
}
