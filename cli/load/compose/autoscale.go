package compose

import (
	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/autoscale"
	"shoal/api/stackspec"
	"shoal/cli/load/extension"
)

const autoscaleKey = "x-autoscale"

// autoscale reads x-autoscale, which may be under deploy or on the service.
func (c *converter) autoscale(p path, s types.ServiceConfig, deploy *types.DeployConfig, out *stackspec.Service) {
	at, outer := p.next("deploy", autoscaleKey), p.next(autoscaleKey)
	given, other := c.policy(p.next("deploy"), deploy.Extensions), c.policy(p, s.Extensions)
	switch {
	case given == nil && other == nil:
		return
	case given == nil:
		given, at = other, outer
	case other != nil && given.String() != other.String():
		c.fail(outer, "conflicts with deploy.%s: remove one", autoscaleKey)
	}
	if text, ok := deploy.Labels[autoscale.Label]; ok {
		if labeled, err := autoscale.Parse(text); err != nil || labeled.String() != given.String() {
			c.fail(at, "conflicts with the label %s in deploy.labels: remove one", autoscale.Label)
		}
	}
	if out.Mode.Replicated == nil {
		c.fail(at, "only a replicated service can be autoscaled: remove the policy or change deploy.mode")
	}
	out.Autoscale = given
}

func (c *converter) policy(p path, extensions types.Extensions) *autoscale.Policy {
	if extensions[autoscaleKey] == nil {
		return nil
	}
	given, err := extension.Autoscale(extensions[autoscaleKey])
	if err != nil {
		c.fail(p.next(append([]string{autoscaleKey}, err.Path...)...), "%s", err.Problem)
	}
	return given
}
