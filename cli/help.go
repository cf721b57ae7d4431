package cli

import (
	"path"
	"slices"
	"strings"

	"shoal/cli/command"
)

// shortHelp fits a terminal of 80 columns and 24 lines.
const shortHelp = `Usage:  shoal COMMAND

Run Docker Compose applications on a cluster of Linux hosts

  shoal cluster create --acme-email you@example.com root@h1 root@h2 root@h3
  shoal deploy shop    # deploys compose.yaml as the application "shop"

Common Commands:
  cluster create   Install Docker and shoal over SSH, and form a cluster
  deploy           Deploy a compose file, or update its application
  git add          Deploy each push to a Git repository
  ls               List applications with their URL, version and state
  status           Explain the state of an application, or of the cluster
  logs             Show the logs of an application or a service
  exec             Run a command in a service
  history          Show deploys, failures and other events
  rollback         Return an application to its previous version
  problems         List what needs attention, with causes and fixes
  backup           Back up the cluster, and find the backups of volumes
  ui               Open the web dashboard

Add --help to a command for details. 'shoal help --all' lists all commands.
`

// flagTopic is a heading in a long list of flags.
type flagTopic struct {
	name string
	// patterns match the names of flags, without the endings -add and -rm.
	patterns string
}

//nolint:gochecknoglobals // immutable
var (
	serviceTopics = []flagTopic{
		{"Container", `annotation args container-label domainname env env-file entrypoint hostname init interactive
			log-* platform pull runtime stop-* tty workdir`},
		{"Device", "blkio-* device* gpus generic-resource"},
		{"Health", "health-* no-healthcheck *-probe restart-*"},
		{"Network", "allow allow-egress dns* endpoint* expose host mac-address network publish* route traffic"},
		{"Resource", "cpu* kernel-memory limit-* memory-* oom-* reserve-* shm-size ulimit"},
		{"Scheduling", `affinity autoscale constraint depends-on disruption identity max-concurrent node-affinity order placement-pref
			priority rebalance replace-after replicas-max-per-node schedule tolerate`},
		{"Security", "cap cap-drop cgroup* credential-spec group ipc isolation pid privileged read-only security-opt sysctl user userns uts"},
		{"Storage", "config csi mount secret storage-opt tmpfs"},
		{"Update", "rollback-* update-*"},
	}
	chartTopics = []flagTopic{
		{"Chart Source", `ca-file cert-file dependency-update devel insecure-skip-tls-verify key-file keyring pass-credentials password
			plain-http repo repository-* username verify version`},
		{"Value", "age-key reset-* reuse-values set set-* skip-schema-validation values"},
	}
	volumeTopics = []flagTopic{
		{"Backup", "backup-* quiesce-* snapshot-*"},
		{"Failover", "failover* on-node-loss standby-*"},
	}
	daemonTopics = []flagTopic{
		{"Dashboard", "ui-*"},
		{"Disk", "disk-timeout image-* log-max-size log-retention state-dir"},
	}

	// flagTopics has the topics by the path of the command.
	flagTopics = map[string][]flagTopic{
		"shoal service create": serviceTopics,
		"shoal service update": serviceTopics,
		"shoal app install":    chartTopics,
		"shoal app upgrade":    chartTopics,
		"shoal app diff":       chartTopics,
		"shoal app template":   chartTopics,
		"shoal app bundle":     chartTopics,
		"shoal volume create":  volumeTopics,
		"shoal volume update":  volumeTopics,
		"shoal daemon":         daemonTopics,
	}
)

// addFlagTopics sorts the flags of c and its subcommands under headings.
func addFlagTopics(c *command.Command) {
	for _, sub := range c.Commands {
		addFlagTopics(sub)
	}
	for _, topic := range flagTopics[c.Path()] {
		for _, f := range c.Flags.List {
			if topic.has(f.Name) {
				f.Topic = topic.name
			}
		}
	}
}

func (t flagTopic) has(flag string) bool {
	name := strings.TrimSuffix(strings.TrimSuffix(flag, "-add"), "-rm")
	return slices.ContainsFunc(strings.Fields(t.patterns), func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the patterns are constant, and tested
		return matches
	})
}
