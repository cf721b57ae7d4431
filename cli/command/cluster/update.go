package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
)

// UpdateCommand returns `shoal update`.
func UpdateCommand(s *command.Shell) *command.Command {
	var (
		rebalance string
		autolock  bool
		external  externalCAs
		standby   time.Duration
		f         = &command.Flags{}
	)
	f.AddRebalance(&rebalance, `"advise"`)
	f.Add(&command.Span{P: &standby}, "duration", "standby-after", "How long a voting manager can be down before a non-voting manager replaces it (0s = 5m)").Def("5m")
	f.Toggle(&autolock, "autolock", "Require an unlock key to restart a manager")
	f.Func(external.Set, "external-ca", "external-ca", externalUsage)
	return &command.Command{
		Name: "update", Operands: "[OPTIONS]", Short: "Update cluster settings",
		Long: "--rebalance sets the default for services without their own policy; see 'shoal service update --rebalance'.\n" +
			"For Swarm's other settings, use 'docker -H unix:///run/shoal/shoal.sock swarm update'.",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, _ []string) error {
			if len(f.Given()) == 0 {
				return errors.New("nothing to change: specify a setting, such as --rebalance")
			}
			err := command.Reread(func() error {
				return updateCluster(ctx, apiClient, func(spec *api.SwarmSpec) {
					spec.Rebalance = (*api.Rebalance)(command.RebalanceSetting(f, rebalance))
					if f.Changed("standby-after") {
						spec.StandbyAfter = &standby
					}
					if f.Changed("autolock") {
						spec.EncryptionConfig.AutoLockManagers = autolock
					}
					if f.Changed("external-ca") {
						spec.CAConfig.ExternalCAs = external
					}
				})
			})
			if err != nil {
				return err
			}
			fmt.Fprintln(s.Out, "Cluster updated.")
			if !autolock {
				return nil
			}
			return printUnlockKey(ctx, s, apiClient, false)
		}),
	}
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
