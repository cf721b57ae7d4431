package pages

import (
	"context"
	"fmt"
	"strconv"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/api/stackspec"
)

// rollback is a change between two revisions. From is the current one, as the user saw it.
type rollback struct{ From, To uint64 }

// rollbackAction restores a revision of a service, stack or release.
func rollbackAction(collection, name string, b rollback, allowed bool) action {
	to := strconv.FormatUint(b.To, 10)
	words := []string{map[string]string{"services": "service", "stacks": "stack", "releases": "app"}[collection], "rollback", name}
	if collection != "releases" {
		words = append(words, "--to")
	}
	a := action{
		ID: "rollback", Label: "Roll back to revision " + to, Title: "Roll back " + name + " to revision " + to + "?",
		Text:    fmt.Sprintf("Replaces revision %d with revision %d, and the tasks that differ. Data in volumes is not restored.", b.From, b.To),
		URL:     fmt.Sprintf("%s?from=%d&to=%d", objectPath(collection, name, "rollback"), b.From, b.To),
		Preview: diffURL(collection, name, b.From, b.To),
		Command: command(append(words, to)...), Confirm: name, Allowed: allowed,
	}
	if collection == "stacks" {
		a.Preview = objectPath(collection, name, "rollback-plan") + "?to=" + to
	}
	if b.From == b.To {
		a.Text = "Undoes the changes made to its services since that deploy. Data in volumes is not restored."
	}
	return a
}

// loadRollbackPlan starts from the running services, so it also shows the edits that a rollback undoes.
func loadRollbackPlan(ctx context.Context, r request) (difference, error) {
	to, err := r.number("to")
	if err != nil {
		return difference{}, err
	}
	plan, err := r.Client.RollbackStack(ctx, r.name(), client.RollbackStackOptions{To: to, Plan: true})
	if err != nil {
		return difference{}, err
	}
	before, after := servicesOfPlan(plan)
	d, err := compareSpecs(ctx, r, r.name(), before, after)
	d.Notes = append(d.Notes, mapped(plan.Warnings, sentence)...)
	return d, err
}

// serviceRollback returns the default rollback of a service. To is 0 if there is none.
func serviceRollback(revisions []api.Revision) (b rollback) {
	for _, rev := range revisions {
		if rev.Current {
			b.From = rev.Number
		} else if rev.Previous {
			b.To = rev.Number
		}
	}
	return b
}

// stackRollback returns the default rollback of a stack. To is 0 if there is none.
func stackRollback(revisions []stackspec.Revision) (b rollback) {
	for _, rev := range revisions {
		if rev.Current {
			b.From = rev.Number
		}
		if rev.Previous { // the current one, if its services were changed afterwards
			b.To = rev.Number
		}
	}
	return b
}

// releaseRollback selects the target as `shoal app rollback` does. To is 0 if there is none.
func releaseRollback(release appspec.Release) rollback {
	return rollback{release.Latest().Number, appspec.RollbackTarget(release.History, false)}
}

// defaultRollback offers a rollback, or links to the history if there are other revisions
// but none of them is the previous one.
func defaultRollback(collection, name string, b rollback, revisions int, allowed bool) []action {
	switch {
	case b.To != 0:
		return []action{rollbackAction(collection, name, b, allowed)}
	case revisions > 1:
		return []action{{ID: "history", Label: "Choose a revision in History", URL: objectPath(collection, name, "history"), Link: true}}
	}
	return nil
}

// rollbackTarget returns the requested revision, unless the user saw another one than current.
func (r request) rollbackTarget(kind string, current uint64) (uint64, error) {
	from, to, err := requestedRevisions(r, func(number uint64) (uint64, error) { return number, nil })
	switch {
	case err != nil:
		return 0, err
	case to == 0:
		return 0, errdefs.ErrInvalidArgument.WithMessage("the target of a rollback must be a revision number")
	case from != current:
		return 0, errdefs.ErrConflict.WithMessage(fmt.Sprintf(
			"%s %s has changed from revision %d to %d and was not rolled back; check its history and try again", kind, r.name(), from, current))
	}
	return to, nil
}

func rollingBack(r request, to uint64) string {
	return fmt.Sprintf("Rolling back %s to revision %d.", r.name(), to)
}

func rollBackService(ctx context.Context, r request) (outcome, error) {
	stored, err := r.Client.ServiceRevisions(ctx, r.name())
	if err != nil {
		return outcome{}, err
	}
	to, err := r.rollbackTarget("service", serviceRollback(stored.Revisions).From)
	if err != nil {
		return outcome{}, err
	}
	_, err = r.Client.RollbackService(ctx, stored.ServiceID, to)
	return outcome{Message: rollingBack(r, to)}, err
}

func rollBackStack(ctx context.Context, r request) (outcome, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil {
		return outcome{}, err
	}
	to, err := r.rollbackTarget("stack", stack.Revision)
	if err != nil {
		return outcome{}, err
	}
	plan, err := r.Client.RollbackStack(ctx, r.name(), client.RollbackStackOptions{To: to})
	if !plan.Changed {
		return outcome{Message: "Stack " + r.name() + " already matches that revision.", Warnings: plan.Warnings}, err
	}
	return outcome{Message: rollingBack(r, to), Warnings: plan.Warnings}, err
}

func rollBackRelease(ctx context.Context, r request) (outcome, error) {
	release, err := r.Client.InspectRelease(ctx, r.name())
	if err != nil {
		return outcome{}, err
	}
	to, err := r.rollbackTarget("release", release.Latest().Number)
	if err != nil {
		return outcome{}, err
	}
	result, err := r.Client.RollbackRelease(ctx, r.name(), appspec.Rollback{To: to})
	return outcome{Message: rollingBack(r, to), Warnings: result.Warnings}, err
}
