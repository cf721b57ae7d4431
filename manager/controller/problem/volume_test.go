package problem_test

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// putVolume gives web a claimed volume.
func (c *cluster) putVolume(claim volumespec.Claim, change func(*state.PersistentVolume)) {
	claim.Name = "shop_data"
	claim.Labels = map[string]string{stackspec.Label: "shop"}
	p := &state.PersistentVolume{
		ID: "v1", Name: claim.Name, Claimed: true, Phase: volumespec.Ready, Slots: []string{"web.1"},
		Location: volumespec.Location{ID: "l1", NodeID: "n1"}, Backups: state.BackupRecord{Series: "s"},
	}
	if claim.Backup != nil {
		p.Backups.Last = volumespec.Backup{ID: "b0", TakenAt: time.Now(), Bytes: 1}
	} else {
		claim.Labels[volumespec.LabelBackup] = "false"
	}
	if claim.Failover != nil {
		p.Lease = &state.VolumeLease{LocationID: "l1", Duration: 30 * time.Second}
	}
	if change != nil {
		change(p)
	}
	c.Put(&state.VolumeClaim{Spec: claim}, p, webTask("t1", 1, func(t *state.Task) { t.Volumes = []state.TaskVolume{{VolumeID: p.ID}} }))
}

// volumeScenario changes a volume, and repairs it by undoing that.
func volumeScenario(s scenario, claim volumespec.Claim, change func(*state.PersistentVolume)) scenario {
	s.audience = "shop"
	s.raise = func(c *cluster) { c.putVolume(claim, change) }
	s.repair = func(c *cluster) { c.putVolume(claim, nil) }
	return s
}

func volumeScenarios() []scenario {
	backups := volumespec.Claim{Backup: &volumespec.BackupPolicy{To: "offsite", Schedule: "@daily"}}
	drills := volumespec.Claim{Backup: new(*backups.Backup)}
	drills.Backup.VerifyStart = true
	failover := volumespec.Claim{Failover: &volumespec.Failover{}}
	return append(snapshotScenarios(), pauseScenario(), slowHostScenario(), restoredBackupScenario(backups),
		volumeScenario(scenario{name: "lost", kind: notify.VolumeUnavailable, check: "volumes"},
			volumespec.Claim{}, func(p *state.PersistentVolume) { p.SetPhase(volumespec.Lost, "its data is missing") }),
		volumeScenario(scenario{name: "full", kind: notify.DiskFull, check: "volumes", delay: 2 * time.Minute},
			volumespec.Claim{}, func(p *state.PersistentVolume) { p.Alert = 95 }),
		volumeScenario(scenario{name: "backup", state: "backups failing", kind: notify.BackupFailed, check: "backups"},
			backups, func(p *state.PersistentVolume) { p.Backups.Error = "the upload has made no progress" }),
		volumeScenario(scenario{name: "empty backup", state: "backup empty", kind: notify.BackupFailed, check: "backups"},
			backups, func(p *state.PersistentVolume) { p.Backups.Last = volumespec.Backup{ID: "b1", TakenAt: time.Now()} }),
		volumeScenario(scenario{name: "shrunk backup", state: "backup shrunk", kind: notify.BackupFailed, check: "backups", needsLevel4: true},
			backups, func(p *state.PersistentVolume) {
				p.Backups.Last = volumespec.Backup{ID: "b2", TakenAt: time.Now(), Bytes: 1 << 20}
				p.Backups.LargerID = "b1"
				p.Backups.LargerBytes = 1 << 30
			}),
		volumeScenario(scenario{name: "drill never passed", state: "no drill passed", kind: notify.BackupFailed, check: "backups", needsLevel4: true},
			drills, func(p *state.PersistentVolume) { p.Backups.Verified.Check = volumespec.CheckNeverStarted }),
		volumeScenario(scenario{name: "failover", kind: notify.FailoverImpossible, check: "volumes", delay: 5 * time.Minute},
			failover, func(p *state.PersistentVolume) { p.FailoverProblem = "it has no standby copy" }),
		volumeScenario(scenario{name: "fenced", kind: notify.LeaseExpired, check: "services", delay: time.Minute},
			failover, func(p *state.PersistentVolume) { p.Lease.EndedAt = time.Now() }),
		scenario{
			name: "hung mount", kind: notify.VolumeUnavailable, check: "volumes", audience: "shop", delay: time.Minute, needsLevel4: true,
			raise:  func(c *cluster) { c.putDisk("its disk does not respond on node h1", nil) },
			repair: func(c *cluster) { c.putDisk("", nil) },
		},
		scenario{
			name: "lease without a leader", kind: notify.LeaseExpired, check: "services", audience: "shop", delay: 30 * time.Second, isLocal: true,
			raise: func(c *cluster) {
				c.putVolume(failover, nil)
				c.report(func(r *reports) { r.hasNoLeader = true })
			},
			repair: resetReports,
		},
	)
}

