package problem

import (
	"cmp"
	"fmt"
	"time"

	"github.com/docker/go-units"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/volumespec"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// overdueIntervals is after how many intervals without a new copy a schedule has failed.
const overdueIntervals = 3

// ofVolume returns a condition with a volume as its object.
func ofVolume(v *state.View, p *state.PersistentVolume, key string) condition {
	stack, _ := rbac.StackOf(v, p)
	return condition{key: key, stack: stack, object: api.ProblemObject{Type: api.ObjectVolume, ID: p.ID, Name: query.VolumeRef(v, p)}}
}

func fullVolumes(v *state.View) (found []condition) {
	for p := range v.PersistentVolumes("") {
		if p.Alert == 0 || !p.Live() {
			continue
		}
		c := ofVolume(v, p, "volume/"+p.ID)
		c.summary = "volume " + c.object.Name + " is nearly full"
		c.cause = fmt.Sprintf("over %d%% of its size is used", p.Alert)
		c.fix = "shoal volume resize " + p.Name + " SIZE"
		c.grace = diskGrace
		found = append(found, c)
	}
	return found
}

func unavailableVolumes(f facts) (found []condition) {
	for p := range f.view.PersistentVolumes("") {
		obstacle := query.VolumeObstacle(f.view, p)
		if obstacle == "" {
			continue
		}
		services := binding.Services(f.view, p)
		if isUsed := p.Claimed || len(services) > 0; !isUsed {
			continue
		}
		c := ofVolume(f.view, p, "unavailable/"+p.ID)
		c.summary = "volume " + c.object.Name + " is lost"
		c.cause = obstacle
		c.fix = "shoal volume inspect " + c.object.Name
		if len(services) > 0 {
			c.fix = "shoal why " + services[0].Spec.Name
		}
		if p.Phase != volumespec.Lost {
			c.summary = "volume " + c.object.Name + " cannot be used"
			c.grace = serviceGrace
		}
		found = append(found, c)
	}
	return found
}

// failedCopies covers scheduled snapshots and standby copies. Only a newer copy ends a problem.
func failedCopies(f facts) (found []condition) {
	for p := range f.view.PersistentVolumes("") {
		if !p.Live() {
			continue
		}
		for _, schedule := range operation.Schedules(f.view, p) {
			key := schedule.Type + "/" + p.ID
			age := f.now.Sub(cmp.Or(schedule.NewestAt, p.CreatedAt))
			cause := query.ScheduledFailure(f.view, p, schedule.Type)
			if isOverdue := age > overdueIntervals*schedule.Every+plannedGrace; cause == "" && isOverdue && isInUse(f.view, p) {
				cause = "there has been no new copy since " + f.now.Add(-age).UTC().Format(time.RFC3339)
			}
			switch {
			case cause != "":
				c := ofVolume(f.view, p, key)
				c.summary = "the scheduled " + schedule.Type + " of volume " + c.object.Name + " is failing"
				c.cause = cause
				c.fix = "shoal volume operation ls"
				found = append(found, c)
			case schedule.NewestAt.IsZero() || age > schedule.Every:
				found = append(found, unknown(key))
			}
		}
	}
	return found
}

// isInUse reports whether a service that mounts a volume may be writing to it.
func isInUse(v *state.View, p *state.PersistentVolume) bool {
	for _, s := range binding.Services(v, p) {
		if hasReadyTask(v, s) {
			return v.VolumeHasTasks(p)
		}
	}
	return false
}

func failedBackups(f facts) (found []condition) {
	volumes := map[string]*state.PersistentVolume{}
	for _, s := range query.BackupSubjects(f.view) {
		volumes["volume "+s.Name] = s.Volume
		found = append(found, emptyBackup(f.view, s)...)
		found = append(found, shrunkBackup(f.view, s)...)
		found = append(found, ineffectiveDrill(f.view, s)...)
	}
	for _, backup := range query.BackupProblems(f.view, f.now) {
		c := condition{object: api.ProblemObject{Type: api.ObjectRepository}}
		if p := volumes[backup.Object]; p != nil {
			c = ofVolume(f.view, p, "")
		}
		failingKey := string(notify.BackupFailed) + "/" + backup.Object
		c.key = failingKey
		c.object.Name = backup.Object
		c.summary = "backups are failing for " + backup.Object
		c.cause = backup.Message
		c.variant = string(backup.Kind)
		c.fix = "shoal volume repository ls"
		if backup.Kind == volumespec.BackupReplaced {
			c.summary = "backups have stopped, because a restored copy of this cluster uses " + backup.Object
			c.fix = "shoal node ls" // the hosts to switch off; a take-over would stop the backups of the cluster in use
		}
		if backup.Kind == volumespec.BackupDamaged { // which hides whether new ones succeed
			c.key = "damaged/" + backup.Object
			c.state = "backup damaged"
			c.summary = "a backup has failed its verification for " + backup.Object
			c.fix = "shoal volume backups --repo " + backup.Repository
			c.critical = true
			found = append(found, unknown(failingKey))
		}
		found = append(found, c)
	}
	return found
}

// emptyBackup finds a volume whose service may be writing somewhere else.
func emptyBackup(v *state.View, s query.BackupSubject) []condition {
	last := s.Record.Last
	if s.Volume == nil || last.ID == "" || last.Bytes > 0 || len(binding.Services(v, s.Volume)) == 0 {
		return nil
	}
	if isAsked := query.Deref(v.ClaimOf(s.Volume)).Spec.Backup != nil; !isAsked && s.Record.LargerID == "" {
		return nil // many volumes are empty until their first upload
	}
	c := ofVolume(v, s.Volume, "empty-backup/"+s.Name)
	if !isInUse(v, s.Volume) {
		return []condition{unknown(c.key)}
	}
	c.state = "backup empty"
	c.summary = "the last backup of volume " + c.object.Name + " is empty"
	c.cause = "its service may keep its data at another path, or the data was deleted"
	c.fix = fmt.Sprintf(`check the target of the mount; once it has data, run "shoal volume backup %s --repo %s"`, c.object.Name, s.Policy.To)
	return []condition{c}
}

// shrunkBackup finds a volume that may have been wiped. A drill cannot, because a database that was initialized again starts.
func shrunkBackup(v *state.View, s query.BackupSubject) []condition {
	r := s.Record
	if s.Volume == nil || r.LargerID == "" || isRestoredSince(v, s.Volume, r.Last.TakenAt) {
		return nil
	}
	c := ofVolume(v, s.Volume, "shrunk-backup/"+s.Name)
	if r.Last.Bytes == 0 {
		return []condition{unknown(c.key)} // emptyBackup reports it
	}
	c.state = "backup shrunk"
	c.summary = "the last backup of volume " + c.object.Name + " is far smaller than an earlier one"
	c.cause = fmt.Sprintf("it has %s, and backup %s has %s; the data may have been deleted, or initialized again",
		units.BytesSize(float64(r.Last.Bytes)), r.LargerID, units.BytesSize(float64(r.LargerBytes)))
	c.fix = fmt.Sprintf(`if that is intended, run "shoal volume backup %s"; if not, "shoal volume restore %[1]s --backup %s"`, c.object.Name, r.LargerID)
	return []condition{c}
}

// isRestoredSince reports whether a restore has replaced the data that a volume had at a time with older data.
// The next backup shows whether that has brought it back. Until then, a second restore would only lose writes.
func isRestoredSince(v *state.View, p *state.PersistentVolume, at time.Time) bool {
	for op := range v.OperationsOfVolume(p.ID) {
		hasRestored := op.Type == "restore" && op.Done && op.Error == ""
		if hasRestored && op.CreatedAt.After(at) && op.TakenAt.Before(at.Truncate(time.Second)) {
			return true
		}
	}
	return false
}

// ineffectiveDrill finds a schedule whose drills check nothing, because none has ever passed.
func ineffectiveDrill(v *state.View, s query.BackupSubject) []condition {
	if !s.Policy.VerifyStart || s.Record.Verified.Check != volumespec.CheckNeverStarted {
		return nil
	}
	c := ofVolume(v, s.Volume, "drill/"+s.Name)
	c.state = "no drill passed"
	c.summary = "no restore drill of volume " + c.object.Name + " has passed yet"
	c.cause = "its backup was read back, but its service did not start on it; one that needs the network or a writable bind mount never can"
	c.fix = "shoal volume verify --start " + c.object.Name + " # shows why; if it cannot start there, replace verify_start with verify_command"
	return []condition{c}
}

func impossibleFailovers(f facts) (found []condition) {
	for p := range f.view.PersistentVolumes("") {
		obstacle := f.view.FailoverProblem(p)
		if obstacle == "" {
			continue
		}
		c := ofVolume(f.view, p, "failover/"+p.ID)
		c.summary = "volume " + c.object.Name + " cannot fail over"
		c.cause = obstacle
		c.fix = cmp.Or(p.FailoverFix, "shoal volume ls")
		c.grace = nodeGraceFor(f.view.Node(p.Location.NodeID), retryTime)
		if f.view.Fenced(p) {
			c.critical = true
			c.grace = checkEvery
		}
		found = append(found, c)
	}
	return found
}

func pastFailovers(f facts) (found []condition) {
	for p := range f.view.PersistentVolumes("") {
		record := p.LastFailover
		if record == nil {
			continue
		}
		c := ofVolume(f.view, p, "failed-over/"+p.ID)
		c.summary = "volume " + c.object.Name + " failed over to " + record.To
		c.cause = "it " + record.String()
		c.fix = "shoal volume ls --trash"
		if record.Fence != "" {
			c.summary = "volume " + c.object.Name + " failed over from " + record.From
			c.fix = "repair node " + record.From + ", and start it again"
		}
		c.at = record.At
		c.notice = true
		found = append(found, c)
	}
	return found
}
