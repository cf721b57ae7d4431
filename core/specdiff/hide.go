package specdiff

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/sensitive"
	"shoal/internal/text/redact"
)

// hidden stands for what is not shown.
const hidden = sensitive.Hidden

// Specs hides the sensitive fields of two versions of a stack, and marks those that have changed.
func (m Masker) Specs(from, to stackspec.Spec) (_, _ stackspec.Spec) {
	if m.ShowsValues {
		return from, to
	}
	to.Services = hideChanges(from.Services, to.Services, func(s stackspec.Service) string { return s.Name })
	to.CloneJobs = hideChanges(from.CloneJobs, to.CloneJobs, func(s stackspec.Service) string { return s.Name })
	to.Networks = hideChanges(from.Networks, to.Networks, func(n network.CreateRequest) string { return n.Name })
	to.Secrets = hideChanges(from.Secrets, to.Secrets, func(s swarm.SecretSpec) string { return s.Name })
	to.Configs = hideChanges(from.Configs, to.Configs, func(c swarm.ConfigSpec) string { return c.Name })
	to.Claims = hideChanges(from.Claims, to.Claims, func(c volumespec.Claim) string { return c.Name })
	return sensitive.Hide(from), to
}

// Plan is [Masker.Specs] for the services of a plan.
func (m Masker) Plan(p stackspec.Plan) stackspec.Plan {
	if m.ShowsValues {
		return p
	}
	p.Actions = slices.Clone(p.Actions)
	for i := range p.Actions {
		a := &p.Actions[i]
		a.Old, a.New = sensitive.HideChange(a.Old, a.New)
	}
	return p
}

func (m Masker) hooks(from, to []appspec.Hook) (_, _ []appspec.Hook) {
	if m.ShowsValues {
		return from, to
	}
	return sensitive.Hide(from), hideChanges(from, to, func(h appspec.Hook) string { return h.Service.Name })
}

// hideChanges returns the objects of to, each compared with its namesake in from.
func hideChanges[T any](from, to []T, name func(T) string) (shown []T) {
	earlier := map[string]T{}
	for _, object := range from {
		earlier[name(object)] = object
	}
	for _, object := range to {
		shown = append(shown, sensitive.Apply(object, sensitive.ComparedWith(earlier[name(object)], sensitive.Changed)))
	}
	return shown
}

// sensitiveChartValues returns a test for the values of a chart, which have no fixed fields. A value is sensitive
// if it has become part of a sensitive field, or if its key would make the chart's renderer treat it so.
func (m Masker) sensitiveChartValues(contents ...appspec.Content) func(Line) bool {
	const minBytes = 4 // a shorter value is part of too many
	var fields []string
	if !m.ShowsValues {
		fields = sensitive.Values(contents)
	}
	isInField := func(value string) bool {
		return len(value) >= minBytes && slices.ContainsFunc(fields, func(field string) bool { return strings.Contains(field, value) })
	}
	return func(l Line) bool {
		key := l.Path[strings.LastIndexByte(l.Path, '.')+1:]
		return redact.MayBeSecret(key) || isInField(l.Value) || slices.ContainsFunc(l.words, isInField)
	}
}
