package api

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/authz"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/release"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/control"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/plan/reference"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) addStackRoutes(add func(method, pattern string, h handler)) {
	add("GET", "/shoal/v1/stacks", a.withView(a.listStacks))
	add("GET", "/shoal/v1/stacks/{name}", a.withView(a.inspectStack))
	add("POST", "/shoal/v1/stacks/{name}", a.deployStack)
	add("DELETE", "/shoal/v1/stacks/{name}", a.removeStack)
	add("GET", "/shoal/v1/stacks/{name}/revisions", reader(a, stackRevisions))
	add("GET", "/shoal/v1/stacks/{name}/volumes", reader(a, stackVolumes))
	add("GET", "/shoal/v1/stacks/{name}/variables", reader(a, stackVariables))
	add("GET", "/shoal/v1/stacks/{name}/inputs", a.withView(a.stackInputs))
	add("POST", "/shoal/v1/stacks/{name}/rollback", a.rollBackStack)
	add("POST", "/shoal/v1/stacks/{name}/promote", a.promoteStack)
	add("POST", "/shoal/v1/stacks/{name}/abort", a.steerStack(control.PlanStackAbort))
	add("POST", "/shoal/v1/stacks/{name}/stop", a.steerStack(planStackStop))
	add("POST", "/shoal/v1/stacks/{name}/start", a.steerStack(control.PlanStackStart))
	a.addCloneRoutes(add)
}

func (a *API) listStacks(w http.ResponseWriter, _ *http.Request, v *state.View) error {
	list, now := []*stackspec.Stack{}, time.Now()
	for _, name := range v.StackNames() {
		list = append(list, query.PresentStack(v, name, now))
	}
	return writeJSON(w, list)
}

func (a *API) inspectStack(w http.ResponseWriter, r *http.Request, v *state.View) error {
	s := query.PresentStack(v, r.PathValue("name"), time.Now())
	if s == nil {
		return apierr.NotFound("stack", r.PathValue("name"))
	}
	s.UsedBy = reference.UsersOfStack(v, s.Name)
	if a.config.FailureLogs != nil {
		s.FailureLogs = a.config.FailureLogs(s)
	}
	return writeJSON(w, s)
}

func stackRevisions(v *state.View, r *http.Request) ([]stackspec.Revision, error) {
	return query.StackRevisions(v, r.PathValue("name"))
}

// removeStack has a stack taken apart and answers at once: GET finds it until
// that is done.
func (a *API) removeStack(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	withVolumes, err := boolParam(r, "volumes")
	if err != nil {
		return err
	}
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		if err := release.CheckIdle(v, name); err != nil {
			return nil, outcome{}, err
		}
		if err := control.CheckStackStorage(v, name); err != nil {
			return nil, outcome{}, err
		}
		accepted := outcome{status: http.StatusAccepted}
		pause := gitsource.PauseForRemoval(v, name)
		if withVolumes {
			changes, err := deploy.PlanStackRemovalWithVolumes(v, name, mayRemove(v, r), time.Now())
			return append(changes, pause...), accepted, err
		}
		changes, err := deploy.PlanStackRemoval(v, name, time.Now())
		return append(changes, pause...), accepted, err
	})
}

func planStackStop(v *state.View, name string, now time.Time) ([]state.Change, error) {
	if err := cmp.Or(release.CheckIdle(v, name), query.CheckCloned(v, name)); err != nil {
		return nil, err
	}
	return control.PlanStackStop(v, name, now)
}

func stackVolumes(v *state.View, r *http.Request) ([]stackspec.Volume, error) {
	name := r.PathValue("name")
	if rights := authz.CallerOf(r.Context()).Rights; rights != nil && !rights.Covers(name) {
		return nil, apierr.NotFound("stack", name)
	}
	return deploy.Volumes(v.Whole(), name, mayRemove(v, r)), nil
}

// mayRemove checks the caller in advance, because the stack controller removes volumes with its own rights.
func mayRemove(v *state.View, r *http.Request) func(state.Object) bool {
	rights := authz.CallerOf(r.Context()).Rights
	return func(o state.Object) bool { return rights == nil || rbac.CheckOwner(v.Whole(), *rights, o) == nil }
}

func (a *API) deployStack(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	if err := validate.CheckStackName(name); err != nil {
		return err
	}
	var d stackspec.Deploy
	body, err := readJSON(w, r, &d)
	if err != nil {
		return err
	}
	if d.Timeout < 0 {
		return apierr.Invalid("invalid Timeout: %s: must be a positive duration, or 0 for no limit", d.Timeout)
	}
	if err := checkCommit(d.Commit); err != nil {
		return err
	}
	if err := checkInputs(a.config.Store.View(), name, &d); err != nil {
		return err
	}
	if err := deploy.CheckStack(name, &d.Spec); err != nil {
		return err
	}
	a.refreshStackVolumes(r.Context(), &d.Spec)
	hosts := a.hostNetworksFor(r.Context(), name, &d.Spec)
	isOnlyPlanned := d.Plan && !query.Deref(d.Rehearse)
	return a.writeStack(w, r, body, isOnlyPlanned, d.Message, func(v *state.View) (*deploy.StackPlan, error) {
		request := d
		request.Commit = commitOf(v, r, d.Commit)
		request.Inputs = inputsToStore(v, r, name, &d)
		request.KeepServices = d.KeepServices || d.Inputs == nil
		p, err := deploy.PlanDeploy(v, name, &request, hosts, time.Now(), id.New)
		if err != nil {
			return nil, err
		}
		if err := checkReadable(v, r, p.ReadFrom); err != nil {
			return nil, fmt.Errorf("a generated secret would take over the value of %w", err)
		}
		if d.FromStoredFiles {
			if err := checkRightsOfFiles(v, name, p.Changes); err != nil {
				return nil, err
			}
		}
		warnings, err := gitsource.CheckAdoption(v, name, authz.CallerOf(r.Context()).Credential, d.Spec, p.Out.Actions)
		p.Out.Warnings = append(p.Out.Warnings, warnings...)
		if err != nil || isOnlyPlanned {
			return p, err
		}
		return p, a.withRehearsal(v, r, &request, p)
	})
}

