package pages

import (
	"cmp"
	"context"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/go-units"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/overview"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
)

// editPlan is shown before an edit. The form sends its Version back to apply it.
type editPlan struct {
	Difference difference
	Version    uint64
}

func editAction(s overview.Service, service api.Service) action {
	limits := limitsOf(service.Spec.TaskTemplate)
	return action{
		ID: "edit", Label: "Edit", Title: "Change the image, variables or limits of " + s.Name, Text: "Empty fields change nothing.",
		Command: command("service", "update", s.Name) + " ", HasPlan: true, Preview: objectPath("services", s.Name, "variables"),
		Fields: []field{
			{Name: "image", Label: "Image", Type: "text", Flag: "--image ", Optional: true, Hint: "Now " + specdiff.Image(s.Image)},
			{Name: "set", Label: "Variables to set", Type: "textarea", Flag: "--env-add ", Optional: true, Hint: "One NAME=VALUE on each line. Quotes are part of the value."},
			{Name: "unset", Label: "Variables to remove", Type: "textarea", Flag: "--env-rm ", Optional: true, Hint: "One name on each line."},
			{Name: "memory", Label: "Memory limit", Type: "text", Flag: "--limit-memory ", Optional: true, Placeholder: "such as 512M", Hint: limitHint(limits.MemoryBytes, byteSize)},
			{Name: "cpus", Label: "CPU limit", Type: "text", Flag: "--limit-cpu ", Optional: true, Placeholder: "such as 0.5", Hint: limitHint(limits.NanoCPUs, cpus)},
		},
	}
}

func limitsOf(task swarm.TaskSpec) swarm.Limit {
	if task.Resources == nil || task.Resources.Limits == nil {
		return swarm.Limit{}
	}
	return *task.Resources.Limits
}

func limitHint(limit int64, format func(int64) string) string {
	if limit == 0 {
		return "Now none."
	}
	return "Now " + format(limit) + "; 0 removes it."
}

// editService responds with the plan, or applies it if the service is still at the version of that plan.
func editService(ctx context.Context, r request) (outcome, error) {
	service, _, err := r.Client.InspectService(ctx, url.PathEscape(r.name()), swarm.ServiceInspectOptions{}) // Docker's client does not escape it
	if err != nil {
		return outcome{}, err
	}
	if r.text("set")+r.text("unset") != "" {
		stored, err := storedInputsOf(ctx, r, service)
		if err != nil {
			return outcome{}, err
		}
		if stored != nil {
			return editStoredVariables(ctx, r, service, *stored)
		}
	}
	edited, err := editedSpec(r, service.Spec.ServiceSpec)
	if err != nil {
		return outcome{}, err
	}
	if r.FormValue("version") == "" {
		return planEdit(ctx, r, service, edited)
	}
	if r.FormValue("version") != service.Version.String() {
		again, err := planEdit(ctx, r, service, edited)
		again.Message = "The service has changed meanwhile, so nothing was applied. This is the new plan."
		return again, err
	}
	var warnings []string
	if r.text("image") != "" {
		if pin.Resolve(client.WithStack(ctx, edited.Labels[stackspec.Label]), r.Client, &edited.TaskTemplate, "") != nil {
			warnings = []string{pin.Warning(edited.TaskTemplate.ContainerSpec.Image)}
		}
	}
	response, err := r.Client.UpdateService(ctx, service.ID, service.Version, api.ServiceSpec{ServiceSpec: edited}, client.UpdateServiceOptions{})
	return outcome{Message: "Updating " + edited.Name + ".", Warnings: append(warnings, response.Warnings...)}, err
}

