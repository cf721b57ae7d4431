package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// explainVolumes explains a pending task that its volumes restrict. It reports whether
// that is the whole explanation.
func explainVolumes(v *state.View, t *state.Task, now time.Time, why *finding) bool {
	r := binding.Resolve(v, t)
	switch {
	case r == nil:
		return false
	case r.Conflict != nil:
		explainConflict(v, r.Conflict, why)
		return true
	case len(r.Anchors) > 0:
		explainAnchor(v, t, r.Anchors[0], now, why)
		return true
	}
	before := len(why.Evidence)
	hasRoom := false
	for n := range v.Nodes() {
		reason := r.Fits(n)
		hasRoom = hasRoom || reason == "" && !binding.Away(n)
		if reason != "" && (t.NodeID == "" || t.NodeID == n.ID) {
			why.Evidence = append(why.Evidence, "node "+query.HostnameOf(v, n.ID)+": "+reason)
		}
	}
	if len(why.Evidence) > before {
		explainUnfit(v, r, why)
		return len(r.Plugins()) > 0 && !hasRoom // no change of the service would help
	}
	return false
}

func inUseFix(v *state.View, p *state.PersistentVolume) string {
	for t := range v.TasksOfVolume(p.ID) {
		if query.Deref(v.Service(t.ServiceID)).OneOff.IsRun() {
			return `end the command of "shoal run" that uses the volume`
		}
	}
	return "run one task, or use a claim with per: replica or another access mode"
}

func explainConflict(v *state.View, c *binding.Conflict, why *finding) {
	var ref string
	for _, p := range slices.Backward(c.Volumes[:min(len(c.Volumes), 10)]) {
		ref = query.VolumeRef(v, p)
		why.Evidence = append(why.Evidence, volumeText(v, p))
	}
	switch c.Cause {
	case binding.Lost:
		if p := c.Volumes[0]; p.Reason == state.VolumeReplaced || p.Inactive {
			why.fix("shoal volume rebind " + ref + " --keep # use the data that the node has now")
		}
		waysWithoutData(v, c.Volumes[0], why)
	case binding.Ambiguous:
		for _, p := range c.Volumes[:min(len(c.Volumes), mostFixes)] {
			why.fix("shoal volume rebind " + query.VolumeRef(v, p) + " --keep # use this copy")
		}
	case binding.Competing:
		for _, p := range newestFirst(c.Volumes) {
			if p.Phase == volumespec.Ready {
				why.fix("shoal volume rebind " + query.VolumeRef(v, p) + " --keep # use this copy; the other goes to the trash")
			}
		}
	case binding.Unreported:
		explainUnreported(v, ref, why)
	case binding.Split:
		explainSplit(v, c.Volumes, why)
	case binding.NoClaim:
		why.fix(`create it with "shoal volume create"`)
	case binding.Paused:
		why.fix("shoal volume update --availability active " + c.Claim)
	case binding.InUse:
		why.fix(inUseFix(v, c.Volumes[0]))
	case binding.Fencing:
		explainFence(v, c.Volumes[0], why)
	case binding.Busy:
		if c.Volumes[0].Operation != "" {
			why.fix("shoal volume operation ls # shows its progress")
		}
	}
}

// explainSplit says how to bring two volumes together. A move needs both of their nodes.
func explainSplit(v *state.View, pair []*state.PersistentVolume, why *finding) {
	i := slices.IndexFunc(pair, func(p *state.PersistentVolume) bool { return v.NodeGone(p.Location.NodeID) })
	if i < 0 {
		moved, stays := pair[0], pair[1]
		if v.Node(stays.Location.NodeID).Spec.Availability != swarm.NodeAvailabilityActive {
			moved, stays = stays, moved
		}
		why.fix("shoal volume move " + query.VolumeRef(v, moved) + " --to " + query.NodeRef(v, stays.Location.NodeID))
		return
	}
	if n := v.Node(pair[i].Location.NodeID); n != nil {
		why.fix(reviveText(v, n))
	}
	waysWithoutNode(v, pair[i], why)
}

// explainLostVolume covers a task that keeps running although its data is gone.
func explainLostVolume(v *state.View, s *state.Service, why *finding) {
	for t := range v.TasksOfService(s.ID) {
		for _, mounted := range t.Volumes {
			p := v.PersistentVolume(mounted.VolumeID)
			if p != nil && p.Phase == volumespec.Lost && t.Status.Available() {
				why.Cause += ", but " + volumeText(v, p)
				waysWithoutData(v, p, why)
				return
			}
		}
	}
}

