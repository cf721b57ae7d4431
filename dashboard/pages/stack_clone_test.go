package pages

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"testing"

	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/cli/workflow/prepare"
	"shoal/internal/net/wire"
	"shoal/raftstore/state"
)

func TestRefreshKeepsTheVariablesOfAClone(t *testing.T) {
	b := newBlog(t)
	b.store.Put(&state.Clone{Stack: "copy", Source: "blog", Phase: stackspec.CloneReady, IsPrepared: true})
	p, err := compose.Load(t.Context(), compose.Options{Stack: "copy", Files: []string{filepath.Join(b.dir, "compose.yaml")}, Env: []string{"WORD=own-word"}})
	if err != nil {
		t.Fatal(err)
	}
	own := stackspec.Deploy{Spec: p.Spec}
	prepare.AddInputs(&own, p)
	if _, err := b.session.Client.DeployStack(t.Context(), "copy", own); err != nil {
		t.Fatal(err)
	}
	sent := make(chan stackspec.CloneRequest, 1)
	b.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		var request stackspec.CloneRequest
		if r.URL.Path != "/shoal/v1/stacks/copy/clone" || json.NewDecoder(r.Body).Decode(&request) != nil {
			return false
		}
		sent <- request
		wire.WriteJSON(w, stackspec.Plan{})
		return true
	})

	b.post("/stacks/copy/refresh", url.Values{"confirm": {"copy"}}).expect(http.StatusOK, "Cloning blog as copy")
	if len(sent) == 0 {
		t.Fatal("the clone was not refreshed")
	}
	request := <-sent
	hasOwnValue := func(s stackspec.Service) bool {
		return slices.Contains(s.TaskTemplate.ContainerSpec.Env, "WORD=own-word")
	}
	if request.Deploy == nil || !slices.ContainsFunc(request.Deploy.Spec.Services, hasOwnValue) {
		t.Errorf("the request is %+v", request)
	}
}
