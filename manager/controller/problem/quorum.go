package problem

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/notify"
	"shoal/internal/backoff"
	"shoal/manager/plan/query"
	"shoal/manager/remote/quorum"
)

const (
	// quorumGrace is longer than an election, and quorumMessageDelay than a brief partition.
	quorumGrace        = 10 * time.Second
	quorumMessageDelay = 45 * time.Second
	// No leader lasts if manyElections of the last electionRounds have found a new term. The size of
	// a step does not count, because a manager that was away skips terms.
	manyElections  = 5
	electionRounds = 6
)

// Quorum is what a manager knows about the others.
type Quorum struct {
	NodeID    string
	HasLeader func() bool
	// Term returns Raft's, which grows with each election.
	Term func() uint64
	// Voters returns the IDs of the voting managers, and whether each responds now.
	Voters func(context.Context) map[string]bool
}

type quorumFacts struct {
	nodeID string
	// One of lostAt and leaderSince is zero.
	lostAt, leaderSince time.Time
	voters              map[string]bool // whether each responds; nil with a leader
	elections           int             // how many of the last electionRounds have found a new term
}

func (q quorumFacts) hasLeader() bool { return q.lostAt.IsZero() }

func (q quorumFacts) unreachable() (nodeIDs []string) {
	for nodeID, responds := range q.voters {
		if !responds && nodeID != q.nodeID {
			nodeIDs = append(nodeIDs, nodeID)
		}
	}
	return nodeIDs
}

func (q quorumFacts) othersMayHaveLeader() bool { return len(q.unreachable()) > len(q.voters)/2 }

// isReporter is true for one of the managers that reach each other: the voter with the lowest ID.
func (q quorumFacts) isReporter() bool {
	_, votes := q.voters[q.nodeID]
	for nodeID, responds := range q.voters {
		precedes := nodeID < q.nodeID || !votes
		if responds && nodeID != q.nodeID && precedes {
			return false
		}
	}
	return true
}

func (q quorumFacts) next(ctx context.Context, source Quorum) quorumFacts {
	now := time.Now()
	if source.HasLeader() {
		if q.leaderSince.IsZero() {
			return quorumFacts{nodeID: q.nodeID, leaderSince: now}
		}
		return q
	}
	if q.lostAt.IsZero() {
		return quorumFacts{nodeID: q.nodeID, lostAt: now} // it is probably an election
	}
	q.voters = source.Voters(ctx)
	return q
}

// WatchQuorum lists that this manager has no leader, and what follows from that, until ctx ends. Every manager runs it.
func (m *Monitor) WatchQuorum(ctx context.Context, source Quorum) error {
	t := newTracker(quorumKinds())
	q := quorumFacts{nodeID: source.NodeID}
	var terms []uint64 // of the last rounds
	for backoff.Pause(ctx, checkEvery) == nil {
		q = q.next(ctx, source)
		terms = append(terms[max(0, len(terms)-electionRounds):], source.Term())
		q.elections = len(slices.Compact(slices.Clone(terms))) - 1
		report := t.observe(ctx, facts{view: m.config.Store.View(), now: time.Now(), quorum: q})
		report.IsForOthers = q.hasLeader() || !q.isReporter()
		m.quorum.Store(report)
	}
	return ctx.Err()
}

// QuorumReport returns the result of the last round of WatchQuorum, or nil.
func (m *Monitor) QuorumReport() *Report { return m.quorum.Load() }

func lostQuorum(f facts) []condition {
	q := f.quorum
	name := query.NodeName(f.view, q.nodeID)
	c := condition{key: string(notify.QuorumLost) + "/" + name, object: nodeObject(f.view, q.nodeID), grace: quorumGrace}
	if q.elections >= manyElections {
		c.summary = "manager " + name + " has no lasting leader"
		c.cause = "one election follows another, because the managers are far apart or overloaded"
		c.fix = quorum.SlowerElections
		return []condition{c}
	}
	if q.hasLeader() {
		return nil
	}
	var missing []string
	for _, nodeID := range q.unreachable() {
		missing = append(missing, query.NodeName(f.view, nodeID))
	}
	slices.Sort(missing)
	cause := fmt.Sprintf("it has no leader and reaches %d of %d managers", len(q.voters)-len(missing), len(q.voters))
	if len(missing) > 0 {
		cause += " (not " + strings.Join(missing, ", ") + ")"
	}
	c.summary = "manager " + name + " has lost quorum"
	c.cause = cause + "; without a leader, changes are rejected, tasks are not rescheduled, and services with failover stop"
	c.fix = `start or reconnect the other managers; if they are permanently lost, see "shoal recover --help"`
	return []condition{c}
}
