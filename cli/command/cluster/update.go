package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/cli/command"
)

// extendedSwarmSpec is the cluster's spec with what Docker's types leave out.
type extendedSwarmSpec struct {
	swarm.Spec
	Rebalance    *string        `json:",omitempty"`
	StandbyAfter *time.Duration `json:",omitempty"`
}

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
	f.Add(&external, "external-ca", "external-ca", externalUsage)
	return &command.Command{
		Name: "update", Operands: "[OPTIONS]", Short: "Update cluster settings",
		Long: "--rebalance sets the default for services without their own policy; see 'shoal service update --rebalance'.\n" +
			"For Swarm's other settings, use 'docker -H unix:///run/shoal/shoal.sock swarm update'.",
		Flags: f, Max: 0,
		Run: func(ctx context.Context, _ []string) error {
			if len(f.Given()) == 0 {
				return errors.New("nothing to change: specify a setting, such as --rebalance")
			}
			err := command.Reread(func() error {
				return updateCluster(ctx, s, func(spec *extendedSwarmSpec) {
					spec.Rebalance = command.RebalanceSetting(f, rebalance)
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
			return printUnlockKey(ctx, s, s.Conn.API, false)
		},
	}
}

func updateCluster(ctx context.Context, s *command.Shell, change func(*extendedSwarmSpec)) error {
	api, err := s.Connect()
	if err != nil {
		return err
	}
	cluster, err := api.SwarmInspect(ctx)
	if err != nil {
		return err
	}
	spec := extendedSwarmSpec{Spec: cluster.Spec}
	change(&spec)
	body, err := json.Marshal(spec)
	if err != nil {
		return err
	}
	query := url.Values{"version": {cluster.Version.String()}}
	return s.CallWith(ctx, http.MethodPost, "/swarm/update?"+query.Encode(), http.Header{}, bytes.NewReader(body), nil)
}
