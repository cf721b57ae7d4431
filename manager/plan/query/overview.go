package query

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"shoal/api/overview"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/internal/text/natural"
	"shoal/raftstore/state"
)

// Overview summarizes the objects that q selects.
func Overview(v *state.View, q overview.Query, peers []Peer, now time.Time) (out overview.Overview, err error) {
	selected, err := selectOverview(v, q)
	if err != nil {
		return out, err
	}
	join := NewTaskJoin(v)
	for _, n := range selected.nodes {
		out.Nodes = append(out.Nodes, join.nodeSummary(n, peers))
	}
	for _, s := range selected.services {
		out.Services = append(out.Services, serviceSummary(v, s, now))
	}
	slices.SortStableFunc(out.Nodes, func(a, b overview.Node) int { return natural.Compare(a.Name, b.Name) })
	slices.SortFunc(out.Services, func(a, b overview.Service) int { return natural.Compare(a.Name, b.Name) })
	if q.Limit > 0 {
		out.Tasks, out.TotalTasks = join.taskPage(selected.tasks, q.Offset, q.Limit)
	}
	return out, nil
}

type overviewSelection struct {
	nodes    []*state.Node
	services []*state.Service
	tasks    iter.Seq[*state.Task]
}

func selectOverview(v *state.View, q overview.Query) (overviewSelection, error) {
	switch {
	case q.Node != "":
		n, err := FindNode(v, q.Node)
		if err != nil {
			return overviewSelection{}, err
		}
		return overviewSelection{nodes: []*state.Node{n}, tasks: v.TasksOfNode(n.ID)}, nil
	case q.Service != "":
		s, err := FindService(v, q.Service)
		if err != nil {
			return overviewSelection{}, err
		}
		return overviewSelection{services: []*state.Service{s}, tasks: v.TasksOfService(s.ID)}, nil
	case q.Stack != "":
		services := slices.Collect(v.ServicesOfStack(q.Stack))
		ids := make([]string, len(services))
		for i, s := range services {
			ids[i] = s.ID
		}
		return overviewSelection{services: services, tasks: concat(ids, v.TasksOfService)}, nil
	}
	return overviewSelection{nodes: slices.Collect(v.Nodes()), services: slices.Collect(v.Services()), tasks: v.Tasks()}, nil
}

func (j *taskJoin) nodeSummary(n *state.Node, peers []Peer) overview.Node {
	out := overview.Node{
		ID: n.ID, Name: NodeName(j.view, n.ID), Addr: n.Status.Addr, Role: n.Spec.Role, State: n.Status.State,
		Availability: n.Spec.Availability, ManagerStatus: PresentNode(n, peers).ManagerStatus,
		Capacity: usage.Amount{NanoCPUs: n.Description.Resources.NanoCPUs, MemoryBytes: n.Description.Resources.MemoryBytes},
	}
	if isDown(j.view, n.ID) {
		return out // its tasks keep the state that it last reported
	}
	for t := range j.view.TasksOfNode(n.ID) {
		if t.Status.State < taskstate.Assigned || t.Status.State.Terminal() {
			continue
		}
		out.Tasks++
		if t.Status.Available() {
			out.Running++
		}
		if r := j.revision(t.ServiceID, t.Revision); r != nil {
			reserved := Deref(Deref(r.Effective().Spec.TaskTemplate.Resources).Reservations)
			out.Reserved.Add(usage.Amount{NanoCPUs: reserved.NanoCPUs, MemoryBytes: reserved.MemoryBytes})
		}
	}
	return out
}

func serviceSummary(v *state.View, s *state.Service, now time.Time) overview.Service {
	progress, _ := Judge(v, s, now)
	out := overview.Service{
		Progress: progress, Stack: s.Spec.Labels[stackspec.Label], Image: Deref(s.Spec.TaskTemplate.ContainerSpec).Image,
		Mode: ModeName(s.Spec.Mode), Available: ServiceStatus(v, s).RunningTasks,
		UpdateState: Deref(s.UpdateStatus).State, UpdatedAt: s.UpdatedAt, Failures: FailureSummary(v, s, now),
	}
	if job := v.Job(s.ID); job != nil {
		out.LastRun = job.Last
	}
	return out
}

// taskRow is a task with the keys by which an overview sorts it.
type taskRow struct {
	*state.Task
	service string
	stopped int // 0 for a task that is meant to run, else 1
}

func (j *taskJoin) taskPage(tasks iter.Seq[*state.Task], offset, limit int) (page []overview.Task, total int) {
	var rows []taskRow
	for t := range tasks {
		row := taskRow{Task: t, service: t.ServiceID}
		if r := j.revision(t.ServiceID, t.Revision); r != nil {
			row.service = r.Spec.Name
		}
		if t.Desired > taskstate.Complete || t.Status.State.Terminal() {
			row.stopped = 1
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, compareTaskRows)
	rest := rows[min(offset, len(rows)):]
	for _, t := range rest[:min(limit, len(rest))] {
		page = append(page, overview.Task{
			ID: t.ID, Service: t.service, Slot: t.Slot, NodeID: t.NodeID, Node: NodeName(j.view, t.NodeID), Revision: t.Revision,
			State: t.Status.State.Docker(), DesiredState: t.Desired.Docker(), Err: j.statusError(t.Task), UpdatedAt: t.UpdatedAt,
			NodeDown: isDown(j.view, t.NodeID),
		})
	}
	return page, len(rows)
}

func compareTaskRows(a, b taskRow) int {
	if c := cmp.Or(a.stopped-b.stopped, cmp.Compare(a.service, b.service), a.Slot-b.Slot); c != 0 {
		return c
	}
	return cmp.Or(b.CreatedAt.Compare(a.CreatedAt), cmp.Compare(a.ID, b.ID))
}
