// Package quota implements `shoal quota`.
package quota

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/quotaspec"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/option"
)

// Command returns `shoal quota`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "quota", Short: "Manage quotas and default resources of stacks",
		Commands: []*command.Command{set(s), list(s), {
			Name: "rm", Aliases: []string{"remove"}, Operands: "NAME [NAME...]", Short: "Remove quotas", Min: 1, Max: -1,
			Run: s.ForEach((*client.Client).RemoveQuota),
		}},
	}
}

const setHelp = `Changes only the values that are given; 0 removes one. All quotas that cover a stack apply, and the smallest default wins.
A request that would exceed a quota is refused as a whole. Rollbacks and replacements can exceed it, and nothing that runs is stopped.
Defaults apply to new services, and to others when their tasks are next updated.`

// setOptions holds what the flags change in a quota.
type setOptions struct {
	flags  *command.Flags
	edits  []func(*quotaspec.Spec)
	stacks *[]string
}

func (o *setOptions) amount(name, kind, usage string, parse func(string) (int64, error), field func(*quotaspec.Spec) *int64) {
	o.flags.Func(func(text string) error {
		var n int64
		var err error
		if text != "0" {
			n, err = parse(text)
		}
		o.edits = append(o.edits, func(spec *quotaspec.Spec) { *field(spec) = n })
		return err
	}, kind, name, usage)
}

func parseCPUs(text string) (int64, error) {
	const maxCPUs = 1e9
	cpus, errFloat := strconv.ParseFloat(text, 64)
	n, err := opts.ParseCPUs(text)
	if errFloat != nil || err != nil || n <= 0 || cpus > maxCPUs {
		return 0, errors.New(`must be a number of CPUs such as "0.5" or "10"`)
	}
	return n, nil
}

func parseTasks(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, errors.New("must be an integer of 0 or more")
	}
	return n, nil
}

func set(s *command.Shell) *command.Command {
	o := &setOptions{flags: &command.Flags{}}
	o.stacks = command.AddList(o.flags, "stack", "Cover the stacks whose name matches a pattern with * and ?")
	o.flags.Find("stack").Def("the whole cluster")
	o.amount("cpu", "decimal", "Limit of CPU reservations", parseCPUs, func(q *quotaspec.Spec) *int64 { return &q.Limits.NanoCPUs })
	o.amount("memory", "bytes", "Limit of memory limits", option.VolumeSize, func(q *quotaspec.Spec) *int64 { return &q.Limits.MemoryBytes })
	o.amount("tasks", "uint", "Limit of desired tasks", parseTasks, func(q *quotaspec.Spec) *int64 { return &q.Limits.Tasks })
	o.amount("storage", "bytes", "Limit of claim sizes, including the trash", option.VolumeSize,
		func(q *quotaspec.Spec) *int64 { return &q.Limits.StorageBytes })
	o.amount("default-limit-memory", "bytes", "Memory limit of a container that has none", option.VolumeSize,
		func(q *quotaspec.Spec) *int64 { return &q.Defaults.LimitMemory })
	o.amount("default-reserve-memory", "bytes", "Memory reservation of a task that has none", option.VolumeSize,
		func(q *quotaspec.Spec) *int64 { return &q.Defaults.ReserveMemory })
	o.amount("default-reserve-cpu", "decimal", "CPU reservation of a task that has none", parseCPUs,
		func(q *quotaspec.Spec) *int64 { return &q.Defaults.ReserveNanoCPUs })
	return &command.Command{
		Name: "set", Operands: "[OPTIONS] NAME", Short: "Create or change a quota", Long: setHelp, Flags: o.flags, Min: 1, Max: 1,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error { return o.run(ctx, s, api, args[0]) }),
	}
}

func (o *setOptions) run(ctx context.Context, s *command.Shell, api *client.Client, name string) error {
	existing, err := api.ListQuotas(ctx)
	if err != nil {
		return err
	}
	spec := quotaspec.Spec{Name: name}
	if i := slices.IndexFunc(existing, func(q quotaspec.Status) bool { return q.Name == name }); i >= 0 {
		spec = existing[i].Spec
	}
	if len(*o.stacks) > 0 {
		spec.Stacks = *o.stacks
	}
	for _, edit := range o.edits {
		edit(&spec)
	}
	status, err := api.PutQuota(ctx, spec)
	if err != nil {
		return err
	}
	s.Warn(status.Warnings)
	if spec.Defaults.LimitMemory > 0 {
		s.Warn(limitWarnings(ctx, api, spec))
	}
	fmt.Fprintln(s.Out, name)
	return nil
}

func limitWarnings(ctx context.Context, api *client.Client, q quotaspec.Spec) []string {
	services, errServices := api.ServiceList(ctx, swarm.ServiceListOptions{})
	usages, errUsage := api.ServiceUsage(ctx)
	if err := cmp.Or(errServices, errUsage); err != nil {
		return []string{"cannot compare the default memory limit with what services use: " + err.Error()}
	}
	return aboveDefaultLimit(q, services, usages)
}

// aboveDefaultLimit names the services whose tasks would be killed with the default memory limit.
func aboveDefaultLimit(q quotaspec.Spec, services []swarm.Service, usages []usage.ServiceUsage) (warnings []string) {
	used := map[string]int64{}
	for _, u := range usages {
		for _, t := range u.Tasks {
			if t.Used != nil {
				used[u.ID] = max(used[u.ID], t.Used.MemoryBytes)
			}
		}
	}
	for _, s := range services {
		resources := cmp.Or(s.Spec.TaskTemplate.Resources, &swarm.ResourceRequirements{})
		hasOwnLimit := cmp.Or(resources.Limits, &swarm.Limit{}).MemoryBytes > 0
		limit := max(q.Defaults.LimitMemory, cmp.Or(resources.Reservations, &swarm.Resources{}).MemoryBytes)
		if q.Covers(s.Spec.Labels[stackspec.Label]) && !hasOwnLimit && used[s.ID] > limit {
			warnings = append(warnings, fmt.Sprintf("service %s uses %s of memory, and gets the limit %s at its next update: give it its own limit first",
				s.Spec.Name, quotaspec.Memory.Format(used[s.ID]), quotaspec.Memory.Format(limit)))
		}
	}
	return warnings
}

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List quotas and their usage", Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			quotas, err := api.ListQuotas(ctx)
			if err != nil {
				return err
			}
			s.Report(quotas)
			for _, q := range quotas {
				s.Warn(q.Warnings)
			}
			return format.Write(s.Out, format.Quotas(), l.Format, l.Quiet, format.QuotaRows(quotas))
		}),
	}
}
