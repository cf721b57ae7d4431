package api_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/manager/api"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestReleaseRollbackNeedsItsImage(t *testing.T) {
	id := "sha256:" + strings.Repeat("a", 64)
	service := stackspec.Service{ServiceSpec: webSpec("shop_web", 1), Run: &runspec.Spec{ImageID: id}}
	service.Labels = map[string]string{stackspec.Label: "shop"}
	for name, tc := range map[string]struct {
		held []string
		want string
	}{
		"present": {held: []string{id}, want: `"RollbackTo":1`},
		"missing": {want: "revision 1 of release shop cannot be restored, because no node has the image that was built for shop_web (node n2 is down"},
	} {
		release := &state.Release{Name: "shop", NextRevision: 3, History: []appspec.Revision{
			{Number: 1, Status: appspec.Superseded}, {Number: 2, Status: appspec.Deployed},
		}}
		release.Operation.FinishedAt = time.Now()
		h := newHarness(t, statetest.Node("n1"), statetest.Node("n2", statetest.Down), release,
			&state.ReleaseContent{Release: "shop", Number: 1, Content: appspec.Content{Spec: stackspec.Spec{Services: []stackspec.Service{service}}}},
			&state.ReleaseContent{Release: "shop", Number: 2})
		a, err := api.New(api.Config{Store: h.store, Log: slog.New(slog.DiscardHandler), Images: func(context.Context, string) (assignment.ImageInventory, error) {
			return assignment.ImageInventory{Permanent: tc.held, Complete: true}, nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		h.server = httptest.NewServer(serve(a))
		t.Cleanup(h.server.Close)
		status, body := h.call("POST", "/shoal/v1/releases/shop/rollback", appspec.Rollback{})
		if isAccepted := status == http.StatusOK; isAccepted != (tc.held != nil) || !strings.Contains(body, tc.want) {
			t.Errorf("%s: %d %s", name, status, body)
		}
	}
}
