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
	case c.Standby == nil:
		return apierr.Invalid("failover requires a standby copy: set standby.every or --standby-every, or remove failover")
	case c.OnNodeLoss == volumespec.Empty:
		return apierr.Invalid("failover cannot be combined with on_node_loss: empty; remove one of them")
	case f.After < volumespec.MinFailoverAfter || f.After > volumespec.MaxFailoverAfter:
		return apierr.Invalid("invalid failover.after %s: use %s to %s", f.After, volumespec.MinFailoverAfter, volumespec.MaxFailoverAfter)
	case f.MaxLoss < f.After || (f.MaxLoss-f.After)/2 < c.Standby.Every:
		return apierr.Invalid("set failover.max_loss to at least %s, which is twice standby.every plus failover.after",
			2*c.Standby.Every+f.After)
	}
	return nil
}
