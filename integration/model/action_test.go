package model

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
)

// An action is something that a user or a failure does. Any action may be refused or find nothing to do.
type action struct {
	name string
	// params are drawn by the generator: see generator.argument. Hosts are named by a volume that they
	// have, so that a script does not depend on where the scheduler places tasks.
	params string
	weight int
	// after is an action that gives this one something to work on.
	after string
	// fits limits the workloads; nil: any.
	fits func(workload) bool
	run  func(c *cluster, args []string)
}

func actions() []action {
	onDisk := func(w workload) bool { return w.mount != "" }
	return []action{
		{name: "wait", params: "DURATION", run: func(c *cluster, a []string) { c.wait(duration(a[0])) }},

		{name: "deploy", params: "EDIT WORKLOAD DETACH", weight: 12, run: (*cluster).deploy},
		{name: "failed-deploy", params: "EDIT WORKLOAD DETACH", weight: 8, run: (*cluster).failedDeploy},
		{name: "rollback", weight: 4, after: "deploy", run: (*cluster).rollback},
		{name: "scale", params: "WORKLOAD REPLICAS", weight: 6, fits: workload.isScalable, run: (*cluster).scale},
		{name: "autoscale", params: "WORKLOAD REPLICAS", weight: 4, fits: workload.isScalable, run: (*cluster).autoscale},
		{name: "run-job", params: "WORKLOAD", weight: 8, fits: func(w workload) bool { return w.job }, run: (*cluster).runJob},

		{name: "move", params: "VOLUME DISTANCE DETACH", weight: 6, run: (*cluster).move},
		{name: "snapshot", params: "VOLUME DETACH", weight: 1, run: onVolume("volume snapshot create REF NEW")},
		{name: "restore-snapshot", params: "VOLUME DETACH", weight: 4, after: "snapshot", run: (*cluster).restoreSnapshot},
		{name: "backup", params: "VOLUME", run: onVolume("volume backup REF REPOSITORY")},
		{name: "restore-backup", params: "VOLUME DETACH", weight: 1, after: "backup", run: onVolume("volume restore REF REPOSITORY")},
		{name: "promote", params: "VOLUME DETACH", weight: 8, fits: workload.hasStandby, run: onVolume("volume promote REF")},
		{name: "rebind-empty", params: "VOLUME", weight: 1, run: onVolume("volume rebind REF --empty")},
		{name: "remove-orphans", weight: 4, run: (*cluster).removeOrphans},
		{name: "undelete", params: "WORKLOAD", weight: 3, after: "remove-orphans", run: (*cluster).undelete},
		{name: "follow-why", weight: 2, run: func(c *cluster, _ []string) { c.followAdvice() }},

		{name: "drain", params: "VOLUME", weight: 2, run: onNode("node drain")},
		{name: "drain-with-data", params: "VOLUME", weight: 3, run: onNode("node drain --with-data")},
		{name: "remove-node", params: "VOLUME", weight: 2, run: onHost((*cluster).removeNode)},
		{name: "rejoin", params: "VOLUME", weight: 2, run: onHost((*cluster).join)},
		{name: "reinstall", params: "VOLUME", weight: 1, run: onHost((*cluster).reinstall)},
		{name: "kill-daemon", params: "VOLUME DURATION", weight: 3, run: outage((*cluster).kill)},
		{name: "power-off", params: "VOLUME DURATION", weight: 6, run: outage((*cluster).powerOff)},
		{name: "partition", params: "VOLUME DURATION DIRECTION", weight: 16, fits: workload.hasFailover, run: (*cluster).partition},
		{name: "drift", params: "VOLUME PERCENT", weight: 6, fits: workload.hasFailover, run: (*cluster).drift},
		{name: "set-failover", params: "VOLUME AFTER", weight: 6, fits: workload.hasFailover, run: (*cluster).setFailover},
		{name: "hang", params: "VOLUME DURATION", weight: 12, fits: workload.hasFence, run: outage((*cluster).hang)},
		{name: "break-fence", weight: 4, fits: workload.hasFence, run: func(c *cluster, _ []string) { c.breakFence(true) }},
		{name: "repair-fence", weight: 4, fits: workload.hasFence, run: func(c *cluster, _ []string) { c.breakFence(false) }},
		{name: "interrupt", params: "VICTIM MOMENT", weight: 12, fits: workload.hasDisk, run: (*cluster).interruptCalls},
		{name: "resize", params: "VOLUME", weight: 3, fits: workload.hasDisk, run: (*cluster).resize},
		{name: "break-driver", params: "FAULT", weight: 10, fits: workload.hasDisk, run: (*cluster).breakDriver},
		{name: "repair-driver", weight: 3, fits: workload.hasDisk, run: (*cluster).repairDriver},
		{name: "update-driver", weight: 4, fits: workload.hasDisk, run: (*cluster).updateDriver},
		{name: "expect-refusals", params: "REPLICAS", run: (*cluster).expectRefusals},
		{name: "settle-disks", run: func(c *cluster, _ []string) { c.settleDisks(10 * time.Second) }},
		{name: "remove-down-nodes", run: (*cluster).removeDownNodes},
		{name: "follow-problems", run: func(c *cluster, _ []string) { c.followProblems() }},
		{name: "expect-attached", params: "REPLICAS", run: (*cluster).expectAttached},
		{name: "expect-disks", params: "REPLICAS", run: (*cluster).expectDisks},
		{name: "expect-interrupted", params: "REPLICAS", run: (*cluster).expectInterrupted},
		{name: "expect-hosts-off", params: "REPLICAS", run: (*cluster).expectHostsOff},
		{name: "expect-problem", params: "WORD", run: (*cluster).expectProblem},
		{name: "expect", params: "VOLUME OUTCOME", run: (*cluster).expect},
		{name: "unmount", params: "VOLUME", weight: 8, fits: onDisk, run: (*cluster).unmountDisk},
		{name: "repair-hosts", weight: 4, run: func(c *cluster, _ []string) { c.repairHosts() }},

		{name: "clone", params: "DETACH", weight: 4, run: onClone("clone app")},
		{name: "deploy-clone", params: "EDIT WORKLOAD DETACH", weight: 3, after: "clone", run: (*cluster).deployClone},
		{name: "roll-back-clone", weight: 1, after: "deploy-clone", run: onClone("rollback --with-data")},
		{name: "remove-clone", params: "DETACH", weight: 2, after: "clone", run: onClone("stack rm --volumes")},
		{name: "rehearse", params: "EDIT WORKLOAD DETACH", weight: 2, run: (*cluster).rehearse},
		{name: "expect-clone-starts", params: "REPLICAS", run: (*cluster).expectCloneStarts},

		{name: "add-managers", weight: 1, run: func(c *cluster, _ []string) { c.addManagers() }},
		{name: "kill-leader", params: "DURATION", weight: 4, run: (*cluster).killLeader},
		{name: "backup-cluster", weight: 1, run: (*cluster).backupCluster},
		{name: "restore-cluster", weight: 6, after: "backup-cluster", run: (*cluster).restoreCluster},
	}
}