func snapshotScenarios() []scenario {
	claim := volumespec.Claim{Snapshots: &volumespec.Schedule{Every: 10 * time.Minute}}
	result := func(text string) *state.VolumeOperation {
		return &state.VolumeOperation{
			ID: "op", Type: state.OperationSnapshot, Background: true, Done: true, Error: text, Parts: []state.VolumePart{{VolumeID: "v1"}},
		}
	}
	succeed := func(c *cluster) {
		c.Put(result(""), &state.VolumeSnapshot{ID: "s1", VolumeID: "v1", Scheduled: true, TakenAt: time.Now()})
	}
	return []scenario{{
		name: "snapshot", kind: notify.SnapshotFailed, check: "volumes", audience: "shop",
		raise: func(c *cluster) {
			c.putVolume(claim, nil)
			c.Put(result("quiesce.pre exited with 1"))
		},
		obscure: func(c *cluster) { c.Put(result(state.Superseded)) }, repair: succeed,
	}, {
		name: "snapshot never ends", kind: notify.SnapshotFailed, check: "volumes", audience: "shop", delay: 45 * time.Minute,
		raise: func(c *cluster) { c.putVolume(claim, nil) }, repair: succeed,
	}}
}

func TestLostQuorumNamesTheStoppedServicesInOneMessage(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putVolume(volumespec.Claim{Failover: &volumespec.Failover{}}, nil)
		c.report(func(r *reports) { r.hasNoLeader = true })
		c.pass(44 * time.Second)
		c.wantStatuses(notify.LeaseExpired)
		c.pass(15 * time.Second)
		if len(c.received) != 2 || !strings.Contains(c.received[1].Summary, "service web has been stopped") {
			t.Errorf("got %+v", c.received)
		}
	})
}

// putDisk puts the volume of web on a disk that is mounted.
func (c *cluster) putDisk(attachmentError string, fault *state.DiskFault) {
	c.putVolume(volumespec.Claim{}, func(p *state.PersistentVolume) { p.Location.Driver = volumespec.CSI })
	attachment := state.DiskAttachment{NodeID: "n1", State: volumespec.Mounted, Error: attachmentError}
	c.Put(&state.Disk{LocationID: "l1", Attachments: []state.DiskAttachment{attachment}, LastFault: fault})
}

func TestFailedMountIsSentOnceAndNotListed(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putDisk("", &state.DiskFault{At: time.Now(), Hostname: "h1", Message: "input/output error"})
		c.pass(10 * time.Minute)
		c.wantNoProblems()
		if len(c.received) != 1 || !strings.Contains(c.received[0].Summary, "unsynced writes may be lost") {
			t.Errorf("got %+v", c.received)
		}
	})
}

