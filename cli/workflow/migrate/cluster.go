// Package migrate moves the services of a Docker Swarm to a shoal cluster that runs
// on the same hosts, and back.
//
// Swarm keeps its services, stopped. Each carries a label with what is needed to
// resume or reverse its move, so a migration has no state of its own.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	docker "github.com/docker/docker/client"

	"shoal/api/volumespec"
)

// Cluster is a snapshot of the objects of a Swarm or of shoal.
type Cluster struct {
	Nodes    []swarm.Node
	Networks []network.Summary // without those of a single engine
	Secrets  []swarm.Secret
	Configs  []swarm.Config
	Services []swarm.Service
	Tasks    []swarm.Task
	Volumes  []volumespec.Volume // shoal only

	pools      []netip.Prefix // that subnets are allocated from
	subnetSize int
}

// readCluster lists everything through the Docker API of a manager.
func readCluster(ctx context.Context, api *docker.Client) (*Cluster, error) {
	var c Cluster
	settings, err := api.SwarmInspect(ctx)
	if err != nil {
		return nil, err
	}
	c.subnetSize = int(settings.SubnetSize)
	for _, pool := range settings.DefaultAddrPool {
		if p, err := netip.ParsePrefix(pool); err == nil {
			c.pools = append(c.pools, p)
		}
	}
	var errs [6]error
	c.Nodes, errs[0] = api.NodeList(ctx, swarm.NodeListOptions{})
	c.Networks, errs[1] = api.NetworkList(ctx, network.ListOptions{})
	c.Secrets, errs[2] = api.SecretList(ctx, swarm.SecretListOptions{})
	c.Configs, errs[3] = api.ConfigList(ctx, swarm.ConfigListOptions{})
	c.Services, errs[4] = api.ServiceList(ctx, swarm.ServiceListOptions{})
	c.Tasks, errs[5] = api.TaskList(ctx, swarm.TaskListOptions{})
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	c.Services = slices.DeleteFunc(c.Services, func(s swarm.Service) bool { return s.Spec.Name == readerName })
	c.Networks = slices.DeleteFunc(c.Networks, func(n network.Summary) bool { return n.Scope != "swarm" })
	return &c, nil
}

// nameNetworks replaces the network IDs in Swarm's services with names.
func (c *Cluster) nameNetworks(ctx context.Context, api *docker.Client) error {
	names := map[string]string{}
	for _, n := range c.Networks {
		names[n.ID] = n.Name
	}
	for i := range c.Services {
		spec := &c.Services[i].Spec
		if old := spec.Networks; len(spec.TaskTemplate.Networks) == 0 { //nolint:staticcheck // older clients still set it
			spec.TaskTemplate.Networks = old
		}
		spec.Networks = nil //nolint:staticcheck // see above
		for j := range spec.TaskTemplate.Networks {
			target := &spec.TaskTemplate.Networks[j].Target
			if names[*target] == "" { // Swarm has unlisted networks for host and bridge
				n, err := api.NetworkInspect(ctx, *target, network.InspectOptions{Scope: "swarm"})
				if err != nil {
					return fmt.Errorf("service %s: %w", spec.Name, err)
				}
				names[*target] = n.Name
			}
			*target = names[*target]
		}
	}
	return nil
}

// find returns the first element that matches, or nil.
func find[T any](list []T, match func(T) bool) *T {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return &list[i]
	}
	return nil
}

func (c *Cluster) node(id string) *swarm.Node {
	return find(c.Nodes, func(n swarm.Node) bool { return n.ID == id })
}

// readyNode returns the node with a hostname, unless it is down.
func (c *Cluster) readyNode(hostname string) *swarm.Node {
	return find(c.Nodes, func(n swarm.Node) bool { return isReady(&n) && n.Description.Hostname == hostname })
}

func isReady(n *swarm.Node) bool { return n != nil && n.Status.State == swarm.NodeStateReady }

func (c *Cluster) service(name string) *swarm.Service {
	return find(c.Services, func(s swarm.Service) bool { return s.Spec.Name == name })
}

func (c *Cluster) network(name string) *network.Summary {
	return find(c.Networks, func(n network.Summary) bool { return n.Name == name })
}

func (c *Cluster) secret(name string) *swarm.Secret {
	return find(c.Secrets, func(s swarm.Secret) bool { return s.Spec.Name == name })
}

func (c *Cluster) config(name string) *swarm.Config {
	return find(c.Configs, func(s swarm.Config) bool { return s.Spec.Name == name })
}

// mayRun reports whether a task has, or may soon have, a running container.
func mayRun(t swarm.Task) bool {
	return slices.Contains([]swarm.TaskState{
		swarm.TaskStateAssigned, swarm.TaskStateAccepted, swarm.TaskStatePreparing,
		swarm.TaskStateReady, swarm.TaskStateStarting, swarm.TaskStateRunning,
	}, t.Status.State)
}
