package model

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// view is what the API says at one time.
type view struct {
	nodes    []swarm.Node
	services []swarm.Service
	tasks    []swarm.Task
	volumes  []volumespec.Volume
	trash    []volumespec.Volume
	// deploying means that the outcome of the last deploy is still open.
	deploying bool
}

// look returns nil while the manager does not respond.
func (c *cluster) look() *view {
	var v view
	var errs [6]error
	var stacks []stackspec.Stack
	v.nodes, errs[0] = c.api.NodeList(c.ctx, swarm.NodeListOptions{})
	v.services, errs[1] = c.api.ServiceList(c.ctx, swarm.ServiceListOptions{})
	v.tasks, errs[2] = c.api.TaskList(c.ctx, swarm.TaskListOptions{})
	v.volumes, errs[3] = c.api.ListVolumes(c.ctx, false)
	v.trash, errs[4] = c.api.ListVolumes(c.ctx, true)
	stacks, errs[5] = c.api.ListStacks(c.ctx)
	if cmp.Or(errs[:]...) != nil {
		return nil
	}
	v.deploying = slices.ContainsFunc(stacks, func(s stackspec.Stack) bool {
		return s.Clone == nil && (s.Phase == stackspec.Deploying || s.Phase == stackspec.RollingBack)
	})
	v.removeClones()
	return &v
}

func (v *view) isReady(nodeID string) bool {
	return slices.ContainsFunc(v.nodes, func(n swarm.Node) bool { return n.ID == nodeID && n.Status.State == swarm.NodeStateReady })
}

// slots returns the task that each slot of a service is meant to run.
func (v *view) slots(serviceID string) map[int]swarm.Task {
	slots := map[int]swarm.Task{}
	for _, t := range v.tasks {
		isNewest := !t.CreatedAt.Before(slots[t.Slot].CreatedAt) // a task on a down node is kept beside its replacement
		if t.ServiceID == serviceID && isNewest && (t.DesiredState == swarm.TaskStateRunning || t.DesiredState == swarm.TaskStateReady) {
			slots[t.Slot] = t
		}
	}
	return slots
}

func replicasOf(s swarm.Service) int {
	if r := s.Spec.Mode.Replicated; r != nil {
		return int(*r.Replicas) //nolint:gosec // a few
	}
	return 0
}

// user returns the service whose spec mounts the volume of a dataset, or nil.
func (v *view) user(dataset string) *swarm.Service {
	volume, _, _ := strings.Cut(dataset, ".")
	for _, s := range v.services {
		for _, variable := range s.Spec.TaskTemplate.ContainerSpec.Env {
			if name, _, _ := strings.Cut(strings.Replace(variable, "-{{.Task.Slot}}", "-1", 1), "."); name == "DATASET="+volume {
				return &s
			}
		}
	}
	return nil
}

// uses reports whether a service has a replica for a dataset, or would have it when scaled up from 0.
func (v *view) uses(dataset string) bool {
	s := v.user(dataset)
	_, replica, perReplica := strings.Cut(dataset, ".")
	if s == nil || !perReplica || replicasOf(*s) == 0 {
		return s != nil
	}
	for slot := range v.slots(s.ID) {
		if fmt.Sprint(slot) == replica {
			return true
		}
	}
	return false
}

// dataCopy is a file of records on some host.
type dataCopy struct {
	host    *host
	dir     string // as the host sees it
	content []byte
}

// copies returns all copies below a directory of the host.
func (h *host) copies(below string) (found []dataCopy) {
	_ = filepath.WalkDir(h.path(below), func(path string, entry fs.DirEntry, _ error) error { // it returns no error
		if path == h.path("state") {
			return fs.SkipDir
		}
		if entry != nil && entry.Name() == recordsFile {
			content, _ := os.ReadFile(path) // an unreadable copy has no records
			found = append(found, dataCopy{h, strings.TrimPrefix(filepath.Dir(path), h.root), content})
		}
		return nil
	})
	return found
}

func (c *cluster) copiesWith(r record) (found []dataCopy) {
	for _, h := range append([]*host{c.storage}, c.workers...) {
		found = append(found, h.copies("/")...)
	}
	return slices.DeleteFunc(found, func(d dataCopy) bool { return !r.in(d.content) })
}

// is reports whether this copy is the data of a volume. It is all that the test knows of the agent's files.
func (d dataCopy) is(v volumespec.Volume) bool {
	l := v.Location
	switch {
	case l.Driver.Local() && v.Node != d.host.name || strings.HasPrefix(d.dir, "/hidden"):
		return false
	case l.External:
		return d.dir == l.Path
	}
	inEngine := l.Driver == volumespec.Docker && d.dir == filepath.Join(dataRoot, "volumes", l.EngineName, "_data")
	return inEngine || l.ID != "" && strings.Contains(d.dir, "/"+l.ID+"/")
}

// settled reports whether the manager has had enough time to learn of and correct the state of a host.
func (h *host) settled() bool {
	return !h.healthySince.IsZero() && time.Since(h.healthySince) >= settleTime
}