func TestFailedDetachNamesItsNode(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		location := volumespec.Location{ID: "l1", Driver: volumespec.CSI}
		c.Put(&state.PersistentVolume{ID: "v1", Name: "shared", Phase: volumespec.Ready, Location: location},
			&state.Disk{LocationID: "l1", Attachments: []state.DiskAttachment{
				{NodeID: "n1", Hostname: "h1", State: volumespec.Detaching},
				{NodeID: "n2", Hostname: "h2", State: volumespec.Detaching, Error: "the server is locked"},
			}})
		c.pass(10 * time.Minute)
		if len(c.received) != 1 || !strings.Contains(c.received[0].Summary, "cannot be detached from node h2") {
			t.Errorf("got %+v", c.received)
		}
	})
}

func TestUnusedVolumeIsNoProblem(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.Put(&state.PersistentVolume{ID: "v2", Name: "old", Phase: volumespec.Lost, Message: "its data is missing"})
		c.pass(10 * time.Minute)
		c.wantNoProblems()
	})
}

func TestFixForALostVolumeLeadsToTheRemedies(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putVolume(volumespec.Claim{}, func(p *state.PersistentVolume) { p.SetPhase(volumespec.Lost, "its data is missing") })
		c.pass(10 * time.Second)
		if listed := c.leader.List(nil); len(listed) != 1 || listed[0].Fix != "shoal why web" {
			t.Fatalf("got %+v", listed)
		}
		if why := c.get("/shoal/v1/why/web"); !strings.Contains(why, "shoal volume rebind shop_data --empty") {
			t.Errorf("got %s", why)
		}
	})
}

func TestAServiceWhoseDataIsOnALostHostLeadsToTheRestore(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.Put(statetest.Node("lost", statetest.Down))
		c.putVolume(volumespec.Claim{}, func(p *state.PersistentVolume) {
			p.Location.NodeID = "lost"
			p.Location.Driver = volumespec.Directory
		})
		c.Put(statetest.Task("t1", "web", 1, "lost", func(t *state.Task) { t.Volumes = []state.TaskVolume{{VolumeID: "v1"}} }))
		web, revision := statetest.Service("web", 1, statetest.InStack("shop"), func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "shop_data", Target: "/data"}}
		})
		c.Put(web, revision, statetest.Task("t2", "web", 1, "", func(t *state.Task) {
			t.Desired = taskstate.Ready
			t.Status.State = taskstate.Pending
			t.Status.Err = "no suitable node"
			t.Status.Reason = taskstate.ReasonNoNode
		}))
		c.pass(2 * time.Minute)
		if page := c.page(nil, "/"); !strings.Contains(page, "restore its data elsewhere: <code>shoal why web</code>") {
			t.Errorf("got %+v", c.leader.List(nil))
		}
		c.Put(statetest.Node("rejoined", func(n *state.Node) { n.Description.Hostname = "lost" }))
		c.pass(2 * time.Minute)
		if page := c.page(nil, "/"); strings.Contains(page, "back online") {
			t.Errorf("after the host has joined again: %+v", c.leader.List(nil))
		}
	})
}

// restoredBackupScenario repairs a shrunk backup as its problem advises, after operations that do not repair it.
func restoredBackupScenario(claim volumespec.Claim) scenario {
	finished := func(id, kind, failure string) *state.VolumeOperation {
		return &state.VolumeOperation{ID: id, Type: kind, Done: true, Error: failure, Parts: []state.VolumePart{{VolumeID: "v1"}}}
	}
	return scenario{
		name: "shrunk backup, restored", kind: notify.BackupFailed, check: "backups", audience: "shop", needsLevel4: true,
		raise: func(c *cluster) {
			c.putVolume(claim, func(p *state.PersistentVolume) {
				p.Backups.Last = volumespec.Backup{ID: "b2", TakenAt: time.Now().Add(-time.Minute), Bytes: 1 << 20}
				p.Backups.LargerID = "b1"
			})
			c.Put(finished("o1", "restore", "no space"), finished("o2", "file-restore", ""))
		},
		repair: func(c *cluster) { c.Put(finished("o3", "restore", "")) },
	}
}
