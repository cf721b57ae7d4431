//go:build docker

package observer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/api"
)

// observation is what was seen of a step from outside.
type observation struct {
	step
	exitCode        int
	began, returned time.Time
	// visits were made as soon as the command had returned.
	visits []visit
	// requests have begun since those of the previous step, and have all ended.
	requests []*request
	rowsErr  error
	// problems are those that shoal lists for the stack afterwards.
	problems []api.Problem
}

// verdict is a promise that is checked after each step to which it applies.
type verdict struct {
	promise string
	applies func(observation) bool
	check   func(observation) error
}

var verdicts = []verdict{
	{promise: "a good change exits with 0", applies: isGood, check: wantSuccess},
	{promise: "a bad release does not exit with 0", applies: isBad, check: wantFailure},
	{promise: "after exit code 0, the new version responds at once", applies: succeeded, check: servesNew},
	{promise: "exit code 0 means that no request failed", applies: succeeded, check: lostNothing},
	{promise: "after a failure, the old version responds at once, with its route and files", applies: failed, check: servesOld},
	{promise: "no request fails during a bad release that can be detected before it serves", applies: isDetectable, check: lostNothing},
	{promise: "no request waits during such a release", applies: isDetectable, check: heldNothing},
	{promise: "a failure loses no request from before or after the command", applies: failed, check: lostOnlyMeanwhile},
	{promise: "the database accepts writes and has every acknowledged row", applies: always, check: keptRows},
	{promise: "a good change raises no problem", applies: isGood, check: raisedNothing},
}

// judge reports each verdict that an observation breaks.
func (o observation) judge(t *testing.T) {
	t.Helper()
	for _, v := range verdicts {
		if !v.applies(o) {
			continue
		}
		if err := v.check(o); err != nil {
			t.Errorf("%s: broken promise %q: %v", o.name, v.promise, err)
		}
	}
}

func always(observation) bool      { return true }
func isGood(o observation) bool    { return !o.isBad }
func isBad(o observation) bool     { return o.isBad }
func succeeded(o observation) bool { return o.exitCode == 0 }
func failed(o observation) bool    { return o.exitCode != 0 }

func isDetectable(o observation) bool { return o.isBad && !o.servesBadly }

func wantSuccess(o observation) error {
	if failed(o) {
		return fmt.Errorf("the exit code is %d", o.exitCode)
	}
	return nil
}

func wantFailure(o observation) error {
	if succeeded(o) {
		return errors.New("the exit code is 0")
	}
	return nil
}

func servesNew(o observation) error { return serves(o.visits, o.after) }
func servesOld(o observation) error { return serves(o.visits, o.before) }
func keptRows(o observation) error  { return o.rowsErr }

func raisedNothing(o observation) error {
	var raised []string
	for _, p := range o.problems {
		if p.StartedAt.After(o.began) {
			raised = append(raised, p.Summary+": "+p.Cause)
		}
	}
	if len(raised) > 0 {
		return errors.New(strings.Join(raised, "\n"))
	}
	return nil
}

func lostNothing(o observation) error { return noneFailed(o.requests) }

// heldNothing allows for a busy machine. A request that waits for a verdict takes at least 10 s.
func heldNothing(o observation) error {
	const heldTime = 9 * time.Second
	var held []string
	for _, r := range o.requests {
		if r.kind == "request" && r.ended.Sub(r.began) >= heldTime {
			held = append(held, r.String())
		}
	}
	return summarize(held, len(o.requests))
}

func lostOnlyMeanwhile(o observation) error {
	// A request that began just before the command may reach the proxy after its change.
	from := o.began.Add(-time.Second)
	var others []*request
	for _, r := range o.requests {
		if r.began.Before(from) || r.began.After(o.returned) {
			others = append(others, r)
		}
	}
	return noneFailed(others)
}

func noneFailed(requests []*request) error {
	var failures []string
	for _, r := range requests {
		if r.err != nil {
			failures = append(failures, r.String())
		}
	}
	return summarize(failures, len(requests))
}

func summarize(failures []string, total int) error {
	const maxLines = 8
	if len(failures) == 0 {
		return nil
	}
	shown := failures[:min(len(failures), maxLines)]
	return fmt.Errorf("%d of %d requests, such as:\n%s", len(failures), total, strings.Join(shown, "\n"))
}

const (
	// visitTimeout allows for a busy machine, but not for a proxy that holds the request during most of an update.
	visitTimeout = 5 * time.Second
	adminPath    = "/admin"
)

// The home page is visited repeatedly, to reach different replicas.
var visitedPaths = []string{"/", "/", "/", adminPath}

// visit is a single request that shows which version and route a proxy serves.
type visit struct {
	role role
	to   target
	path string
	got  page
	err  error
}

// visitAll requests the pages of every service through every host, all at the same time and only once.
func (s *stack) visitAll(ctx context.Context, routes release) []visit {
	var visits []visit
	for _, r := range roles {
		for _, h := range s.proxies {
			for _, path := range visitedPaths {
				visits = append(visits, visit{role: r, to: target{proxy: h, host: routes.service(r).Host}, path: path})
			}
		}
	}
	return s.client.visit(ctx, visits)
}

// visit fills in the results of visits.
func (c *client) visit(ctx context.Context, visits []visit) []visit {
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()
	var all sync.WaitGroup
	for i := range visits {
		v := &visits[i]
		all.Go(func() { v.got, v.err = c.fetch(ctx, v.to, v.path, nil) })
	}
	all.Wait()
	return visits
}

func serves(visits []visit, want release) error {
	var failures []string
	for _, v := range visits {
		if err := v.check(*want.service(v.role)); err != nil {
			failures = append(failures, fmt.Sprintf("%s of %s: %v", v.path, v.to, err))
		}
	}
	return summarize(failures, len(visits))
}

func (v visit) check(s service) error {
	if v.err != nil {
		return v.err
	}
	want := page{status: http.StatusOK, version: strconv.Itoa(s.Version)}
	if v.path == adminPath && s.Restricted {
		want = page{status: http.StatusForbidden}
	}
	if v.got.status != want.status || v.got.version != want.version {
		return fmt.Errorf("got %s; want status %d, version %q", v.got, want.status, want.version)
	}
	return nil
}
