package compose

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api/stackspec"
)

// roundTrip writes a stack and reads it again.
func roundTrip(t testing.TB, stack string, spec stackspec.Spec) {
	t.Helper()
	var file bytes.Buffer
	lost, err := Write(t.Context(), &file, stack, spec)
	if err != nil || len(lost) > 0 {
		t.Fatalf("lost %q, %v\n%s", lost, err, file.String())
	}
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: &file, Dir: "/"})
	if err != nil {
		t.Fatal(err)
	}
	if p.Name != stack {
		t.Errorf("stack %q is called %q", stack, p.Name)
	}
	spec.Secrets = nil // their values are not written
	if diff := cmp.Diff(generic(spec), generic(p.Spec)); diff != "" {
		t.Errorf("the file makes another stack (-want +got):\n%s", diff)
	}
}

func TestWhatIsWrittenLoadsToTheSame(t *testing.T) {
	var files []string
	for _, pattern := range []string{"testdata/spec/*.yaml", "../../../integration/testdata/compose/*.yaml"} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		files = slices.Concat(files, found)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			p, err := Load(t.Context(), Options{Files: []string{file}, Stack: "Shop-1", Env: []string{"TOKEN=x", "TAG=1"}})
			if err != nil {
				t.Fatal(err)
			}
			roundTrip(t, "Shop-1", p.Spec)
		})
	}
}

// What managers keep has more than what was asked for.
func TestStoredStackIsWritten(t *testing.T) {
	p, err := Load(t.Context(), Options{Files: []string{"testdata/spec/common.yaml"}, Stack: "shop", Env: []string{"TOKEN=geheim", "TAG=1"}})
	if err != nil {
		t.Fatal(err)
	}
	for i := range p.Spec.Services {
		s := &p.Spec.Services[i]
		s.TaskTemplate.Runtime, s.TaskTemplate.ForceUpdate = swarm.RuntimeContainer, 3
		s.EndpointSpec.Mode = swarm.ResolutionModeVIP
		s.TaskTemplate.Placement.Platforms = []swarm.Platform{{OS: "linux"}}
		s.TaskTemplate.ContainerSpec.Image += "@sha256:" + strings.Repeat("a", 64)
		s.TaskTemplate.ContainerSpec.Isolation = "default"
		for _, r := range s.TaskTemplate.ContainerSpec.Secrets {
			r.SecretID = "id"
		}
	}
	var file strings.Builder
	lost, err := Write(t.Context(), &file, "shop", p.Spec)
	if err != nil || len(lost) > 0 {
		t.Errorf("lost %q, %v", lost, err)
	}
	if strings.Contains(file.String(), "geheim") {
		t.Error("the value of a secret is in the file")
	}
	p.Spec.Services[0].TaskTemplate.ContainerSpec.Privileges = &swarm.Privileges{NoNewPrivileges: true}
	lost, err = Write(t.Context(), &file, "shop", p.Spec)
	if want := []string{"service shop_db: TaskTemplate.ContainerSpec.Privileges.NoNewPrivileges"}; err != nil || !slices.Equal(lost, want) {
		t.Errorf("lost %q, %v; want %q", lost, err, want)
	}
}
