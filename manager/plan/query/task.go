package query

import (
	"iter"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// TasksFiltered yields the tasks that match f, as clients see them.
func TasksFiltered(v *state.View, f Filter) (iter.Seq[any], error) {
	q, err := newTaskQuery(v, f)
	if err != nil {
		return nil, err
	}
	j := NewTaskJoin(v)
	return func(yield func(any) bool) {
		if !f.Exact("runtime", string(swarm.RuntimeContainer)) {
			return
		}
		for t := range q.tasks() {
			if !q.matches(t) || q.upToDate && !j.UpToDate(t) {
				continue
			}
			if !yield(j.Show(t)) {
				return
			}
		}
	}, nil
}

// taskQuery is a filter over tasks with its names resolved.
type taskQuery struct {
	view     *state.View
	narrow   bool     // only tasks of services count
	services []string // ids
	nodes    []string
	desired  []taskstate.State
	upToDate bool

	ids, names, labels []string // values of the filter
}

func newTaskQuery(v *state.View, f Filter) (taskQuery, error) {
	q := taskQuery{view: v, upToDate: f.Has("_up-to-date")}
	q.ids, q.names, q.labels = f.values("id"), f.values("name"), f.values("label")
	for _, ref := range f.values("service") {
		s, err := FindService(v, ref)
		if err != nil {
			return q, err
		}
		q.narrow, q.services = true, append(q.services, s.ID)
	}
	if !q.narrow {
		q.narrowByName()
	}
	for _, ref := range f.values("node") {
		n, err := FindNode(v, ref)
		if err != nil {
			return q, err
		}
		q.nodes = append(q.nodes, n.ID)
	}
	for _, name := range f.values("desired-state") {
		if name == "" {
			continue
		}
		s, err := taskstate.Parse(strings.ToLower(name))
		if err != nil {
			return q, apierr.Failed("Invalid desired-state filter: '%s'", name)
		}
		q.desired = append(q.desired, s)
	}
	return q, nil
}

// narrowByName: the names of tasks begin with that of their service, which
// has no dots.
func (q *taskQuery) narrowByName() {
	for _, name := range q.names {
		q.narrow = true
		service, _, whole := strings.Cut(name, ".")
		if whole {
			if s := q.view.ServiceByName(service); s != nil {
				q.services = append(q.services, s.ID)
			}
			continue
		}
		for s := range q.view.Services() {
			if strings.HasPrefix(s.Spec.Name, service) {
				q.services = append(q.services, s.ID)
			}
		}
	}
}

// tasks yields candidates from the narrowest index that the query allows.
func (q taskQuery) tasks() iter.Seq[*state.Task] {
	switch {
	case q.narrow:
		return concat(q.services, q.view.TasksOfService)
	case len(q.nodes) > 0:
		return concat(q.nodes, q.view.TasksOfNode)
	}
	return byPrefixes(q.ids, q.view.TasksByPrefix)
}

func concat(ids []string, tasks func(string) iter.Seq[*state.Task]) iter.Seq[*state.Task] {
	slices.Sort(ids)
	return func(yield func(*state.Task) bool) {
		for _, id := range slices.Compact(ids) {
			for t := range tasks(id) {
				if !yield(t) {
					return
				}
			}
		}
	}
}

func (q *taskQuery) matches(t *state.Task) bool {
	if len(q.desired) > 0 && !slices.Contains(q.desired, t.Desired) ||
		len(q.nodes) > 0 && !slices.Contains(q.nodes, t.NodeID) ||
		!matchesPrefix(q.ids, t.ID) {
		return false
	}
	if len(q.names) > 0 && !matchesPrefix(q.names, TaskName(q.view, t)) {
		return false
	}
	return len(q.labels) == 0 || matchesLabels(q.labels, q.serviceLabels(t))
}

// serviceLabels: label filters on tasks mean the labels of the service.
func (q taskQuery) serviceLabels(t *state.Task) map[string]string {
	if s := q.view.Service(t.ServiceID); s != nil {
		return s.Spec.Labels
	}
	if r := q.view.Revision(t.ServiceID, t.Revision); r != nil {
		return r.Spec.Labels
	}
	return nil
}
