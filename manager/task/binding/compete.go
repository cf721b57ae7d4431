package binding

import (
	"slices"
	"strings"

	"shoal/raftstore/state"
)

// Competitors returns the other live volumes that are for the same tasks as p. They appear
// when a node has a copy that was activated after the backup that the cluster was restored from.
func Competitors(v *state.View, p *state.PersistentVolume) []*state.PersistentVolume {
	if p == nil || !p.Live() {
		return nil
	}
	// A competitor is recorded with the same slots, so one of them finds it.
	var candidates []*state.PersistentVolume
	if len(p.Slots) > 0 {
		candidates = slices.Collect(v.VolumesOfSlot(p.Name, p.Slots[0]))
	} else if p.Claimed {
		candidates = v.VolumesOfClaim(p.Name)
	}
	return slices.DeleteFunc(candidates, func(o *state.PersistentVolume) bool {
		return o.ID == p.ID || o.Replica != p.Replica && o.Replica != "" && p.Replica != ""
	})
}

// Unverified reports whether a volume, which may be nil, waits for nodes to report after a restore.
func Unverified(v *state.View, p *state.PersistentVolume) bool {
	return v.AwaitsNodes() && (p == nil || p.ChosenEpoch != v.Cluster().Era)
}

func competing(v *state.View, p *state.PersistentVolume) *Conflict {
	others := Competitors(v, p)
	if len(others) == 0 {
		return nil
	}
	return &Conflict{Cause: Competing, Volumes: append(others, p), Message: "volume " + p.Name + " has competing copies"}
}

// unverified keeps a task off data that may be stale, and off a new volume, which may
// exist on a node that has not reported.
func (r *Request) unverified(m Mount, n need) *Conflict {
	p := n.volume
	if p == nil && len(n.choices) == 1 {
		p = n.choices[0]
	}
	if n.soft || !Unverified(r.view, p) {
		return nil
	}
	if p != nil && p.Location.ID == "" {
		p = nil
	}
	return conflict(Unreported, p, "volume %s waits for %s to report after the restore", m.Source, AwaitedText(r.view))
}

// AwaitedText names the nodes that have not reported since a restore, as "node h2, node h3".
func AwaitedText(v *state.View) string {
	var names []string
	for n := range v.AwaitedNodes() {
		names = append(names, "node "+n.Description.Hostname)
	}
	slices.Sort(names)
	if len(names) > 5 {
		names = append(names[:5], "others")
	}
	return strings.Join(names, ", ")
}
