package compose

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/compose/internal/writer"
)

// Write writes a stack as one compose file, which Load makes the same stack of.
// Values of secrets are not written, nor those of configs that spec has without:
// the file names them, and the cluster has to have them. lost tells what a compose
// file has no words for.
func Write(ctx context.Context, to io.Writer, stack string, spec stackspec.Spec) (lost []string, err error) {
	spec.Services = slices.Clone(spec.Services)
	var shipped []string
	for i, s := range spec.Services {
		if spec.Services[i] = stackspec.WithoutBinds(s, func(b runspec.Bind) bool { return b.Archive != "" }); spec.Services[i].Run != s.Run {
			shipped = append(shipped, "service "+s.Name+": the content of shipped bind mounts")
		}
	}
	file, err := writer.Marshal(stack, spec)
	if err != nil {
		return nil, err
	}
	if lost, err = compare(ctx, file, stack, spec); err != nil {
		return nil, err
	}
	_, err = to.Write(file)
	return append(lost, shipped...), err
}

// compare reads the file again, and tells which services it does not bring back.
func compare(ctx context.Context, file []byte, stack string, spec stackspec.Spec) (lost []string, err error) {
	p, err := Load(ctx, Options{Files: []string{"-"}, Stdin: bytes.NewReader(file), Stack: stack, Dir: "/", EnvFiles: []string{}})
	if err != nil {
		return nil, fmt.Errorf("the stack cannot be written as a compose file: %w", err)
	}
	for _, s := range spec.Services {
		i := slices.IndexFunc(p.Spec.Services, func(o stackspec.Service) bool { return o.Name == s.Name })
		if i < 0 {
			lost = append(lost, "service "+s.Name)
			continue
		}
		for _, field := range differing(generic(asked(s)), generic(p.Spec.Services[i]), "") {
			lost = append(lost, "service "+s.Name+": "+field)
		}
	}
	return lost, nil
}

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

func differing(a, b any, at string) (fields []string) {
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
		fields = append(fields, differing(m[key], n[key], at+"."+key)...)
	}
	return fields
}
