package problem_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
)

func (c *cluster) wantBackupsLine(level api.Level, detail string) {
	c.t.Helper()
	status := c.leader.Status(nil)
	matches := func(f api.Finding) bool {
		return f.Check == "backups" && f.Level == level && strings.Contains(f.Detail, detail)
	}
	if !slices.ContainsFunc(status, matches) {
		c.t.Errorf("no line for backups with %s and %q in %+v", level, detail, status)
	}
}

func (c *cluster) wantMissingBackup(cause, fix string) {
	c.t.Helper()
	c.pass(10 * time.Minute)
	listed := c.leader.List(nil)
	if len(listed) != 1 || listed[0].IsFault() || listed[0].Stack != "shop" || !strings.Contains(listed[0].Cause, cause) || !strings.HasPrefix(listed[0].Fix, fix) {
		c.t.Fatalf("the problems are %+v, want one with %q and %q", listed, cause, fix)
	}
	c.wantBackupsLine(api.Info, cause)
	c.wantOnDashboard(listed[0])
	c.wantStatuses(notify.BackupMissing)
}

func (c *cluster) acceptNoBackup(stacks ...string) {
	c.t.Helper()
	changes, err := control.PlanVolumeSettings(c.View(), volumespec.Settings{AcceptNoBackup: stacks})
	c.must(err)
	c.Apply(changes...)
	c.pass(time.Minute)
}

func TestDataWithoutABackupIsListedButNotSent(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.Put(&state.Stack{Name: "shop", Phase: stackspec.Deployed})
		for _, name := range []string{"shop_data", "shop_uploads"} {
			c.Put(&state.PersistentVolume{ID: name, Name: name, Phase: volumespec.Ready, Location: volumespec.Location{ID: name, NodeID: "n1"}})
		}
		c.wantMissingBackup("shop_data, shop_uploads", "shoal backup setup URL")
		for _, stack := range []string{"shop", volumespec.AllStacks} {
			c.acceptNoBackup(stack)
			c.wantNoProblems()
		}
		if _, err := control.PlanVolumeSettings(c.View(), volumespec.Settings{AcceptNoBackup: []string{"shpo"}}); err == nil {
			t.Error("an unknown stack is accepted")
		}
		c.acceptNoBackup()

		c.Put(&state.BackupRepository{Spec: volumespec.StoredRepository{Name: "offsite"}})
		record := func(last volumespec.Backup) {
			for p := range c.View().PersistentVolumes("") {
				next := *p
				next.Backups = state.BackupRecord{Series: "s", Last: last}
				c.Put(&next)
			}
			c.pass(time.Minute)
		}
		record(volumespec.Backup{})
		c.wantBackupsLine(api.Info, "last backup pending")
		record(volumespec.Backup{ID: "empty", TakenAt: time.Now()})
		c.wantBackupsLine(api.OK, "2 scheduled")
		c.wantNoProblems()

		nfs := &mount.VolumeOptions{DriverConfig: &mount.Driver{Options: map[string]string{"type": "nfs", "device": ":/media"}}}
		c.putWeb(1, func(s *state.Service) {
			s.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Mounts: []mount.Mount{
				{Type: mount.TypeVolume, Source: "media", Target: "/media", VolumeOptions: nfs},
				{Type: mount.TypeVolume, Source: "assets", Target: "/assets", VolumeOptions: nfs, ReadOnly: true},
				{Type: mount.TypeBind, Source: "/var/run/docker.sock", Target: "/var/run/docker.sock"},
			}}
		})
		c.wantMissingBackup("cannot copy media:", "shoal volume settings --accept-no-backup shop")
	})
}