func duration(text string) time.Duration {
	d, _ := time.ParseDuration(text) // anything else is no time
	return d
}

func detach(args []string) string {
	if slices.Contains(args, "detach") {
		return " --detach"
	}
	return ""
}

// wait lets time pass, and checks the invariants meanwhile.
func (c *cluster) wait(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && c.failed() == nil; c.observe() {
		time.Sleep(min(time.Until(end), 5*time.Second)) // virtual
	}
}

func (c *cluster) host(name string) *host {
	i := slices.IndexFunc(c.workers, func(h *host) bool { return h.name == name })
	if i < 0 {
		return nil
	}
	return c.workers[i]
}

// volume returns the volume that a script calls WORKLOAD or WORKLOAD.REPLICA, preferring one that is in use.
func (c *cluster) volume(arg string) (found volumespec.Volume, ok bool) {
	for _, v := range c.seen.volumes {
		matches := workloadOf(v.Name)+path.Ext(datasetOf(v)) == arg
		if matches && v.Location.ID != "" && (!ok || len(v.Services) > len(found.Services)) {
			found, ok = v, true
		}
	}
	return found, ok
}

func onVolume(command string) func(*cluster, []string) {
	return func(c *cluster, args []string) {
		if v, ok := c.volume(args[0]); ok {
			repository := "--password-secret password --repo " + c.repository().URL
			words := strings.NewReplacer("REF", v.Ref, "NEW", time.Now().Format("at-150405.000"), "REPOSITORY", repository)
			c.shoal(words.Replace(command) + detach(args))
		}
	}
}

func onHost(do func(*cluster, *host)) func(*cluster, []string) {
	return func(c *cluster, args []string) {
		if v, ok := c.volume(args[0]); ok && c.host(v.Node) != nil {
			c.logf("the host is %s", v.Node)
			do(c, c.host(v.Node))
		}
	}
}

// outage waits after a failure. The host stays down until repair-hosts.
func outage(fail func(*cluster, *host)) func(*cluster, []string) {
	return func(c *cluster, args []string) {
		onHost(fail)(c, args)
		c.wait(duration(args[1]))
	}
}

func onNode(command string) func(*cluster, []string) {
	return onHost(func(c *cluster, h *host) { c.shoal(command + " " + h.nodeID()) })
}

func (c *cluster) onServices(workload, format string) {
	for _, s := range c.seen.services {
		if workloadOf(s.Spec.Name) == workload {
			c.shoal(fmt.Sprintf(format, s.Spec.Name))
		}
	}
}

