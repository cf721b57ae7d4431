package explain

import (
	"strings"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// explainDisks explains a task that has a node, and waits there for a CSI driver.
func explainDisks(v *state.View, t *state.Task, why *finding) {
	for _, tv := range t.Volumes {
		p := v.VolumeOfDisk(tv.LocationID)
		if p == nil || t.Status.State >= taskstate.Running {
			continue
		}
		d := query.Deref(v.Disk(tv.LocationID))
		ref := query.VolumeRef(v, p)
		failure := query.DiskError(v, p.Location)
		a, _ := d.AttachmentTo(t.NodeID)
		if a.State == volumespec.Mounted && a.Error == "" {
			continue
		}
		for _, r := range d.Refusals {
			why.Evidence = append(why.Evidence, "an earlier attempt: "+r.Message)
		}
		if failure == "" {
			why.Cause = "CSI driver " + p.Location.Plugin + " is " + diskStep(v, &d, ref, t.NodeID)
			continue
		}
		why.Cause = "volume " + ref + " is not available: " + failure
		if host := query.LostHolder(v, p.Location); host != "" {
			why.fix("shoal volume rebind " + ref + " --node-off # only if node " + host + " is powered off")
			return
		}
		driverLogs(v, p.Location.Plugin, why)
		if !a.FailingSince.IsZero() {
			why.fix("check at the provider why node " + a.Hostname + " cannot take disk " + d.Handle + "; the task leaves it if another node can run it")
		} else if !d.Initialized {
			why.fix("check the driver's credentials, the options of class " + p.Class + ", and the size and access mode of the claim")
		}
		if d.Missing {
			waysWithoutData(v, p, why)
		}
		return
	}
}

// diskStep says which call a task on a node waits for.
func diskStep(v *state.View, d *state.Disk, ref, nodeID string) string {
	disk := "the disk of volume " + ref
	node := "node " + query.HostnameOf(v, nodeID)
	a, exists := d.AttachmentTo(nodeID)
	switch {
	case d.Handle == "":
		return "creating " + disk
	case !exists && d.IsExclusive() && len(d.Attachments) > 0:
		previous := d.Attachments[0]
		return "detaching " + disk + " from node " + previous.Hostname + otherCalls(v, d, previous.NodeID)
	case a.State == volumespec.Detaching:
		return "detaching " + disk + " from " + node + otherCalls(v, d, nodeID)
	case a.State == volumespec.Attached, a.Direct:
		return "mounting " + disk + " on " + node
	}
	return "attaching " + disk + " to " + node + otherCalls(v, d, nodeID)
}

// otherCalls names the volumes whose disks may hold up a call for a node.
func otherCalls(v *state.View, d *state.Disk, nodeID string) string {
	var refs []string
	for other := range v.DisksOfNode(nodeID) {
		a, _ := other.AttachmentTo(nodeID)
		p := v.VolumeOfDisk(other.LocationID)
		isChanging := a.State == volumespec.Attaching || a.State == volumespec.Detaching
		sharesController := other.LocationID != d.LocationID && other.Parameters.Plugin == d.Parameters.Plugin
		if isChanging && sharesController && p != nil {
			refs = append(refs, query.VolumeRef(v, p)+" ("+string(a.State)+")")
		}
	}
	if len(refs) == 0 {
		return ""
	}
	return "; that node gets one call at a time, and also waits for " + strings.Join(query.Bounded(refs), ", ")
}

// explainDriverUpdate reports whether the update of a CSI driver waits for the mounts on the node of its task, and explains that.
func explainDriverUpdate(v *state.View, t *state.Task, why *finding) bool {
	s := v.Service(t.ServiceID)
	cause := update.AwaitedMount(v, s, t)
	if cause == "" {
		return false
	}
	why.State = "running, not ready"
	why.Cause = "the driver is running on node " + query.HostnameOf(v, t.NodeID) + ", and its update is " + cause
	why.fix("shoal service logs " + s.Spec.Name)
	why.fix("shoal service rollback " + s.Spec.Name + " # if the new version cannot mount the disk")
	return true
}

func driverLogs(v *state.View, plugin string, why *finding) {
	controller := v.CSIService(plugin, runspec.CSIController)
	node := v.CSIService(plugin, runspec.CSINode)
	if controller != nil && controller != node {
		why.fix("shoal service logs " + controller.Spec.Name)
	}
	switch {
	case node != nil:
		why.fix("shoal service logs " + node.Spec.Name)
	case v.Whole().CSIService(plugin, runspec.CSINode) == nil: // else it is in a stack that the reader cannot see
		why.fix("deploy CSI driver " + plugin + " again")
	}
}

// explainUnfit says what gives the volumes of a task a node.
func explainUnfit(v *state.View, r *binding.Request, why *finding) {
	if len(r.Plugins()) == 0 {
		why.fix(`free space or change the claim's size or class; "shoal volume ls --orphans" lists unused data`)
	}
	for _, plugin := range r.Plugins() {
		why.fix("add or activate a node in the volume's topology that runs CSI driver " + plugin + " and has room for a disk; " +
			"a claim without a disk can also change its topology")
		driverLogs(v, plugin, why)
	}
}

// fenceEffect completes "wait until".
func fenceEffect(v *state.View, p *state.PersistentVolume) string {
	if binding.Fence(v, p) == volumespec.FenceDetach {
		return "the disk is detached from node " + binding.Hostname(v, p)
	}
	return "the fence has powered off node " + binding.Hostname(v, p)
}