// waysWithoutNode lists how to continue if the node of a volume does not return.
func waysWithoutNode(v *state.View, p *state.PersistentVolume, why *finding) {
	host := binding.Hostname(v, p)
	if !p.Location.Driver.Local() {
		why.fix("shoal volume rebind " + query.VolumeRef(v, p) + " --node-off # only if node " + host + " is powered off, or has run shoal leave")
		return
	}
	if n := readyNode(v, host); n != nil && v.HasReported(n.ID) {
		why.Evidence = append(why.Evidence, namesakeText(v, p, n))
	} else if n == nil && v.Node(p.Location.NodeID) == nil {
		why.fix("join host " + host + " again, if it still has its disk")
	} else if n == nil && p.FailoverFix == "" {
		why.dataHost = host
	}
	waysWithoutData(v, p, why)
}

// namesakeText says why a volume has not followed its hostname to another node.
func namesakeText(v *state.View, p *state.PersistentVolume, n *state.Node) string {
	host := n.Description.Hostname
	switch {
	case binding.RanTogether(v, p.Location.NodeID, n.ID):
		return fmt.Sprintf("node %s is also named %s, but is another machine, so it does not get volume %s", n.ID, host, p.Name)
	case !binding.Departed(v.Node(p.Location.NodeID)):
		return fmt.Sprintf("host %s has joined again as node %s; if it has the data, volume %s follows once the old node is removed", host, n.ID, p.Name)
	}
	return fmt.Sprintf("host %s has joined again as node %s, without the data of volume %s", host, n.ID, p.Name)
}

func volumeText(v *state.View, p *state.PersistentVolume) string {
	text := fmt.Sprintf("volume %s is %s", query.VolumeRef(v, p), p.Phase)
	if p.Location.NodeID != "" {
		text += " on node " + binding.Hostname(v, p)
	}
	if message := cmp.Or(p.Message, query.VolumeProblem(v, p)); message != "" {
		text += ": " + message
	}
	return text
}

// newestFirst orders competing copies. Those that were found after a restore were activated later.
func newestFirst(copies []*state.PersistentVolume) []*state.PersistentVolume {
	return slices.SortedFunc(slices.Values(copies), func(a, b *state.PersistentVolume) int { return b.CreatedAt.Compare(a.CreatedAt) })
}

// explainUnreported explains the wait after a restore. ref is "" for a volume without data.
func explainUnreported(v *state.View, ref string, why *finding) {
	awaited := slices.Collect(v.AwaitedNodes())
	if i := slices.IndexFunc(awaited, binding.Down); i >= 0 {
		why.fix("start " + binding.AwaitedText(v) + ", which may have newer data")
		why.fix("shoal node rm " + awaited[i].ID + " # only if node " + awaited[i].Description.Hostname + " is lost for good and powered off")
	} else {
		why.fix("wait for the report of " + binding.AwaitedText(v) + ", which may have newer data")
	}
	if ref != "" {
		why.fix("shoal volume rebind " + ref + " --keep # use this copy without waiting; only if those nodes are powered off")
	}
}

// explainAnchor explains a task that waits for the node of its volume.
func explainAnchor(v *state.View, t *state.Task, p *state.PersistentVolume, now time.Time, why *finding) {
	why.Evidence = append(why.Evidence, volumeText(v, p))
	node, host, ref := v.Node(p.Location.NodeID), binding.Hostname(v, p), query.VolumeRef(v, p)
	if !p.Location.Driver.Local() && !binding.Down(node) && binding.AwaitsRelease(t) {
		why.fix("wait until node " + host + " has stopped the tasks that use the volume")
		return
	}
	if node != nil {
		there := *t
		there.NodeID = node.ID
		refusals, advice := scheduler.Examine(v, &there, now)
		for _, r := range refusals {
			why.Evidence = append(why.Evidence, refusalText(v, r))
		}
		if len(advice) > 0 {
			why.fix(adviceText(v, t, advice[0]))
		}
	}
	switch {
	case binding.Down(node) && binding.Fence(v, p) != "" && p.FailoverProblem == "":
		why.Fixes = nil
		why.fix("wait until the lease has ended, and " + fenceEffect(v, p))
	case binding.Down(node):
		waysWithoutNode(v, p, why)
	case p.Location.Driver.Local():
		why.fix("shoal volume move " + ref + " --to NODE")
		waysWithoutData(v, p, why)
	}
}

