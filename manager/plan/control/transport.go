package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

const (
	// encryptionLevel is the feature level from which clear text is always a user's choice.
	encryptionLevel = 6
	// choiceLabel records that choice below that level, where no new field can be stored.
	choiceLabel = "shoal.encrypt"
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
	if sent.Encrypt != nil && !v.HasLevel(encryptionLevel) {
		recordChoice(c)
	}
	if old.Encrypt && !c.Transport.Encrypt {
		return checkClearText(v)
	}
	return nil
}

// recordChoice keeps an explicit --encrypt none until the upgrade is finalized.
func recordChoice(c *state.Cluster) {
	labels := map[string]string{}
	maps.Copy(labels, c.Spec.Labels)
	delete(labels, choiceLabel)
	if !c.Transport.Encrypt {
		labels[choiceLabel] = api.EncryptNone
	}
	c.Spec.Labels = labels
}

// EncryptOnFinalization starts the switch to the tunnel if next is the first state of a cluster at encryptionLevel,
// unless a user has chosen clear text.
func EncryptOnFinalization(previous, next *state.Cluster) {
	reachesLevel := previous.CurrentLevel() < encryptionLevel && next.CurrentLevel() >= encryptionLevel
	if !reachesLevel {
		return
	}
	isSwitchingBack := !next.Transport.Encrypt && next.Transport.Step != assignment.EncryptNone
	hasChosenNone := isSwitchingBack || next.Spec.Labels[choiceLabel] == api.EncryptNone
	next.Transport.Encrypt = next.Transport.Encrypt || !hasChosenNone
	next.Spec.Labels = maps.Clone(next.Spec.Labels)
	delete(next.Spec.Labels, choiceLabel)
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
