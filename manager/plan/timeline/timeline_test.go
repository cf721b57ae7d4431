package timeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/autoscale"
	"shoal/api/failure"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func minute(n int) time.Time { return time.Date(2030, 1, 1, 0, n, 0, 0, time.UTC) }

// history stores objects at given minutes.
type history struct {
	t     *testing.T
	draft *state.Draft
}

func newHistory(t *testing.T, level int) *history {
	h := &history{t, state.NewDraft(statetest.View())}
	cluster := &state.Cluster{FeatureLevel: level}
	cluster.ID = "cluster"
	h.put(0, cluster)
	return h
}

func (h *history) put(at int, objects ...state.Object) {
	h.t.Helper()
	var changes []state.Change
	for _, o := range objects {
		changes = append(changes, state.Put(o))
	}
	if err := h.draft.Add(state.Stamp(h.draft.View(), changes, 1, minute(at))); err != nil {
		h.t.Fatal(err)
	}
}

func (h *history) build(rights *access.Rights, q timeline.Query) timeline.Timeline {
	h.t.Helper()
	found, err := Build(h.draft.View(), rights, q, minute(59))
	if err != nil {
		h.t.Fatal(err)
	}
	return found
}

func (h *history) expect(rights *access.Rights, q timeline.Query, want ...string) {
	h.t.Helper()
	var got []string
	for _, e := range h.build(rights, q).Entries {
		got = append(got, strings.Join(append([]string{fmt.Sprint(e.At.Minute(), " ", e.Kind, ": ", e.Text)}, e.Details...), "; "))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		h.t.Errorf("entries (-want +got):\n%s", diff)
	}
}

func failed(at int, kind failure.Kind, stack, message string) *state.Failure {
	return &state.Failure{Record: failure.Failure{
		ID: fmt.Sprint(at, kind, stack), At: minute(at), Kind: kind, Stack: stack, Service: stack + "_web", ServiceID: stack + "_web", Message: message,
	}}
}

func problem(at int, object api.ObjectType, stack, summary string) api.Problem {
	return api.Problem{
		ID: summary, Object: api.ProblemObject{Type: object}, Severity: notify.Critical, Stack: stack, Summary: summary, Cause: "a cause", StartedAt: minute(at),
	}
}

// night has a stack shop that was created at minute 10, after another of that name.
func night(t *testing.T) *history {
	h := newHistory(t, state.Level)
	commit := stackspec.Commit{Hash: strings.Repeat("a", 40), Subject: "Fix it", Modified: true}
	h.put(1, &state.Audit{ID: "01", Who: "first team", Action: "deployed revision 1 of stack shop", Topic: timeline.Deploy, Stacks: []string{"shop"}, Revision: 1})
	h.put(2, failed(2, failure.Crash, "shop", "of the first team"))
	h.put(11, &state.EndedProblem{Problem: problem(3, api.ObjectService, "shop", "the first shop is down")})

	web, _ := statetest.Service("shop_web", 1, statetest.InStack("shop"))
	h.put(10, web, &state.Stack{Name: "shop"}, &state.StackRevision{Stack: "shop", Number: 1, Author: "token ci", Commit: commit},
		&state.Audit{ID: "10", Who: "token ci", Action: "deployed", Topic: timeline.Deploy, Stacks: []string{"shop"}, Revision: 1})
	h.put(12, &state.ScalingDecision{ServiceID: web.ID, Service: "shop_web", Number: 1, Decision: autoscale.Decision{
		At: minute(12), Action: autoscale.ActionScale, From: 1, To: 3,
	}})
	h.put(13, failed(13, failure.OOM, "shop", "exit\x1b[2J 137"), failed(13, failure.Crash, "bank", "of another stack"))
	h.put(14, &state.Audit{ID: "14", Who: "admin", Action: "ran psql in container x", Topic: timeline.Access, Stacks: []string{"shop"}})
	h.put(15, &state.PersistentVolume{ID: "v", Name: "shop_db"},
		&state.KnownBackup{Backup: volumespec.Backup{ID: "0123456789", Volume: "shop_db.1", TakenAt: minute(15), Bytes: 2048}})
	h.put(16, &state.VolumeOperation{ID: "o", Type: state.OperationBackup, Done: true, Error: "no space", Parts: []state.VolumePart{{VolumeID: "v", Ref: "shop_db"}}})
	h.put(30, &state.EndedProblem{Problem: problem(17, api.ObjectService, "shop", "shop_web is down")})
	h.put(18, &state.Problem{Problem: problem(18, api.ObjectNode, "", "h2 is down")})
	return h
}

