package volume

import (
	"cmp"
	"errors"

	"shoal/api/volumespec"
	"shoal/cli/load/option"
)

func (f *claimFlags) addFailover() {
	f.Func(option.Setter(&f.failover.MaxLoss, option.LongDuration), "duration", "failover-max-loss",
		"Promote the standby copy when the node is lost, if that discards at most this period of writes")
	f.Func(option.Setter(&f.failover.After, option.LongDuration), "duration", "failover-after",
		"Turn failover on; how long tasks may run while their node cannot reach the leader").Def("30s")
	f.Choice(new(string), "failover", "Turn automatic failover off", "none")
}

func (f *claimFlags) applyFailover(c *volumespec.Claim) error {
	off, on := f.Changed("failover"), f.Changed("failover-after", "failover-max-loss")
	switch {
	case off && on:
		return errors.New("--failover none cannot be combined with --failover-after or --failover-max-loss")
	case off:
		c.Failover = nil
	case on:
		c.Failover = cmp.Or(c.Failover, &volumespec.Failover{})
		set(f.Flags, "failover-after", &c.Failover.After, f.failover.After)
		set(f.Flags, "failover-max-loss", &c.Failover.MaxLoss, f.failover.MaxLoss)
	}
	return nil
}
