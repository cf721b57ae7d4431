package manager

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/manager/authz"
	"shoal/manager/plan/audit"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestChangesAreSignedByTheirAuthor(t *testing.T) {
	store := statetest.New(statetest.Secret("s1", "password", 1))
	s := apiStore{log: slog.New(slog.DiscardHandler)}
	change := func(ctx context.Context, changes ...state.Change) {
		t.Helper()
		plan, said := s.signed(ctx, func(*state.View) ([]state.Change, error) { return changes, nil })
		if err := store.Update(ctx, plan); err != nil {
			t.Fatal(err)
		}
		said()
	}
	alice := context.WithValue(authz.WithCaller(t.Context(), authz.Caller{Description: "client alice"}), auditedKey{}, httptest.NewRequest(http.MethodPost, "/services/create", nil))
	service, revision := statetest.Service("web", 1)
	change(alice, state.Put(service), state.Put(revision), state.Put(&state.Request{ID: "r"}))
	change(alice, state.Delete(state.KindSecret, "s1"))
	change(alice)                                        // changes nothing
	change(t.Context(), state.Put(statetest.Node("n1"))) // the cluster itself
	var got []string
	for a := range store.View().Audits() {
		got = append(got, fmt.Sprint(a.Who, " ", a.What))
	}
	if diff := cmp.Diff([]string{"client alice [put service web]", "client alice [remove secret password]"}, got); diff != "" {
		t.Errorf("log (-want +got):\n%s", diff)
	}
	for i := range audit.MaxRecords + 10 {
		change(alice, state.Put(statetest.Node(fmt.Sprint(i%3))))
	}
	all := slices.Collect(store.View().Audits())
	if len(all) != audit.MaxRecords || all[0].What[0] == "put service web" {
		t.Errorf("%d records are kept, the first of %v", len(all), all[0].What)
	}
}
