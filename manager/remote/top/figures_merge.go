package top

import (
	"cmp"
	"time"

	"shoal/api/usage"
	"shoal/raftstore/state"
)

// merger adds up the archives of nodes.
type merger struct {
	view      *state.View
	selection usage.Selection

	steps    []step
	services map[string]usage.ServiceSums // by ID
	routes   map[usage.RouteKey]*usage.RouteSums
	nodes    map[string]usage.StepSums // by ID, for the whole range
	warnings []string
}

type step struct {
	tasks    usage.TaskFigures
	requests usage.RequestSums
	host     usage.HostSums
	// A node that has tasks or requests at other times was not measuring, so that a sum of zero means nothing.
	mayLackTasks, mayLackRequests bool
}

func newMerger(v *state.View, selection usage.Selection) *merger {
	return &merger{
		view: v, selection: selection, steps: make([]step, selection.Steps()),
		services: map[string]usage.ServiceSums{}, routes: map[usage.RouteKey]*usage.RouteSums{}, nodes: map[string]usage.StepSums{},
	}
}

func (m *merger) startOf(step int) time.Time {
	return m.selection.Since.Add(time.Duration(step) * m.selection.Step)
}

func (m *merger) add(node *state.Node, a usage.Archive) {
	m.addSteps(node, a)
	m.warnings = append(m.warnings, warningsOf(m.view, node, a.Warnings)...)
	for id, sums := range a.Services {
		total := m.services[id]
		total.Add(sums)
		m.services[id] = total
	}
	for _, sums := range a.Routes {
		total := cmp.Or(m.routes[sums.RouteKey], &usage.RouteSums{})
		total.Add(sums.RequestSums)
		total.Failing = usage.JoinPeriods(append(total.Failing, sums.Failing...))
		m.routes[sums.RouteKey] = total
	}
}

func (m *merger) addSteps(node *state.Node, a usage.Archive) {
	var total usage.StepSums
	for i, sums := range a.Steps[:min(len(a.Steps), len(m.steps))] {
		total.Host.Add(sums.Host)
		total.Tasks.Add(sums.Tasks)
		s := &m.steps[i]
		s.host.Add(sums.Host)
		s.requests.Add(sums.Requests)
		if sums.Host.Count > 0 {
			addTasks(&s.tasks, sums)
		} else if node.CreatedAt.Before(m.startOf(i)) {
			s.mayLackTasks = s.mayLackTasks || len(a.Services) > 0
			s.mayLackRequests = s.mayLackRequests || len(a.Routes) > 0
		}
	}
	m.nodes[node.ID] = total
}

// addTasks adds the means of one node, over the time in which it was measuring.
func addTasks(total *usage.TaskFigures, sums usage.StepSums) {
	peak := sums.Tasks.Peak()
	total.Replicas += float64(sums.Tasks.Count) / float64(sums.Host.Count)
	total.Mean.Add(sums.Tasks.Per(sums.Host.Count))
	total.Peak.NanoCPUs = max(total.Peak.NanoCPUs, peak.NanoCPUs)
	total.Peak.MemoryBytes = max(total.Peak.MemoryBytes, peak.MemoryBytes)
}

func (m *merger) points(withHost bool) []usage.Point {
	points := make([]usage.Point, len(m.steps))
	for i, s := range m.steps {
		p := usage.Point{Time: m.startOf(i)}
		wasMeasured := s.host.Count > 0
		if s.tasks.Replicas > 0 || wasMeasured && !s.mayLackTasks {
			p.Tasks = &s.tasks
		}
		if s.requests.Count > 0 || wasMeasured && !s.mayLackRequests {
			p.Requests = new(s.requests.Figures(min(m.selection.Step, m.selection.Until.Sub(p.Time))))
		}
		if withHost {
			p.Host = s.host.Figures()
		}
		points[i] = p
	}
	return points
}
