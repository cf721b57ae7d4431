package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/jobspec"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/extension"
	"shoal/cli/progress"
)

// updateFlags are what only service update has.
type updateFlags struct {
	*serviceFlags
	image           string
	args            command.Words
	force, rollback bool
}

func serviceUpdate(s *command.Shell) *command.Command {
	u := &updateFlags{serviceFlags: newServiceFlags(true)}
	u.Text(&u.image, "image", "Service image tag")
	u.Add(&u.args, "command", "args", "Service command args")
	u.Toggle(&u.force, "force", "Replace the tasks even if no change requires it")
	u.Toggle(&u.rollback, "rollback", "Roll back to the previous specification")
	return &command.Command{
		Name: "update", Operands: "[OPTIONS] SERVICE", Short: "Update a service",
		Long: "Waits until the service has converged, unless --detach is given.\n\n" +
			"Exit codes: 0 converged, 1 rejected, paused, rolled back or failed, 124 timed out, 125 bad flag, 130 interrupted (the operation continues).",
		Flags: u.Flags, Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			return runServiceUpdate(ctx, s, apiClient, u, args[0])
		}),
	}
}

// check refuses what is wrong whatever the service is.
func (u *updateFlags) check(ref string) error {
	if u.rollback {
		alone := []string{"rollback", "detach", "quiet", "wait-timeout"}
		for _, name := range u.Given() {
			if !slices.Contains(alone, name) {
				return fmt.Errorf("other flags may not be combined with --rollback (--%s was given)", name)
			}
		}
	}
	if u.Changed("image") {
		if err := command.CheckImage(u.image); err != nil {
			return fmt.Errorf("--image: %w", err)
		}
	}
	// What apply refuses for any service, it refuses for an empty one.
	empty := newSpec()
	empty.Name = ref
	probe := *u.serviceFlags
	probe.generic.rm = nil
	return probe.apply(&empty)
}

func runServiceUpdate(ctx context.Context, s *command.Shell, apiClient *client.Client, u *updateFlags, ref string) error {
	if err := u.check(ref); err != nil {
		return err
	}
	var warnings []string
	err := command.Reread(func() (err error) {
		warnings, err = updateService(ctx, s, apiClient, u, ref)
		return err
	})
	if err != nil {
		return err
	}
	s.Warn(warnings)
	fmt.Fprintln(s.Out, ref)
	switch {
	case u.wait.Detach:
		return nil
	case u.onlySettings() && slices.Contains(u.changes(), "route-add"):
		return progress.WaitForRoutes(ctx, s, apiClient, u.wait, ref)
	case u.onlySettings():
		return nil
	}
	u.wait.Rollback, u.wait.Scaling = u.rollback, slices.Equal(u.changes(), []string{"replicas"})
	return progress.Wait(ctx, s, apiClient, u.wait, ref)
}

// changes returns the given flags that change the service.
func (u *updateFlags) changes() []string {
	return slices.DeleteFunc(u.Given(), func(name string) bool { return name == "quiet" || name == "wait-timeout" })
}

// onlySettings reports whether there is nothing to wait for: settings begin no
// update, and what has become of the last one says nothing about them.
func (u *updateFlags) onlySettings() bool {
	given := u.changes()
	return len(given) > 0 && !slices.ContainsFunc(given, func(name string) bool { return !slices.Contains(u.settings.flags, u.Find(name)) })
}

func updateService(ctx context.Context, s *command.Shell, apiClient *client.Client, u *updateFlags, ref string) (warnings []string, err error) {
	service, _, err := apiClient.InspectService(ctx, ref, swarm.ServiceInspectOptions{})
	if err != nil {
		return nil, err
	}
	spec, err := u.applyExtensions(service.Spec)
	if err != nil {
		return nil, err
	}
	var o client.UpdateServiceOptions
	var warning string
	if u.rollback {
		o.Rollback = "previous"
	} else if warning, err = change(ctx, s, apiClient, u, &spec); err != nil {
		return nil, err
	}
	if !u.registryAuth {
		o.RegistryAuthFrom = swarm.RegistryAuthFromSpec
	}
	updated, err := apiClient.UpdateService(ctx, service.ID, service.Version, spec, o)
	return append(updated.Warnings, warning), err
}

