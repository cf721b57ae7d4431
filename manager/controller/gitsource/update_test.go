package gitsource

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/gitspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

func (s *site) accept(services ...stackspec.Service) {
	s.t.Helper()
	s.apply(PlanReport(s.View(), "shop", s.token, announcement(), time.Now()))
	s.apply(PlanAcceptance(s.View(), "shop", s.token, gitspec.Deploy{Revision: 1}, services))
}

func (s *site) update(update gitspec.Update) ([]state.Change, error) {
	update.Stack = "shop"
	update.URL = s.source().Spec.URL
	return PlanUpdate(s.View(), update, pki.UserToken{}, "admin", time.Now())
}

func TestAnUpdateKeepsKeysAndCommits(t *testing.T) {
	s := newSite(t)
	s.accept()
	s.apply(s.update(gitspec.Update{Grants: []access.Grant{"host:shop.test"}, AgeKey: "second"}))
	if status := s.source().Status; status.Deploy.Digest != "digest" || status.IsForced() || status.SyncsRequested == status.SyncsDone {
		t.Errorf("the status is %+v", status)
	}
	if keys := string(s.View().SecretByName("shoal-git-shop-age-key").Spec.Data); strings.Join(strings.Fields(keys), " ") != "second key" {
		t.Errorf("the keys are %q", keys)
	}
	if !s.View().Credential(s.token).Identity.MayRoute("shop.test") {
		t.Error("the token lacks the new grant")
	}
	if _, err := PlanReport(s.View(), "shop", s.token, announcement(), time.Now()); !errdefs.IsConflict(err) {
		t.Errorf("a poll with the former settings: %v", err)
	}
	if _, err := s.update(gitspec.Update{}); !errdefs.IsConflict(err) {
		t.Errorf("an update of the former settings: %v", err)
	}
}

func TestAnUpdateReplacesARevokedTokenAndKeepsASync(t *testing.T) {
	s := newSite(t)
	s.accept()
	s.apply(PlanSync(s.View(), "shop"))
	s.Apply(state.Delete(state.KindCredential, s.token))
	s.apply(s.update(gitspec.Update{}))
	if fault := FaultOf(s.View(), s.source()); fault != nil || !s.source().Status.IsForced() {
		t.Errorf("fault %v, status %+v", fault, s.source().Status)
	}
}

func TestADryRunDeploysNothingAndEnds(t *testing.T) {
	s := newSite(t)
	dry := *s.source()
	dry.DryRun = true
	s.Put(&dry)
	s.apply(PlanReport(s.View(), "shop", s.token, announcement(), time.Now()))
	if _, err := PlanAcceptance(s.View(), "shop", s.token, gitspec.Deploy{Revision: 1}, nil); !errdefs.IsConflict(err) {
		t.Errorf("a deploy: %v", err)
	}
	s.apply(PlanReport(s.View(), "shop", s.token, gitspec.Report{Plan: "a\x1b[2J\nb"}, time.Now()))
	if plan := s.source().Plan; plan != "a [2J\nb" {
		t.Errorf("the plan is %q", plan)
	}
	if Present(s.View(), s.source()).WaitsFor == "" {
		t.Error("it polls again, which would put off its removal")
	}
	if s.reconcile(s.source().UpdatedAt.Add(failedTrialTime)); s.source() != nil {
		t.Error("the source is left")
	}
}

func TestALateImageDoesNotUndoADeployByHand(t *testing.T) {
	s := newSite(t)
	var web stackspec.Service
	web.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "web:2"}
	s.accept(web)
	s.Put(&state.Stack{Name: "shop", Revision: 1, Phase: stackspec.Failed})
	s.reconcile(time.Now())
	if images := Present(s.View(), s.source()).Deploy.MissingImages; !slices.Equal(images, []string{"web:2"}) {
		t.Errorf("it waits for %v", images)
	}
	s.Put(&state.StackRevision{Stack: "shop", Number: 2, Author: "a user"})
	if images := Present(s.View(), s.source()).Deploy.MissingImages; len(images) > 0 {
		t.Errorf("after a deploy by hand, it waits for %v", images)
	}
}

func TestWhenAFailedCommitAwaitsNoImage(t *testing.T) {
	refusal := gitspec.Report{Failure: gitspec.Failure{Commit: gitspec.Commit{Hash: strings.Repeat("f", 40)}, Error: "invalid"}}
	for name, c := range map[string]struct {
		run       *runspec.Spec
		isRefused bool
	}{
		"the image was built":        {run: &runspec.Spec{ImageID: "sha256:1"}},
		"a newer commit was refused": {isRefused: true},
	} {
		s := newSite(t)
		web := stackspec.Service{Run: c.run}
		web.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "web:2"}
		s.accept(web)
		s.Put(&state.Stack{Name: "shop", Revision: 1, Phase: stackspec.Failed})
		s.reconcile(time.Now())
		if c.isRefused {
			refusal.Sync = s.source().Status.SyncsRequested
			s.apply(PlanReport(s.View(), "shop", s.token, refusal, time.Now()))
		}
		if d := Present(s.View(), s.source()).Deploy; d.Outcome != gitspec.Failed || len(d.MissingImages) > 0 {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestAChangeByHandGetsAWarning(t *testing.T) {
	s := newSite(t)
	if got := slices.Concat(StackWarnings(s.View(), "shop", s.token), StackWarnings(s.View(), "other", "")); len(got) > 0 {
		t.Errorf("for the source's task, or another stack: %q", got)
	}
	if got := StackWarnings(s.View(), "shop", ""); len(got) != 1 || !strings.Contains(got[0], "shoal git pause shop") {
		t.Errorf("for a user: %q", got)
	}
	s.apply(PlanPause(s.View(), "shop"))
	if got := StackWarnings(s.View(), "shop", ""); len(got) != 1 || !strings.Contains(got[0], "shoal git resume shop") {
		t.Errorf("while it is paused: %q", got)
	}
}
