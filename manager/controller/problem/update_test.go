package problem_test

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/failure"
	"shoal/api/netpolicy"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/publicport"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func resetWeb(c *cluster) { c.putWeb(1, nil) }

func (c *cluster) putVerdict(revision uint64, outcome api.VerdictState) {
	trial := &state.UpdateTrial{Revision: revision, Previous: 1, StartedAt: time.Now()}
	c.putWeb(1, func(s *state.Service) { s.Trial = trial })
	result := api.Verdict{Revision: revision, Previous: 1, StartedAt: trial.StartedAt, State: outcome, Message: "30% of its requests fail"}
	c.Put(&state.Verdict{ServiceID: "web", Result: result})
}

func updateScenarios() []scenario {
	return []scenario{{
		name: "regression", kind: notify.DeployRegressed, check: "deploys", audience: "shop", needsLevel4: true,
		raise: func(c *cluster) { c.putVerdict(2, api.VerdictRegressed) }, repair: resetWeb,
	}, {
		name: "failed rollback", kind: notify.RollbackFailed, check: "deploys", audience: "shop", needsLevel4: true,
		raise: func(c *cluster) {
			report := &state.RollbackReport{Jobs: []string{"shop_migrate"}, RouteFault: "GET a.test/ gets the status 500"}
			c.Put(&state.Stack{Name: "shop", Phase: stackspec.Failed, Rollback: report})
		},
		repair: func(c *cluster) { c.Apply(state.Delete(state.KindStack, "shop")) },
	}, {
		name: "public database", kind: notify.PortExposed, check: "services", audience: "shop", needsLevel4: true,
		raise: func(c *cluster) { c.putWeb(1, publishDatabase) },
		repair: func(c *cluster) {
			c.putWeb(1, func(s *state.Service) {
				publishDatabase(s)
				s.Spec.Labels[publicport.Label] = "5432"
			})
		},
	}, {
		name: "unfiltered node", kind: notify.PortExposed, check: "services", audience: "shop", needsLevel4: true, delay: time.Minute,
		raise: func(c *cluster) {
			c.Put(statetest.Node("n1", func(n *state.Node) {
				n.Description.Engine.Labels = map[string]string{assignment.UnfilteredLabel: "true"}
			}))
			c.Put(webTask("t1", 1, func(t *state.Task) { t.Networks = []state.TaskNetwork{{NetworkID: "back"}} }))
			c.putWeb(1, func(s *state.Service) {
				s.Spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "back"}}
				s.NetworkPolicy = &netpolicy.Policy{Ingress: netpolicy.Rules{Restricted: true}}
			})
		},
		repair: func(c *cluster) { // without a policy, it does not matter
			c.putWeb(1, func(s *state.Service) {
				s.Spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "back"}}
			})
		},
	}, {
		name: "killed child", kind: notify.OutOfMemory, check: "services", audience: "shop", needsLevel4: true,
		raise: func(c *cluster) {
			c.Put(&state.FailureCount{Subject: "web", LastOOM: failure.Failure{At: time.Now(), Revision: 1, Message: "out of memory"}})
		},
		repair: func(c *cluster) {
			c.putWeb(1, func(s *state.Service) {
				s.Revision++
				s.Spec.TaskTemplate.ForceUpdate++
			})
		},
	}, {
		name: "two writers", kind: notify.TwoWriters, check: "volumes", audience: "shop", needsLevel4: true, delay: 15 * time.Second,
		raise: raiseSecondWriter, repair: func(c *cluster) { c.Apply(state.Delete(state.KindService, "old")) },
	}, {
		name: "separate copies", kind: notify.VolumeSplit, check: "volumes", audience: "shop", needsLevel4: true, delay: 15 * time.Second,
		raise: raiseSplit, repair: func(c *cluster) { c.Apply(state.Delete(state.KindPersistentVolume, "v2")) },
	}}
}

func raiseSecondWriter(c *cluster) {
	mounts := []mount.Mount{{Type: mount.TypeVolume, Source: "shop_data", Target: "/data"}}
	old, revision := statetest.Service("old", 1, statetest.InStack("shop"))
	old.Spec.TaskTemplate.ContainerSpec.Mounts = mounts
	c.putWeb(1, func(s *state.Service) { s.Spec.TaskTemplate.ContainerSpec.Mounts = mounts })
	web := c.View().Service("web").Spec.Name
	c.putVolume(volumespec.Claim{Access: volumespec.SingleNode}, func(p *state.PersistentVolume) {
		p.PrivateTo = []string{old.Spec.Name, web}
		p.Slots = []string{old.Spec.Name + ".1", web + ".1"}
		p.Database = "Redis"
	})
	writes := func(t *state.Task) { t.Volumes = []state.TaskVolume{{VolumeID: "v1", LocationID: "l1"}} }
	c.Put(old, revision, statetest.Task("t1", "web", 1, "n1", writes), statetest.Task("t2", "old", 1, "n1", writes))
}

