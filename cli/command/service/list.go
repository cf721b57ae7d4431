package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/rollout"
	"shoal/cli/command"
	"shoal/cli/format"
)

func serviceList(s *command.Shell) *command.Command {
	l, f := command.NewList("IDs", "id", "label", "mode", "name", "runtime")
	f.Toggle(&l.NoTrunc, "no-trunc", "Do not truncate output")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List services", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			services, err := api.ListServices(ctx, swarm.ServiceListOptions{Filters: l.Filter.Value(), Status: !l.Quiet})
			if err != nil {
				return err
			}
			s.ReportSpecs(services)
			err = format.Write(s.Out, format.Services(), l.Format, l.Quiet, format.ExtendedServiceRows(services, !l.NoTrunc))
			if len(services) > 0 && l.Format == "" && !l.Quiet && !s.Structured() {
				warnOfFailures(ctx, s, api, services)
			}
			return err
		}),
	}
}

func servicePs(s *command.Shell) *command.Command {
	l, f := command.NewTaskList("desired-state", "id", "label", "name", "node")
	return &command.Command{
		Name: "ps", Operands: "[OPTIONS] SERVICE [SERVICE...]", Short: "List the tasks of one or more services",
		Flags: f, Min: 1, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return runServicePs(ctx, s, api, l, args)
		}),
	}
}

func runServicePs(ctx context.Context, s *command.Shell, api *client.Client, l *command.ListFlags, refs []string) error {
	ids, missing, err := serviceIDs(ctx, api, refs)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		return errors.Join(missing...)
	}
	filter := l.Filter.Value()
	for _, id := range ids {
		filter.Add("service", id)
	}
	if err := command.ResolveSelf(ctx, api, filter); err != nil {
		return err
	}
	tasks, err := api.ListTasks(ctx, swarm.TaskListOptions{Filters: filter})
	if err != nil {
		return err
	}
	if err := s.PrintTasks(ctx, api, tasks, l); err != nil {
		return err
	}
	return errors.Join(missing...)
}

// serviceIDs finds services by full ID, then name, then prefix of an ID.
func serviceIDs(ctx context.Context, api *client.Client, refs []string) (ids []string, missing []error, err error) {
	byID, byName := filters.NewArgs(), filters.NewArgs()
	for _, ref := range refs {
		byID.Add("id", ref)
		byName.Add("name", ref)
	}
	idList, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: byID})
	if err != nil {
		return nil, nil, err
	}
	nameList, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: byName})
	if err != nil {
		return nil, nil, err
	}
	for _, ref := range refs {
		id, err := pickService(ref, idList, nameList)
		switch {
		case err != nil:
			return nil, nil, err
		case id == "":
			missing = append(missing, errors.New("no such service: "+ref))
		default:
			ids = append(ids, id)
		}
	}
	return ids, missing, nil
}

func pickService(ref string, idList, nameList []swarm.Service) (string, error) {
	for _, s := range idList {
		if s.ID == ref {
			return s.ID, nil
		}
	}
	for _, s := range nameList {
		if s.Spec.Name == ref {
			return s.ID, nil
		}
	}
	id := ""
	for _, s := range idList {
		if !strings.HasPrefix(s.ID, ref) {
			continue
		}
		if id != "" {
			return "", errors.New("multiple services found with provided prefix: " + ref)
		}
		id = s.ID
	}
	return id, nil
}

func serviceInspect(s *command.Shell) *command.Command {
	var (
		i command.InspectFlags
		f = &command.Flags{}
	)
	i.Add(f)
	return &command.Command{
		Name: "inspect", Operands: "[OPTIONS] SERVICE [SERVICE...]", Short: "Display detailed information on one or more services",
		Flags: f, Min: 1, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			var spec api.ServiceSpec // of the service that was got last
			var status *rollout.Status
			get := func(ref string) (any, []byte, error) {
				service, raw, err := apiClient.InspectService(ctx, ref, swarm.ServiceInspectOptions{InsertDefaults: true})
				if errdefs.IsNotFound(err) {
					err = fmt.Errorf("Error: no such service: %s", ref) //nolint:staticcheck // the message of the docker command
				}
				spec, status = service.Spec, service.Rollout
				return service.Service, raw, err
			}
			network := func(id string) string {
				n, err := apiClient.NetworkInspect(ctx, id, network.InspectOptions{Scope: "swarm"})
				if err != nil || n.Name == "" {
					return id
				}
				return n.Name
			}
			pretty := func(v any) {
				if service, ok := v.(swarm.Service); ok {
					format.PrettyService(s.Out, service, time.Now(), network)
					format.PrettyEndpoints(s.Out, spec.Endpoints)
					format.PrettyRun(s.Out, spec.Run)
					format.PrettyContainers(s.Out, spec.Run)
					format.PrettyAutoscale(s.Out, spec.Autoscale)
					format.PrettySettings(s.Out, spec.Settings)
					if status != nil {
						fmt.Fprintf(s.Out, "Rollout:\t%s\n", status)
					}
				}
			}
			return s.Inspect(&i, args, get, pretty)
		}),
	}
}
