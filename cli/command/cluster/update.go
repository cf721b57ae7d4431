package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
)

const (
	heartbeatUsage   = "Heartbeat period. A node is down after 8s without a heartbeat, or after three periods if the period is above 5s"
	defaultHeartbeat = 5 * time.Second
)

// updateFlags are the settings that `shoal update` can change.
type updateFlags struct {
	command.Flags

	rebalance string
	autolock  bool
	external  externalCAs
	standby   time.Duration
	transport transportFlags
	dataPort  int64
	heartbeat time.Duration
}

// UpdateCommand returns `shoal update`.
func UpdateCommand(s *command.Shell) *command.Command {
	f := &updateFlags{}
	f.AddRebalance(&f.rebalance, `"advise"`)
	f.Add(&command.Span{P: &f.standby}, "duration", "standby-after", "How long a voting manager can be down before a non-voting manager replaces it (0s = 5m)").Def("5m")
	f.transport.add(&f.Flags, "")
	f.Add(&command.Integer{P: &f.dataPort, Min: 1024, Max: 49151}, "port", "data-path-port", "UDP port for data path traffic (1024 to 49151); a change interrupts it briefly")
	f.Add(&command.Span{P: &f.heartbeat, Least: time.Second}, "duration", "dispatcher-heartbeat", heartbeatUsage).Def("5s")
	f.Toggle(&f.autolock, "autolock", "Require an unlock key to restart a manager")
	f.Func(f.external.Set, "external-ca", "external-ca", externalUsage)
	return &command.Command{
		Name: "update", Operands: "[OPTIONS]", Short: "Update cluster settings",
		Long: "--rebalance sets the default for services without their own policy; see 'shoal service update --rebalance'.\n" +
			"For Swarm's other settings, use 'docker -H unix:///run/shoal/shoal.sock swarm update'.",
		Flags: &f.Flags, Max: 0,
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, _ []string) error {
			if len(f.Given()) == 0 {
				return errors.New("nothing to change: specify a setting, such as --rebalance")
			}
			err := command.Reread(func() error { return updateCluster(ctx, apiClient, f.apply) })
			if err == nil && f.Changed("encrypt") {
				err = awaitEncryption(ctx, s, apiClient)
			}
			if err != nil {
				return err
			}
			if f.Changed("tunnel-port", "data-path-port") {
				fmt.Fprintln(s.Err, "WARNING: container traffic stops unless firewalls and security groups allow the new UDP port; 'shoal doctor' tests it")
			}
			fmt.Fprintln(s.Out, "Cluster updated.")
			if !f.autolock {
				return nil
			}
			return printUnlockKey(ctx, s, apiClient, false)
		}),
	}
}

func (f *updateFlags) apply(spec *api.SwarmSpec) {
	spec.Transport = f.transport.settings(&f.Flags)
	spec.DataPathPort = f.dataPathPort()
	spec.Rebalance = (*api.Rebalance)(command.RebalanceSetting(&f.Flags, f.rebalance))
	if f.Changed("standby-after") {
		spec.StandbyAfter = &f.standby
	}
	if f.Changed("dispatcher-heartbeat") {
		spec.Dispatcher.HeartbeatPeriod = cmp.Or(f.heartbeat, defaultHeartbeat)
	}
	if f.Changed("autolock") {
		spec.EncryptionConfig.AutoLockManagers = f.autolock
	}
	if f.Changed("external-ca") {
		spec.CAConfig.ExternalCAs = f.external
	}
}

func (f *updateFlags) dataPathPort() *uint32 {
	if !f.Changed("data-path-port") {
		return nil
	}
	return new(uint32(f.dataPort)) //nolint:gosec // bounded by its flag
}

func updateCluster(ctx context.Context, apiClient *client.Client, change func(*api.SwarmSpec)) error {
	cluster, err := apiClient.SwarmInspect(ctx)
	if err != nil {
		return err
	}
	spec := api.SwarmSpec{Spec: cluster.Spec}
	change(&spec)
	return apiClient.UpdateSwarm(ctx, cluster.Version, spec)
}
