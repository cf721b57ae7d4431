package control

import (
	"fmt"
	"slices"

	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func usedCopies(v *state.View, name string) []*state.PersistentVolume {
	return slices.DeleteFunc(binding.Copies(v, name), func(p *state.PersistentVolume) bool { return len(p.Slots) == 0 })
}

// rejoinAdvice explains RejoinCommands, after which a claim can adopt the oldest copy.
func rejoinAdvice(v *state.View, copies []*state.PersistentVolume) []string {
	commands := RejoinCommands(v, copies)
	if len(commands) == 0 {
		return nil
	}
	ref := query.VolumeRef(v, oldestCopy(copies))
	lines := []string{"To share the oldest copy, " + ref + ", first run these commands. The other copies keep their files, which are not merged."}
	for _, command := range commands {
		lines = append(lines, "  "+command)
	}
	return lines
}

func oldestCopy(copies []*state.PersistentVolume) *state.PersistentVolume {
	return slices.MinFunc(copies, func(a, b *state.PersistentVolume) int { return a.CreatedAt.Compare(b.CreatedAt) })
}

// RejoinCommands bind the replicas of all copies to the oldest. There are none if that is needless or impossible.
func RejoinCommands(v *state.View, copies []*state.PersistentVolume) (all []string) {
	if len(copies) < 2 {
		return nil
	}
	oldest := oldestCopy(copies)
	var stop, rebind, start []string
	for _, p := range copies {
		if p == oldest {
			continue
		}
		for _, slot := range p.Slots {
			if !numberedSlot.MatchString(slot) {
				return nil
			}
			rebind = append(rebind, "shoal volume rebind "+query.VolumeRef(v, oldest)+" --slot "+slot)
		}
		for _, s := range binding.Services(v, p) {
			stop = append(stop, "shoal service scale "+s.Spec.Name+"=0")
			start = append(start, fmt.Sprintf("shoal service scale %s=%d", s.Spec.Name, s.Replicas()))
		}
	}
	for _, commands := range [][]string{stop, rebind, start} {
		slices.Sort(commands)
		all = append(all, slices.Compact(commands)...)
	}
	return all
}