func planEdit(ctx context.Context, r request, service api.Service, edited swarm.ServiceSpec) (outcome, error) {
	stack := edited.Labels[stackspec.Label]
	mask, err := stackMasker(ctx, r, stack)
	if err != nil {
		return outcome{}, err
	}
	after := service.Spec
	after.ServiceSpec = edited
	planned := outcome{Message: "The tasks are replaced, following the service's update settings.", Plan: &editPlan{Version: service.Version.Index}}
	if edited.Mode.ReplicatedJob != nil || edited.Mode.GlobalJob != nil {
		planned.Message = "The change applies from the next run of the job, which starts at once unless it has a schedule."
	}
	if stack != "" {
		if err := checkStarted(ctx, r, stack); err != nil {
			return outcome{}, err
		}
		planned.Warnings = []string{"The next deploy of " + stack + " overwrites this change, so make it in its files too."}
	}
	checked, err := r.Client.CheckServiceUpdate(ctx, service.ID, service.Version, api.ServiceSpec{ServiceSpec: edited})
	if err != nil {
		return outcome{}, err
	}
	planned.Warnings = append(planned.Warnings, checked.Warnings...)
	alone := func(s api.ServiceSpec) stackspec.Spec { return stackspec.Spec{Services: []api.ServiceSpec{s}} }
	planned.Plan.Difference, err = r.compare(stack, alone(service.Spec), alone(after), mask)
	return planned, err
}

func checkStarted(ctx context.Context, r request, stack string) error {
	if owner, err := r.Client.InspectStack(ctx, stack); err == nil && owner.Phase.IsStopped() {
		return apierr.Invalid("stack %s is stopped: start it first", stack)
	}
	return nil
}

// editedSpec returns a copy of spec with the changes of the form.
func editedSpec(r request, spec swarm.ServiceSpec) (_ swarm.ServiceSpec, err error) {
	if r.text("image")+r.text("set")+r.text("unset")+r.text("memory")+r.text("cpus") == "" {
		return spec, apierr.Invalid("enter an image, a variable or a limit")
	}
	if spec.TaskTemplate.Resources, err = editedResources(r, spec.TaskTemplate); err != nil {
		return spec, err
	}
	container := *cmp.Or(spec.TaskTemplate.ContainerSpec, &swarm.ContainerSpec{})
	spec.TaskTemplate.ContainerSpec = &container
	if image := r.text("image"); image != "" {
		if _, err := reference.ParseNormalizedNamed(image); err != nil {
			return spec, apierr.Invalid("invalid image %.200q: use a name such as nginx:stable", image)
		}
		container.Image = image
		imagespec.NotePin(&spec, image)
	}
	container.Env, err = editedVariables(container.Env, r.lines("set"), r.lines("unset"))
	return spec, err
}

func editedResources(r request, task swarm.TaskSpec) (*swarm.ResourceRequirements, error) {
	if r.text("memory")+r.text("cpus") == "" {
		return task.Resources, nil
	}
	limits := limitsOf(task)
	if text := r.text("memory"); text != "" {
		bytes, err := units.RAMInBytes(text)
		if err != nil || bytes < 0 {
			return nil, apierr.Invalid("invalid memory limit %.40q: use a size such as 512M, or 0 for none", text)
		}
		limits.MemoryBytes = bytes
	}
	if text := r.text("cpus"); text != "" {
		const maxCPUs = 1 << 20
		cores, err := strconv.ParseFloat(text, 64)
		if isInRange := cores >= 0 && cores <= maxCPUs; err != nil || !isInRange {
			return nil, apierr.Invalid("invalid CPU limit %.40q: use a number such as 0.5, or 0 for none", text)
		}
		limits.NanoCPUs = int64(math.Round(cores * 1e9))
	}
	resources := *cmp.Or(task.Resources, &swarm.ResourceRequirements{})
	resources.Limits = &limits
	return &resources, nil
}

func editedVariables(env, set, unset []string) ([]string, error) {
	env = slices.Clone(env)
	named := func(name string) func(string) bool {
		return func(variable string) bool { return strings.HasPrefix(variable+"=", name+"=") }
	}
	for _, name := range unset {
		if !slices.ContainsFunc(env, named(name)) {
			return nil, apierr.Invalid("variables to remove: the service has no variable %.80q", name)
		}
		env = slices.DeleteFunc(env, named(name))
	}
	for number, variable := range set {
		name, _, err := parseAssignment(number, variable)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(env, variable) {
			env = append(slices.DeleteFunc(env, named(name)), variable)
		}
	}
	return env, nil
}

// parseAssignment reads the entry with an index among the variables to set.
func parseAssignment(index int, entry string) (name, value string, _ error) {
	name, value, hasValue := strings.Cut(entry, "=")
	isName := name != "" && !strings.ContainsAny(name, " \t#")
	if !hasValue || !isName {
		return "", "", apierr.Invalid("variables to set: entry %d must be NAME=VALUE, without spaces in the name", index+1)
	}
	return name, value, nil
}
