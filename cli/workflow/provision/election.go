package provision

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/net/election"
)

// setElectionTimeout takes the value. It leaves a file in JSON syntax to the advice of `shoal doctor`.
const setElectionTimeout = `file=/etc/shoal/daemon.yaml
! grep -qs '^ *{' $file || exit 0
umask 022
mkdir -p /etc/shoal
touch $file
sed -i '/^election-timeout:/d' $file
printf '\nelection-timeout: %s\n' >>$file
` + restartIfActive

// chooseElectionTimeout goes by the two managers that are farthest apart, and by what existing managers have.
func (f *formation) chooseElectionTimeout(paths *pathTest) {
	var longest time.Duration
	current := election.DefaultTimeout
	for _, from := range f.placed {
		if !from.Manager {
			continue
		}
		current = max(current, from.Shoal.ElectionTimeout)
		for _, to := range f.placed {
			if to.Manager {
				longest = max(longest, paths.results[path{from.Name, to.Name, to.Addr}].RoundTrip)
			}
		}
	}
	f.electionTimeout = election.Timeout(current, longest)
	f.raisesTimeout = election.Timeout(election.DefaultTimeout, longest) > election.DefaultTimeout
	if f.raisesTimeout {
		fmt.Fprintf(f.shell.Out, "Election timeout: %s, for a round trip of %s between managers\n", f.electionTimeout, longest.Round(time.Millisecond))
	}
}

// applyElectionTimeout includes new workers, which may be promoted. Existing managers restart one at a time.
func (f *formation) applyElectionTimeout(ctx context.Context) error {
	for _, h := range f.all {
		if f.electionTimeout <= max(h.Shoal.ElectionTimeout, election.DefaultTimeout) {
			continue
		}
		if h.Member != nil {
			if !f.raisesTimeout || !f.canRestart(h) {
				continue
			}
			f.progress(h, "restarting the daemon with the new election timeout")
		}
		_, err := h.session.Run(ctx, fmt.Sprintf(setElectionTimeout, f.electionTimeout))
		if err == nil && h.Member != nil {
			err = f.await(ctx, "the node to be healthy", h.checkStatus)
		}
		if err != nil {
			return h.wrap(fmt.Errorf("set the election timeout: %w", err))
		}
	}
	return nil
}

// canRestart reports whether a member is a manager that returns without help, while the others are ready.
func (f *formation) canRestart(h *host) bool {
	for _, m := range f.members {
		if m.Manager && !m.Ready {
			return false
		}
	}
	runsAsUnit := h.Shoal.RunningSHA256 != ""
	return f.placement(h).Manager && runsAsUnit && !f.hasAutolock
}
