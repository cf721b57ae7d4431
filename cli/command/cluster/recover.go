package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/cli/command"
)

// RecoverCommand returns `shoal recover`.
func RecoverCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "recover", OnNode: true, Short: "Recover from quorum loss, with this node as the only manager",
		Long: "Use only when the managers needed for quorum are permanently lost.\n" +
			"Run it on the surviving manager with the highest last log index in 'shoal status'.\n" +
			"Containers keep running and workers reconnect automatically. All other managers become workers.\n" +
			"Same as 'shoal init --force-new-cluster'.",
		Flags: &command.Flags{}, Max: 0,
		Run: func(ctx context.Context, _ []string) error { return runRecover(ctx, s, swarm.InitRequest{}) },
	}
}

// runRecover also gives the node the addresses in request, if there are any.
func runRecover(ctx context.Context, s *command.Shell, request swarm.InitRequest) error {
	apiClient, err := s.Connect()
	if err != nil {
		return err
	}
	var id string
	if request.ListenAddr+request.AdvertiseAddr+request.DataPathAddr == "" {
		id, err = apiClient.Recover(ctx)
	} else {
		request.ForceNewCluster = true
		id, err = apiClient.InitSwarm(ctx, api.InitRequest{InitRequest: request})
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.Out, "This node (%s) is the only manager of its cluster.\nTo add others, run 'shoal join-token manager' and follow the instructions, or promote workers with 'shoal node promote NODE'.\n", id)
	return err
}

// warnOfInitFlags names the flags of init that a recovery does not use.
func warnOfInitFlags(s *command.Shell, f *command.Flags) {
	used := []string{"force-new-cluster", "listen-addr", "advertise-addr", "data-path-addr"}
	for _, name := range f.Given() {
		if !slices.Contains(used, name) {
			s.Warn([]string{"--" + name + " has no effect with --force-new-cluster, which keeps the settings of the cluster and the node"})
		}
	}
}
