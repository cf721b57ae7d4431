package cli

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

	"shoal/cli/format"
)

// addRebalance adds the setting of a service or the cluster. fallback is the word
// that takes it back.
func (f *flags) addRebalance(p *string, fallback string) {
	f.choice(p, "rebalance", "Rebalancing policy: move tasks automatically, only report imbalance, or do nothing", "auto", "advise", "off", "default").def(fallback)
}

// rebalanceSetting is what is sent for it; nil: it is left as it is.
func rebalanceSetting(f *flags, word string) *string {
	if !f.changed("rebalance") {
		return nil
	}
	if word == "default" {
		word = ""
	}
	return &word
}

// extendedSwarmSpec is the cluster's spec with what Docker's types leave out.
type extendedSwarmSpec struct {
	swarm.Spec
	Rebalance    *string        `json:",omitempty"`
	StandbyAfter *time.Duration `json:",omitempty"`
}

func (s *shell) updateCommand() *command {
	var (
		rebalance string
		autolock  bool
		external  externalCAs
		standby   time.Duration
		f         = &flags{}
	)
	f.addRebalance(&rebalance, `"advise"`)
	f.add(&span{p: &standby}, "duration", "standby-after", "How long a voting manager can be down before a non-voting manager replaces it (0s = 5m)").def("5m")
	f.toggle(&autolock, "autolock", "Require an unlock key to restart a manager")
	f.add(&external, "external-ca", "external-ca", externalUsage)
	return &command{
		name: "update", operands: "[OPTIONS]", short: "Update cluster settings",
		long: "--rebalance sets the default for services without their own policy; see 'shoal service update --rebalance'.\n" +
			"For Swarm's other settings, use 'docker -H unix:///run/shoal/shoal.sock swarm update'.",
		flags: f, max: 0,
		run: func(ctx context.Context, _ []string) error {
			if len(f.given()) == 0 {
				return errors.New("nothing to change: specify a setting, such as --rebalance")
			}
			err := reread(func() error {
				return s.updateCluster(ctx, func(spec *extendedSwarmSpec) {
					spec.Rebalance = rebalanceSetting(f, rebalance)
					if f.changed("standby-after") {
						spec.StandbyAfter = &standby
					}
					if f.changed("autolock") {
						spec.EncryptionConfig.AutoLockManagers = autolock
					}
					if f.changed("external-ca") {
						spec.CAConfig.ExternalCAs = external
					}
				})
			})
			if err != nil {
				return err
			}
			fmt.Fprintln(s.out, "Cluster updated.")
			if !autolock {
				return nil
			}
			return s.printUnlockKey(ctx, s.conn.api, false)
		},
	}
}

func (s *shell) updateCluster(ctx context.Context, change func(*extendedSwarmSpec)) error {
	api, err := s.connect()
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
	return s.callWith(ctx, http.MethodPost, "/swarm/update?"+query.Encode(), http.Header{}, bytes.NewReader(body), nil)
}

func (s *shell) rebalanceCommand() *command {
	var (
		all, dry bool
		f        = &flags{}
	)
	f.toggle(&all, "all,a", "Rebalance all services")
	f.toggle(&dry, "dry-run", "Only show what would be moved")
	return &command{
		name: "rebalance", operands: "[OPTIONS] [SERVICE...]", short: "Redistribute tasks across nodes",
		long: "Rebalances once, regardless of the services' rebalancing policy. Use it after nodes join or return.\n" +
			"Tasks move in the background, one per service at a time, and keep serving until their replacement is running.\n" +
			"Check progress with 'shoal service ps SERVICE' or 'shoal why SERVICE'.\n\n" +
			"Skips global services, jobs, tasks with local volumes or writable bind mounts, and updating or degraded services.",
		flags: f, min: 0, max: -1, completes: "service",
		run: func(ctx context.Context, args []string) error {
			switch {
			case all && len(args) > 0:
				return errors.New("--all cannot be combined with service names")
			case !all && !dry && len(args) == 0:
				return errors.New("specify a service or --all")
			}
			return s.runRebalance(ctx, args, dry)
		},
	}
}

func (s *shell) runRebalance(ctx context.Context, refs []string, dry bool) error {
	query := url.Values{"service": refs}
	var found []format.Balance
	if err := s.getJSON(ctx, "/shoal/v1/rebalance?"+query.Encode(), &found); err != nil {
		return err
	}
	if dry {
		return format.WriteBalance(s.out, found, len(refs) > 0)
	}
	var errs []error
	var begun []format.Balance
	for _, b := range found {
		if len(refs) == 0 && len(b.Moves) == 0 {
			continue // of all services, those that need it
		}
		var answer format.Balance
		if err := s.postJSON(ctx, servicePath(b.ServiceID, "rebalance"), struct{}{}, &answer); err != nil {
			errs = append(errs, err)
			continue
		}
		begun = append(begun, answer)
	}
	return errors.Join(append(errs, format.WriteBalance(s.out, begun, len(refs) > 0))...)
}
