package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"shoal/cli/internal/gap"
)

// recordVariable records one that the value at p uses.
func (r *reader) recordVariable(n *yaml.Node, p path, name string, isOptional bool) {
	if name == projectName {
		return
	}
	at := r.source.place
	at.line = n.Line
	v := gap.Variable{Name: name, Place: finding{place: at, path: p}.String(), Optional: isOptional || r.source.extended}
	if v.Text, v.IsSet = r.env[name]; !v.IsSet {
		_, rest, _ := strings.Cut(strings.ReplaceAll(n.Value, ":-", "-"), "${"+name+"-")
		v.Text, _, _ = strings.Cut(rest, "}")
	}
	switch parts := p.parts(); {
	case parts[0] == "services" && len(parts) > 2:
		v.Service = parts[1]
		v.Key = parts[2]
		v.Entry = parts[len(parts)-1]
	case parts[0] == "name", strings.HasPrefix(parts[0], "x-") && parts[0] != "x-route-options":
		return // an anchor is read again where it is used
	case len(parts) > 1:
		v.Key = parts[0]
		v.Entry = parts[1]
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
		if v.Service == "" && v.Key == "secrets" {
			v.Entry = c.named(v.Entry, c.secret(v.Entry))
		}
		if v.Service == "" && v.Key == "configs" {
			v.Entry = c.named(v.Entry, c.config(v.Entry))
		}
		if v.Service != "" {
			v.Service = c.scope(v.Service, "")
		}
		list.Variables = append(list.Variables, v)
	}
	for key, s := range c.p.Services {
		if len(s.EnvFiles) > 0 {
			list.ReadEnvFiles = append(list.ReadEnvFiles, c.scope(key, ""))
		}
	}
	for key := range c.p.DisabledServices {
		list.Disabled = append(list.Disabled, c.scope(key, ""))
	}
	return list
}
