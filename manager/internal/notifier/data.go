package notifier

import (
	"time"

	"shoal/api/notify"
	"shoal/api/volumespec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// retryGrace leaves time to repeat a backup, or to make a new standby copy.
const retryGrace = 5 * time.Minute

func backupConditions(v *state.View, now time.Time) (found []condition) {
	for _, p := range query.BackupProblems(v, now) {
		c := condition{kind: notify.BackupFailed, name: p.Object, cause: p.Message, fix: "shoal volume repository ls"}
		c.summary, c.grace = "backups are failing for "+p.Object, retryGrace
		if p.Kind == volumespec.BackupDamaged {
			c.key, c.summary, c.grace = "damaged/"+p.Object, "a backup is damaged for "+p.Object, 0
		}
		found = append(found, c)
	}
	return found
}

func failoverConditions(v *state.View, _ time.Time) (found []condition) {
	for p := range v.PersistentVolumes("") {
		if problem := v.FailoverProblem(p); problem != "" {
			name := query.VolumeRef(v, p)
			c := condition{
				kind: notify.FailoverImpossible, key: "failover/" + p.ID, name: name, summary: "volume " + name + " cannot fail over",
				cause: problem, fix: "shoal volume ls", grace: retryGrace,
			}
			if v.Fenced(p) {
				c.grace = checkEvery
			}
			found = append(found, c)
		}
		if r := p.LastFailover; r != nil {
			name := query.VolumeRef(v, p)
			found = append(found, condition{
				kind: notify.VolumeFailedOver, key: "failed-over/" + p.ID, name: name, summary: "volume " + name + " failed over to " + r.To,
				cause: "it " + r.String(), fix: "shoal volume ls --trash", at: r.At, notice: true,
			})
		}
	}
	return found
}
