package problem

import (
	"cmp"
	"slices"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// stuckDisks finds the failures of CSI drivers that keep no task from starting.
func stuckDisks(f facts) (found []condition) {
	for d := range f.view.Disks() {
		p := f.view.VolumeOfDisk(d.LocationID)
		if p == nil {
			continue
		}
		c := ofVolume(f.view, p, "disk/"+d.LocationID)
		c.summary = "volume " + c.object.Name + " cannot be resized"
		c.cause = d.ResizeError
		isUnused := !f.view.VolumeHasTasks(p) && p.Operation == ""
		failed := slices.IndexFunc(d.Attachments, func(a state.DiskAttachment) bool { return a.Error != "" })
		if isUnused && failed >= 0 && c.cause == "" {
			c.summary = "the disk of volume " + c.object.Name + " cannot be detached from node " + d.Attachments[failed].Hostname
			c.cause = d.Attachments[failed].Error
		}
		if !p.Live() {
			c.summary = "the disk of the removed volume " + p.Name + " cannot be released, and may still be billed"
			c.cause = query.DiskError(f.view, p.Location)
		}
		if c.cause == "" {
			continue
		}
		c.fix = "deploy CSI driver " + d.Parameters.Plugin + " again"
		if s := f.view.CSIService(d.Parameters.Plugin, runspec.CSIController); s != nil {
			c.fix = "shoal service logs " + s.Spec.Name
		}
		if p.Phase == volumespec.Deleting {
			c.cause += `; to give up, delete disk ` + cmp.Or(d.Handle, "shoal-"+d.LocationID) + ` at the provider and run "shoal volume rm --purge ` + p.ID + `"`
		}
		c.grace = serviceGrace
		found = append(found, c)
	}
	return found
}

// abandonedDisks finds the disks that wait for the confirmation of a node that will never send it.
func abandonedDisks(f facts) (found []condition) {
	for d := range f.view.Disks() {
		p := f.view.VolumeOfDisk(d.LocationID)
		for _, a := range d.Attachments {
			if p == nil || a.State == volumespec.Detaching || f.view.Node(a.NodeID) != nil {
				continue
			}
			c := ofVolume(f.view, p, "abandoned/"+d.LocationID+"/"+a.NodeID)
			c.summary = "the disk of volume " + p.Name + " is attached to node " + a.Hostname + ", which was removed"
			c.cause = "that host may still be writing to it"
			c.fix = "shoal volume rebind " + c.object.Name + " --node-off # only if the host is powered off, or has run shoal leave"
			c.grace = serviceGrace
			found = append(found, c)
		}
	}
	return found
}

func pastDiskFaults(f facts) (found []condition) {
	for d := range f.view.Disks() {
		p := f.view.VolumeOfDisk(d.LocationID)
		if p == nil || d.LastFault == nil {
			continue
		}
		c := ofVolume(f.view, p, "remounted/"+d.LocationID)
		c.summary = "the mount of volume " + p.Name + " has failed, and its tasks were replaced; unsynced writes may be lost"
		c.cause = "on node " + d.LastFault.Hostname + ", " + d.LastFault.Message
		c.fix = "unless a FUSE driver has restarted, check the kernel log of node " + d.LastFault.Hostname +
			", and whether disk " + d.Handle + " was detached at the provider"
		c.at = d.LastFault.At
		c.notice = true
		found = append(found, c)
	}
	return found
}
