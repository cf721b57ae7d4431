package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"shoal/cli/load/problem"
)

// recordIncomplete precedes the parsing of a file for interpolation.
func (in *input) recordIncomplete(file string, f envFile, lookup envLookup) {
	incomplete := f.Incomplete(in.withGaps(lookup))
	if in.incomplete == nil {
		in.incomplete = map[string]string{}
	}
	replacing := types.Mapping{}
	_ = f.ParseLiteral(replacing) // the caller reports an error
	for name := range replacing {
		delete(in.incomplete, name)
	}
	for _, name := range incomplete {
		in.incomplete[name] = file
	}
}

// withGaps returns a lookup for File.Incomplete.
func (in *input) withGaps(lookup envLookup) envLookup {
	return func(name string) (string, bool) {
		if in.incomplete[name] != "" {
			return missingVariable, true
		}
		return lookup(name)
	}
}

// recordVariable records one that the value at p uses.
func (r *reader) recordVariable(n *yaml.Node, p path, name string, isOptional bool) {
	if name == projectName {
		return
	}
	at := r.source.place
	at.line = n.Line
	v := problem.VariableGap{Name: name, Place: finding{place: at, path: p}.String(), Optional: isOptional || r.source.extended}
	if v.Text, v.IsSet = r.env[name]; !v.IsSet {
		_, rest, _ := strings.Cut(strings.ReplaceAll(n.Value, ":-", "-"), "${"+name+"-")
		v.Text, _, _ = strings.Cut(rest, "}")
	}
	switch parts := p.parts(); {
	case isWorkloadSection(parts[0]) && len(parts) > 2:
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

// recordMount records a bind mount of a service unless its path is written in full.
func (c *converter) recordMount(p path, v types.ServiceVolumeConfig, isShipped, isCreated bool, unshipped error) {
	if !c.origin.relative[v.Source] && c.origin.writes(v.Source) {
		return
	}
	m := problem.MountGap{
		Place: finding{place: c.origin.findText(p, v.Target), path: p}.String(), Service: c.scope(c.mainOf(p.parts()[1]), ""),
		Source: v.Source, Target: v.Target, ReadOnly: v.ReadOnly, Created: isCreated || c.createsExplicitly(p, v), Unshipped: unshipped,
	}
	if isShipped {
		c.report.gaps.Shipped = append(c.report.gaps.Shipped, m)
	} else {
		c.report.gaps.Mounts = append(c.report.gaps.Mounts, m)
	}
}

// incomplete adds the variables for interpolation that the enabled services use to those of their env files.
func (c *converter) incomplete() []incompleteVariable {
	var used []string
	for _, v := range c.report.gaps.Variables {
		if _, isDisabled := c.p.DisabledServices[v.Service]; !isDisabled && v.Key != "build" {
			used = append(used, v.Name)
		}
	}
	for _, s := range c.p.Services {
		for name, value := range s.Environment {
			if isPassedOn := value == nil || *value == c.in.env[name]; isPassedOn {
				used = append(used, name)
			}
		}
	}
	found := c.report.incomplete
	for _, name := range slices.Sorted(slices.Values(used)) {
		if file := c.in.incomplete[name]; file != "" {
			found = append(found, incompleteVariable{file: file, name: name})
		}
	}
	return found
}

// gaps gives services their names in the cluster.
func (c *converter) gaps() problem.Gaps {
	list := problem.Gaps{Mounts: c.report.gaps.Mounts, Shipped: c.report.gaps.Shipped}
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
