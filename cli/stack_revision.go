package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/cli/format"
)

func (s *shell) stackRevisions(ctx context.Context, name string) (all []stackspec.Revision, err error) {
	if err := checkStack(name); err != nil {
		return nil, err
	}
	if err := s.getJSON(ctx, stackPath(name, "revisions"), &all); err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("stack %s has no revisions because it was not deployed with 'shoal stack deploy'; use 'shoal stack export %s' to see its current state", name, name)
	}
	return all, nil
}

func (s *shell) stackHistory() *command {
	var (
		form  string
		quiet bool
		f     = &flags{}
	)
	f.add((*templateValue)(&form), "string", "format", "Print with TEMPLATE (Go template), \"table TEMPLATE\" or \"json\"")
	f.toggle(&quiet, "quiet,q", "Only display revision numbers")
	return &command{
		name: "history", operands: "[OPTIONS] STACK", short: "List the revisions of a stack",
		long: "Each deployment that changes the stack creates a revision. The last 25 are kept.\n" +
			"See also: shoal stack diff, shoal stack rollback --to, shoal stack get --revision.",
		flags: f, min: 1, max: 1, completes: "stack",
		run: func(ctx context.Context, args []string) error {
			all, err := s.stackRevisions(ctx, args[0])
			if err != nil {
				return err
			}
			return format.Write(s.out, format.StackRevisions(), form, quiet, format.StackRevisionRows(all, time.Now()))
		},
	}
}

func (s *shell) stackDiff() *command {
	var (
		c composeFlags
		f = &flags{}
	)
	c.add(f)
	return &command{
		name: "diff", operands: "[OPTIONS] STACK [REVISION [REVISION]]", short: "Compare stack revisions, or a running stack with compose files",
		long: "Compares the current revision with the previous one, with the revision given, or with --compose-file.\n" +
			"Removed lines start with '-' and added lines with '+'. Values that look like secrets are redacted.\n" +
			"See also: shoal stack history, shoal stack plan.",
		flags: f, min: 1, max: 3, completes: "stack",
		run: func(ctx context.Context, args []string) error {
			if len(f.given()) > 0 {
				if len(args) > 1 {
					return errors.New("--compose-file cannot be combined with revision numbers")
				}
				return s.diffFiles(ctx, &c, args[0])
			}
			numbers, err := revisionNumbers(args[1:])
			if err != nil {
				return err
			}
			all, err := s.stackRevisions(ctx, args[0])
			if err != nil {
				return err
			}
			from, to, err := pickStackRevisions(args[0], all, numbers)
			if err != nil {
				return err
			}
			for _, r := range []*stackspec.Revision{&from, &to} {
				if err := s.fillConfigs(ctx, &r.Spec); err != nil {
					return err
				}
			}
			return format.WriteStackDiff(s.out, fmt.Sprintf("stack %s: revision %d to %d", args[0], from.Number, to.Number), from.Spec, to.Spec)
		},
	}
}

// fillConfigs gets the contents of a revision's configs, which are stored once
// and not with each revision.
func (s *shell) fillConfigs(ctx context.Context, spec *stackspec.Spec) error {
	api, err := s.connect()
	if err != nil {
		return err
	}
	ids := map[string]string{}
	for _, service := range spec.Services {
		if c := service.TaskTemplate.ContainerSpec; c != nil {
			for _, ref := range c.Configs {
				ids[ref.ConfigName] = ref.ConfigID
			}
		}
	}
	for i := range spec.Configs {
		c := &spec.Configs[i]
		if c.Data != nil {
			continue
		}
		found, _, err := api.ConfigInspectWithRaw(ctx, cmp.Or(ids[c.Name], c.Name))
		if errdefs.IsNotFound(err) {
			continue // removed by hand, with all its versions
		}
		if err != nil {
			return err
		}
		c.Data = found.Spec.Data
	}
	return nil
}

// pickStackRevisions finds the two that are to be compared.
func pickStackRevisions(name string, all []stackspec.Revision, numbers []uint64) (from, to stackspec.Revision, err error) {
	current := 0
	for i, r := range all {
		if r.Current {
			current = i
		}
	}
	to = all[current]
	switch {
	case len(numbers) == 0 && current+1 == len(all):
		return from, to, fmt.Errorf("stack %s has no revision before %d", name, to.Number)
	case len(numbers) == 0:
		return all[current+1], to, nil
	case len(numbers) == 2:
		if to, err = findStackRevision(name, all, numbers[1]); err != nil {
			return from, to, err
		}
	}
	from, err = findStackRevision(name, all, numbers[0])
	return from, to, err
}

func findStackRevision(name string, all []stackspec.Revision, n uint64) (stackspec.Revision, error) {
	kept := make([]string, 0, len(all))
	for _, r := range all {
		if r.Number == n {
			return r, nil
		}
		kept = append(kept, fmt.Sprint(r.Number))
	}
	return stackspec.Revision{}, fmt.Errorf("revision %d of stack %s not found; available revisions: %s", n, name, strings.Join(kept, ", "))
}

func (s *shell) stackRollback() *command {
	var (
		w  waitFlags
		to count
		f  = &flags{}
	)
	f.add(&to, "uint", "to", `Revision to roll back to (see "shoal stack history")`).def("previous revision")
	w.add(f)
	return &command{
		name: "rollback", operands: "[OPTIONS] STACK", short: "Roll back a stack to an earlier revision",
		long:  "Restores services, networks, secrets and configs as one change.\nWaits until the services have converged, unless --detach is given." + exitCodes,
		flags: f, min: 1, max: 1, completes: "stack",
		run: func(ctx context.Context, args []string) error {
			if err := checkStack(args[0]); err != nil {
				return err
			}
			what := "rollback"
			if f.changed("to") {
				if to == 0 {
					return badFlag("to", "0", "must be a positive integer")
				}
				what = fmt.Sprintf("rollback?to=%d", to)
			}
			var plan stackspec.Plan
			began := time.Now()
			if err := s.postJSON(ctx, stackPath(args[0], what), struct{}{}, &plan); err != nil {
				return err
			}
			s.warn(plan.Warnings)
			if !plan.Changed {
				return s.unchanged(ctx, w, args[0])
			}
			format.WriteDone(s.out, plan)
			w.rollback = true
			return s.waitStack(ctx, w, args[0], plan.Revision, began)
		},
	}
}
