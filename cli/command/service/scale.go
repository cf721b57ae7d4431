package service

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/progress"
)

type scaling struct {
	service  string
	replicas uint64
}

func serviceScale(s *command.Shell) *command.Command {
	var (
		w = progress.WaitFlags{Scaling: true}
		f = &command.Flags{}
	)
	w.Add(f)
	return &command.Command{
		Name: "scale", Operands: "[OPTIONS] SERVICE=REPLICAS [SERVICE=REPLICAS...]", Short: "Scale one or multiple replicated services",
		Long:  "Waits until each service has converged, unless --detach is given.",
		Flags: f, Min: 1, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			return runServiceScale(ctx, s, apiClient, w, args)
		}),
	}
}

// parseScales refuses all before any is sent.
func parseScales(args []string) ([]scaling, error) {
	var out []scaling
	seen := map[string]bool{}
	for _, arg := range args {
		name, number, ok := strings.Cut(arg, "=")
		if !ok || name == "" || number == "" {
			return nil, fmt.Errorf("invalid scale specifier '%s': must be SERVICE=REPLICAS", arg)
		}
		var n command.Count
		if err := n.Set(number); err != nil {
			return nil, fmt.Errorf("%s: invalid replicas value %s: %w", name, number, err)
		}
		if seen[name] {
			return nil, fmt.Errorf("%s: given twice", name)
		}
		seen[name] = true
		out = append(out, scaling{name, uint64(n)})
	}
	return out, nil
}

func runServiceScale(ctx context.Context, s *command.Shell, apiClient *client.Client, w progress.WaitFlags, args []string) error {
	scales, err := parseScales(args)
	if err != nil {
		return err
	}
	var errs []error
	var waitFor []string
	for _, sc := range scales {
		var warnings []string
		err := command.Reread(func() (err error) {
			warnings, err = scale(ctx, apiClient, sc)
			return err
		})
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", sc.service, err))
			continue
		}
		s.Warn(warnings)
		fmt.Fprintf(s.Out, "%s scaled to %d\n", sc.service, sc.replicas)
		waitFor = append(waitFor, sc.service)
	}
	return progress.WaitAll(ctx, s, apiClient, w, waitFor, errs...)
}

func scale(ctx context.Context, apiClient *client.Client, sc scaling) ([]string, error) {
	service, _, err := apiClient.ServiceInspectWithRaw(ctx, sc.service, swarm.ServiceInspectOptions{})
	if err != nil {
		return nil, err
	}
	mode := &service.Spec.Mode
	switch {
	case mode.Replicated != nil:
		mode.Replicated.Replicas = &sc.replicas
	case mode.ReplicatedJob != nil:
		mode.ReplicatedJob.TotalCompletions = &sc.replicas
	default:
		return nil, errors.New("scale can only be used with replicated or replicated-job mode")
	}
	updated, err := apiClient.UpdateService(ctx, service.ID, service.Version, api.ServiceSpec{ServiceSpec: service.Spec}, client.UpdateServiceOptions{})
	return updated.Warnings, err
}
