//go:build docker

package cluster

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// A node that never ran a task with a secret does not have it in the memory of its
// daemon or its engine: a core of these tells nothing. SHOAL_ROUNDS is how many
// secrets there are.
func TestCanariesInMemory(t *testing.T) {
	tiertest.FullOnly(t)
	s := harness.FormSite(t, 3, 1)
	manager, home, other := s.Host(1), s.Host(2), s.Host(3)
	canary := rand.Text()[:24] // whole groups of base64
	web := harness.Spec("cage", 1, "/bin/sleep", "1000000")
	web.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==" + home.Name}}
	secrets := harness.Setting(t, "SHOAL_ROUNDS", 200)
	for i := range secrets {
		name := fmt.Sprint("canary-", i)
		made, err := s.API[manager].SecretCreate(t.Context(), swarm.SecretSpec{Name: name, Data: []byte(canary + name)})
		harness.Must(t, err)
		web.TaskTemplate.ContainerSpec.Secrets = append(web.TaskTemplate.ContainerSpec.Secrets, &swarm.SecretReference{
			SecretID: made.ID, SecretName: name, File: &swarm.SecretReferenceFileTarget{Name: name, UID: "0", GID: "0", Mode: 0o400},
		})
	}
	harness.Create(t, s.API[manager], web)
	harness.Create(t, s.API[manager], harness.Spec("everywhere", 6, "/bin/sleep", "1000000"))
	s.Converged(t, manager, "cage", 1)
	s.Converged(t, manager, "everywhere", 6)

	if inMemory(t, manager.Daemon(), canary) == 0 {
		t.Error("the search does not find what a manager must have in memory")
	}
	for _, p := range []*lab.Process{other.Daemon(), other.Engine(), home.Engine()} {
		if n := inMemory(t, p, canary); n > 0 {
			t.Errorf("%d places in the memory of a process that needs no secret: %s", n, p.LogPath())
		}
	}
	t.Logf("%d secrets", secrets)
}

// inMemory counts the places of a process's memory that have text, plain or in
// base64, at the beginning of what was encoded.
func inMemory(t *testing.T, p *lab.Process, text string) (found int) {
	t.Helper()
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", p.PID()))
	harness.Must(t, err)
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", p.PID()))
	harness.Must(t, err)
	defer memory.Close()
	encoded := []byte(base64.StdEncoding.EncodeToString([]byte(text)))
	for lines := bufio.NewScanner(bytes.NewReader(maps)); lines.Scan(); {
		var from, to int64
		var mode string
		if _, err := fmt.Sscanf(lines.Text(), "%x-%x %s", &from, &to, &mode); err != nil || !strings.HasPrefix(mode, "rw") {
			continue
		}
		region, err := io.ReadAll(io.NewSectionReader(memory, from, to-from))
		if err != nil && len(region) == 0 && !errors.Is(err, io.EOF) {
			continue // the kernel's own pages cannot be read
		}
		found += bytes.Count(region, []byte(text)) + bytes.Count(region, encoded)
	}
	return found
}