// waysWithoutData lists how to continue without the volume's current data.
func waysWithoutData(v *state.View, p *state.PersistentVolume, why *finding) {
	ref := query.VolumeRef(v, p)
	for s := range v.VolumeSnapshots(p.ID) {
		if n := v.Node(s.Location.NodeID); s.Standby && !s.TakenAt.IsZero() && n != nil {
			why.fix(fmt.Sprintf("shoal volume promote %s # the standby on node %s has the data of %s",
				ref, query.HostnameOf(v, n.ID), s.TakenAt.Format(time.RFC3339)))
		}
	}
	if p.Phase == volumespec.Lost {
		earlierCopies(v, p, why)
	}
	if subject, _ := query.VolumeBackups(v, p); p.Backups.Series != "" && mayHaveBackup(subject) {
		why.fix(restoreLostFix(v, p))
	}
	if repository := repositoryOf(v, p); repository != "" {
		why.fix("shoal volume restore " + ref + " --repo " + repository + " # from its newest backup")
	} else {
		why.fix("shoal volume restore " + ref + " --repo URL --password-secret NAME # from a backup, if you have one; replace URL and NAME")
	}
	empty := "shoal volume rebind " + ref + " --empty # start without the data"
	if p.Phase != volumespec.Lost {
		empty += ", which goes to the trash"
	}
	why.fix(empty)
}

// restoreLostFix returns the commands with which restore-lost restores a volume, or "" if it would not.
func restoreLostFix(v *state.View, p *state.PersistentVolume) string {
	n := v.Node(p.Location.NodeID)
	switch {
	case p.Phase == volumespec.Lost || n == nil:
		return "shoal volume restore-lost # from scheduled backups"
	case !binding.Down(n) || p.BackupAt.IsZero():
		return ""
	}
	return query.NodeRemovalCommand(v, n) + " && shoal volume restore-lost # from scheduled backups; only if node " +
		binding.Hostname(v, p) + " is lost for good"
}

// repositoryOf returns the stored repository with the newest known backup of a volume, or else that of its schedule, or "".
func repositoryOf(v *state.View, p *state.PersistentVolume) string {
	subject, _ := query.VolumeBackups(v, p)
	names := []string{subject.Name, p.Name + "." + binding.ReplicaOf(p), p.Name + "@" + p.Hostname}
	var repository string
	if mayHaveBackup(subject) {
		repository = subject.Policy.To
	}
	var newest time.Time
	for r := range v.BackupRepositories() {
		for known := range v.KnownBackups() {
			isOfVolume := known.URL == r.Spec.URL && slices.Contains(names, known.Backup.Volume)
			if isOfVolume && known.Backup.TakenAt.After(newest) {
				repository = r.Spec.Name
				newest = known.Backup.TakenAt
			}
		}
	}
	return repository
}

// mayHaveBackup is false for a volume that only the default schedule covers, until that has run.
func mayHaveBackup(s query.BackupSubject) bool { return !s.IsDefault || !s.Volume.BackupAt.IsZero() }

// earlierCopies offers the newest snapshot and the newest trashed copy of a lost volume.
func earlierCopies(v *state.View, p *state.PersistentVolume, why *finding) {
	var snapshot *state.VolumeSnapshot
	for s := range v.VolumeSnapshots(p.ID) {
		if !s.Standby && (snapshot == nil || s.TakenAt.After(snapshot.TakenAt)) {
			snapshot = s
		}
	}
	if snapshot != nil {
		why.fix(fmt.Sprintf("shoal volume snapshot restore %s %s # the data of %s", query.VolumeRef(v, p), snapshot.Name, snapshot.TakenAt.Format(time.RFC3339)))
	}
	var trashed *state.PersistentVolume
	for o := range v.VolumesNamed(p.Name) {
		if o.Phase == volumespec.Trashed && o.Replica == p.Replica && (trashed == nil || o.CreatedAt.After(trashed.CreatedAt)) {
			trashed = o
		}
	}
	if trashed != nil && p.Reason == state.VolumeMissing {
		why.fix(fmt.Sprintf("shoal volume undelete %s # the earlier copy on node %s", trashed.ID, binding.Hostname(v, trashed)))
	}
}