func raiseSplit(c *cluster) {
	c.acceptNoBackup(volumespec.AllStacks)
	c.putWeb(2, func(s *state.Service) {
		s.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "shop_files", Target: "/data"}}
	})
	for _, slot := range []string{"1", "2"} {
		p := &state.PersistentVolume{ID: "v" + slot, Name: "shop_files", Phase: volumespec.Ready}
		p.Location = volumespec.Location{ID: "l" + slot, NodeID: "n" + slot, Driver: volumespec.Docker}
		p.Slots = []string{c.View().Service("web").Spec.Name + "." + slot}
		c.Put(p)
	}
	c.Put(webTask("t1", 1), webTask("t2", 2))
}

// waitScenarios are those of storage. Package release stalls the other waits with the real controllers.
func waitScenarios() []scenario {
	backups := volumespec.Claim{Backup: &volumespec.BackupPolicy{To: "offsite", Schedule: "@daily"}}
	damage := func(p *state.PersistentVolume) {
		p.Backups.Damaged = true
		p.Backups.VerifyError = "a file differs"
	}
	return []scenario{
		volumeScenario(scenario{name: "retention", kind: notify.WaitOverdue, check: "waits", delay: day, needsLevel4: true}, backups, damage),
		{
			name: "attachment", kind: notify.WaitOverdue, check: "waits", audience: "shop", delay: day, needsLevel4: true,
			raise: func(c *cluster) {
				c.putDisk("", nil)
				c.Put(&state.Disk{LocationID: "l1", Attachments: []state.DiskAttachment{{NodeID: "n2", State: volumespec.Detaching}}})
			},
			repair: func(c *cluster) { c.putDisk("", nil) },
		},
	}
}

func TestAProblemIsAnnouncedAgainWithANewVersionOrCause(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		requesting(10, 10)(c)
		c.pass(5 * time.Minute)
		c.putVerdict(2, api.VerdictPassed)
		c.pass(5 * time.Minute)
		c.elect()
		c.pass(5 * time.Minute)
		c.wantStatuses(notify.RouteFailing, notify.Firing, notify.Firing)

		for range 2 { // a cause that returns is no news
			c.Apply(state.Delete(state.KindTask, "t1"))
			c.pass(5 * time.Minute)
			c.Put(webTask("t1", 1))
			c.pass(5 * time.Minute)
		}
		c.putVerdict(3, api.VerdictPassed) // nor is the repair
		c.pass(20 * time.Second)
		requesting(10, 0)(c)
		c.pass(5 * time.Minute)
		c.wantStatuses(notify.RouteFailing, notify.Firing, notify.Firing, notify.Firing, notify.Resolved)
	})
}

func TestAQuietRouteSuggestsNoSecondRollback(t *testing.T) {
	checkQuietRollback(t, requesting(10, 4))
	checkQuietRollback(t, requesting(10, 10))
}

func checkQuietRollback(t *testing.T, lastRequests func(*cluster)) {
	t.Helper()
	inCluster(t, state.Level, func(c *cluster) {
		problem := func() (p api.Problem) {
			for stored := range c.View().Problems() {
				if stored.Problem.Kind == notify.RouteFailing {
					p = stored.Problem
				}
			}
			return p
		}
		c.putVerdict(2, api.VerdictRegressed)
		requesting(10, 10)(c)
		c.pass(2 * time.Minute)
		lastRequests(c)
		c.pass(time.Minute)
		if p := problem(); !strings.Contains(p.Fix, "to undo the update") {
			t.Errorf("before the rollback: %+v", p)
		}
		resetWeb(c)
		c.Apply(state.Delete(state.KindTask, "t1"), state.Put(webTask("t2", 1)))
		c.pass(5 * time.Second)
		requesting(0, 0)(c)
		c.pass(10 * time.Second)
		if p := problem(); !strings.HasPrefix(p.Fix, "send 10 requests") {
			t.Errorf("after the rollback: %+v", p)
		}
		c.pass(5 * time.Minute)
		requesting(10, 0)(c)
		c.pass(15 * time.Minute)
		c.wantStatuses(notify.RouteFailing, notify.Firing, notify.Resolved)
	})
}

func publishDatabase(s *state.Service) {
	s.Spec.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 5432, PublishedPort: 15432}}}
}
