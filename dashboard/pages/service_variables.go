package pages

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/core/specdiff"
	"shoal/dashboard/stackvars"
	"shoal/internal/apierr"
)

// VariableEditor changes the variables that a stack has stored, as `shoal env set` and `shoal env unset` do.
type VariableEditor interface {
	// Prepare changes nothing. It reads the cluster through the user's client.
	Prepare(ctx context.Context, api *client.Client, edit stackvars.Edit) (stackvars.Deploy, error)
	// KeepOnClone adds the variables that were set on a clone to the request that refreshes it, and returns their names.
	KeepOnClone(ctx context.Context, api *client.Client, name string, r *stackspec.CloneRequest) ([]string, error)
}

// serviceVariables is the preview of an edit.
type serviceVariables struct {
	Current []string
	// Stack is set if an edit changes the variables that it has stored.
	Stack string
}

// loadVariables is a fragment, because reading the inputs of a stack is audited.
func loadVariables(ctx context.Context, r request) (v serviceVariables, _ error) {
	service, _, err := r.Client.InspectService(ctx, url.PathEscape(r.name()), swarm.ServiceInspectOptions{}) // Docker's client does not escape it
	if err != nil || service.Spec.TaskTemplate.ContainerSpec == nil {
		return v, err
	}
	stack := service.Spec.Labels[stackspec.Label]
	v.Current = sensitive.Hide(service.Spec.TaskTemplate.ContainerSpec).Env
	if !r.Identity.CanDeploy(stack) {
		return v, nil
	}
	stored, err := storedInputsOf(ctx, r, service)
	if stored != nil {
		v.Stack = stack
	}
	return v, err
}

// storedInputsOf returns the inputs that define a service, or nil if it cannot be deployed from any.
func storedInputsOf(ctx context.Context, r request, service api.Service) (*stackspec.StoredInputs, error) {
	stack := service.Spec.Labels[stackspec.Label]
	if stack == "" || r.variables == nil {
		return nil, nil
	}
	stored, err := r.Client.StackInputs(ctx, stack)
	isOlderCluster := errdefs.IsNotFound(err) || errdefs.IsNotImplemented(err)
	if err != nil && !isOlderCluster {
		return nil, err
	}
	hasFiles := stored.Inputs != nil && !stored.Inputs.NeedsCheckout
	if !hasFiles || !slices.Contains(stored.Inputs.Services, service.Spec.Name) {
		return nil, nil
	}
	return &stored, nil
}

// editStoredVariables responds with the plan, or deploys the stack if it is still at the revision of that plan.
func editStoredVariables(ctx context.Context, r request, service api.Service, stored stackspec.StoredInputs) (_ outcome, err error) {
	edit := stackvars.Edit{Stack: service.Spec.Labels[stackspec.Label], Service: service.Spec.Name, Stored: stored}
	if r.text("image")+r.text("memory")+r.text("cpus") != "" {
		return outcome{}, apierr.Invalid("variables are deployed with stack %s, but an image or a limit updates only the service: "+
			"apply the variables first, and then the rest", edit.Stack)
	}
	if edit.Values, err = enteredValues(r); err != nil {
		return outcome{}, err
	}
	if err := checkStarted(ctx, r, edit.Stack); err != nil { // a deploy would start it
		return outcome{}, err
	}
	deploy, err := r.variables.Prepare(ctx, r.Client, edit)
	if err != nil {
		return outcome{}, err
	}
	shown := r.FormValue("version")
	deploy.Request.Plan = shown != strconv.FormatUint(stored.Revision, 10)
	plan, err := r.Client.DeployStack(ctx, edit.Stack, deploy.Request)
	if err != nil {
		return outcome{}, deploy.Mask.Error(err)
	}
	done := outcome{Warnings: mapped(slices.Concat(deploy.Warnings, plan.Warnings), deploy.Mask.Text)}
	switch {
	case !deploy.Request.Plan && !plan.Changed:
		done.Message = "Stored the variables of " + edit.Stack + ". No service changes."
		return done, nil
	case plan.Rehearsal != "":
		done.Message = "Rehearsing the change on a clone of " + edit.Stack + ". Its timeline shows the result."
		return done, nil
	case !deploy.Request.Plan:
		done.Message = fmt.Sprintf("Deploying revision %d of %s.", plan.Revision, edit.Stack)
		return done, nil
	case shown != "":
		done.Message = "The stack has changed meanwhile, so nothing was applied. This is the new plan."
	default:
		done.Message = "This deploys stack " + edit.Stack + " from its stored files. It is always rolled back if it fails."
	}
	notes := slices.Concat(changesWithoutValues(plan, edit.Service), deploy.Notes)
	done.Plan = &editPlan{Version: stored.Revision, Difference: difference{Notes: mapped(notes, sentence)}}
	return done, nil
}

func enteredValues(r request) (map[string]*string, error) {
	values := map[string]*string{}
	for _, name := range r.lines("unset") {
		values[name] = nil
	}
	for index, entry := range r.lines("set") {
		name, value, err := parseAssignment(index, entry)
		if err != nil {
			return nil, err
		}
		values[name] = &value
	}
	return values, nil
}

// changesWithoutValues names the objects and keys that a plan changes, and says so if the edited service is not among them.
func changesWithoutValues(plan stackspec.Plan, edited string) (notes []string) {
	for _, a := range plan.Actions {
		isEdited := a.Kind == "service" && a.Name == edited
		note := a.Action + " " + a.Kind + " " + a.Name
		switch {
		case a.Action == stackspec.Keep && isEdited:
			notes = append(notes, "service "+edited+" does not change")
		case a.Action == stackspec.Keep:
		case a.Old != nil && a.New != nil:
			notes = append(notes, strings.TrimSuffix(note+": "+strings.Join(changedKeys(*a.Old, *a.New), ", "), ": "))
		default:
			notes = append(notes, note)
		}
	}
	return notes
}

func changedKeys(before, after stackspec.Service) (keys []string) {
	for _, line := range specdiff.ServiceLines(before, after) {
		key := line.InCompose().Path
		if key == "environment" {
			name, _, _ := strings.Cut(line.Value, "=")
			key += "." + name
		}
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
