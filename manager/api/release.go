package api

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"time"

	"shoal/api/appspec"
	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/release"
	"shoal/manager/plan/audit"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

func (a *API) addReleaseRoutes(add func(method, pattern string, h handler)) {
	const path = "/shoal/v1/releases/{name}"
	add("GET", "/shoal/v1/releases", a.withView(a.listReleases))
	add("GET", path, inspector(a, release.Find, release.Present))
	add("GET", path+"/drift", inspector(a, release.Find, func(v *state.View, r *state.Release) stackspec.Plan {
		return release.Drift(v.Whole(), r, time.Now())
	}))
	add("GET", path+"/lookup", objectReader(a, release.Find, func(req *http.Request, v *state.View, r *state.Release) (appspec.Lookup, error) {
		return release.Lookup(v, r), a.record(req.Context(), "read secrets of release "+r.Name)
	}))
	add("GET", path+"/revisions/{number}", objectReader(a, release.Find, a.releaseContent))
	add("GET", path+"/revisions/{number}/details", objectReader(a, release.Find, releaseDetails))
	add("POST", path, withBody(a.deployRelease))
	add("POST", path+"/rollback", withBody(a.rollBackRelease))
	add("POST", path+"/test", changeRelease(a, (*release.Planner).Test))
	add("POST", path+"/uninstall", changeRelease(a, (*release.Planner).Uninstall))
	add("POST", path+"/cancel", a.changer(release.PlanCancel))
}

func (a *API) record(ctx context.Context, what string) error {
	if a.config.Record == nil {
		return nil
	}
	return a.config.Record(ctx, what)
}

func (a *API) listReleases(w http.ResponseWriter, _ *http.Request, v *state.View) error {
	list := []appspec.Release{}
	for stored := range v.Releases() {
		list = append(list, release.Present(v, stored))
	}
	return writeJSON(w, list)
}

func releaseDetails(req *http.Request, v *state.View, r *state.Release) (appspec.Details, error) {
	number, err := revisionNumber(req, r)
	if err != nil {
		return appspec.Details{}, err
	}
	return release.Details(v, r, number, time.Now())
}

func revisionNumber(req *http.Request, r *state.Release) (uint64, error) {
	number, err := strconv.ParseUint(req.PathValue("number"), 10, 64)
	if err != nil {
		return 0, apierr.Invalid(`invalid revision %q: use a number from "shoal app history %s"`, req.PathValue("number"), r.Name)
	}
	return number, nil
}

func (a *API) releaseContent(req *http.Request, v *state.View, r *state.Release) (appspec.Content, error) {
	number, err := revisionNumber(req, r)
	if err != nil {
		return appspec.Content{}, err
	}
	content, err := release.Content(v, r, number)
	if err != nil {
		return content, err
	}
	return content, a.record(req.Context(), "read values of release "+r.Name+", revision "+strconv.FormatUint(number, 10))
}

func (a *API) deployRelease(w http.ResponseWriter, r *http.Request, d appspec.Deploy, body []byte) error {
	if err := release.CheckContent(r.PathValue("name"), &d.Content); err != nil {
		return err
	}
	if err := checkCommit(d.Commit); err != nil {
		return err
	}
	d.Commit = commitOf(a.config.Store.View(), r, d.Commit)
	a.refreshStackVolumes(r.Context(), &d.Content.Spec)
	return a.writeRelease(w, r, body, d.Options, a.hostNetworksFor(r.Context(), r.PathValue("name"), &d.Content.Spec),
		func(p *release.Planner) (appspec.Result, error) { return p.Deploy(d) })
}

func (a *API) rollBackRelease(w http.ResponseWriter, r *http.Request, request appspec.Rollback, body []byte) error {
	refusal := a.checkReleaseImages(r.Context(), r.PathValue("name"), request)
	return a.writeRelease(w, r, body, request.Common(), a.hostNetworks(r.Context()), func(p *release.Planner) (appspec.Result, error) {
		result, err := p.Rollback(request)
		return result, cmp.Or(err, refusal)
	})
}

// changeRelease returns the handler of an operation that uses stored content.
func changeRelease[T interface{ Common() appspec.Options }](a *API, plan func(*release.Planner, T) (appspec.Result, error)) handler {
	return withBody(func(w http.ResponseWriter, r *http.Request, request T, body []byte) error {
		return a.writeRelease(w, r, body, request.Common(), a.hostNetworks(r.Context()), // hooks create networks
			func(p *release.Planner) (appspec.Result, error) { return plan(p, request) })
	})
}

func (a *API) releaseRequest(r *http.Request, hosts []allocator.HostNetwork) release.Request {
	return release.Request{Name: r.PathValue("name"), ID: id.New(), Volumes: a.config.VolumeOperations.Planner, Author: audit.Author(r), Hosts: hosts}
}

// writeRelease starts an operation, or only returns its plan.
func (a *API) writeRelease(w http.ResponseWriter, r *http.Request, body []byte, o appspec.Options, hosts []allocator.HostNetwork,
	plan func(*release.Planner) (appspec.Result, error),
) error {
	if err := release.CheckOptions(o); err != nil {
		return err
	}
	request := a.releaseRequest(r, hosts)
	run := func(v *state.View) ([]state.Change, outcome, error) {
		p := release.NewPlanner(v, request, time.Now())
		result, err := plan(p)
		if err != nil {
			return nil, outcome{}, err
		}
		changes := p.Changes()
		if !o.Plan {
			changes, err = withAcceptance(v, r, changes, gitspec.Deploy{Revision: result.Operation.Revision})
		}
		if err != nil {
			return nil, outcome{}, err
		}
		if result.Operation.Type == appspec.OpUninstall {
			changes = append(changes, gitsource.PauseForRemoval(v, request.Name)...)
		}
		response, err := encode(&result)
		return changes, outcome{http.StatusOK, response}, err
	}
	if !o.Plan {
		return a.commit(w, r, body, run)
	}
	var out outcome
	err := a.preview(r.Context(), func(v *state.View) (changes []state.Change, err error) {
		changes, out, err = run(v)
		return changes, err
	})
	if err == nil {
		writeBody(w, out.status, out.body)
	}
	return err
}
