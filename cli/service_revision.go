package cli

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/cli/format"
)

// servicePath is a call that Docker's API does not have.
func servicePath(ref, what string) string {
	return "/shoal/v1/services/" + url.PathEscape(ref) + "/" + what
}

func (s *shell) serviceHistory() *command {
	var (
		form  string
		quiet bool
		f     = &flags{}
	)
	f.add((*templateValue)(&form), "string", "format", "Print with TEMPLATE (Go template), \"table TEMPLATE\" or \"json\"")
	f.toggle(&quiet, "quiet,q", "Only display revision numbers")
	return &command{
		name: "history", operands: "[OPTIONS] SERVICE", short: "List the revisions of a service",
		long: "Each change to a service's specification creates a revision. The last 10 are kept, plus any that still have tasks.\n" +
			"See also: shoal service diff, shoal service rollback --to.",
		flags: f, min: 1, max: 1, completes: "service",
		run: func(ctx context.Context, args []string) error {
			var h format.History
			if err := s.getJSON(ctx, servicePath(args[0], "revisions"), &h); err != nil {
				return err
			}
			return format.Write(s.out, format.RevisionTable(), form, quiet, format.RevisionRows(h, time.Now()))
		},
	}
}

func (s *shell) serviceDiff() *command {
	return &command{
		name: "diff", operands: "SERVICE [REVISION [REVISION]]", short: "Show what changed between two revisions of a service",
		long: "Compares the current revision with the previous one, or with the revision given.\n" +
			"Removed lines start with '-' and added lines with '+'. See also: shoal service history.",
		min: 1, max: 3, completes: "service",
		run: func(ctx context.Context, args []string) error {
			numbers, err := revisionNumbers(args[1:])
			if err != nil {
				return err
			}
			var h format.History
			if err := s.getJSON(ctx, servicePath(args[0], "revisions"), &h); err != nil {
				return err
			}
			from, to, err := pickRevisions(h, numbers)
			if err != nil {
				return err
			}
			return format.WriteDiff(s.out, h.Name, from, to)
		},
	}
}

func revisionNumbers(args []string) (numbers []uint64, err error) {
	for _, arg := range args {
		var n count
		if err := n.Set(arg); err != nil || n == 0 {
			return nil, fmt.Errorf("invalid revision %q: must be a positive integer", arg)
		}
		numbers = append(numbers, uint64(n))
	}
	return numbers, nil
}

// pickRevisions finds the two that are to be compared.
func pickRevisions(h format.History, numbers []uint64) (from, to format.Revision, err error) {
	kept := make([]string, 0, len(h.Revisions))
	current := -1
	for i, r := range h.Revisions {
		kept = append(kept, fmt.Sprint(r.Number))
		if r.Current {
			current = i
		}
	}
	find := func(n uint64) (format.Revision, error) {
		for _, r := range h.Revisions {
			if r.Number == n {
				return r, nil
			}
		}
		return format.Revision{}, fmt.Errorf("revision %d of service %s not found; available revisions: %s", n, h.Name, strings.Join(kept, ", "))
	}
	if current < 0 {
		return from, to, fmt.Errorf("service %s has no current revision", h.Name)
	}
	to = h.Revisions[current]
	switch {
	case len(numbers) == 0 && current+1 == len(h.Revisions):
		return from, to, fmt.Errorf("service %s has no revision before %d", h.Name, to.Number)
	case len(numbers) == 0:
		return h.Revisions[current+1], to, nil
	case len(numbers) == 2:
		if to, err = find(numbers[1]); err != nil {
			return from, to, err
		}
	}
	from, err = find(numbers[0])
	return from, to, err
}

const exitCodes = "\n\nExit codes: 0 converged, 1 rejected, paused or failed, 124 timed out, 125 bad flag, 130 interrupted (the operation continues)."

func (s *shell) serviceRollback() *command {
	var (
		w  waitFlags
		to count
		f  = &flags{}
	)
	f.add(&to, "uint", "to", `Revision to roll back to (see "shoal service history")`).def("the previous specification")
	w.add(f)
	return &command{
		name: "rollback", operands: "[OPTIONS] SERVICE", short: "Revert changes to a service's configuration",
		long:  "Waits until the service has converged, unless --detach is given." + exitCodes,
		flags: f, min: 1, max: 1, completes: "service",
		run: func(ctx context.Context, args []string) error {
			what := "rollback"
			if f.changed("to") {
				if to == 0 {
					return badFlag("to", "0", "must be a positive integer")
				}
				what = fmt.Sprintf("rollback?to=%d", to)
			}
			w.rollback = true
			return s.steer(ctx, w, args[0], what)
		},
	}
}

func (s *shell) servicePause() *command {
	return &command{
		name: "pause", operands: "SERVICE", short: "Pause the update of a service",
		long: "Replacements in progress finish, and no new ones start. Also pauses a rollback.\nSee also: shoal service resume, shoal service abort.",
		min:  1, max: 1, completes: "service",
		run: func(ctx context.Context, args []string) error {
			return s.steer(ctx, waitFlags{detach: true}, args[0], "pause")
		},
	}
}

func (s *shell) serviceResume() *command {
	return s.steering("resume", "Resume the paused update of a service",
		"Continues an update or rollback that was paused manually or by a failure. Earlier task failures are no longer counted.")
}

func (s *shell) serviceAbort() *command {
	return s.steering("abort", "Abort the update of a service",
		"Rolls the service back to its previous specification, using its rollback settings.")
}

func (s *shell) steering(name, short, long string) *command {
	var (
		w waitFlags
		f = &flags{}
	)
	w.add(f)
	return &command{
		name: name, operands: "[OPTIONS] SERVICE", short: short,
		long:  long + "\nWaits until the service has converged, unless --detach is given." + exitCodes,
		flags: f, min: 1, max: 1, completes: "service",
		run: func(ctx context.Context, args []string) error { return s.steer(ctx, w, args[0], name) },
	}
}

// steer asks for something to be done to the update of a service, and waits for
// what comes of it.
func (s *shell) steer(ctx context.Context, w waitFlags, ref, what string) error {
	var answer struct{ UpdateStatus *swarm.UpdateStatus }
	if err := s.postJSON(ctx, servicePath(ref, what), struct{}{}, &answer); err != nil {
		return err
	}
	fmt.Fprintln(s.out, ref)
	if w.detach {
		return nil
	}
	// Whoever resumes a rollback has asked for it as well.
	w.rollback = w.rollback || answer.UpdateStatus != nil && answer.UpdateStatus.State == swarm.UpdateStateRollbackStarted
	api, err := s.connect()
	if err != nil {
		return err
	}
	return s.wait(ctx, api, w, ref)
}
