package model

import (
	"bytes"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/volumespec"
)

// addManagers adds two managers, so that a killed leader is replaced. The user keeps calling the first one.
func (c *cluster) addManagers() {
	if len(c.peers) == 0 {
		c.peers = []*host{c.newHost("m2", 5), c.newHost("m3", 6)}
		for _, h := range c.peers {
			c.joinAs(h, swarm.NodeRoleManager, swarm.NodeAvailabilityDrain)
		}
		c.wait(5 * time.Second)
	}
}

func (c *cluster) removeManagers() {
	for _, h := range c.peers {
		c.shoal("node demote " + h.nodeID())
		c.wait(5 * time.Second)
		c.powerOff(h)
		c.shoal("node rm --force " + h.nodeID())
	}
	c.peers = nil
}

func (c *cluster) killLeader(args []string) {
	leader := c.manager
	for _, h := range c.peers {
		if slices.ContainsFunc(c.seen.nodes, func(n swarm.Node) bool { return n.ID == h.nodeID() && n.ManagerStatus.Leader }) {
			leader = h
		}
	}
	c.isLeaderDown = true
	c.kill(leader)
	c.wait(min(duration(args[0]), 20*time.Second))
	c.start(leader)
	c.awaitManager()
	c.isLeaderDown = false
}

// awaitManager returns when the user's manager has caught up with a leader.
func (c *cluster) awaitManager() {
	for try := 0; c.api.Readyz(c.ctx) != nil && c.failed() == nil; try++ {
		if try == 60 {
			c.failf(recovers, "the manager is not ready: %v", c.api.Readyz(c.ctx))
		}
		c.wait(time.Second)
	}
}

func (c *cluster) backupCluster([]string) {
	c.backupVolumes = c.seen.volumes
	var backup bytes.Buffer
	_, err := c.api.Backup(c.ctx, &backup)
	c.must(err)
	c.backup = backup.Bytes()
}

// restoreCluster follows "Restore a running cluster" in docs/disaster-recovery.md.
func (c *cluster) restoreCluster([]string) {
	if c.backup == nil {
		return
	}
	c.isLeaderDown = true
	c.removeManagers()
	c.isLeaderDown = false
	c.cloud.locked(func() { c.cloud.wasRestored = true })
	key, err := c.api.BackupKey(c.ctx)
	c.must(err)
	_, err = c.api.Restore(c.ctx, bytes.NewReader(c.backup), client.RestoreOptions{Key: key})
	c.must(err)
	c.seen = &view{}
	for _, h := range c.workers {
		h.healthySince = time.Time{}
	}
	// No spec names an implicit volume, so nothing waits for one that is newer than the backup.
	for _, name := range c.ledger.names() {
		isInBackup := slices.ContainsFunc(c.backupVolumes, func(v volumespec.Volume) bool { return datasetOf(v) == name })
		if workloads()[workloadOf(name)].implicit != "" && !isInBackup {
			c.ledger.update(name, func(d *dataset) { d.allowed = append(d.allowed, anything) })
		}
	}
}
