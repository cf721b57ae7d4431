package compose

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// asked is what a user can ask of a service: without what managers and clients
// fill in.
func asked(s stackspec.Service) stackspec.Service {
	s.RegistryAuth = ""
	s.TaskTemplate.Runtime, s.TaskTemplate.ForceUpdate = "", 0
	if p := s.TaskTemplate.Placement; p != nil {
		c := *p
		c.Platforms = nil // those of the image
		s.TaskTemplate.Placement = &c
	}
	if c := s.TaskTemplate.ContainerSpec; c != nil {
		spec := *c
		spec.Secrets, spec.Configs = slices.Clone(c.Secrets), slices.Clone(c.Configs)
		for i, r := range spec.Secrets {
			spec.Secrets[i] = &swarm.SecretReference{SecretName: r.SecretName, File: r.File}
		}
		for i, r := range spec.Configs {
			spec.Configs[i] = &swarm.ConfigReference{ConfigName: r.ConfigName, File: r.File, Runtime: r.Runtime}
		}
		s.TaskTemplate.ContainerSpec = &spec
	}
	return s
}

// generic is a value as the API would send it, without what is empty.
func generic(v any) any {
	raw, err := json.Marshal(v)
	var out any
	if err == nil {
		err = json.Unmarshal(raw, &out)
	}
	if err != nil {
		return err.Error() // differs from all that can be sent
	}
	return prune(out)
}

func prune(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for k, e := range v {
			pruned := prune(e)
			switch {
			case pruned != nil:
				v[k] = pruned
			case e == nil || !slices.Contains([]string{"Global", "GlobalJob", "Replicated", "ReplicatedJob"}, k):
				delete(v, k) // of modes, the name says all
			}
		}
		if len(v) == 0 {
			return nil
		}
	case []any:
		if len(v) == 0 {
			return nil
		}
		for i := range v {
			v[i] = prune(v[i])
		}
	case string:
		if v == "" {
			return nil
		}
	case bool:
		if !v {
			return nil
		}
	}
	return v
}

// differingFields returns the paths below at in which two results of [Generic] differ.
func differingFields(a, b any, at string) (fields []string) {
	m, one := a.(map[string]any)
	n, other := b.(map[string]any)
	if mappings := one && other || one && b == nil || other && a == nil; !mappings {
		if !reflect.DeepEqual(a, b) {
			return []string{strings.TrimPrefix(at, ".")}
		}
		return nil
	}
	all := map[string]any{}
	maps.Copy(all, m) // either may be nil
	maps.Copy(all, n)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		fields = append(fields, differingFields(m[key], n[key], at+"."+key)...)
	}
	return fields
}
