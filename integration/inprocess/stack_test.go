package inprocess

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/integration/harness"
	"shoal/internal/id"
	"shoal/internal/test/tiertest"
)

// guestbook is a stack of two services, a network and a secret.
func guestbook(image, password string) stackspec.Spec {
	soon := func(s swarm.ServiceSpec) swarm.ServiceSpec {
		s.UpdateConfig = &swarm.UpdateConfig{Monitor: 200 * time.Millisecond}
		s.RollbackConfig = s.UpdateConfig
		s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "book_default"}}
		return s
	}
	web, db := soon(harness.Spec("book_web", 2, "serve")), soon(harness.Spec("book_db", 1, "serve"))
	web.TaskTemplate.ContainerSpec.Image = image
	db.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretName: "book_password", File: &swarm.SecretReferenceFileTarget{Name: "password"}}}
	return stackspec.Spec{
		Services: []stackspec.Service{
			{ServiceSpec: web, DependsOn: []api.Dependency{{Service: "book_db", Condition: api.Started}}}, {ServiceSpec: db},
		},
		Networks: []network.CreateRequest{{Name: "book_default"}},
		Secrets:  []swarm.SecretSpec{{Annotations: swarm.Annotations{Name: "book_password"}, Data: []byte(password)}},
	}
}

// call makes a call of shoal's own API and reads its answer into out.
func (m *machine) call(method, path string, body, out any) (int, string) {
	m.t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		m.t.Fatal(err)
	}
	var code int
	var answer string
	request := id.New() // sent again under the same, it is carried out once
	harness.WaitFor(m.t, fmt.Sprintf("%s to answer %s %s", m.name, method, path), func() (string, bool) {
		code, answer = m.send(method, path, string(text), request)
		return answer, code != http.StatusServiceUnavailable && code != http.StatusGatewayTimeout // there was no leader
	})
	if out != nil && code < 300 {
		if err := json.Unmarshal([]byte(answer), out); err != nil {
			m.t.Fatalf("%s %s: %v: %s", method, path, err, answer)
		}
	}
	return code, answer
}

func (m *machine) send(method, path, body, request string) (int, string) {
	m.t.Helper()
	req, err := http.NewRequestWithContext(m.t.Context(), method, "http://shoal"+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Shoal-Request", request)
	response, err := m.api.HTTPClient().Do(req)
	if err != nil {
		m.t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	return response.StatusCode, string(answer)
}

func (m *machine) deploy(name string, d stackspec.Deploy) (p stackspec.Plan) {
	m.t.Helper()
	if code, text := m.call("POST", "/shoal/v1/stacks/"+name, d, &p); code != http.StatusOK {
		m.t.Fatalf("deploy %s: %d %s", name, code, text)
	}
	return p
}

// awaitStack waits until a stack has come so far; "": until it is gone.
func (m *machine) awaitStack(name string, phase stackspec.Phase) (s stackspec.Stack) {
	m.t.Helper()
	harness.WaitFor(m.t, fmt.Sprintf("stack %s %s", name, phase), func() (string, bool) {
		s = stackspec.Stack{}
		code, text := m.call("GET", "/shoal/v1/stacks/"+name, nil, &s)
		return text, phase == "" && code == http.StatusNotFound || code == http.StatusOK && s.Phase == phase
	})
	return s
}

// A stack comes up as a whole, goes back as a whole when a part of the next
// deploy fails, and leaves nothing behind, whoever removes it. What is deployed
// while the old one still goes takes its place.
func TestStackLivesAsAWhole(t *testing.T) {
	tiertest.NeedsRoot(t, "mount a tmpfs")
	t.Parallel()
	c := newCluster(t, 2)
	via := c.machines[0]
	via.init()
	c.machines[1].join(via, swarm.NodeRoleWorker)
	c.awaitNodes(via, 1, 1)

	via.deploy("book", stackspec.Deploy{Spec: guestbook(harness.Image, "one"), Atomic: true})
	if s := via.awaitStack("book", stackspec.Deployed); len(s.Services) != 2 || !s.Services[1].Converged || s.Services[1].Running != 2 {
		t.Errorf("deployed stack: %+v", s)
	}
	web := harness.TaskIDs(c.converged(via, "book_web", 2))

	via.deploy("book", stackspec.Deploy{Spec: guestbook("absent:1", "two"), Atomic: true, Timeout: 10 * time.Minute})
	s := via.awaitStack("book", stackspec.RolledBack)
	if !strings.Contains(s.Message, "book_web") || !strings.Contains(s.Message, "automatic rollback to revision 1") || s.Revision != 3 {
		t.Errorf("after a deploy that failed: revision %d, %s", s.Revision, s.Message)
	}
	c.converged(via, "book_db", 1)
	if now := harness.TaskIDs(c.converged(via, "book_web", 2)); !slices.ContainsFunc(now, func(id string) bool { return slices.Contains(web, id) }) {
		t.Errorf("no task of the first deploy outlived the second: %v, then %v", web, now)
	}
	if p := via.deploy("book", stackspec.Deploy{Spec: guestbook(harness.Image, "one")}); p.Changed {
		t.Errorf("the first deploy again changes %+v", p.Actions)
	}

	if code, text := via.call("DELETE", "/shoal/v1/stacks/book", nil, nil); code != http.StatusAccepted {
		t.Fatalf("remove: %d %s", code, text)
	}
	via.deploy("book", stackspec.Deploy{Spec: guestbook(harness.Image, "three")})
	via.awaitStack("book", stackspec.Deployed)
	c.converged(via, "book_web", 2)

	if code, text := via.call("DELETE", "/shoal/v1/stacks/book", nil, nil); code != http.StatusAccepted {
		t.Fatalf("remove: %d %s", code, text)
	}
	via.awaitStack("book", "")
	c.awaitNoContainers()

	via.deploy("book", stackspec.Deploy{Spec: guestbook("absent:1", "one"), Atomic: true, Timeout: 2 * time.Second})
	if s := via.awaitStack("book", stackspec.RolledBack); len(s.Services)+len(s.Networks)+len(s.Secrets) != 0 || !strings.Contains(s.Message, "within 2s; service book_web") {
		t.Errorf("after a first deploy that failed: %+v", s)
	}
	c.awaitNoContainers()
	if list, err := via.api.NetworkList(t.Context(), network.ListOptions{}); err != nil || slices.ContainsFunc(list, func(n network.Summary) bool { return n.Name == "book_default" }) {
		t.Errorf("the stack's network is still there: %v", err)
	}
}

// The largest stack that is accepted goes through the log of three managers, and
// one that is larger is refused.
func TestALargeStackIsDeployed(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	via := c.machines[1]
	large := stackspec.Spec{}
	for i := range 7 {
		large.Configs = append(large.Configs, swarm.ConfigSpec{
			Annotations: swarm.Annotations{Name: fmt.Sprintf("large_%d", i)}, Data: []byte(strings.Repeat(string(rune('a'+i)), 1000<<10-1)),
		})
	}
	if code, text := via.call("POST", "/shoal/v1/stacks/large", stackspec.Deploy{Spec: large}, nil); code != http.StatusRequestEntityTooLarge || !strings.Contains(text, "the stack is larger than") {
		t.Errorf("a stack above the limit: %d %s", code, text)
	}
	large.Configs = large.Configs[:6]
	began := time.Now()
	via.deploy("large", stackspec.Deploy{Spec: large})
	t.Logf("deployed in %s", time.Since(began))
	if s := via.awaitStack("large", stackspec.Deployed); len(s.Configs) != 6 {
		t.Errorf("stack has configs %v", s.Configs)
	}
}
