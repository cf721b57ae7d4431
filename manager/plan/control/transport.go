package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// setTransport applies the settings of the traffic between nodes to c, unless a node or a route could not follow.
func setTransport(v *state.View, c *state.Cluster, sent api.SwarmSpec) (err error) {
	old := c.Transport
	if sent.DataPathPort != nil {
		c.DataPathPort = *sent.DataPathPort
	}
	if c.Transport, err = validate.MergeTransport(old, sent.Transport, c.DataPathPort); err != nil {
		return err
	}
	if sent.DataPathPort != nil {
		if err := validate.DataPathPort(c.DataPathPort, c.Transport); err != nil {
			return err
		}
	}
	if old.Encrypt && !c.Transport.Encrypt {
		return checkClearText(v)
	}
	if c.Transport == old {
		return nil
	}
	return nil
}

// checkClearText refuses to turn encryption off while something depends on it.
func checkClearText(v *state.View) error {
	if names := nodeNames(v, func(n *state.Node) bool { return n.ViaTunnel }); names != "" {
		return apierr.Precondition("cannot turn encryption off: only the tunnel reaches %s; remove each of these nodes first", names)
	}
	for s := range v.Services() {
		for _, r := range s.ActiveRoutes {
			if err := checkEncryptedNetworks(v, s, r); err != nil {
				return apierr.Precondition("cannot turn encryption off: service %s has the route %s, and then %v", s.Spec.Name, r.Match(), err)
			}
		}
	}
	return nil
}

// clearPortWarnings names the encrypted network of a service whose published ports cross the routing mesh in clear text.
func clearPortWarnings(v *state.View, spec *api.ServiceSpec) []string {
	usesMesh := slices.ContainsFunc(query.Deref(spec.EndpointSpec).Ports, func(p swarm.PortConfig) bool {
		return p.PublishMode != swarm.PortConfigPublishModeHost
	})
	n := encryptedNetwork(v, spec.TaskTemplate.Networks)
	if !usesMesh || n == nil || query.Deref(v.Cluster()).Transport.Encrypt {
		return nil
	}
	return []string{fmt.Sprintf(`service %s: network %s is encrypted, but traffic to published ports crosses between nodes in clear text: `+
		`run "shoal update --encrypt all"`, spec.Name, n.Spec.Name)}
}

// encryptedNetwork returns the first of a service's networks that is encrypted, or nil.
func encryptedNetwork(v *state.View, networks []swarm.NetworkAttachmentConfig) *state.Network {
	for _, on := range networks {
		if n := cmp.Or(v.Network(on.Target), v.NetworkByName(on.Target)); n != nil && n.Encrypted {
			return n
		}
	}
	return nil
}

func nodeNames(v *state.View, matches func(*state.Node) bool) string {
	var names []string
	for n := range v.Nodes() {
		if matches(n) {
			names = append(names, query.NodeName(v, n.ID))
		}
	}
	slices.Sort(names)
	return strings.Join(query.Bounded(names), ", ")
}
