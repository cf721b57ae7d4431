package enginetest

import (
	"bytes"
	"context"
	"embed"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/internal/id"
)

//go:embed testdata/probe
var probe embed.FS

// Image builds the probe and an image of it on the engine of docker's
// default, and removes the image when the test ends. It returns its name.
func Image(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"main.go", "Dockerfile"} {
		data, err := probe.ReadFile("testdata/probe/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run(t, dir, "go", "build", "-trimpath", "-ldflags=-s -w", "-o", "probe", "main.go")
	name := "shoal-probe-" + id.New()[:8] + ":test"
	run(t, dir, "docker", "build", "-q", "-t", name, ".")
	t.Cleanup(func() { run(t, dir, "docker", "rmi", "-f", name) })
	return name
}

func run(t testing.TB, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=", "DOCKER_BUILDKIT=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}

// archive is an image as docker save writes it.
func (s suite) archive(t *testing.T) []byte {
	t.Helper()
	var out bytes.Buffer
	if fake, ok := s.e.(interface {
		Save(w io.Writer, id string) error
	}); ok {
		if err := fake.Save(&out, s.image); err != nil {
			t.Fatal(err)
		}
		return out.Bytes()
	}
	cmd := exec.CommandContext(t.Context(), "docker", "save", s.image)
	cmd.Stdout = &out
	if err := cmd.Run(); err != nil {
		t.Fatalf("docker save: %v", err)
	}
	return out.Bytes()
}

func (s suite) load(t *testing.T) {
	archive := s.archive(t)
	img, err := s.e.Image(t.Context(), s.image)
	if err != nil {
		t.Fatal(err)
	}
	if e, ok := s.e.(interface {
		LoadAs(ctx context.Context, id string, archive io.Reader) error
	}); ok {
		err = e.LoadAs(t.Context(), img.ID, bytes.NewReader(archive))
	} else {
		err = s.e.Load(t.Context(), bytes.NewReader(archive))
	}
	if err != nil {
		t.Errorf("load: %v", err)
	}
	name := "shoal-loaded-" + id.New()[:8] + ":test"
	if err := s.e.Tag(t.Context(), img.ID, name); err != nil {
		t.Fatalf("tag: %v", err)
	}
	if got, err := s.e.Image(t.Context(), name); err != nil || got.ID != img.ID {
		t.Errorf("after it was tagged: %v, %v; want %s", got, err, img.ID)
	}
	if err := s.e.Load(t.Context(), bytes.NewReader(archive[:len(archive)/2])); !errdefs.IsUnavailable(err) {
		t.Errorf("an archive that breaks off: %v, want unavailable", err)
	}
	if err := s.e.Tag(t.Context(), "sha256:"+id.New(), name); err == nil {
		t.Error("an image that is not there got a name")
	}
	if _, ok := s.e.(*Fake); !ok {
		run(t, t.TempDir(), "docker", "rmi", name)
	}
}
