package problem

import (
	"fmt"
	"slices"
	"strings"

	"shoal/core/taskstate"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// secondWriters finds tasks that write together to files which their image expects to have to itself.
// No change adds such a pair, but one may be older than that rule, or than the report of its image.
func secondWriters(f facts) (found []condition) {
	for p := range f.view.PersistentVolumes("") {
		if !p.Live() || len(p.PrivateTo) == 0 || len(p.Slots) < 2 {
			continue
		}
		first, second := secondWriter(f.view, p)
		if second == nil {
			continue
		}
		ref := query.VolumeRef(f.view, p)
		c := condition{
			key: "writers/" + first.ID + "/" + second.ID, object: serviceObject(second), stack: stackOf(second), grace: 3 * checkEvery,
			summary: "services " + first.Spec.Name + " and " + second.Spec.Name + " both write to volume " + ref,
			cause:   "the image declares a VOLUME there, so it expects to be the only writer",
			fix:     "shoal service rm " + first.Spec.Name,
		}
		if first == second {
			c.summary = "several replicas of service " + first.Spec.Name + " write to volume " + ref
			c.fix = "shoal service scale " + first.Spec.Name + "=1"
		}
		c.fix += " # if the program allows several writers, mark the volume as shareable instead"
		if p.Database != "" {
			c.cause = "two " + p.Database + " servers corrupt the files that they share"
		}
		if !slices.ContainsFunc(found, func(other condition) bool { return other.key == c.key }) {
			found = append(found, c)
		}
	}
	return found
}

// secondWriter returns the services of two running writers of p, the older one first. Only a database excludes other services.
func secondWriter(v *state.View, p *state.PersistentVolume) (first, second *state.Service) {
	var writers []*state.Service
	for t := range v.TasksOfVolume(p.ID) {
		s := v.Service(t.ServiceID)
		isRunning := t.Desired == taskstate.Running && (t.Status.State == taskstate.Starting || t.Status.State == taskstate.Running)
		if s == nil || !isRunning || !binding.Writes(t, p) {
			continue
		}
		isAlone := func(m binding.Mount) bool { return m.Source == p.Name && m.IsForOneReplica(v, s) }
		if slices.ContainsFunc(binding.DataMounts(v, &s.Spec), isAlone) {
			writers = append(writers, s)
		}
	}
	slices.SortStableFunc(writers, func(a, b *state.Service) int { return a.CreatedAt.Compare(b.CreatedAt) })
	for i, s := range writers {
		if slices.Contains(writers[:i], s) {
			return s, s
		}
	}
	if len(writers) > 1 && p.Database != "" {
		return writers[0], writers[1]
	}
	return nil, nil
}

// splitVolumes finds replicas that are meant to see the same files, but that an earlier release gave separate copies.
func splitVolumes(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		if s.Replicas() < 2 {
			continue
		}
		for _, m := range binding.Mounts(&s.Spec.TaskTemplate) {
			if m.ReadOnly || !binding.SharedByReplicas(f.view, s, m) {
				continue
			}
			copies := slices.DeleteFunc(m.Volumes(f.view, &s.Spec), func(p *state.PersistentVolume) bool {
				return !slices.Contains(binding.Services(f.view, p), s)
			})
			if len(copies) > 1 {
				found = append(found, splitVolume(f.view, s, m, copies))
			}
		}
	}
	return found
}

func splitVolume(v *state.View, s *state.Service, m binding.Mount, copies []*state.PersistentVolume) condition {
	c := condition{
		key: "split/" + s.ID + "/" + m.Source, object: serviceObject(s), stack: stackOf(s), grace: 3 * checkEvery,
		summary: fmt.Sprintf("the replicas of service %s have %d separate copies of volume %s", s.Spec.Name, len(copies), m.Source),
		cause:   "each node has its own files, so a request may not find what an earlier one has written",
		fix:     "if each replica needs its own data, declare the volume with x-claim: {per: replica}",
	}
	if commands := control.RejoinCommands(v, copies); len(commands) > 0 && !m.IsPrivate(v, &s.Spec) {
		c.fix = strings.Join(commands, " && ") + " # shares the oldest copy, without merging the others; " + c.fix
	}
	return c
}
