package pages

import (
	"context"
	"slices"

	"shoal/api/overview"
	"shoal/api/stackspec"
	"shoal/api/usage"
)

// rolloutActions returns the actions for the canary and blue-green updates of a "service" or a "stack".
func rolloutActions(kind, name string, allowed bool, services ...overview.Service) (actions []action) {
	if slices.ContainsFunc(services, func(s overview.Service) bool { return s.Rollout.Pending() }) {
		actions = append(actions, action{
			ID: "promote", Label: "Promote",
			Text: "A canary moves to its next weight. The blue-green updates of a stack switch together, once they are ready.",
		})
	}
	if slices.ContainsFunc(services, func(s overview.Service) bool { return s.Rollout.TwoSets() }) {
		actions = append(actions, action{
			ID: "abort", Label: "Abort",
			Text: "All traffic returns to the old tasks. A deploy that started the update fails and rolls back.",
		})
	}
	for i := range actions {
		a := &actions[i]
		a.Title, a.Command = a.Label+" the update of "+name+"?", command(kind, a.ID, name)
		a.URL, a.Allowed = objectPath(kind+"s", name, a.ID), allowed
	}
	return actions
}

func promoteService(ctx context.Context, r request) (outcome, error) {
	_, err := r.Client.PromoteUpdate(ctx, r.name(), false)
	return outcome{Message: "Promoting the update of " + r.name() + "."}, err
}

func abortService(ctx context.Context, r request) (outcome, error) {
	_, err := r.Client.AbortUpdate(ctx, r.name())
	return outcome{Message: "Aborting the update of " + r.name() + "."}, err
}

func promoteStack(ctx context.Context, r request) (outcome, error) {
	_, err := r.Client.PromoteStack(ctx, r.name(), false)
	return outcome{Message: "Promoting the updates of " + r.name() + "."}, err
}

func abortStack(ctx context.Context, r request) (outcome, error) {
	_, err := r.Client.AbortStack(ctx, r.name())
	return outcome{Message: "Aborting the updates of " + r.name() + "."}, err
}

func loadServiceRequests(ctx context.Context, r request) ([]usage.ServiceUsage, error) {
	return loadRequests(ctx, r, r.name())
}

func loadStackRequests(ctx context.Context, r request) ([]usage.ServiceUsage, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil || len(stack.Services) == 0 {
		return nil, err
	}
	return loadRequests(ctx, r, mapped(stack.Services, func(p stackspec.Progress) string { return p.ID })...)
}

// loadRequests returns those of the services that have routes.
func loadRequests(ctx context.Context, r request, refs ...string) ([]usage.ServiceUsage, error) {
	services, err := r.Client.ServiceUsage(ctx, refs...)
	return slices.DeleteFunc(services, func(s usage.ServiceUsage) bool { return s.Requests == nil }), err
}
