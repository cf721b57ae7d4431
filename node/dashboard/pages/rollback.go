package pages

import (
	"context"
	"strconv"

	"shoal/api/appspec"
	"shoal/api/client"
)

// rollbackAction restores a revision of a service, stack or release, or the previous one if
// to is 0.
func rollbackAction(collection, name string, to uint64, allowed bool) action {
	number := strconv.FormatUint(to, 10)
	a := action{
		ID: "rollback", Label: "Roll back", Title: "Roll back " + name + "?", URL: objectPath(collection, name, "rollback") + "?to=" + number,
		Text:        "Deploys the previous revision again and replaces the tasks that differ. Data in volumes is not restored.",
		Destructive: true, Allowed: allowed,
	}
	words := []string{map[string]string{"services": "service", "stacks": "stack", "releases": "app"}[collection], "rollback", name}
	if to != 0 {
		a.Label += " to " + number
		a.Text = "Deploys revision " + number + " again and replaces the tasks that differ. Data in volumes is not restored."
		if collection != "releases" {
			words = append(words, "--to")
		}
		words = append(words, number)
	}
	a.Command = command(words...)
	return a
}

func rollBackService(ctx context.Context, r request) (outcome, error) {
	to, err := r.number("to")
	if err != nil {
		return outcome{}, err
	}
	_, err = r.Client.RollbackService(ctx, r.name(), to)
	return outcome{Message: "Rolling back " + r.name() + "."}, err
}

func rollBackStack(ctx context.Context, r request) (outcome, error) {
	to, err := r.number("to")
	if err != nil {
		return outcome{}, err
	}
	plan, err := r.Client.RollbackStack(ctx, r.name(), client.RollbackStackOptions{To: to})
	if !plan.Changed {
		return outcome{"Stack " + r.name() + " already matches that revision.", plan.Warnings}, err
	}
	return outcome{"Rolling back " + r.name() + ".", plan.Warnings}, err
}

func rollBackRelease(ctx context.Context, r request) (outcome, error) {
	to, err := r.number("to")
	if err != nil {
		return outcome{}, err
	}
	result, err := r.Client.RollbackRelease(ctx, r.name(), appspec.Rollback{To: to})
	return outcome{"Rolling back " + r.name() + " to revision " + strconv.FormatUint(result.RollbackTo, 10) + ".", result.Warnings}, err
}
