package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/binding"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// SplitWarnings names the volumes that the replicas of s would not share, and says how to keep them together.
func SplitWarnings(v *state.View, s *state.Service) (warnings []string) {
	replicas := s.Replicas()
	if p := s.AutoscalePolicy(); p.Applies() {
		replicas = max(replicas, p.Max)
	}
	names := binding.PerNode(v, s)
	if replicas < 2 || len(names) == 0 || !maySpread(v, s, replicas) {
		return nil
	}
	for _, name := range names {
		lines := []string{fmt.Sprintf("service %s: volume %s is not shared between nodes: up to %d replicas get separate copies, and new ones start empty",
			s.Spec.Name, name, replicas)}
		warnings = append(warnings, strings.Join(append(lines, splitAdvice(v, s, name, replicas)...), "\n  "))
	}
	return warnings
}

// maySpread reports whether replicas can run on several nodes. An autoscaler also uses nodes that join later.
func maySpread(v *state.View, s *state.Service, replicas int) bool {
	nodes := 0
	for n := range v.Nodes() {
		if binding.Admits(s, n) {
			nodes++
		}
	}
	growsLater := replicas > s.Replicas() && len(query.Deref(s.Spec.TaskTemplate.Placement).Constraints) == 0
	return nodes > 1 || growsLater
}

func splitAdvice(v *state.View, s *state.Service, name string, replicas int) (lines []string) {
	const goal = "To keep all replicas on one node with the existing data, "
	if key, inStack := strings.CutPrefix(name, s.Spec.Labels[stackspec.Label]+"_"); inStack {
		lines = []string{
			goal + "deploy with:", "  volumes:", "    " + key + ":", "      x-claim: {}",
			"If each replica needs its own data, as a database does, use x-claim: {per: replica}.",
		}
	} else {
		lines = []string{
			goal + "run:", "  shoal volume create " + name,
			"If each replica needs its own data, as a database does, add --per replica.",
		}
	}
	if limit := query.Deref(s.Spec.TaskTemplate.Placement).MaxReplicas; limit > 0 && limit < uint64(replicas) {
		lines = append(lines, "To fit on one node, the service must not limit its replicas per node.")
	}
	onHost := func(p swarm.PortConfig) bool {
		return p.PublishMode == swarm.PortConfigPublishModeHost && p.PublishedPort != 0
	}
	if slices.ContainsFunc(query.Deref(s.Spec.EndpointSpec).Ports, onHost) {
		lines = append(lines, "To fit on one node, the service must not publish a port in host mode.")
	}
	return append(lines, rejoinAdvice(v, usedCopies(v, name))...)
}

func usedCopies(v *state.View, name string) []*state.PersistentVolume {
	return slices.DeleteFunc(binding.Copies(v, name), func(p *state.PersistentVolume) bool { return len(p.Slots) == 0 })
}

// rejoinAdvice returns the commands that bind the replicas of all copies to the oldest, after which a claim can adopt
// it. It returns nothing if that is needless or impossible.
func rejoinAdvice(v *state.View, copies []*state.PersistentVolume) []string {
	if len(copies) < 2 {
		return nil
	}
	oldest := slices.MinFunc(copies, func(a, b *state.PersistentVolume) int { return a.CreatedAt.Compare(b.CreatedAt) })
	ref := query.VolumeRef(v, oldest)
	var stop, rebind, start []string
	for _, p := range copies {
		if p == oldest {
			continue
		}
		for _, slot := range p.Slots {
			if !numberedSlot.MatchString(slot) {
				return nil
			}
			rebind = append(rebind, "  shoal volume rebind "+ref+" --slot "+slot)
		}
		for _, s := range binding.Services(v, p) {
			stop = append(stop, "  shoal service scale "+s.Spec.Name+"=0")
			start = append(start, fmt.Sprintf("  shoal service scale %s=%d", s.Spec.Name, s.Replicas()))
		}
	}
	lines := []string{"To share the oldest copy, " + ref + ", first run these commands. The other copies keep their files, which are not merged."}
	for _, commands := range [][]string{stop, rebind, start} {
		slices.Sort(commands)
		lines = append(lines, slices.Compact(commands)...)
	}
	return lines
}
