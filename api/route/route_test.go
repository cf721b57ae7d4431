package route

import (
	"net/http"
	"slices"
	"testing"
)

func TestTableInvariants(t *testing.T) {
	servers := map[Role]Server{Local: API, Client: API, Viewer: API, Deployer: API, EngineUser: API, Manager: API | RPC, Worker: ManagerRPC, Anonymous: Join | Metrics}
	var logins []string // the only API routes that need no credential
	for _, r := range All() {
		if r.Servers == 0 || r.Verb == "" || r.Resource == "" || len(r.Roles) == 0 {
			t.Errorf("incomplete route %+v", r)
		}
		if r.Resource == Logins {
			logins = append(logins, r.Pattern)
			continue
		}
		for _, role := range r.Roles {
			if role == Worker && r.Pattern == "POST /rpc/volume-data" {
				continue // the only call between workers, which needs a ticket from the leader
			}
			if r.Servers&^servers[role] != 0 || r.Verb == Impersonate && role != Manager || r.Resource == Profiles && role != Local {
				t.Errorf("%s must not allow role %s", r.Pattern, role)
			}
		}
		if slices.Contains(r.Roles, Viewer) && !slices.Contains([]Verb{Get, List, Watch}, r.Verb) {
			t.Errorf("%s lets viewers %s", r.Pattern, r.Verb)
		}
		if slices.Contains(r.Roles, Deployer) && slices.Contains([]Resource{Credentials, Backups, Audit, DockerEngine}, r.Resource) {
			t.Errorf("%s gives deployers access to %s", r.Pattern, r.Resource)
		}
		if method, _ := r.Split(); r.Servers&API != 0 && method != http.MethodGet && slices.Contains([]Verb{Get, List, Watch}, r.Verb) && r.Pattern != "POST /containers/{id}/wait" {
			t.Errorf("%s has the read-only verb %s", r.Pattern, r.Verb)
		}
	}
	if want := []string{"DELETE /shoal/v1/login", "GET /shoal/v1/login", "POST /shoal/v1/login/start", "POST /shoal/v1/login"}; !slices.Equal(logins, want) {
		t.Errorf("the routes of logins are %q, want %q", logins, want)
	}
}