// checkReadable refuses services in which the caller could not run a command.
func checkReadable(v *state.View, r *http.Request, services []*state.Service) error {
	rights := authz.CallerOf(r.Context()).Rights
	if rights == nil {
		return nil
	}
	for _, s := range services {
		if err := rbac.CheckExec(v.Whole(), *rights, &state.Task{ServiceID: s.ID, Revision: s.Revision}); err != nil {
			return fmt.Errorf("service %s: %w", s.Spec.Name, err)
		}
	}
	return nil
}

func (a *API) rollBackStack(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	var to uint64
	if text := r.URL.Query().Get("to"); text != "" {
		var err error
		if to, err = strconv.ParseUint(text, 10, 64); err != nil || to == 0 {
			return apierr.Invalid(`invalid to: %q: must be a revision number from "shoal stack history %s"`, text, name)
		}
	}
	plan, err := boolParam(r, "plan")
	if err != nil {
		return err
	}
	rerun, err := boolParam(r, "rerun-jobs")
	if err != nil {
		return err
	}
	withData, err := boolParam(r, "with-data")
	if err != nil {
		return err
	}
	request := deploy.Rollback{To: to, RerunJobs: rerun, WithData: withData, Hosts: a.hostNetworks(r.Context())}
	refusal := a.checkStackImages(r.Context(), name, request)
	return a.writeStack(w, r, nil, plan, r.URL.Query().Get("message"), func(v *state.View) (*deploy.StackPlan, error) {
		p, err := release.PlanStackRollback(v, a.releaseRequest(r, request.Hosts), request, time.Now())
		if err == nil && p.Restore != nil {
			err = a.checkRestore(p, r)
		}
		return p, cmp.Or(err, refusal)
	})
}

// checkRestore refuses, before any service stops, a restore that cannot succeed or that the caller could not start.
func (a *API) checkRestore(p *deploy.StackPlan, r *http.Request) error {
	planner := a.config.VolumeOperations.Planner(p.After(), id.New(), time.Now())
	if _, err := planner.RestoreData(p.Restore.Snapshots, state.DataChange{}); err != nil {
		return err
	}
	return rbac.Admit(p.After(), authz.CallerOf(r.Context()).Rights, planner.Changes())
}

// maxMessageBytes has room for the message of a commit.
const maxMessageBytes = 4096

type stackPlanner func(*state.View) (*deploy.StackPlan, error)

// writeStack carries a plan out, or only tells it.
func (a *API) writeStack(w http.ResponseWriter, r *http.Request, body []byte, only bool, message string, plan stackPlanner) error {
	if len(message) > maxMessageBytes {
		return apierr.Invalid("invalid Message: it has %d bytes: shorten it to %d", len(message), maxMessageBytes)
	}
	if only {
		var p *deploy.StackPlan
		err := a.preview(r.Context(), func(v *state.View) (changes []state.Change, err error) {
			if p, err = plan(v); err != nil {
				return nil, err
			}
			return p.Changes, nil
		})
		if err != nil {
			return err
		}
		p.Preview()
		return writeJSON(w, &p.Out)
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		if err := cmp.Or(release.CheckIdle(v, r.PathValue("name")), query.CheckCloned(v, r.PathValue("name"))); err != nil {
			return nil, outcome{}, err
		}
		p, err := plan(v)
		if err != nil {
			return nil, outcome{}, err
		}
		p.Attribute(audit.Author(r), strings.ToValidUTF8(message, "\uFFFD"))
		if !p.IsRelease() {
			p.Out.Warnings = append(p.Out.Warnings, release.StackWarnings(v, r.PathValue("name"))...)
		}
		if p.Out.Changed && !p.FromStoredFiles { // a source uses the stored variables
			p.Out.Warnings = append(p.Out.Warnings, gitsource.StackWarnings(v, r.PathValue("name"), authz.CallerOf(r.Context()).Credential)...)
		}
		changes, err := withAcceptance(v, r, p.Changes, gitspec.Deploy{Revision: p.Out.Revision, Rehearsal: p.Out.Rehearsal})
		if err != nil {
			return nil, outcome{}, err
		}
		answer, err := encode(&p.Out)
		return changes, outcome{http.StatusOK, answer}, err
	})
}
