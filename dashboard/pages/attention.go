package pages

import (
	"context"

	"shoal/api"
)

// maxAttention limits the problems on one page.
const maxAttention = 20

// problemList is the cluster's list of problems, or the part of it that a page shows.
type problemList struct {
	Items []api.Problem
	// Error is why the list is unknown.
	Error string
}

// loadProblems does not fail a page, which is still useful without them.
func loadProblems(ctx context.Context, r request) problemList {
	items, err := r.Client.Problems(ctx)
	if err != nil {
		return problemList{Error: PlainMessage(err.Error())}
	}
	return problemList{Items: items}
}

// Shown returns the most serious ones.
func (l problemList) Shown() []api.Problem { return first(l.Items, maxAttention) }

func (l problemList) matching(matches func(api.Problem) bool) problemList {
	var matched problemList
	for _, p := range l.Items {
		if matches(p) {
			matched.Items = append(matched.Items, p)
		}
	}
	return matched
}

func (l problemList) ofObject(id string) problemList {
	return l.matching(func(p api.Problem) bool { return p.Object.ID == id })
}

func (l problemList) ofStack(name string) problemList {
	return l.matching(func(p api.Problem) bool { return p.Stack == name })
}

// Worst returns the most serious fault, or nil.
func (l problemList) Worst() *api.Problem {
	if len(l.Items) == 0 || !l.Items[0].IsFault() {
		return nil
	}
	return &l.Items[0]
}

// problemURL returns the page of a problem's object, or "" if it has none.
func problemURL(p api.Problem) string {
	switch p.Object.Type { //nolint:exhaustive // the others have no page
	case api.ObjectNode:
		return objectPath("nodes", p.Object.ID)
	case api.ObjectService:
		return objectPath("services", p.Object.Name)
	case api.ObjectRoute:
		return objectPath("services", p.Object.ID)
	case api.ObjectVolume:
		return objectPath("volumes", p.Object.ID)
	case api.ObjectStack:
		return objectPath("stacks", p.Object.Name)
	}
	return ""
}
