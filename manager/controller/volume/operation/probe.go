package operation

import (
	"cmp"
	"context"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"golang.org/x/sync/errgroup"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// probesInARow is how many nodes take turns, so that a request has time for all. Probes at the same time can stall:
	// restic retries for a long time to read a lock that another has just removed.
	probesInARow = 16
	// firstReportTime is how long a node that has just joined may take to report its programs.
	firstReportTime = 10 * time.Second
)

// nodeProbe is the response of one node.
type nodeProbe struct {
	volumerpc.Probe
	hostname string
	// isSkipped means that the node is down or too old to be asked, or that another has failed.
	isSkipped bool
	err       error
}

// awaitFirstReports waits for the nodes that have just joined, which no operation can use until they have reported.
func (c *Controller) awaitFirstReports(ctx context.Context) {
	c.await(ctx, time.Now().Add(firstReportTime), func(v *state.View) bool {
		return !slices.ContainsFunc(slices.Collect(v.Nodes()), func(n *state.Node) bool { return ready(n) && !v.HasReported(n.ID) })
	})
}

// probeNodes has every node probe a repository. The result is sorted by hostname.
func (c *Controller) probeNodes(ctx context.Context, r volumerpc.Repository) []nodeProbe {
	c.awaitFirstReports(ctx)
	pl := &Planner{v: c.config.Store.View()}
	nodes := slices.Collect(pl.v.Nodes())
	probes := make([]nodeProbe, len(nodes))
	var group errgroup.Group
	var hasFailed atomic.Bool
	group.SetLimit(1 + len(nodes)/probesInARow)
	for i, n := range nodes {
		group.Go(func() error {
			if hasFailed.Load() { // each node would wait for a server that does not respond
				probes[i].isSkipped = true
				return nil
			}
			probes[i] = c.probeNode(ctx, pl, n, r)
			if probes[i].err != nil && !path.IsAbs(r.URL) {
				hasFailed.Store(true)
			}
			return nil
		})
	}
	_ = group.Wait() // each probe has its own error
	slices.SortFunc(probes, func(a, b nodeProbe) int { return cmp.Compare(a.hostname, b.hostname) })
	return probes
}

func (c *Controller) probeNode(ctx context.Context, pl *Planner, n *state.Node, r volumerpc.Repository) nodeProbe {
	p := nodeProbe{hostname: query.HostnameOf(pl.v, n.ID), isSkipped: !ready(n)}
	if p.isSkipped {
		return p
	}
	if err := pl.checkAgent(n, volumerpc.Restic); err != nil {
		p.err = c.onNode(n.ID, err)
		return p
	}
	err := c.callArchiver(ctx, n.ID, func(ctx context.Context, a volumerpc.Archiver) (err error) {
		p.Probe, err = a.ProbeRepository(ctx, r)
		return err
	})
	p.isSkipped = errdefs.IsNotImplemented(err)
	if !p.isSkipped {
		p.err = cmp.Or(err, c.onNode(n.ID, pl.checkAgent(n, volumerpc.Rsync)))
	}
	return p
}

// mustNotBeLocal exempts a stored repository, unless it is started over: its share may only be unmounted.
func mustNotBeLocal(v *state.View, url string, startOver, allowLocal bool) bool {
	isNew := storedAt(v, url) == nil || startOver
	return isNew && path.IsAbs(url) && !allowLocal
}

func checkNotLocal(probes []nodeProbe, url string) error {
	i := slices.IndexFunc(probes, func(p nodeProbe) bool { return p.Local })
	if i < 0 {
		return nil
	}
	return apierr.Invalid("%s is on a local disk of node %s, so the backups would be lost with that node; "+
		"use S3 or a network share, or add --allow-local", url, probes[i].hostname)
}

// compareProbes requires that all nodes have found the same repository, or that none has found one.
func compareProbes(probes []nodeProbe, url string) (nodes volumespec.TestedNodes, exists bool, _ error) {
	var first nodeProbe
	for _, p := range probes {
		switch {
		case p.isSkipped:
			nodes.Skipped = append(nodes.Skipped, p.hostname)
			continue
		case p.err != nil:
			return nodes, false, apierr.Invalid("cannot use the repository: %v", p.err)
		case p.WrongPassword:
			return nodes, false, wrongPassword(url)
		case len(nodes.Passed) == 0:
			first = p
		case p.ID != first.ID:
			return nodes, false, apierr.Invalid("nodes %s and %s do not have the same repository at %s; mount the same share on every node, or use S3",
				first.hostname, p.hostname, url)
		}
		nodes.Passed = append(nodes.Passed, p.hostname)
	}
	if len(nodes.Passed) == 0 {
		return nodes, false, apierr.Unavailable(`no node is ready and has this version of shoal; see "shoal node ls"`)
	}
	return nodes, first.ID != "", nil
}

func wrongPassword(url string) error {
	return apierr.Invalid(`%[1]s already has a repository with another password
  Start a new one beside it:   shoal backup setup %[1]s/NAME
  Share it:                    shoal backup setup %[1]s --password-file FILE
  Rebuild its cluster:         shoal cluster create --from %[2]s USER@HOST`, url, volumespec.RecoveryFileName)
}