// applyExtensions returns old with only the extensions that the flags change. The
// daemon keeps the others, including fields that this version does not know.
func (u *updateFlags) applyExtensions(old api.ServiceSpec) (spec api.ServiceSpec, err error) {
	spec.ServiceSpec = old.ServiceSpec
	if u.runChanged() || u.changesBoundPorts(old.Run) || u.changesAddresses(old.Run) {
		if spec.Run, err = u.applyRun(old.Run); err != nil {
			return spec, err
		}
		if u.Changed("image") { // the id of the one before would hide it
			spec.Run.ImageID = ""
		}
	}
	spec.Settings, err = u.applySettings(old.Settings, old.Name)
	return spec, err
}

// change applies the flags to the spec of a service.
func change(ctx context.Context, s *command.Shell, apiClient *client.Client, u *updateFlags, spec *api.ServiceSpec) (warning string, err error) {
	job := spec.Mode.ReplicatedJob != nil || spec.Mode.GlobalJob != nil
	if job && u.changesRollout() {
		return "", errors.New("update and rollback configuration is not supported for jobs")
	}
	if err := u.changeMode(&spec.Mode); err != nil {
		return "", err
	}
	u.removeReplacedLabels(spec) // before apply, so that --label-add can set them
	if err := u.apply(&spec.ServiceSpec); err != nil {
		return "", err
	}
	if spec.Autoscale != nil && spec.Autoscale.IsZero() {
		delete(spec.Labels, autoscale.Label)
	}
	c := spec.TaskTemplate.ContainerSpec
	set(u.serviceFlags, "image", &c.Image, u.image)
	if u.Changed("image") {
		imagespec.NotePin(&spec.ServiceSpec, u.image)
	}
	set(u.serviceFlags, "args", &c.Args, []string(u.args))
	if u.force {
		spec.TaskTemplate.ForceUpdate++
	}
	if err := u.lookUp(ctx, apiClient, &spec.ServiceSpec); err != nil {
		return "", err
	}
	if err := u.applyAddresses(ctx, apiClient, spec.Run); err != nil {
		return "", err
	}
	if u.registryAuth {
		if spec.RegistryAuth, err = s.RegistryAuth(c.Image); err != nil {
			return "", err
		}
	}
	if u.Changed("image") && !u.noResolveImage {
		warning = command.PinImage(client.WithStack(ctx, spec.Labels[stackspec.Label]), apiClient, &spec.TaskTemplate, spec.RegistryAuth)
	}
	return warning, nil
}

// removeReplacedLabels removes the labels whose setting a flag replaces or removes.
func (u *updateFlags) removeReplacedLabels(spec *api.ServiceSpec) {
	if u.Changed("schedule") {
		delete(spec.Labels, jobspec.Label)
	}
	for flag, label := range map[string]string{extension.CanaryFlag: rollout.CanaryLabel, extension.BlueGreenFlag: rollout.BlueGreenLabel} {
		if u.Changed(flag) || !spec.Strategy.IsZero() {
			delete(spec.Labels, label)
		}
	}
}

func (u *updateFlags) changeMode(m *swarm.ServiceMode) error {
	replicas, concurrent := uint64(u.replicas), uint64(u.maxConcurrent)
	if u.Changed("replicas") {
		switch {
		case m.Replicated != nil:
			m.Replicated = &swarm.ReplicatedService{Replicas: &replicas}
		case m.ReplicatedJob != nil:
			job := *m.ReplicatedJob
			job.TotalCompletions = &replicas
			m.ReplicatedJob = &job
		default:
			return errors.New("replicas can only be used with replicated or replicated-job mode")
		}
	}
	if u.Changed("max-concurrent") {
		if m.ReplicatedJob == nil {
			return errors.New("max-concurrent can only be used with replicated-job mode")
		}
		job := *m.ReplicatedJob
		job.MaxConcurrent = &concurrent
		m.ReplicatedJob = &job
	}
	if u.maxPerNode > 0 && m.Replicated == nil && m.ReplicatedJob == nil {
		return errors.New("replicas-max-per-node can only be used with replicated or replicated-job mode")
	}
	return nil
}
