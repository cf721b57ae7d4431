package sshcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/cli/connect/remote"
)

// searchPause follows a search that found no manager with a leader.
const searchPause = 30 * time.Second

// choose returns the link for a request. Concurrent requests share a search, which outlasts their deadlines.
func (t *Transport) choose(ctx context.Context) (*link, error) {
	t.mu.Lock()
	current := t.current
	candidates := slices.Clone(t.managers)
	t.mu.Unlock()
	key := "any"
	if ctx.Value(forNodeKey{}) != nil {
		if t.node == nil {
			return nil, t.fail(errors.New("this request is about the node that receives it: connect to one address"))
		}
		key = "node"
		candidates = []*link{t.node}
	}
	if slices.Contains(candidates, current) && current.isConnected() {
		return current, nil
	}
	select {
	case result := <-t.searches.DoChan(key, func() (any, error) { return t.search(candidates) }):
		l, _ := result.Val.(*link)
		return l, result.Err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (t *Transport) search(candidates []*link) (*link, error) {
	headStart := cmp.Or(t.config.HeadStart, defaultHeadStart)
	searchBegan := time.Now()
	found := make([]Membership, len(candidates))
	mayNeedPrompt := make([]bool, len(candidates))
	winner, errs := race(t.lifetime, len(candidates), headStart, func(ctx context.Context, i int, responds func()) (err error) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		began := time.Now()
		found[i], err = t.probe(ctx, candidates[i], len(candidates) == 1, responds)
		mayNeedPrompt[i] = remote.IsLoginFailure(err) && time.Since(began) < remote.ConnectTimeout
		return err
	})
	t.mu.Lock()
	mayPrompt := t.config.MayPrompt
	t.config.MayPrompt = false // later, the command itself may be using the terminal
	t.mu.Unlock()
	if winner >= 0 {
		t.use(candidates[winner], found[winner], errs[winner] == nil)
		return candidates[winner], nil
	}
	var report strings.Builder
	for i, l := range candidates {
		if mayPrompt && mayNeedPrompt[i] && l.prompt(t.lifetime) {
			return t.search(moveToFront(candidates, l))
		}
		fmt.Fprintf(&report, "\n  %s: %v", l.address, errs[i])
	}
	// Docker's client continues after a failed ping, and must not wait for all hosts again.
	if time.Since(searchBegan) > loginPause {
		for i, l := range candidates {
			l.pause(errs[i])
		}
	}
	isOnlyNode := len(candidates) == 1 && candidates[0] == t.node
	hasOtherManagers := slices.ContainsFunc(t.config.Managers, func(address string) bool { return address != t.config.Node })
	if isOnlyNode && hasOtherManagers {
		report.WriteString("\nThis command is about one node. To select another, run it with --host and one of the addresses above.")
	}
	return nil, t.fail(errors.New("no usable host:" + report.String()))
}

func (t *Transport) use(l *link, found Membership, hasLeader bool) {
	if hasLeader && t.config.Observe != nil {
		t.config.Observe(found)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current = l
	t.managers = moveToFront(t.managers, l)
	if !hasLeader {
		t.keepUntil = time.Now().Add(searchPause)
	}
}

// moveToFront returns the links with first at the start, if it is among them.
func moveToFront(links []*link, first *link) []*link {
	i := slices.Index(links, first)
	if i < 0 {
		return links
	}
	return slices.Concat(links[i:i+1], links[:i], links[i+1:])
}
