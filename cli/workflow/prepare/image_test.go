package prepare

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/internal/net/wire"
)

// The tests write @old and @new for digests.
const (
	oldDigest = "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
	newDigest = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
)

// services reads NAME=IMAGE pairs. Those whose names begin with db share a volume.
func services(text string) (specs []swarm.ServiceSpec) {
	for pair := range strings.FieldsSeq(strings.NewReplacer("@old", "@"+oldDigest, "@new", "@"+newDigest).Replace(text)) {
		name, image, _ := strings.Cut(pair, "=")
		c := &swarm.ContainerSpec{Image: image}
		if strings.HasPrefix(name, "db") {
			c.Mounts = []mount.Mount{{Source: "data", Target: "/data"}}
		}
		specs = append(specs, swarm.ServiceSpec{Name: name, TaskTemplate: swarm.TaskSpec{ContainerSpec: c}})
	}
	return specs
}

// managerWith responds to every lookup with found, and counts them.
func managerWith(t *testing.T, found imagespec.Resolution, lookups *atomic.Int32) *client.Client {
	t.Helper()
	daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/distribution/") {
			lookups.Add(1)
		}
		wire.WriteJSON(w, found)
	}))
	t.Cleanup(daemon.Close)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", daemon.Listener.Addr().String())
	}
	api, err := client.New(client.Config{Host: "unix:///test", Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	return api
}

func TestResolve(t *testing.T) {
	resolution := func(d digest.Digest, failure *imagespec.Failure) (found imagespec.Resolution) {
		found.Descriptor.Digest = d
		found.Databases = []string{"db"}
		found.Failure = failure
		return found
	}
	limit := &imagespec.Failure{Kind: imagespec.RateLimited, Message: "the rate limit is reached"}
	moved := resolution(newDigest, nil)
	down := resolution("", &imagespec.Failure{Message: "no route to host"})
	limited := resolution(newDigest, limit)
	unrunnable := resolution(newDigest, &imagespec.Failure{Kind: imagespec.NoPlatform, Message: "no node has one of its platforms"})
	equivalent := resolution(newDigest, nil)
	equivalent.Equivalent = []string{oldDigest}
	partial := resolution(newDigest, nil)
	partial.Unsupported = map[string]string{"a": "h2"}

	for name, c := range map[string]struct {
		when           string // default: always
		pull           bool
		running, files string
		found          imagespec.Resolution
		want           string // the images, or empty for an error
		says           string
		asksNothing    bool
	}{
		"one lookup for a tag":    {running: "a=web:latest@old", files: "a=web b=web:latest", found: moved, want: "web:latest@new web:latest@new"},
		"another platform":        {running: "a=web:1@old", files: "a=web:1 b=web:1", found: equivalent, want: "web:1@old web:1@old"},
		"in no registry":          {running: "a=web:1", files: "a=web:1", found: down, want: "web:1"},
		"new tag, registry down":  {running: "a=web:1@old", files: "a=web:2", found: down, want: "web:2", says: "image web:2 could not be accessed"},
		"same tag, registry down": {running: "a=web:1@old", files: "a=web:1", found: down, says: "cannot check whether"},
		"moved and limited":       {running: "a=web:1@old", files: "a=web:1", found: limited, says: "has moved, but its new image cannot be read: the rate limit"},
		"unpinned and limited":    {running: "a=web:1", files: "a=web:1", found: limited, says: "shoal registry login docker.io"},
		"new and HEAD limited":    {files: "a=web:1", found: resolution("", limit), want: "web:1", says: "rate limit"},
		"for no node":             {files: "a=web:1", found: unrunnable, says: "no node has one of its platforms"},
		"not for its node":        {running: "a=web:1@old", files: "a=web:1", found: partial, says: "platform of node h2"},

		"database":                {running: "db=pg:1@old a=pg:1@old", files: "db=pg:1 a=pg:1", found: moved, want: "pg:1@old pg:1@new", says: "pass --pull"},
		"database, current":       {running: "db=pg:1@old", files: "db=pg:1", found: equivalent, want: "pg:1@old"},
		"database, pulled":        {pull: true, running: "db=pg:1@old", files: "db=pg:1", found: moved, want: "pg:1@new"},
		"database, edited":        {running: "db=pg:1@old", files: "db=pg:2", found: moved, want: "pg:2@new"},
		"database, renamed":       {running: "db=pg:1@old", files: "db2=pg:1", found: moved, want: "pg:1@old", says: "keeps its image"},
		"database, registry down": {running: "db=pg:1@old", files: "db=pg:1", found: down, want: "pg:1@old", says: "no route to host"},
		"database, pull limited":  {pull: true, running: "db=pg:1@old", files: "db=pg:1", found: limited, says: "rate limit"},

		"digest that runs":  {running: "a=web:1@old", files: "a=web:1@old", want: "web:1@old", asksNothing: true},
		"changed, same tag": {when: "changed", running: "a=web:1@old", files: "a=web:1 b=web:1", want: "web:1@old web:1@old", asksNothing: true},
		"changed, new tag":  {when: "changed", running: "a=web:2@old", files: "a=web:1", found: moved, want: "web:1@new"},
		"never, same tag":   {when: "never", running: "a=web:latest@old", files: "a=web", want: "web:latest@old", asksNothing: true},
		"never, new tag":    {when: "never", running: "a=web:1@old", files: "a=web:2", want: "web:2", asksNothing: true},
	} {
		var spec stackspec.Spec
		for _, s := range services(c.files) {
			spec.Services = append(spec.Services, stackspec.Service{ServiceSpec: s})
		}
		var lookups atomic.Int32
		images := Images{When: cmp.Or(c.when, "always"), Pull: c.pull, Running: services(c.running)}
		warnings, err := images.Resolve(t.Context(), managerWith(t, c.found, &lookups), "shop", &spec)
		said := strings.Join(warnings, "")
		var pinned []string
		for _, s := range spec.Services {
			pinned = append(pinned, s.TaskTemplate.ContainerSpec.Image)
		}
		got := strings.NewReplacer(oldDigest, "old", newDigest, "new").Replace(strings.Join(pinned, " "))
		if err != nil {
			said = fmt.Sprint(err)
			got = ""
		}
		if got != c.want || !strings.Contains(said, c.says) || (said == "") != (c.says == "") {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got, said, c.want, c.says)
		}
		if count := lookups.Load(); count > 1 || (count == 0) != c.asksNothing {
			t.Errorf("%s: %d lookups", name, count)
		}
	}
}

