package imagebuild

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
)

// baseEngine has at most one image, and a registry with some digests.
type baseEngine struct {
	local      *image.InspectResponse
	inRegistry []digest.Digest
	status     int // for other digests
}

func (e baseEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, asked, isLookup := strings.Cut(strings.TrimSuffix(r.URL.Path, "/json"), "@")
	switch {
	case isLookup && !slices.Contains(e.inRegistry, digest.Digest(asked)):
		http.Error(w, "no manifest", e.status)
	case e.local == nil:
		http.NotFound(w, r)
	default:
		_ = json.NewEncoder(w).Encode(e.local)
	}
}

func TestWhichBaseABuildUses(t *testing.T) {
	running, other := digest.FromString("running"), digest.FromString("other")
	pulled := &image.InspectResponse{ID: "sha256:config", RepoDigests: []string{"os@" + other.String()}}
	built := &image.InspectResponse{ID: "sha256:config"}
	containerd := &image.InspectResponse{ID: other.String(), RepoDigests: pulled.RepoDigests}
	for name, c := range map[string]struct {
		engine  baseEngine
		current digest.Digest
		want    choice
	}{
		"a first build":                        {want: choice{}},
		"a first build on a pulled image":      {engine: baseEngine{local: pulled}, want: choice{digest: other}},
		"a new builder":                        {current: running, want: choice{digest: running}},
		"another version was pulled":           {engine: baseEngine{local: pulled}, current: running, want: choice{digest: running}},
		"a local image":                        {engine: baseEngine{local: built}, current: running, want: choice{isLocal: true}},
		"containerd: a pulled image":           {engine: baseEngine{containerd, []digest.Digest{other}, 404}, want: choice{digest: other}},
		"containerd: a local image":            {engine: baseEngine{containerd, nil, 500}, want: choice{other, true}},
		"containerd: a deleted old version":    {baseEngine{containerd, []digest.Digest{running}, 404}, running, choice{digest: running}},
		"containerd: an outage":                {baseEngine{containerd, nil, 500}, running, choice{digest: running}},
		"containerd: a recorded local image":   {baseEngine{containerd, nil, 403}, running, choice{other, true}},
		"containerd: the base has been erased": {baseEngine{containerd, []digest.Digest{other}, 404}, running, choice{digest: running}},
	} {
		server := httptest.NewServer(c.engine)
		defer server.Close()
		api, err := client.NewClientWithOpts(client.WithHost("tcp://" + server.Listener.Addr().String()))
		if err != nil {
			t.Fatal(err)
		}
		defer api.Close()
		j := &job{Client: api, choices: map[string]choice{}}
		if c.current != "" {
			j.options.CurrentBases = []string{"os:1@" + c.current.String()}
		}
		if got, err := j.choose(t.Context(), "os:1"); err != nil || got != c.want {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}

func TestAMovedBaseIsRefused(t *testing.T) {
	running, other := "@"+digest.FromString("running").String(), "@"+digest.FromString("other").String()
	j := &job{}
	j.options.CurrentBases = []string{"os:1" + running}
	for base, isRefused := range map[string]bool{"os:1" + running: false, "os:2" + other: false, "os:1" + other: true} {
		if err := j.checkBases([]string{base}); (err != nil) != isRefused {
			t.Errorf("%s: %v", base, err)
		}
	}
}

func TestAnUpdateOfOneBaseKeepsTheOthers(t *testing.T) {
	running := "@" + digest.FromString("running").String()
	for only, want := range map[string]string{"os:1": "FROM tool:1" + running + "\nFROM os:1", "": "FROM tool:1\nFROM os:1"} {
		j := &job{files: &Archive{dockerfile: []byte("FROM tool:1\nFROM os:1")}}
		j.options = imagespec.BuildOptions{Pull: true, PullOnly: only, CurrentBases: []string{"os:1" + running, "tool:1" + running}}
		if err := j.prepare(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, _, _ := j.files.Dockerfile(); string(got) != want {
			t.Errorf("pulling only %q builds %q, want %q", only, got, want)
		}
	}
}

func TestTheBasesOfAConcurrentBuildAreIgnored(t *testing.T) {
	own, other := digest.FromString("own"), digest.FromString("other")
	j := &job{written: map[string]digest.Digest{"os:1": own}, namesAllBases: true, choices: map[string]choice{"os:1": {digest: own}}}
	j.bases.read([]string{"[1/2] FROM os:1@" + other.String(), "[1/2] FROM os:2@" + other.String(), "[1/2] FROM os:1@" + own.String()}, nil)
	if got, want := j.pinnedBases(t.Context()), []string{"os:1@" + own.String()}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
