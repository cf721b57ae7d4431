package adopt

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/google/go-cmp/cmp"

	"shoal/cli/load/compose"
)

// project reads what an engine has told of one.
func project(t *testing.T) Project {
	t.Helper()
	raw, err := os.ReadFile("testdata/shop.json")
	if err != nil {
		t.Fatal(err)
	}
	var p Project
	if err := json.Unmarshal(raw, &p); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestStack(t *testing.T) {
	p := project(t)
	spec, notes, err := p.Stack()
	if err != nil {
		t.Fatal(err)
	}
	out, err := json.MarshalIndent(spec, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	got := string(out) + "\n" + strings.Join(notes, "\n") + "\n"
	const path = "testdata/shop.golden"
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", path, diff)
	}
	if got := p.Files(); got != "/srv/shop/compose.yaml" {
		t.Errorf("files: %q", got)
	}
}

// What comes of a project can be written as a compose file, with nothing lost.
func TestStackIsAComposeFile(t *testing.T) {
	p := project(t)
	spec, _, err := p.Stack()
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	lost, err := compose.Write(t.Context(), &out, p.Name, spec)
	if err != nil || len(lost) > 0 || !strings.Contains(out.String(), "published: \"443\"") {
		t.Errorf("err %v, lost %q, file:\n%s", err, lost, &out)
	}
}

// What a cluster cannot do is refused for all services at once, by name.
func TestStackRefuses(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*container.InspectResponse)
		want   string
	}{
		"network of another": {func(c *container.InspectResponse) { c.HostConfig.NetworkMode = "container:abc" }, "another container's network"},
		"pid of another":     {func(c *container.InspectResponse) { c.HostConfig.PidMode = "container:abc" }, "PID or IPC namespace"},
		"volumes of another": {func(c *container.InspectResponse) { c.HostConfig.VolumesFrom = []string{"abc"} }, "volumes_from is not supported"},
	} {
		t.Run(name, func(t *testing.T) {
			p := project(t)
			for i := range p.Containers {
				tt.change(&p.Containers[i])
			}
			_, _, err := p.Stack()
			if err == nil || !strings.Contains(err.Error(), "service db: ") || !strings.Contains(err.Error(), "service web: ") || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// A service whose image is not there any more has all that its container has.
func TestStackWithoutImages(t *testing.T) {
	p := project(t)
	p.Images = map[string]image.InspectResponse{}
	spec, _, err := p.Stack()
	if err != nil {
		t.Fatal(err)
	}
	if got := spec.Services[0].TaskTemplate.ContainerSpec; len(got.Command)+len(got.Args) == 0 {
		t.Errorf("service %s lost its command", spec.Services[0].Name)
	}
}
