package cli

import (
	"errors"

	"shoal/internal/apierr"
)

// withHint adds the next step to errors that keep Swarm's wording. The docker
// commands that they suggest would act on the engine instead of the cluster.
func withHint(message string) string {
	return message + map[apierr.Reason]string{
		apierr.NotInCluster:     "\nWith shoal, run 'shoal init' or 'shoal join'.",
		apierr.AlreadyInCluster: "\nWith shoal, run 'shoal leave'.",
		apierr.Locked:           "\nWith shoal, run 'shoal unlock'.",
		apierr.NoLeader:         "\nRun 'shoal status' to see which managers are unreachable and how to recover.",
		apierr.StillManager:     "\nRun 'shoal node demote NODE' first, then 'shoal node rm NODE' again.",
		apierr.JoinPending: "\nWith shoal, run 'shoal status'. " +
			"Check that the management port (2377/tcp by default) is open on the managers and on this host.",
	}[apierr.ReasonOf(errors.New(message))]
}
