package inprocess

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// perService is how many secrets a service of canaries has.
const perService = 10

// canaries are services with secrets that no other may have, which move from
// worker to worker.
type canaries struct {
	*cluster
	secrets map[string]string // contents, to the names of their services
	at      map[string]*machine
}

// Secrets are in the memory of the nodes that run a task which needs them, and
// nowhere else, wherever these tasks move.
func TestCanaries(t *testing.T) {
	tiertest.NeedsRoot(t, "mount a tmpfs")
	services, moves := 2, 4
	if os.Getenv("SHOAL_CHAOS") != "" {
		services, moves = 20, 1000
	}
	if text := os.Getenv("SHOAL_ROUNDS"); text != "" {
		var err error
		if moves, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	c := &canaries{form(t, 1, 2), map[string]string{}, map[string]*machine{}}
	defer c.leaveAll()
	began := time.Now()
	for i := range services {
		c.hatch(fmt.Sprint("cage", i))
	}
	for moved := 0; moved < moves; moved += services {
		c.move()
		harness.WaitFor(t, "each secret to be where its task is", c.inPlace)
	}
	if found := append(c.filesHolding("canary"), c.filesHolding("Y2FuYXJ5")...); len(found) > 0 { // in base64, too
		t.Errorf("secrets are in %v", found)
	}
	c.askEverything(began)
	t.Logf("%d secrets, tasks moved %d times", len(c.secrets), moves)
}

// hatch makes a service with its secrets.
func (c *canaries) hatch(service string) {
	c.t.Helper()
	via := c.machines[0].api
	s := harness.Spec(service, 1)
	for i := range perService {
		name := fmt.Sprint(service, "-", i)
		content := "canary " + name + " " + strings.Repeat("sings ", 20)
		secret, err := via.SecretCreate(c.t.Context(), swarm.SecretSpec{Annotations: swarm.Annotations{Name: name}, Data: []byte(content)})
		if err != nil {
			c.t.Fatal(err)
		}
		c.secrets[content] = service
		s.TaskTemplate.ContainerSpec.Secrets = append(s.TaskTemplate.ContainerSpec.Secrets, &swarm.SecretReference{
			SecretID: secret.ID, SecretName: name, File: &swarm.SecretReferenceFileTarget{Name: name, UID: "0", GID: "0", Mode: 0o400},
		})
	}
	c.at[service] = c.machines[1]
	s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==" + c.machines[1].name}}
	harness.Create(c.t, via, s)
}

// move sends each service to the other worker.
func (c *canaries) move() {
	c.t.Helper()
	via := c.machines[0].api
	for name, from := range c.at {
		to := c.machines[1]
		if from == to {
			to = c.machines[2]
		}
		harness.WaitFor(c.t, name+" to be updated", func() (string, bool) { // its version changes while it is rolled out
			s, _, err := via.ServiceInspectWithRaw(c.t.Context(), name, swarm.ServiceInspectOptions{})
			if err != nil {
				return err.Error(), false
			}
			s.Spec.TaskTemplate.Placement.Constraints = []string{"node.hostname==" + to.name}
			_, err = via.ServiceUpdate(c.t.Context(), s.ID, s.Version, s.Spec, swarm.ServiceUpdateOptions{})
			return fmt.Sprint(err), err == nil
		})
		c.at[name] = to
	}
}

// inPlace compares the files that the workers keep for their tasks with the
// secrets that these tasks have.
func (c *canaries) inPlace() (saw string, ok bool) {
	for _, m := range c.machines {
		var want, have []string
		for content, service := range c.secrets {
			if c.at[service] == m {
				want = append(want, content)
			}
		}
		err := filepath.WalkDir(filepath.Join(m.dir, "files"), func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			have = append(have, string(content))
			return err
		})
		slices.Sort(want)
		slices.Sort(have)
		if !slices.Equal(want, have) {
			return fmt.Sprintf("%s has %d secrets and should have %d, %v", m.name, len(have), len(want), err), false
		}
	}
	return "", true
}

// askEverything looks for secrets in what the API answers, events since began and
// a backup among it.
func (c *canaries) askEverything(began time.Time) {
	c.t.Helper()
	paths := []string{
		"/info", "/swarm", "/secrets", "/configs", "/services", "/tasks", "/nodes", "/networks", "/shoal/v1/audit", "/shoal/v1/metrics", "/shoal/v1/backup",
	}
	events := fmt.Sprint("/events?since=", began.Unix()) // a stream, which is listened to for a while
	secrets, err := c.machines[0].api.SecretList(c.t.Context(), swarm.SecretListOptions{})
	if err != nil || len(secrets) != len(c.secrets) {
		c.t.Fatalf("%d secrets, %v", len(secrets), err)
	}
	for _, s := range secrets {
		paths = append(paths, "/secrets/"+s.ID)
	}
	for service := range maps.Keys(c.at) {
		paths = append(paths, "/services/"+service, "/shoal/v1/services/"+service+"/revisions")
	}
	for _, path := range append(paths, events) {
		ctx, cancel := context.WithCancel(c.t.Context())
		defer cancel()
		if path == events {
			time.AfterFunc(time.Second, cancel)
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://shoal"+path, nil)
		if err != nil {
			c.t.Fatal(err)
		}
		answer, err := c.machines[0].api.HTTPClient().Do(request)
		if err != nil && path == events { // there was none
			continue
		}
		if err != nil {
			c.t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if path != events && (err != nil || answer.StatusCode != http.StatusOK || len(body) == 0) {
			c.t.Errorf("%s: %s, %d bytes, %v", path, answer.Status, len(body), err)
		}
		if bytes.Contains(body, []byte("canary ")) || bytes.Contains(body, []byte("Y2FuYXJ5")) {
			c.t.Errorf("%s answers with a secret", path)
		}
	}
}
