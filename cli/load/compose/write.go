package compose

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/compose/writer"
)

// Write writes a stack as one compose file, which Load makes the same stack of.
// Values of secrets are not written, nor those of configs that spec has without:
// the file names them, and the cluster has to have them. lost tells what a compose
// file has no words for.
func Write(ctx context.Context, to io.Writer, stack string, spec stackspec.Spec) (lost []string, err error) {
	spec.Services = spec.AllServices()
	spec.CloneJobs = nil
	spec, shipped := withoutArchives(spec)
	file, err := writer.Marshal(stack, spec)
	if err != nil {
		return nil, err
	}
	if spec.Rehearse {
		file = append(file, "x-rehearse: true\n"...)
	}
	if lost, err = compare(ctx, file, stack, spec); err != nil {
		return nil, err
	}
	_, err = to.Write(file)
	return append(lost, shipped...), err
}

// withoutArchives returns a copy of spec whose shipped files are plain bind mounts, and what that leaves out.
func withoutArchives(spec stackspec.Spec) (stackspec.Spec, []string) {
	spec.Services = slices.Clone(spec.Services)
	var shipped []string
	for i, s := range spec.Services {
		s.ServiceSpec = stackspec.WithOriginalSources(s.ServiceSpec)
		if spec.Services[i] = stackspec.WithoutBinds(s, func(b runspec.Bind) bool { return b.Archive != "" }); spec.Services[i].Run != s.Run {
			shipped = append(shipped, "service "+s.Name+": the content of shipped bind mounts")
		}
	}
	return spec, shipped
}

// compare reads the file again, and tells which services it does not bring back.
func compare(ctx context.Context, file []byte, stack string, spec stackspec.Spec) (lost []string, err error) {
	p, err := Load(ctx, Options{
		Files: []string{"-"}, Stdin: bytes.NewReader(file), Stack: stack, Dir: "/", EnvFiles: []string{},
		HasCloneJobs: true, describesRunningStack: true,
	})
	if err != nil {
		return nil, fmt.Errorf("the stack cannot be written as a compose file: %w", err)
	}
	for _, s := range spec.Services {
		i := slices.IndexFunc(p.Spec.Services, func(o stackspec.Service) bool { return o.Name == s.Name })
		if i < 0 {
			lost = append(lost, "service "+s.Name)
			continue
		}
		if s.UpdateConfig == nil && !s.Strategy.IsZero() { // its key is in update_config, which then loads as the defaults
			p.Spec.Services[i].UpdateConfig = nil
		}
		for _, field := range differingFields(generic(asked(s)), generic(p.Spec.Services[i]), "") {
			lost = append(lost, "service "+s.Name+": "+field)
		}
	}
	return lost, nil
}
