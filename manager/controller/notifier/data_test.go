package notifier

import (
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func TestProblemsOfVolumes(t *testing.T) {
	inCluster(t, func(c *cluster) {
		backup := &volumespec.BackupPolicy{To: "offsite", Schedule: "@daily"}
		c.Put(&state.VolumeClaim{Spec: volumespec.Claim{Name: "data", Failover: &volumespec.Failover{}, Backup: backup}})
		p := state.PersistentVolume{ID: "v1", Name: "data", Claimed: true, Phase: volumespec.Ready, Backups: state.BackupRecord{Series: "s"}}
		p.LastFailover, p.FailoverProblem = &volumespec.FailoverRecord{At: time.Now()}, "it has no standby copy"
		c.Put(&p)
		c.want(4*time.Minute, "notice volume.failed_over data")
		c.elect()
		c.want(2*time.Hour, "firing failover.impossible data")

		p.FailoverProblem, p.Backups.Error = "", "timeout"
		c.Put(&p)
		c.want(4*time.Minute, "resolved failover.impossible data")
		c.want(time.Hour, "firing backup.failed volume data")

		p.Alert = 80
		c.Put(&p)
		c.want(time.Hour, "firing disk.full data")
	})
}