func TestANewLoadedImageReplacesTasks(t *testing.T) {
	const all = "a=app:1 current=app:1 db=app:1"
	found := imagespec.Resolution{Outdated: []string{"a", "db"}, Databases: []string{"db"}, Failure: &imagespec.Failure{Message: "it was loaded"}}
	for name, c := range map[string]struct {
		options    Images
		want, says string
	}{
		"default": {Images{When: "always"}, "4 0 0 ", "service db is a database and keeps running"},
		"pull":    {Images{When: "always", Pull: true}, "4 0 1 ", ""},
		"changed": {Images{When: "changed"}, "0 0 0 ", ""},
	} {
		var spec stackspec.Spec
		for _, s := range services(all) {
			spec.Services = append(spec.Services, stackspec.Service{ServiceSpec: s})
		}
		c.options.Running = services(all)
		c.options.Running[0].TaskTemplate.ForceUpdate = 3
		warnings, err := c.options.Resolve(t.Context(), managerWith(t, found, new(atomic.Int32)), "shop", &spec)
		var got strings.Builder
		for _, s := range spec.Services {
			fmt.Fprint(&got, s.TaskTemplate.ForceUpdate, " ")
		}
		said := strings.Join(warnings, "")
		if err != nil || got.String() != c.want || !strings.Contains(said, c.says) || (said == "") != (c.says == "") {
			t.Errorf("%s: got restarts %q, %q and %v; want %q and %q", name, &got, said, err, c.want, c.says)
		}
	}
}