func TestRoles(t *testing.T) {
	h := night(t)
	own := []string{
		`10 deploy: token ci deployed revision 1 of stack shop, from commit aaaaaaa "Fix it" with local changes`,
		"12 scale: the autoscaler scaled service shop_web from 1 to 3 replicas",
		"13 kill: task shop_web ran out of memory: exit 137",
		"15 backup: volume shop_db.1 was backed up as 01234567 (2KiB)",
		"16 backup: the backup of volume shop_db failed: no space",
		"17 problem: shop_web is down; a cause",
	}
	viewer := &access.Rights{Role: access.Viewer, Stacks: []string{"shop"}}
	h.expect(viewer, timeline.Query{Stack: "shop"}, own...)
	h.expect(viewer, timeline.Query{}, append(slices.Clone(own), "18 problem: h2 is down")...)

	earlier := []string{
		"1 deploy: first team deployed revision 1 of stack shop", "2 failure: task shop_web crashed: of the first team",
		"3 problem: the first shop is down; a cause",
	}
	h.expect(nil, timeline.Query{Stack: "shop"}, slices.Concat(earlier, own[:3], []string{"14 access: admin ran psql in container x"}, own[3:])...)

	if _, err := Build(h.draft.View(), viewer, timeline.Query{Stack: "bank"}, minute(59)); !errdefs.IsPermissionDenied(err) {
		t.Errorf("another stack: %v", err)
	}
	if _, err := Build(h.draft.View(), &access.Rights{Role: access.Viewer}, timeline.Query{Stack: "bank"}, minute(59)); !errdefs.IsNotFound(err) {
		t.Errorf("a removed stack: %v", err)
	}
}

func TestADeployDuringARemovalInheritsNoPast(t *testing.T) {
	h := night(t)
	h.put(40, &state.Audit{ID: "40", Call: "DELETE /shoal/v1/stacks/shop", Action: "removed stack shop", Topic: timeline.Change, Stacks: []string{"shop"}})
	h.put(41, &state.Stack{Name: "shop"}, &state.StackRevision{Stack: "shop", Number: 3, Author: "next team"})
	h.expect(&access.Rights{Role: access.Deployer, Stacks: []string{"shop"}}, timeline.Query{Stack: "shop"}, "41 deploy: next team deployed revision 3 of stack shop")
}

func TestARangeHasTheProblemsThatOverlapIt(t *testing.T) {
	h := night(t)
	h.expect(nil, timeline.Query{Since: minute(20), Until: minute(25)}, "17 problem: shop_web is down; a cause", "18 problem: h2 is down; a cause")
	h.expect(nil, timeline.Query{Since: minute(31)}, "18 problem: h2 is down; a cause")
	h.expect(nil, timeline.Query{Until: minute(5), Kinds: []timeline.Kind{timeline.Deploy}}, "1 deploy: first team deployed revision 1 of stack shop")
}

func TestGaps(t *testing.T) {
	expect := func(found timeline.Timeline, before time.Time, reason string) {
		t.Helper()
		if len(found.Gaps) != 1 || !found.Gaps[0].Before.Equal(before) || !strings.Contains(found.Gaps[0].Reason, reason) {
			t.Errorf("got %v, want %q before %s", found.Gaps, reason, before)
		}
	}
	h := night(t)
	if gaps := h.build(nil, timeline.Query{}).Gaps; len(gaps) > 0 {
		t.Errorf("a complete timeline has the gaps %v", gaps)
	}
	expect(h.build(nil, timeline.Query{Limit: 2}), minute(17), "newest 2")
	for i := range failure.MaxOfKind {
		h.put(20+i, failed(20+i, failure.Start, "shop", ""))
	}
	expect(h.build(nil, timeline.Query{Stack: "shop"}), minute(20), "shop_web keeps its last 20")
	if gaps := h.build(nil, timeline.Query{Since: minute(21)}).Gaps; len(gaps) > 0 {
		t.Errorf("a later range has the gaps %v", gaps)
	}

	upgraded := newHistory(t, state.Level)
	upgraded.put(5, &state.Audit{ID: "old"})
	expect(upgraded.build(nil, timeline.Query{}), minute(5), "earlier version")
}