func (c *cluster) deploy(args []string) {
	if _, known := c.file[args[1]]; !known && workloads()[args[1]].mount == registeredPath {
		c.shoal("volume register --node w1 app_" + args[1] + " " + registeredPath)
	}
	if workloads()[args[1]].hasFailover() {
		c.addManagers()
	}
	if workloads()[args[1]].hasDisk() {
		c.addDriver()
	} else if workloads()[args[1]].hasFence() {
		c.addFence()
	}
	next := c.file.with(args[0], args[1])
	output := c.deployFile(next.render(true), args)
	if isRefused := strings.Contains(output, " would "); !isRefused { // the user reverts a mistake
		c.file = next
	}
}

// failedDeploy deploys an edit together with a service that becomes unhealthy. The user then reverts both.
func (c *cluster) failedDeploy(args []string) {
	c.deployFile(c.file.with(args[0], args[1]).render(false), args)
}

// deployFile follows the advice for a renamed volume, which is meant to start empty.
func (c *cluster) deployFile(text string, args []string) (output string) {
	file := filepath.Join(c.dir, "compose.yaml")
	c.must(os.WriteFile(file, []byte(text), 0o600))
	command := "stack deploy --quiet --prune --resolve-image never --compose-file " + file + detach(args) + " app"
	output, _ = c.shoal(command)
	advice := regexp.MustCompile(`to start empty, first run "shoal (volume create .*)"`).FindAllStringSubmatch(output, -1)
	for _, match := range advice {
		c.shoal(match[1])
	}
	if len(advice) > 0 {
		output, _ = c.shoal(command)
	}
	return output
}

// rollback must bring back the data that its revision used, as long as the trash has it.
func (c *cluster) rollback([]string) {
	undo := map[string]func(){}
	for _, name := range slices.DeleteFunc(c.ledger.names(), c.seen.uses) {
		undo[name] = c.ledger.tentatively([]string{name}, func(d *dataset) {
			b := c.ledger.branches[d.writer.last]
			d.released = d.released && (b == nil || !b.inTrash)
		})
	}
	c.shoal("stack rollback --quiet app")
	after := c.look()
	for name := range undo {
		if after == nil || !after.uses(name) {
			undo[name]()
		}
	}
}

// scale applies the claim's policy at once, even if a deploy is in progress.
func (c *cluster) scale(args []string) {
	c.onServices(args[0], "service scale --detach %s="+args[1])
	time.Sleep(time.Second) // virtual
	if v := c.look(); v != nil {
		c.applyPolicies(v)
	}
}

// autoscale sets the maximum. The tasks are idle, so the autoscaler also removes replicas by load.
func (c *cluster) autoscale(args []string) {
	c.onServices(args[0], "autoscale set %s cpu=50%%,down-window=10s,min=1,max="+strings.Replace(args[1], "0", "1", 1))
}

func (c *cluster) runJob(args []string) { c.onServices(args[0], "job run %s") }

// move moves a volume to the next host, or to the one after that.
func (c *cluster) move(args []string) {
	v, _ := c.volume(args[0])
	target := slices.Index(c.workers, c.host(v.Node)) + 1
	if args[1] == "far" {
		target++
	}
	onVolume("volume move REF --to "+c.workers[target%len(c.workers)].nodeID())(c, args)
}

func (c *cluster) restoreSnapshot(args []string) {
	v, _ := c.volume(args[0])
	if snapshots, _ := c.api.ListSnapshots(c.ctx, v.ID); v.ID != "" && len(snapshots) > 0 {
		onVolume("volume snapshot restore REF "+snapshots[0].Name)(c, args)
	}
}

// removeOrphans removes what `volume ls --orphans` shows, and the claims that no service uses.
func (c *cluster) removeOrphans([]string) {
	for _, v := range c.seen.volumes {
		if len(v.Services) == 0 && !v.Available {
			c.shoal("volume rm " + v.Ref)
		}
	}
}

func (c *cluster) undelete(args []string) {
	for _, v := range c.seen.trash {
		if workloadOf(v.Name) == args[0] {
			c.shoal("volume undelete " + v.ID)
		}
	}
}

func (c *cluster) removeNode(h *host) {
	if output, code := c.shoal("node rm --force " + h.nodeID()); code == 0 {
		c.checkAnnounced(h, output)
	}
}

func (c *cluster) removeDownNodes([]string) {
	for _, h := range c.workers {
		if h.off {
			c.removeNode(h)
		}
	}
}

// reinstall replaces a host with an empty one of the same name. What only that host had is lost.
func (c *cluster) reinstall(h *host) {
	c.powerOff(h)
	c.removeNode(h)
	lost := h.copies("/")
	c.install(h)
	c.ledger.forget(lost)
	c.join(h)
}

func (c *cluster) unmountDisk(args []string) {
	onHost(func(c *cluster, h *host) { c.unmount(h, workloads()[workloadOf(args[0])].mount) })(c, args)
}
