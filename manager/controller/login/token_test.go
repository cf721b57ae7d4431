package login

import (
	"testing"
	"time"

	"shoal/api/access"
	"shoal/internal/id"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func logIn(t *testing.T, store *statetest.Store, u User, now time.Time) *state.Credential {
	t.Helper()
	p := store.View().Provider("company")
	c, err := Credential(p, u, id.New(), now)
	if err != nil {
		t.Fatal(err)
	}
	changes, err := PlanLogin(store.View(), p, u, c, now)
	if err != nil {
		t.Fatal(err)
	}
	store.Apply(changes...)
	return c
}

func newStore() *statetest.Store {
	rule := access.Rule{ID: 1, Role: access.Viewer}
	return statetest.New(&state.Cluster{FeatureLevel: state.Level}, &state.Provider{Spec: access.ProviderSpec{Name: "company"}, Rules: []access.Rule{rule}})
}

func TestOnlyTheTokensOfLoginsAreDeletedOnExpiry(t *testing.T) {
	store := newStore()
	now := time.Now()
	store.Put(&state.Credential{ID: "ordinary", Identity: access.Identity{Name: "ci", ExpiresAt: now}})
	c := logIn(t, store, User{subject: "1", digest: "digest", expiresAt: now.Add(time.Hour)}, now)
	for _, step := range []struct {
		after              time.Duration
		hasRecord, isValid bool
	}{{time.Hour, true, true}, {2 * time.Hour, false, true}, {12 * time.Hour, false, false}} {
		store.Apply(planExpiry(store.View(), now.Add(step.after)).Changes...)
		v := store.View()
		hasRecord := v.UsedIDToken("digest") != nil
		isValid := v.Credential(c.ID) != nil
		if hasRecord != step.hasRecord || isValid != step.isValid || v.Credential("ordinary") == nil {
			t.Errorf("after %s: record of the ID token %t, token %t", step.after, hasRecord, isValid)
		}
	}
}

func TestOneUserCannotUseUpTheCredentials(t *testing.T) {
	store := newStore()
	other := logIn(t, store, User{subject: "other"}, time.Now())
	for range maxTokensOfUser + 5 {
		logIn(t, store, User{subject: "1"}, time.Now())
	}
	all := tokensOf(store.View(), func(access.Login) bool { return true })
	if len(all) != maxTokensOfUser+1 || store.View().Credential(other.ID) == nil {
		t.Errorf("%d tokens are stored", len(all))
	}
}

func TestRemovingARuleRevokesItsLogins(t *testing.T) {
	store := newStore()
	c := logIn(t, store, User{subject: "1", name: "user"}, time.Now())
	if c.Origin.Owner != "user" {
		t.Errorf("the origin of the token is %+v", c.Origin)
	}
	changes, err := PlanRuleRemoval(store.View(), "company", "1")
	if err != nil {
		t.Fatal(err)
	}
	store.Apply(changes...)
	if store.View().Credential(c.ID) != nil {
		t.Error("the token has outlasted its rule")
	}
}
