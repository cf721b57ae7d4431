package problem

import (
	"cmp"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/notify"
)

// Report is the result of one round. It is immutable.
type Report struct {
	Items []Item
	// Unresolved has the IDs of all problems whose repair has not been observed, also of those that are not listed yet.
	// The value is false if it is only evidence that is missing.
	Unresolved map[string]bool
	// IsForOthers means that another manager sends the messages about new problems.
	IsForOthers bool
}

// Item is a problem or a notice, with what notifications need to know of it.
type Item struct {
	api.Problem
	// MessageAt is the earliest time for a notification.
	MessageAt time.Time
	// Variant changes when it has a new cause, or outlasts an update; "": unknown.
	Variant string
	// IsOccurrence means that it has happened once, at StartedAt, and may happen again.
	IsOccurrence bool
	// IsNotice means that it has no end. It is not listed.
	IsNotice bool
}

// Problems returns the items that are listed. r may be nil.
func (r *Report) Problems() (problems []api.Problem) {
	if r == nil {
		return nil
	}
	for _, item := range r.Items {
		if !item.IsNotice {
			problems = append(problems, item.Problem)
		}
	}
	return problems
}

func (r *Report) sort() {
	slices.SortFunc(r.Items, func(a, b Item) int { return compare(a.Problem, b.Problem) })
}

// compare puts critical problems first, and among equals those of the cluster and its nodes, which often cause the rest.
func compare(a, b api.Problem) int {
	rank := func(p api.Problem) (rank int) {
		if p.Severity != notify.Critical {
			rank += 2
		}
		if !p.IsFault() {
			rank += 2
		}
		if !isShared(p) {
			rank++
		}
		return rank
	}
	return cmp.Or(rank(a)-rank(b), a.StartedAt.Compare(b.StartedAt), cmp.Compare(a.ID, b.ID))
}

// List returns the problems that the holder of rights may see, the most serious first. nil rights are unrestricted.
func (m *Monitor) List(rights *access.Rights) []api.Problem {
	list := []api.Problem{}
	isListed := map[string]bool{}
	for _, p := range slices.Concat(m.quorum.Load().Problems(), m.clusterProblems()) {
		if shown, isVisible := show(p, rights); isVisible && !isListed[p.ID] {
			isListed[p.ID] = true
			list = append(list, shown)
		}
	}
	slices.SortFunc(list, compare)
	return list
}

func (m *Monitor) clusterProblems() (problems []api.Problem) {
	if report := m.Report(); report != nil {
		return report.Problems()
	}
	v := m.config.Store.View()
	for stored := range v.Problems() {
		problems = append(problems, stored.Problem)
	}
	return problems
}

// isShared reports whether a problem affects every stack.
func isShared(p api.Problem) bool {
	return p.Object.Type == api.ObjectCluster || p.Object.Type == api.ObjectNode
}

// show applies a caller's rights to a problem.
func show(p api.Problem, rights *access.Rights) (_ api.Problem, isVisible bool) {
	switch {
	case rights == nil || rights.Unrestricted():
		return p, true
	case p.Object.Type == api.ObjectDestination, p.Kind == notify.AccessUnconfirmed: // only admins may read about servers and credentials
		p.Cause = ""
	case isShared(p) && !rights.Covers(""): // its cause may name other stacks
		p.Cause = ""
		return p, true
	}
	return p, rights.Covers(p.Stack)
}
