package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"shoal/cli/internal/gap"
)

// recordUnset records a variable that the value at p uses, and that is not set.
func (r *reader) recordUnset(n *yaml.Node, p path, name string, isOptional bool) {
	if name == projectName {
		return
	}
	at := r.source.place
	at.line = n.Line
	v := gap.Variable{Name: name, Place: finding{place: at, path: p}.String(), Optional: isOptional || r.source.extended}
	switch parts := p.parts(); {
	case parts[0] == "services" && len(parts) > 2:
		v.Service = parts[1]
		v.Key = parts[2]
		v.Entry = parts[len(parts)-1]
	case parts[0] == "name", strings.HasPrefix(parts[0], "x-") && parts[0] != "x-route-options":
		return // an anchor is read again where it is used
	}
	if isListItem := strings.HasPrefix(v.Entry, "["); isListItem {
		v.Entry, _, _ = strings.Cut(n.Value, "=")
	}
	if r.source.extended {
		v.Service = ""
	}
	r.report.gaps.Variables = append(r.report.gaps.Variables, v)
}

// recordUnshipped records a bind mount of a service unless its path is written in full.
func (c *converter) recordUnshipped(p path, v types.ServiceVolumeConfig, isCreated bool, unshipped error) {
	if !c.origin.relative[v.Source] && c.origin.writes(v.Source) {
		return
	}
	c.report.gaps.Mounts = append(c.report.gaps.Mounts, gap.Mount{
		Place: finding{place: c.origin.findText(p, v.Target), path: p}.String(), Service: c.scope(c.mainOf(p.parts()[1]), ""),
		Source: v.Source, Target: v.Target, ReadOnly: v.ReadOnly, Created: isCreated || c.createsExplicitly(p, v), Unshipped: unshipped,
	})
}

// gaps gives services their names in the cluster.
func (c *converter) gaps() gap.List {
	list := gap.List{Mounts: c.report.gaps.Mounts}
	for _, v := range c.report.gaps.Variables {
		if _, isDisabled := c.p.DisabledServices[v.Service]; isDisabled {
			v.Optional = true // another may extend it
			v.Service = ""
		}
		if v.Service != "" {
			v.Service = c.scope(v.Service, "")
		}
		list.Variables = append(list.Variables, v)
	}
	return list
}
