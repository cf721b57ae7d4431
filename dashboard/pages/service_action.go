package pages

import (
	"context"
	"fmt"
	"net/url"
	"strconv"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/client"
	"shoal/api/overview"
)

// maxReplicas is the most that the managers accept.
const maxReplicas = 1_000_000

// replicasField mentions the limits of an autoscaler without enforcing them, as the managers do.
func replicasField(replicas uint64, autoscaler *autoscale.Status) field {
	f := field{Name: "replicas", Label: "Replicas", Type: "number", Value: strconv.FormatUint(replicas, 10), Max: maxReplicas}
	if autoscaler != nil {
		f.Hint = fmt.Sprintf("The autoscaling policy allows %d to %d replicas, and may change this number again.", autoscaler.Policy.Min, autoscaler.Policy.Max)
	}
	return f
}

func serviceActions(r request, s overview.Service, service api.Service, autoscaler *autoscale.Status) []action {
	actions := []action{editAction(s, service)}
	if mode := service.Spec.Mode.Replicated; mode != nil && mode.Replicas != nil {
		actions = append(actions, action{
			ID: "scale", Label: "Scale", Title: "Scale " + s.Name, Text: "Scaling down stops tasks. Zero replicas stop the service.",
			Command: command("service", "scale", s.Name+"="),
			Fields:  []field{replicasField(*mode.Replicas, autoscaler)},
		})
	}
	if isJob(s) {
		actions = append(actions, action{
			ID: "run", Label: "Run now", Title: "Run " + s.Name + " now?", Text: "Starts a run with the job's current spec.",
			Command: command("job", "run", s.Name),
		})
	} else {
		actions = append(actions, action{
			ID: "restart", Label: "Restart", Title: "Restart " + s.Name + "?", Text: "Replaces every task, following the service's update settings.",
			Command: command("service", "update", "--force", s.Name), Confirm: s.Name,
		})
	}
	for i := range actions {
		actions[i].URL, actions[i].Allowed = objectPath("services", s.Name, actions[i].ID), r.Identity.CanDeploy(s.Stack)
		if s.Stopped {
			actions[i].Unavailable = "Start its stack first"
		}
	}
	return append(rolloutActions("service", s.Name, r.Identity.CanDeploy(s.Stack), s), actions...)
}

func scaleService(ctx context.Context, r request) (outcome, error) {
	replicas, err := r.number("replicas")
	if err != nil {
		return outcome{}, err
	}
	return updateService(ctx, r, fmt.Sprintf("Scaling %s to %d.", r.name(), replicas), func(spec *swarm.ServiceSpec) error {
		if spec.Mode.Replicated == nil {
			return errdefs.ErrInvalidArgument.WithMessage("service " + spec.Name + " cannot be scaled because it is not replicated")
		}
		spec.Mode.Replicated.Replicas = &replicas
		return nil
	})
}

func restartService(ctx context.Context, r request) (outcome, error) {
	return updateService(ctx, r, "Restarting "+r.name()+".", func(spec *swarm.ServiceSpec) error {
		spec.TaskTemplate.ForceUpdate++
		return nil
	})
}

// updateService changes the Docker part of a spec, which keeps shoal's extensions.
func updateService(ctx context.Context, r request, message string, change func(*swarm.ServiceSpec) error) (outcome, error) {
	var response swarm.ServiceUpdateResponse
	err := client.RetryStale(func() error {
		service, _, err := r.Client.InspectService(ctx, url.PathEscape(r.name()), swarm.ServiceInspectOptions{}) // Docker's client does not escape it
		if err != nil {
			return err
		}
		spec := api.ServiceSpec{ServiceSpec: service.Spec.ServiceSpec}
		if err := change(&spec.ServiceSpec); err != nil {
			return err
		}
		response, err = r.Client.UpdateService(ctx, service.ID, service.Version, spec, client.UpdateServiceOptions{})
		return err
	})
	return outcome{Message: message, Warnings: response.Warnings}, err
}

func runJob(ctx context.Context, r request) (outcome, error) {
	run, err := r.Client.RunJob(ctx, r.name())
	return outcome{Message: fmt.Sprintf("Run %d of %s is %s.", run.Number, r.name(), run.State)}, err
}
