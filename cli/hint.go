package cli

import "strings"

// withHint adds the next step to errors that keep Swarm's wording. The docker
// commands that they suggest would act on the engine instead of the cluster.
func withHint(message string) string {
	for _, h := range []struct{ phrase, hint string }{
		{`Use "docker swarm init"`, "With shoal, run 'shoal init' or 'shoal join'."},
		{`Use "docker swarm leave"`, "With shoal, run 'shoal leave'."},
		{`use "docker swarm unlock"`, "With shoal, run 'shoal unlock'."},
		{`Use the "docker info" command`, "With shoal, run 'shoal status'. Check that the management port (2377/tcp by default) is open on the managers and on this host."},
		{"The swarm does not have a leader", "Run 'shoal status' to see which managers are unreachable and how to recover."},
	} {
		if strings.Contains(message, h.phrase) {
			return message + "\n" + h.hint
		}
	}
	return message
}
