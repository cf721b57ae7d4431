package tasklog

import (
	"slices"
	"strings"
	"time"
)

// The calls from a manager to a node.
const (
	SearchPath = "/rpc/logs/search"
	DeletePath = "/rpc/logs/delete"
)

// Search asks a node for lines. The manager has checked that its caller may read what the selectors match.
type Search struct {
	// Selectors are alternatives.
	Selectors []Selector
	// Revisions and Containers narrow the selection unless they are empty. The main container's name is "".
	Revisions  []uint64 `json:",omitempty"`
	Containers []string `json:",omitempty"`
	// So do a slot and the start of a task's ID.
	Slot       int    `json:",omitempty"`
	TaskPrefix string `json:",omitempty"`
	Filter
	// Removed means that the selectors also stand for tasks that the cluster no longer lists, which were created
	// after CreatedAt. The node then reports from when it has kept all logs.
	Removed   bool      `json:",omitempty"`
	CreatedAt time.Time `json:",omitzero"`
	// UntilNow ends the range at the node's present time, which the response states, so that a manager can follow from there.
	UntilNow bool `json:",omitempty"`
}

// Selector matches the sources that have all of its non-zero values. A run counts as a task of its service.
type Selector struct {
	TaskID         string    `json:",omitempty"`
	ServiceID      string    `json:",omitempty"`
	Service        string    `json:",omitempty"`
	Stack          string    `json:",omitempty"`
	StackCreatedAt time.Time `json:",omitzero"`
	// Runs includes the tasks of "shoal run", whose output can be a dump of a database.
	Runs bool `json:",omitempty"`
}

// Selects reports whether the search is about a source.
func (s Search) Selects(source *Source) bool {
	return s.SelectsService(source) && s.selectsContainer(source)
}

// SelectsService is Selects without regard to revisions and containers.
func (s Search) SelectsService(source *Source) bool {
	return slices.ContainsFunc(s.Selectors, func(selector Selector) bool { return selector.matches(source) })
}

func (s Search) selectsContainer(source *Source) bool {
	if len(s.Containers) > 0 && !slices.Contains(s.Containers, source.Container) {
		return false
	}
	isOfOtherSlot := s.Slot != 0 && (source.Slot != s.Slot || source.RunOfID != "")
	if isOfOtherSlot || !strings.HasPrefix(source.TaskID, s.TaskPrefix) {
		return false
	}
	if len(s.Revisions) == 0 {
		return true
	}
	if source.Revision == 0 { // only the manager knows it
		return slices.ContainsFunc(s.Selectors, func(selector Selector) bool { return selector.TaskID == source.TaskID })
	}
	return source.RunOfID == "" && slices.Contains(s.Revisions, source.Revision)
}

func (s Selector) matches(source *Source) bool {
	if s.TaskID != "" {
		return s.TaskID == source.TaskID
	}
	isRun := source.RunOfID != ""
	hasID := s.ServiceID == "" || s.ServiceID == source.ServiceID || s.ServiceID == source.RunOfID
	hasName := s.Service == "" || strings.EqualFold(s.Service, source.Service) || strings.EqualFold(s.Service, source.RunOf)
	hasStack := s.Stack == "" || s.Stack == source.Stack
	isSameStack := s.StackCreatedAt.IsZero() || s.StackCreatedAt.Equal(source.StackCreatedAt)
	return hasID && hasName && hasStack && isSameStack && (s.Runs || !isRun)
}

// Deletion asks a node to delete the saved logs of a stack, and not to save those of its remaining containers.
type Deletion struct {
	Stack string
	// StackCreatedAt spares the other stacks that had this name, unless it is zero.
	StackCreatedAt time.Time `json:",omitzero"`
}

// Selects reports whether a log is to be deleted.
func (d Deletion) Selects(source *Source) bool {
	return d.Stack != "" && Selector{Stack: d.Stack, StackCreatedAt: d.StackCreatedAt, Runs: true}.matches(source)
}

// Deleted is the response of DELETE /shoal/v1/logs, and that of a node.
type Deleted struct {
	// Found means that there were saved logs.
	Found bool `json:",omitempty"`
	// Warnings name the nodes that may still have logs.
	Warnings []string `json:",omitempty"`
}
