package api

import (
	"net/http"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/authz"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// stackInputs is the first request of a deploy, so it also says whether the cluster stores inputs.
func (a *API) stackInputs(w http.ResponseWriter, r *http.Request, v *state.View) error {
	if !v.HasLevel(deploy.InputsLevel) {
		return apierr.NotImplemented(`stacks store their variables once the upgrade is finalized: run "shoal cluster finalize"`)
	}
	name := r.PathValue("name")
	out := stackspec.StoredInputs{Revision: query.Deref(v.Stack(name)).Revision, Inputs: deploy.Inputs(v, name)}
	if query.Deref(v.Release(name)).OwnsStack {
		out.Inputs = deploy.WithoutFiles(v, name)
	}
	storer := query.Deref(out.Inputs).Rights
	isLimited := storer != nil && !storer.Unrestricted()
	out.IsFromOthers = isLimited && !state.SameJSON(storer, authz.CallerOf(r.Context()).Rights)
	out.HasSource = v.GitSource(name) != nil
	out.Commit = query.Deref(v.StackRevision(name, out.Revision)).Commit
	for s := range v.ServicesOfStack(name) {
		out.Running = append(out.Running, s.Spec)
	}
	for _, s := range query.Drifted(v, name) {
		out.Drifted = append(out.Drifted, s.Spec.Name)
	}
	if len(query.Deref(out.Inputs).Variables) > 0 {
		if err := a.record(r.Context(), "read variables of stack "+name); err != nil {
			return err
		}
	}
	return writeJSON(w, out)
}

func stackVariables(v *state.View, r *http.Request) ([]stackspec.Variable, error) {
	name := r.PathValue("name")
	in := deploy.Inputs(v, name)
	if in == nil && !v.HasStack(name) {
		return nil, apierr.NotFound("stack", name)
	}
	list := []stackspec.Variable{}
	for _, variable := range query.Deref(in).Variables {
		list = append(list, stackspec.Variable{Name: variable.Name, Origin: variable.Origin, File: variable.File, UpdatedAt: variable.UpdatedAt})
	}
	return list, nil
}

// checkInputs validates the inputs of a deploy, and completes the values that it leaves to the stack.
func checkInputs(v *state.View, name string, d *stackspec.Deploy) error {
	if err := deploy.CheckInputs(d.Inputs); err != nil {
		return err
	}
	return deploy.FillUnchanged(v, name, d)
}

// inputsToStore returns the inputs of a deploy with the rights that limit them.
func inputsToStore(v *state.View, r *http.Request, name string, d *stackspec.Deploy) *stackspec.Inputs {
	if d.Inputs == nil {
		return deploy.WithoutFiles(v, name)
	}
	inputs := *d.Inputs
	inputs.Rights = authz.CallerOf(r.Context()).Rights
	isAdmin := inputs.Rights == nil || inputs.Rights.Role == access.Admin
	if isAdmin && d.FromStoredFiles {
		inputs.Rights = query.Deref(deploy.Inputs(v, name)).Rights
	}
	return &inputs
}

// checkRightsOfFiles keeps a deployer from storing files that an admin's change of a variable would deploy with more rights.
func checkRightsOfFiles(v *state.View, name string, changes []state.Change) error {
	err := rbac.Admit(v.Whole(), query.Deref(deploy.Inputs(v, name)).Rights, changes)
	if err == nil {
		return nil
	}
	// Not wrapped: a client would show only its causes, which do not say whose rights are lacking.
	return apierr.Denied("a limited credential has stored the files of stack %s, so its limits apply until the next deploy from a checkout or from Git: %v", name, err)
}
