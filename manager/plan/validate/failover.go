package validate

import (
	"cmp"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
)

// checkFailover also fills in the default of failover.after.
func checkFailover(c *volumespec.Claim) error {
	if c.Failover == nil {
		return nil
	}
	f := *c.Failover
	f.After = cmp.Or(f.After, volumespec.DefaultFailoverAfter)
	c.Failover = &f
	switch {
	case c.Standby == nil && f.MaxLoss != 0:
		return apierr.Invalid("failover requires a standby copy: set standby.every or --standby-every, or on shared storage remove max_loss")
	case c.OnNodeLoss == volumespec.Empty:
		return apierr.Invalid("failover cannot be combined with on_node_loss: empty; remove one of them")
	case f.After < volumespec.MinFailoverAfter || f.After > volumespec.MaxFailoverAfter:
		return apierr.Invalid("invalid failover.after %s: use %s to %s", f.After, volumespec.MinFailoverAfter, volumespec.MaxFailoverAfter)
	case c.Standby == nil: // its class must have a fence
	case f.MaxLoss < f.After || (f.MaxLoss-f.After)/2 < c.Standby.Every:
		return apierr.Invalid("set failover.max_loss to at least %s, which is twice standby.every plus failover.after",
			2*c.Standby.Every+f.After)
	}
	return nil
}

func checkFence(c *volumespec.Class) error {
	switch {
	case c.Fence == "":
	case c.Driver.Local():
		return apierr.Invalid("a fence is for shared storage, and driver %s keeps data on one node: give its claims a standby instead", c.Driver)
	case c.Fence == volumespec.FenceDetach && c.Traits().Attachable:
	case c.Fence.Service() == "" && c.Traits().Attachable:
		return apierr.Invalid("invalid fence %.100q: use detach, or run:SERVICE with a service whose task powers off the node in SHOAL_NODE", c.Fence)
	case c.Fence.Service() == "":
		return apierr.Invalid("invalid fence %.100q: use run:SERVICE, with a service whose task powers off the node in SHOAL_NODE", c.Fence)
	}
	return nil
}
