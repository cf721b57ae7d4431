package stack

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
)

func stackGet(s *command.Shell) *command.Command {
	var (
		revision command.Count
		f        = &command.Flags{}
	)
	f.Add(&revision, "uint", "revision", `Revision to print (see "shoal stack history")`).Def("current revision")
	return &command.Command{
		Name: "get", Operands: "[OPTIONS] STACK", Short: "Print the compose file of a deployed revision",
		Long:  "Prints one file with all overrides, variables and profiles applied. Secret contents are omitted.\nVolume claims have no revisions, and are printed as they are now.",
		Flags: f, Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			if f.Changed("revision") && revision == 0 {
				return command.BadFlag("revision", "0", "must be a positive integer")
			}
			all, err := stackRevisions(ctx, api, args[0])
			if err != nil {
				return err
			}
			wanted := all[max(slices.IndexFunc(all, func(r stackspec.Revision) bool { return r.Current }), 0)]
			if revision != 0 {
				if wanted, _, err = pickStackRevisions(args[0], all, uint64(revision)); err != nil {
					return err
				}
			}
			if err := fillConfigs(ctx, api, &wanted.Spec); err != nil {
				return err
			}
			return writeWithClaims(ctx, s, api, args[0], wanted.Spec)
		}),
	}
}

func stackExport(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "export", Operands: "STACK", Short: "Generate a compose file from a running stack",
		Long: "Uses the current services, networks, secrets and configs, including manual changes and stacks created by 'docker stack deploy'.\n" +
			"Secret contents are omitted: each secret that is not generated is external, and must exist where you deploy the file.",
		Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			spec, err := runningStack(ctx, api, args[0])
			if err != nil {
				return err
			}
			if len(spec.Services)+len(spec.Networks)+len(spec.Secrets)+len(spec.Configs) == 0 {
				return errors.New("nothing found in stack: " + args[0])
			}
			return writeWithClaims(ctx, s, api, args[0], spec)
		}),
	}
}

// writeWithClaims prints a compose file with the stack's current claims.
func writeWithClaims(ctx context.Context, s *command.Shell, api *client.Client, name string, spec stackspec.Spec) error {
	claims, err := api.ListClaims(ctx)
	if err != nil && !errdefs.IsNotFound(err) { // Docker Swarm has no such route
		return err
	}
	spec.Claims = nil
	for _, c := range claims {
		if c.Labels[stackspec.Label] == name {
			spec.Claims = append(spec.Claims, c.Claim)
		}
	}
	return writeCompose(ctx, s, name, spec)
}

// runningStack is what a manager, of shoal or of Docker Swarm, has of a stack.
func runningStack(ctx context.Context, api *client.Client, name string) (spec stackspec.Spec, err error) {
	own := filters.NewArgs(filters.Arg("label", inStack(name)))
	if err := runningNetworks(ctx, api, own, &spec); err != nil {
		return spec, err
	}
	secrets, err := api.SecretList(ctx, swarm.SecretListOptions{Filters: own})
	if err != nil {
		return spec, err
	}
	for _, o := range secrets {
		spec.Secrets = append(spec.Secrets, o.Spec)
	}
	configs, err := api.ConfigList(ctx, swarm.ConfigListOptions{Filters: own})
	if err != nil {
		return spec, err
	}
	for _, o := range configs {
		spec.Configs = append(spec.Configs, o.Spec)
	}
	if err := runningServices(ctx, api, own, &spec); err != nil {
		return spec, err
	}
	slices.SortFunc(spec.Services, func(a, b stackspec.Service) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(spec.Networks, func(a, b network.CreateRequest) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(spec.Secrets, func(a, b swarm.SecretSpec) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(spec.Configs, func(a, b swarm.ConfigSpec) int { return cmp.Compare(a.Name, b.Name) })
	return spec, nil
}

func runningNetworks(ctx context.Context, api *client.Client, own filters.Args, spec *stackspec.Spec) error {
	networks, err := api.NetworkList(ctx, network.ListOptions{Filters: own})
	if err != nil {
		return err
	}
	for _, n := range networks {
		if n.Scope != "swarm" {
			continue // a half of one, on an engine
		}
		delete(n.Options, "com.docker.network.driver.overlay.vxlanid_list") // chosen by the cluster
		spec.Networks = append(spec.Networks, network.CreateRequest{Name: n.Name, CreateOptions: network.CreateOptions{
			Driver: n.Driver, Internal: n.Internal, Attachable: n.Attachable, Options: n.Options, Labels: n.Labels,
		}})
		if n.EnableIPv6 {
			spec.Networks[len(spec.Networks)-1].EnableIPv6 = new(true)
		}
	}
	return nil
}

// runningServices have names where the cluster has ids, which another one would
// not know.
func runningServices(ctx context.Context, api *client.Client, own filters.Args, spec *stackspec.Spec) error {
	services, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: own})
	if err != nil {
		return err
	}
	all, err := api.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return err
	}
	names := map[string]string{}
	for _, n := range all {
		names[n.ID] = n.Name
	}
	for _, listed := range services {
		if listed.Spec.Labels[stackspec.OneOffLabel] != "" {
			continue
		}
		o, _, err := api.InspectService(ctx, listed.ID, swarm.ServiceInspectOptions{})
		if err != nil {
			return err
		}
		for i := range o.Spec.TaskTemplate.Networks {
			n := &o.Spec.TaskTemplate.Networks[i]
			n.Target = cmp.Or(names[n.Target], n.Target)
		}
		spec.Services = append(spec.Services, o.Spec)
	}
	return nil
}
