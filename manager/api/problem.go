package api

import (
	"context"
	"slices"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/volumespec"
	"shoal/manager/authz"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// problems returns those that the caller may see, the most serious first.
func (a *API) problems(ctx context.Context) []api.Problem {
	if a.config.Problems == nil {
		return nil
	}
	return a.config.Problems(authz.CallerOf(ctx).Rights)
}

// worstByObject returns the most serious problem of each object, by its ID.
func worstByObject(problems []api.Problem) map[string]*api.Problem {
	worst := map[string]*api.Problem{}
	for i, p := range slices.Backward(problems) {
		worst[p.Object.ID] = &problems[i]
	}
	return worst
}

// addRouteProblems adds failing requests, which only the list of problems has followed over time.
func addRouteProblems(routes []ingress.RouteStatus, problems []api.Problem) {
	for _, p := range problems {
		if p.Kind != notify.RouteFailing || p.Object.Type != api.ObjectRoute {
			continue
		}
		for i, r := range routes {
			if r.ServiceID == p.Object.ID && r.Match() == p.Object.Name {
				routes[i].Problems = append(r.Problems, p.Summary+": "+p.Cause)
			}
		}
	}
}

// addVolumeProblems gives a message to the volumes whose problem does not show in their state, such as an overdue backup.
func addVolumeProblems(volumes []volumespec.Volume, problems []api.Problem) {
	worst := worstByObject(problems)
	for i, volume := range volumes {
		if p := worst[volume.ID]; p != nil && volume.Message == "" {
			volumes[i].Message = p.Summary + ": " + p.Cause
		}
	}
}

// problemEvidence returns a line for each problem of some objects, and of the volumes that those mount.
// It omits the problems of routes, which routeProblems has.
func problemEvidence(v *state.View, problems []api.Problem, ids ...string) (lines []string) {
	isExplained := func(s *state.Service) bool { return slices.Contains(ids, s.ID) }
	for _, p := range problems {
		isRelated := p.Object.ID != "" && slices.Contains(ids, p.Object.ID)
		if volume := v.PersistentVolume(p.Object.ID); volume != nil {
			isRelated = slices.ContainsFunc(binding.Services(v, volume), isExplained)
		}
		if p.Kind == notify.PathBroken {
			isRelated = isRelated || runsTaskOf(v, p.Object.ID, ids)
		}
		if isRelated && p.Object.Type != api.ObjectRoute {
			lines = append(lines, p.Summary+`: see "shoal problems"`)
		}
	}
	return lines
}

func runsTaskOf(v *state.View, nodeID string, serviceIDs []string) bool {
	for t := range v.TasksOfNode(nodeID) {
		if t.Status.Available() && slices.Contains(serviceIDs, t.ServiceID) {
			return true
		}
	}
	return false
}
