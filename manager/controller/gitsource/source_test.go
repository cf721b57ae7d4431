package gitsource

import (
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/internal/net/pki"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// site has a source for the stack shop.
type site struct {
	*statetest.Store
	t     *testing.T
	token string
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{Store: statetest.New(&state.Cluster{FeatureLevel: state.Level}), t: t}
	request := gitspec.Create{Stack: "shop", URL: "https://git.example.com/shop.git", AgeKey: "key"}
	s.apply(PlanCreate(s.View(), request, pki.UserToken{}, "admin", time.Now()))
	s.token = s.source().CredentialID
	return s
}

func (s *site) apply(changes []state.Change, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	s.Apply(changes...)
}

func (s *site) source() *state.GitSource { return s.View().GitSource("shop") }

func (s *site) reconcile(now time.Time) {
	s.t.Helper()
	result, err := plan(s.View(), "shop", now)
	s.apply(result.Changes, err)
}

func announcement() gitspec.Report {
	return gitspec.Report{Pending: gitspec.Deploy{Commit: gitspec.Commit{Hash: strings.Repeat("a", 40)}, Digest: "digest"}}
}

func TestAnAnnouncedCommitIsAcceptedOnce(t *testing.T) {
	s := newSite(t)
	if _, err := PlanReport(s.View(), "shop", "another token", announcement(), time.Now()); !errdefs.IsPermissionDenied(err) {
		t.Errorf("a report with another token: %v", err)
	}
	s.apply(PlanReport(s.View(), "shop", s.token, announcement(), time.Now()))
	s.apply(PlanAcceptance(s.View(), "shop", "another token", gitspec.Deploy{Revision: 1}, nil))
	if d := s.source().Status.Deploy; d.Outcome != "" {
		t.Errorf("a user's deploy is recorded as %+v", d)
	}
	s.apply(PlanAcceptance(s.View(), "shop", s.token, gitspec.Deploy{Revision: 2}, nil))
	if d := s.source().Status.Deploy; d.Digest != "digest" || d.Revision != 2 {
		t.Errorf("the deploy is recorded as %+v", d)
	}
	if _, err := PlanAcceptance(s.View(), "shop", s.token, gitspec.Deploy{Revision: 3}, nil); !errdefs.IsConflict(err) {
		t.Errorf("a second deploy of the commit: %v", err)
	}
}

func TestOnlyTheDeployOfABaseUpdateIsMarked(t *testing.T) {
	for name, c := range map[string]struct {
		status gitspec.Status
		sync   uint64
		want   bool
	}{
		"base update":      {gitspec.Status{SyncsRequested: 2, SyncsDone: 1, PullRequested: 2, PullOnly: "alpine:3"}, 2, true},
		"pull by a user":   {gitspec.Status{SyncsRequested: 2, SyncsDone: 1, PullRequested: 2}, 2, false},
		"commit before it": {gitspec.Status{SyncsRequested: 2, SyncsDone: 1, PullRequested: 2, PullOnly: "alpine:3"}, 1, false},
		"commit after it":  {gitspec.Status{SyncsRequested: 2, SyncsDone: 2, PullRequested: 2, PullOnly: "alpine:3"}, 2, false},
	} {
		s := newSite(t)
		source := *s.source()
		source.Status = c.status
		s.Put(&source)
		report := announcement()
		report.Sync = c.sync
		s.apply(PlanReport(s.View(), "shop", s.token, report, time.Now()))
		s.apply(PlanAcceptance(s.View(), "shop", s.token, gitspec.Deploy{Revision: 2}, nil))
		if got := s.source().Status.Deploy.BaseUpdate; got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestWhatFollowsAnAnnouncementPreventsItsDeploy(t *testing.T) {
	for name, interfere := range map[string]func(*site){
		"pause":         func(s *site) { s.apply(PlanPause(s.View(), "shop")) },
		"stack removal": func(s *site) { s.Apply(PauseForRemoval(s.View(), "shop")...) },
		"rollback":      func(s *site) { s.Put(&state.Stack{Name: "shop", Phase: stackspec.RollingBack}) },
		"restore":       func(s *site) { s.Put(&state.Cluster{FeatureLevel: state.Level, Era: 1}) },
	} {
		s := newSite(t)
		s.apply(PlanReport(s.View(), "shop", s.token, announcement(), time.Now()))
		interfere(s)
		if _, err := PlanAcceptance(s.View(), "shop", s.token, gitspec.Deploy{Revision: 1}, nil); !errdefs.IsConflict(err) {
			t.Errorf("after a %s: %v", name, err)
		}
	}
}

func TestASourceThatNeverWorkedLeavesNothing(t *testing.T) {
	s := newSite(t)
	now := time.Now()
	s.apply(PlanReport(s.View(), "shop", s.token, gitspec.Report{Failure: gitspec.Failure{Error: "no such branch"}}, now))
	if s.reconcile(now); s.source() == nil {
		t.Fatal("it was removed before its user could read the error")
	}
	s.reconcile(now.Add(failedTrialTime))
	v := s.View()
	hasSecrets := v.SecretByName("shoal-git-shop-token") != nil || v.SecretByName("shoal-git-shop-age-key") != nil
	if s.source() != nil || v.Credential(s.token) != nil || v.ServiceByName("shoal-git-shop") != nil || hasSecrets {
		t.Error("parts of the source are left")
	}
}

func TestTheServiceFollowsTheManagersAndIsRepaired(t *testing.T) {
	s := newSite(t)
	s.Put(statetest.Node("n1", statetest.Manager, func(n *state.Node) { n.Addr = "192.0.2.1:2377" }))
	s.reconcile(time.Now())
	s.Apply(state.Delete(state.KindService, serviceOf(s.View(), s.source()).ID))
	s.reconcile(time.Now())
	container := serviceOf(s.View(), s.source()).Spec.TaskTemplate.ContainerSpec
	if !container.ReadOnly || container.User != "65534:65534" {
		t.Errorf("the container is %+v", container)
	}
}

func TestAFailedUpdateOfTheServiceIsNotRolledBack(t *testing.T) {
	s := newSite(t)
	s.reconcile(time.Now())
	if action := update.Config(serviceOf(s.View(), s.source())).FailureAction; action != swarm.UpdateFailureActionContinue {
		t.Errorf("the failure action is %q, so the controller would repeat the update without a pause", action)
	}
}

func TestARevokedTokenIsReported(t *testing.T) {
	s := newSite(t)
	s.Apply(state.Delete(state.KindCredential, s.token))
	_, err := PlanSync(s.View(), "shop")
	if listed := Present(s.View(), s.source()).Failure.Error; !errdefs.IsConflict(err) || !strings.Contains(listed, "revoked") {
		t.Errorf("sync: %v; listed as %q", err, listed)
	}
}

func TestASourceWithoutATaskIsNotListedAsDeployed(t *testing.T) {
	s := newSite(t)
	s.apply(PlanReport(s.View(), "shop", s.token, announcement(), time.Now()))
	s.apply(PlanAcceptance(s.View(), "shop", s.token, gitspec.Deploy{Revision: 1}, nil))
	listed := func() string { return Summarize(s.View(), s.source()).Failure.Error }
	if !strings.Contains(listed(), "shoal why shoal-git-shop") {
		t.Errorf("without a task: %q", listed())
	}
	service := *serviceOf(s.View(), s.source())
	s.Put(statetest.Node("n1"), statetest.Task("t1", service.ID, 1, "n1"))
	if listed() != "" {
		t.Errorf("with a task: %q", listed())
	}
	service.SetReplicas(0)
	s.Put(&service)
	if _, err := PlanSync(s.View(), "shop"); !errdefs.IsConflict(err) || !strings.Contains(listed(), "shoal service scale shoal-git-shop=1") {
		t.Errorf("without replicas: sync: %v; listed as %q", err, listed())
	}
}
