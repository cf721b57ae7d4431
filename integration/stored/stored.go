// Package stored has what the program of each release wrote on a cluster of two hosts, and what that data must
// read as. Tests of any package may use it. See docs/contributing/fixtures.md.
package stored

import (
	"bytes"
	"embed"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"
)

//go:embed testdata
var archives embed.FS

// Release is a version of shoal with its feature level.
type Release struct {
	Version string
	Level   int
}

// Releases returns those that have a fixture, oldest first.
func Releases() []Release {
	return []Release{{"0.1.0", 1}, {"0.2.0", 2}, {"1.0.0", 3}, {"1.1.0", 4}, {"1.2.0", 5}}
}

// The first feature levels whose fixtures have some data.
const (
	LevelVolumes = 2 // and their repository
	LevelRoutes  = 3
	LevelLogin   = 3
	LevelHistory = 5 // saved logs and figures
)

// The directories of the two state directories.
const (
	Manager = "manager"
	Worker  = "worker"
)

// RepositoryPassword is that of the restic repository, and the value of the secret "password".
const RepositoryPassword = "correct horse"

// Facts are what the release's program printed, or was given, while it was recorded.
type Facts struct {
	// StoppedAt is just after the last write. Tests of data that expires set their clock to it.
	StoppedAt time.Time
	ClusterID string
	Nodes     map[string]Node // by Manager and Worker
	Logins    []Login         `json:",omitempty"`
}

// Node is the identity of a node, with its decrypted keys.
type Node struct {
	ID         string
	GossipKeys [][]byte
	TunnelKey  []byte
}

// Login is the result of one "shoal login".
type Login struct {
	Dir   string // in the fixture; DOCKER_CONFIG
	Name  string `json:",omitempty"`
	Host  string
	Token string
}

// Fixture is an unpacked archive, which the test may change.
type Fixture struct {
	Release
	Facts
	dir string
}

// Open unpacks the fixture of a release into a temporary directory.
func Open(t testing.TB, r Release) Fixture {
	t.Helper()
	archive, err := archives.ReadFile("testdata/" + r.Version + ".tar.zst")
	if err != nil {
		t.Fatalf("%v: run make fixture FIXTURE=%s", err, r.Version)
	}
	f := Fixture{Release: r, dir: t.TempDir()}
	if err := unpack(bytes.NewReader(archive), f.dir); err != nil {
		t.Fatalf("unpack the fixture of %s: %v", r.Version, err)
	}
	f.Decode(t, "expected/facts.json", &f.Facts)
	return f
}

// Each runs a subtest for the fixture of every release from a feature level on.
func Each(t *testing.T, level int, test func(*testing.T, Fixture)) {
	t.Helper()
	for _, r := range Releases() {
		if r.Level >= level {
			t.Run(r.Version, func(t *testing.T) { test(t, Open(t, r)) })
		}
	}
}

// Path returns where a file of the archive is.
func (f Fixture) Path(names ...string) string { return filepath.Join(f.dir, filepath.Join(names...)) }

// Read returns the content of a file of the archive.
func (f Fixture) Read(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(f.Path(name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Decode reads a JSON file of the archive.
func (f Fixture) Decode(t testing.TB, name string, into any) {
	t.Helper()
	if err := json.Unmarshal(f.Read(t, name), into); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}
